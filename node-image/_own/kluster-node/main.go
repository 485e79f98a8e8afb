// Command kluster-node is the agent that runs inside a node; see internal/nodeagent/command.
package main

import "github.com/kluster-project/kluster/internal/nodeagent/command"

func main() { command.Main() }
