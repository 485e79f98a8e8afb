# Three control plane nodes, each running etcd, and two workers. Any one node
# can fail. The control plane nodes are tainted, because the cluster has workers.
apiVersion: kluster.dev/v1alpha1
kind: Cluster
name: ha
nodes:
- role: control-plane
  count: 3
- role: worker
  count: 2
