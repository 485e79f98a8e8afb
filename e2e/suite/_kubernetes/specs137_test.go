package kubernetes

// This package sets how the framework formats objects.
import _ "k8s.io/kubernetes/test/utils/ktesting/format"
