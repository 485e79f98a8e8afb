package command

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

	"kluster get addons":      "addon list",
	"kluster get checkpoints": "checkpoint list",
	"kluster get faults":      "fault list",
	"kluster get pods":        "kubectl get pods",
	"kluster get pools":       "pool list",
	"kluster get ports":       "port list",
	"kluster get registries":  "registry list",
	"kluster get snapshots":   "snapshot list",
}

// flagHabits does the same for flags.
var flagHabits = map[string]string{"version": "kubernetes-version", "container-runtime": "runtime", "agents": "workers", "servers": "control-planes"}
