// Package pool leases clean clusters to tests. A pool has a bounded number of clusters, which are
// reset when their leases end. A pool with a name is shared by all clients of a provider. Any other
// is private to one host and cache directory, and has the clusters of one configuration.
//
// There is no daemon. The provider holds a record for each cluster, and a process must reserve the
// cluster in that record before using it. The record has the cluster's creation ID, so a pool
// never touches a cluster that it did not create. A background process resets and pauses clusters. It
// exits when its client has no lease, and no cluster is left to look after.
//
// A cluster fits a lease if it has the same key. The key covers the resolved configuration, the host's proxy
// settings, and the content of the node image, of mounted files and of the files in the "prepare" section. It
// does not cover the paths of those files, except for mounts. When an input or the configuration file
// changes, a private pool deletes its outdated clusters, and names the input.
//
// The key does not cover registry credentials or CDI specs. In a mounted directory, it covers only
// configuration files, at most one subdirectory deep.
//
// A lease of another host expires after a minute without renewal. "pool run" then kills its command, but a Go
// test fails only when it ends.
//
// # New images
//
// To reuse a cluster, the lease resets it, loads the images, restarts their pods and waits for the conditions
// in prepare.wait. As after an upgrade, those pods get empty "emptyDir" volumes, and everything else that the
// first build wrote during the create stays. To test a first installation, run "kluster pool delete NAME". If
// the reset fails, or a Job or another finished pod ran the old image, the lease creates a new cluster. That
// includes Jobs and Helm hooks that were deleted.
//
// A rebuild with the same layers and configuration is the same image. Each lease asks the nodes which images
// their tags name. If a test has replaced a prepared image, the lease loads it again. If it has replaced
// another image of the checkpoint, the lease creates a new cluster.
//
// Each lease pulls the nodes' tags of the local registry again, except for those in prepare.images. If one
// that the cluster was created with has been pushed since, the lease creates a new cluster. Images that a
// test pulled stay, without the kubelet's records of them. From Kubernetes v1.35 on, those that needed
// credentials are removed.
//
// # Stored format
//
// A version 2 record is a JSON document that describes one cluster. It holds no keys. Its optional fields
// include "baseline", the images that the cluster was created with, and "lost", the reasons for its last five
// lost leases.
//
//   - In Docker and Podman, it is the label io.kluster.record.data of the empty volume
//     kluster-record-CLUSTER.N with the highest N. A write creates the next volume, which only one client can
//     do, and removes the older ones.
//   - In a host cluster, it is the key "data" of the ConfigMap "record" in the namespace kluster--CLUSTER. A
//     write uses the resource version.
//
// pool/*/leases in a client's cache has a kubeconfig and a JSON file for each of its leases. The file names
// the holder and the evidence directory. With --recreate, its "recipe" holds the resolved configuration, and
// in "patchSources" its containerd patches as the user wrote them. A background reset leaves such a file with
// the kubeconfig for the next lease.
//
// A version 1 record is the file pool/*/CLUSTER.json in the cache. kluster moves it to the provider when it
// leases or deletes the cluster.
package pool
