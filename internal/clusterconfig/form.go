package clusterconfig

// ReportFunc records a problem with a field, given as a path such as "steps[1].fault.kind".
type ReportFunc func(field, hint, format string, args ...any)

// Decode decodes another kind of YAML file into a T, using its json tags, and validates it with
// check. It is as strict as the cluster parser. begin is the hint for an empty file, and single is
// the hint for several documents. The error is an *Invalid that lists every problem.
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
