#!/usr/bin/env bash
# container-tool.sh build -t IMAGE . replaces "docker build" for a Kubebuilder project, whose
# Dockerfile needs two base images from registries. It compiles the manager on the host.
set -euo pipefail
go build -o bin/manager cmd/main.go
tar -C bin -c manager | docker import --change 'USER 65532:65532' --change 'ENTRYPOINT ["/manager"]' - "$3"
