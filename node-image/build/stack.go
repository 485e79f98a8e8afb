package build

// stack holds an image's layers, the lowest first.
type stack struct {
	layers []*fileLayer
	// own maps a directory to the diff ID of the layer that provides all of its files.
	own map[string]string
}

func newStack() *stack { return &stack{own: map[string]string{}} }

// add appends a layer. The optional dir names a directory whose files all come from this layer.
func (s *stack) add(l *fileLayer, dir string) {
	s.layers = append(s.layers, l)
	if dir != "" {
		s.own[dir] = l.meta.DiffID.String()
	}
}
