package nodespec

// Simulated nodes are Node objects without a machine. They carry kwok's conventional label.
const (
	// SimulatedLabel is set to SimulatedValue on simulated nodes.
	SimulatedLabel = "type"
	SimulatedValue = "kwok"
	// SimulatedNodes and RealNodes are label selectors.
	SimulatedNodes = SimulatedLabel + "=" + SimulatedValue
	RealNodes      = SimulatedLabel + "!=" + SimulatedValue
	// SimulatedAddon is the add-on that simulates their kubelets.
	SimulatedAddon = "kwok"
)
