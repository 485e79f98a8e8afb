package command

import "github.com/spf13/cobra"

// commandHabits maps commands that users bring from other tools to kluster's.
var commandHabits = map[string]string{
	"kluster up":      "create",
	"kluster down":    "delete",
	"kluster use":     "export kubeconfig",
	"kluster restore": "reset",
	"kluster ps":      "get nodes",
	"kluster ssh":     "exec",
	"kluster shell":   "exec",
	"kluster images":  "get images",
	"kluster image":   "load",
	"kluster cluster": "create",

	"kluster conformance": "e2e run --suite conformance",

	"kluster get addons":      "addon list",
	"kluster get checkpoints": "checkpoint list",
	"kluster get faults":      "fault list",
	"kluster get pods":        "kubectl get pods",
	"kluster get pools":       "pool list",
	"kluster get ports":       "port list",
	"kluster get registries":  "registry list",
	"kluster get snapshots":   "snapshot list",
}

// habitualCommand returns kluster's command for the arguments of another tool's, or "".
func habitualCommand(cmd *cobra.Command, args []string) string {
	if !cmd.HasParent() && args[0] == "cluster" && len(args) > 1 { // as in "k3d cluster delete"
		if meant, _, err := cmd.Find(args[1:2]); err == nil && meant != cmd {
			return meant.Name()
		}
	}
	return commandHabits[cmd.CommandPath()+" "+args[0]]
}

// flagHabits maps the flags of other tools to kluster's.
var flagHabits = map[string]string{"version": "kubernetes-version", "container-runtime": "runtime", "agents": "workers", "servers": "control-planes"}
