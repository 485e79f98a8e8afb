name: kluster
description: Create a real multi-node Kubernetes cluster on the runner's Docker engine
author: The kluster project
branding: {icon: box, color: blue}
inputs:
  version:
    description: "release of kluster, such as v1.2.3 (default: the one that the action is used by)"
  config:
    description: configuration file, kluster's or kind's
  cluster_name:
    description: "name of the cluster (default: the file's, else kluster)"
  node_image:
    description: "node image (default: assembled from upstream's releases)"
  wait:
    description: how long to wait for the nodes, such as 10m
  kubeconfig:
    description: "file for the cluster's context (default: KUBECONFIG, else ~/.kube/config)"
  kubectl_version:
    description: "kubectl to install, such as v1.36.3 (default: the cluster's own)"
  registry:
    description: "true: share a local registry, to which the job pushes as localhost:5001"
  args:
    description: more flags of kluster create, such as --nodes 3 --ephemeral
  verbosity:
    description: 1 or more for details
  install_only:
    description: "true: install kluster and create no cluster"
  kind_version:
    description: "kind version that kluster stands in for, such as v0.32.0; must equal the version input of helm/kind-action"
outputs:
  cluster_name:
    description: name of the cluster
    value: ${{ steps.kluster.outputs.cluster_name }}
  LOCAL_REGISTRY:
    description: the local registry, if there is one
    value: ${{ steps.kluster.outputs.LOCAL_REGISTRY }}
runs:
  using: composite
  steps:
  - id: kluster
    shell: bash
    run: '"$ACTION_PATH/action.sh"'
    env:
      ACTION_PATH: ${{ github.action_path }}
      VERSION: ${{ inputs.version }}
      CONFIG: ${{ inputs.config }}
      CLUSTER_NAME: ${{ inputs.cluster_name }}
      NODE_IMAGE: ${{ inputs.node_image }}
      WAIT: ${{ inputs.wait }}
      KUBECONFIG_FILE: ${{ inputs.kubeconfig }}
      KUBECTL_VERSION: ${{ inputs.kubectl_version }}
      REGISTRY: ${{ inputs.registry }}
      ARGS: ${{ inputs.args }}
      VERBOSITY: ${{ inputs.verbosity }}
      INSTALL_ONLY: ${{ inputs.install_only }}
      KIND_VERSION: ${{ inputs.kind_version }}
