package nodespec

// Simulated nodes are Node objects without a machine. These are kwok's usual marks of them.
const (
	// SimulatedLabel has the value SimulatedValue on them.
	SimulatedLabel = "type"
	SimulatedValue = "kwok"
	// SimulatedNodes and RealNodes are label selectors.
	SimulatedNodes = SimulatedLabel + "=" + SimulatedValue
	RealNodes      = SimulatedLabel + "!=" + SimulatedValue
	// SimulatedAddon is the add-on that plays their kubelets.
	SimulatedAddon = "kwok"
)
