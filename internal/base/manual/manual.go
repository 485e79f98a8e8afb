// Package manual has the links to the documentation. A user of the binary may not have its source.
package manual

// Topic is what a link is about.
type Topic int

// The topics that messages link to.
const (
	Contents Topic = iota
	HostCluster
	Kind
	Output
	PodmanFirewall
)

const root = "https://github.com/kluster-project/kluster/tree/main/docs"

var links = map[Topic]string{
	Contents:       root,
	HostCluster:    root + "/host-cluster.md",
	Kind:           root + "/kind.md",
	Output:         root + "/output.md",
	PodmanFirewall: root + "/troubleshooting.md#create-times-out-waiting-for-dns",
}

// Link returns the address of a topic's page.
func Link(topic Topic) string { return links[topic] }
