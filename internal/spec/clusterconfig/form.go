package clusterconfig

// ReportFunc records a problem with a field. The field is a path such as "steps[1].fault.kind".
type ReportFunc func(field, hint, format string, args ...any)

// Decode strictly parses a YAML file, such as a fault scenario, into a T using its json tags, and
// validates it with the check function. The error is an *Invalid that lists every problem. "begin"
// is the error hint for an empty file, and "single" for a file with several documents.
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
