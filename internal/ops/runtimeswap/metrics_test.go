package runtimeswap

import (
	"slices"
	"testing"
)

func TestMetricsOfThePodsThatStayAreCompared(t *testing.T) {
	before := parseMetrics(`# HELP container_fs_usage_bytes Bytes.
container_fs_usage_bytes{container="etcd",pod="etcd"} 1
container_memory_rss{pod="etcd"} 2
container_spec_cpu_quota{pod="moved"} 3
`)
	after := parseMetrics(`container_fs_usage_bytes{container="",pod=""} 1
container_memory_rss{pod="etcd"} 2
container_threads{pod="etcd"} 4
`)

	want := []string{
		"the kubelet's metrics for pods no longer include container_fs_usage_bytes",
		"the kubelet's metrics for pods now include container_threads",
	}
	if got := before.changesTo(after); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
