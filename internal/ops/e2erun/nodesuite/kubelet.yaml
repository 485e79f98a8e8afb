# The settings that the node suite's specs assume, on top of the node's own. They follow Kubernetes'
# test/e2e_node/jenkins/default-kubelet-config.yaml, without its eviction thresholds, because the node
# shares the disk and the memory with the host.
cgroupRoot: /
podCIDR: 10.100.0.0/24
volumeStatsAggPeriod: 10s
fileCheckFrequency: 10s
evictionPressureTransitionPeriod: 30s
serializeImagePulls: false
# The suite's API server has neither a CA nor cluster DNS.
authentication: {}
rotateCertificates: false
serverTLSBootstrap: false
clusterDNS: []
