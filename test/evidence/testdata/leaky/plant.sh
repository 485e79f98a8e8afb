#!/bin/sh
# A test that fails after a pod has printed a Secret, an updated one and a deleted one. The test prints them too.
set -eu
k() { "$KUBECTL" --namespace "leaky-$$" "$@"; }
secret() { printf '{apiVersion: v1, kind: Secret, metadata: {name: %s}, stringData: {%s: %s}}\n' "$1" "$1" "$2"; }
apply() { (echo ---; cat) | k apply --filename - >/dev/null; }

k create namespace "leaky-$$" >/dev/null
k wait --for=create serviceaccount/default >/dev/null
for name in current updated deleted; do secret "$name" "$MARK$name-$$" | apply; done
apply <<'YAML'
{apiVersion: v1, kind: Pod, metadata: {name: leaky}, spec: {restartPolicy: Never, containers: [{
  name: leaky, image: "leaky:dev",
  envFrom: [{secretRef: {name: current}}, {secretRef: {name: updated}}, {secretRef: {name: deleted}}]}]}}
YAML
k wait --for=jsonpath='{.status.phase}'=Failed pod/leaky --timeout=2m >/dev/null

secret updated "another-value-$$" | apply
k delete secret deleted >/dev/null
k logs leaky
exit 5
