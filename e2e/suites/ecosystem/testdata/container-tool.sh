#!/usr/bin/env bash
# container-tool.sh build -t IMAGE . replaces "docker build" for a Kubebuilder project, whose
# Dockerfile needs two base images from registries. It packs the binary from "make build".
set -euo pipefail
tar -C bin -c manager | docker import --change 'USER 65532:65532' --change 'ENTRYPOINT ["/manager"]' - "$3"
