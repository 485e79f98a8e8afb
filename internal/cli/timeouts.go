package cli

import "time"

// defaultTimeout is the default for --timeout and --wait. For commands that drain nodes, it applies
// to each node.
const defaultTimeout = 5 * time.Minute
