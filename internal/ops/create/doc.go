// Package create creates clusters in named steps. If a create fails or is
// interrupted, everything it created is removed.
//
// # Steps
//
//  1. Check Docker, the name and the configuration. Find or build the node image.
//  2. Create the load balancer's container. Docker requires unique container names, so this reserves the
//     cluster's name. On Podman, the container moves to the cluster's network when it starts.
//  3. Create a network with fixed addresses, and generate all certificates.
//  4. Wait in a queue if other creates are using all CPUs.
//  5. Create and start all nodes in parallel, and the load balancer once they have booted. etcd starts with a
//     static member list, so no node has to join.
//  6. Wait until all nodes are Ready and a test pod can resolve a DNS name.
//  7. Update the kubeconfig, install the add-ons, then apply the "prepare" section.
//
// Every container, network and volume is labeled with the ID of the create. A failed or interrupted create
// removes everything with that ID, so it never removes a newer cluster of the same name.
//
// Each control plane node runs kubeadm's phases in its kluster-bootstrap service. Besides the tuning, kluster
// avoids two waits. It writes the API server's manifest only when the kubelet starts etcd, because an API
// server that cannot reach etcd retries after a second. And the test pod's DNS queries overlap, because most
// of them time out until kube-proxy runs.
//
// If the configuration taints every node so that CoreDNS cannot run, as "cloud-provider: external" does,
// kluster does not wait for DNS, and says so.
//
// # The queue
//
// kluster starts at most one cluster per CPU of the Docker host at a time, and queues the rest. A starting
// cluster polls and retries until it is up, so a slow start wastes CPU time. With the queue, the first
// clusters are ready much sooner, and the last ones no later.
//
//   - A create holds its slot from the start of its nodes until the cluster is ready. Time in the queue does
//     not count towards --timeout.
//   - If no create has acquired a slot for a minute, all queued creates proceed. A hung create therefore
//     delays the others by at most a minute.
//   - Slots are locks in kluster's cache directory. Users and containers with different caches do not wait
//     for each other.
package create
