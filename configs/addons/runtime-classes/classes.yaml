# One RuntimeClass per OCI runtime, restricted to the nodes that have the runtime.
{{- range .OCIRuntimes}}
---
apiVersion: node.k8s.io/v1
kind: RuntimeClass
metadata:
  name: {{class .}}
handler: {{.}}
scheduling:
  nodeSelector:
    oci.kluster.dev/{{.}}: "true"
{{- end}}
