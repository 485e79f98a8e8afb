package nodespec

// Simulated nodes are Node objects that have no container or pod. They have the label that kwok
// conventionally uses.
const (
	// SimulatedLabel is set to SimulatedValue on simulated nodes.
	SimulatedLabel = "type"
	SimulatedValue = "kwok"
	// SimulatedNodes and RealNodes are label selectors.
	SimulatedNodes = SimulatedLabel + "=" + SimulatedValue
	RealNodes      = SimulatedLabel + "!=" + SimulatedValue
	// SimulatedAddon is the add-on that acts as the kubelet of simulated nodes.
	SimulatedAddon = "kwok"
)
