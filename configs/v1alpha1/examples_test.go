package v1alpha1_test

// examples has the YAML for each section of docs/configuration.md. A test in internal/spec/clusterconfig
// validates it there.
var examples = map[string]string{
	"Cluster": `
apiVersion: kluster.dev/v1alpha1
kind: Cluster
name: dev
kubernetesVersion: v1.36`,
	"Node": `
nodes:
- role: control-plane
- role: worker
  count: 2
  labels: {tier: web}`,
	"Networking": `
networking:
  ipFamily: dual
  kubeProxyMode: nftables`,
	"Registries": `
registries:
  mirrors:
    docker.io: [https://mirror.example]
  credentials: [ghcr.io]`,
	"Proxy": `
proxy:
  https: http://proxy.example:3128
  no: [.corp.example]`,
	"Patches": `
patches:
  kubelet: {maxPods: 200}
  kubeadm:
  - kind: ClusterConfiguration
    apiServer: {certSANs: [api.example]}
  docker: {log-opts: {max-size: 100m}}
  crio:
  - |
    [crio.runtime]
    default_ulimits = ["nofile=65536:65536"]`,
	"Prepare": `
prepare:
  images: [app:dev]
  manifests: [config/default]`,
	"Taint": `
nodes:
- taints:
  - {key: example.com/gpu, effect: PreferNoSchedule}`,
	"Mount": `
nodes:
- extraMounts:
  - {hostPath: /srv/data, containerPath: /data}`,
	"PortMapping": `
nodes:
- extraPortMappings:
  - {hostPort: 8080, containerPort: 30080}`,
	"LocalRegistry": `
registries:
  local: {hostPort: 5002}`,
	"Cache": `
registries:
  caches:
  - registry: docker.io`,
	"PrepareStep": `
prepare:
  steps:
  - manifest: crds.yaml
  - chart: {chart: ./charts/app}`,
	"Chart": `
prepare:
  charts:
  - chart: oci://example.com/charts/web
    values: {replicas: 2}`,
	"Wait": `
prepare:
  wait:
  - {resource: job/migrate, for: condition=Complete}`,
}
