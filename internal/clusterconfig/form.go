package clusterconfig

// ReportFunc records a problem with a field. The field is a path such as "steps[1].fault.kind".
type ReportFunc func(field, hint, format string, args ...any)

// Decode strictly parses a YAML file other than a cluster configuration into a T, using T's json
// tags, and then calls check() to validate it. The error is an *Invalid that lists every problem.
// Two arguments are error hints for the user: "begin" is shown if the file is empty, and "single"
// if it has several documents.
func Decode[T any](name string, data []byte, begin, single string, check func(*T, ReportFunc)) (*T, error) {
	p := &problems{file: name, at: map[string]position{}}
	t := new(T)
	if root, ok := readRoot(data, p, begin, single); ok {
		decode(root, t, p)
		check(t, p.add)
	}
	if err := p.err(); err != nil {
		return nil, err
	}
	return t, nil
}
