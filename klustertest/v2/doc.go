// Package klustertest gives each test a clean Kubernetes cluster.
//
//	func TestOperator(t *testing.T) {
//		c := klustertest.Lease(t, klustertest.Options{ConfigFile: "testdata/cluster.yaml"})
//		config, err := clientcmd.RESTConfigFromKubeConfig(c.Kubeconfig)
//		...
//	}
//
// It needs only the standard library, because it runs the kluster binary; see [FindBinary]. Bring
// your own client-go.
//
// Clusters come from a pool that tests, packages and runs with the same configuration share. Only the
// first lease creates a cluster. When a test ends, its cluster is reset for the next one.
//
// The guide is at https://github.com/kluster-project/kluster/blob/main/docs/operators.md.
//
// A Go tool in a separate module file pins kluster's version without changing your requirements:
//
//	go mod init -modfile=kluster.mod tools
//	go get -modfile=kluster.mod -tool github.com/kluster-project/kluster/cmd/kluster
package klustertest
