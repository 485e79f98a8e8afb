package build

// stack holds an image's layers, the lowest first.
type stack struct {
	layers []*fileLayer
	// own maps each directory that comes from a single layer to that layer's diff ID.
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
