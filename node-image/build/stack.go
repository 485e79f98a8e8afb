package build

// stack holds an image's layers, the lowest first.
type stack struct {
	layers []*fileLayer
	// own maps each directory that comes from a single layer to that layer's diff ID.
	own map[string]string
}

func newStack() *stack { return &stack{own: map[string]string{}} }

// add appends a layer. If folder is not empty, it is a directory that only this layer provides.
func (s *stack) add(l *fileLayer, folder string) {
	s.layers = append(s.layers, l)
	if folder != "" {
		s.own[folder] = l.meta.DiffID.String()
	}
}
