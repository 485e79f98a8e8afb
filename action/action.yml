name: kluster
description: Create a real multi-node Kubernetes cluster on the runner's Docker engine
author: The kluster project
branding: {icon: box, color: blue}
inputs:
  version:
    description: "kluster version to install, such as v1.2.3 (default: the version of this action)"
  config:
    description: path to a kluster or kind config file
  cluster_name:
    description: "name of the cluster (default: the name in the config file, or kluster)"
  node_image:
    description: "node image (default: built from upstream release binaries)"
  wait:
    description: how long to wait for the nodes, such as 10m
  kubeconfig:
    description: "kubeconfig file to add the cluster's context to (default: KUBECONFIG or ~/.kube/config)"
  kubectl_version:
    description: "kubectl version to install, such as v1.36.3 (default: the cluster's version)"
  registry:
    description: "set to true to run a local registry at localhost:5001"
  args:
    description: additional flags for kluster create, such as --nodes 3 --ephemeral
  verbosity:
    description: set to 1 or higher for verbose output
  install_only:
    description: set to true to install kluster without creating a cluster
  kind_version:
    description: "kind version that kluster stands in for, such as v0.32.0; must equal the version input of helm/kind-action"
outputs:
  cluster_name:
    description: name of the cluster
    value: ${{ steps.kluster.outputs.cluster_name }}
  LOCAL_REGISTRY:
    description: address of the local registry, if enabled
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
