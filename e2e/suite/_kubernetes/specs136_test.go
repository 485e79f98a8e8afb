package kubernetes

// These packages no longer exist in v1.37.
import (
	_ "k8s.io/kubernetes/test/e2e/cloud"
	_ "k8s.io/kubernetes/test/e2e/lifecycle"
	_ "k8s.io/kubernetes/test/e2e/lifecycle/bootstrap"

	// This package sets how the framework formats objects.
	_ "k8s.io/kubernetes/test/utils/format"
)
