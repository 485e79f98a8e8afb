package clusterconfig

// Form decodes other kinds of YAML file into a T, using its json tags. It is as strict as the
// cluster parser, and reports every problem with its position.
type Form[T any] struct {
	// Begin is the hint for an empty file, and Single is the hint for a file with several
	// documents.
	Begin, Single string
	// Check validates the decoded value. Fields are paths such as "steps[1].fault.kind".
	Check func(t *T, wrong func(field, hint, format string, args ...any))
}

// Parse decodes a file's content. The error is an *Invalid that lists every problem.
func (f Form[T]) Parse(name string, data []byte) (*T, error) {
	p := &problems{file: name, at: map[string]position{}}
	root, ok := readRoot(data, p, f.Begin, f.Single)
	if !ok {
		return nil, p.err()
	}
	t := new(T)
	decode(root, t, p)
	f.Check(t, p.add)
	if err := p.err(); err != nil {
		return nil, err
	}
	return t, nil
}
