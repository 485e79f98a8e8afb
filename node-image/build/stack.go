package build

// stack holds an image's layers, the lowest first.
type stack struct {
	layers []*fileLayer
	// own maps a directory to the diff ID of the only layer that provides it.
	own map[string]string
}

func newStack() *stack { return &stack{own: map[string]string{}} }

// add appends a layer. If dir is not empty, it is a directory that only this layer provides.
func (s *stack) add(l *fileLayer, dir string) {
	s.layers = append(s.layers, l)
	if dir != "" {
		s.own[dir] = l.meta.DiffID.String()
	}
}
