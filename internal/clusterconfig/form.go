package clusterconfig

// ReportFunc records a problem with a field. The field is a path such as "steps[1].fault.kind".
type ReportFunc func(field, hint, format string, args ...any)

// Decode parses a YAML file into a T, using T's json tags, and then calls check() to validate it.
// It applies the strict rules of cluster configurations to other types of files. The "begin"
// argument is the hint for an empty file, and "single" is the hint for a file with several
// documents. The error is an *Invalid that lists every problem.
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
