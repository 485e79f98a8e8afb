// Command library uses kind's Go library on a cluster: it lists the clusters, loads an image archive
// into the nodes, and writes both kubeconfigs and the logs to a directory.
package main

import (
	"fmt"
	"log"
	"os"
	"path/filepath"

	"sigs.k8s.io/kind/pkg/cluster"
	"sigs.k8s.io/kind/pkg/cluster/nodeutils"
)

func main() {
	name, archive, dir := os.Args[1], os.Args[2], os.Args[3]
	provider := cluster.NewProvider(cluster.ProviderWithDocker())

	clusters, err := provider.List()
	check(err)
	for _, c := range clusters {
		fmt.Println(c)
	}
	for file, internal := range map[string]bool{"external": false, "internal": true} {
		text, err := provider.KubeConfig(name, internal)
		check(err)
		check(os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600))
	}
	nodes, err := provider.ListInternalNodes(name)
	check(err)
	for _, node := range nodes {
		image, err := os.Open(archive)
		check(err)
		check(nodeutils.LoadImageArchive(node, image))
		check(image.Close())
	}
	check(provider.CollectLogs(name, dir))
}

func check(err error) {
	if err != nil {
		log.Fatalf("%+v", err)
	}
}
