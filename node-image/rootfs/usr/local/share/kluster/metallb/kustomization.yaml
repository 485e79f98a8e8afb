# Customizes upstream's MetalLB manifests, stored next to this file, for layer 2 mode
# only. kluster-node applies it when the first Service of type LoadBalancer is created.
resources:
- metallb.yaml
labels:
# Lets kluster-node distinguish this installation from a user's own MetalLB.
- pairs: {app.kubernetes.io/managed-by: kluster}
patches:
# Remove the webhooks, so that startup does not wait for their certificate and the pool
# can be applied before the controller runs. kluster's own resources need no validation.
- patch: |-
    apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingWebhookConfiguration
    metadata: {name: metallb-webhook-configuration}
    $patch: delete
- patch: |-
    apiVersion: v1
    kind: Service
    metadata: {name: metallb-webhook-service, namespace: metallb-system}
    $patch: delete
- patch: |-
    apiVersion: v1
    kind: Secret
    metadata: {name: metallb-webhook-cert, namespace: metallb-system}
    $patch: delete
- patch: |-
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: controller, namespace: metallb-system}
    spec:
      strategy: {type: Recreate}
      template:
        spec:
          priorityClassName: system-cluster-critical
          # Reschedule quickly if the node fails, because only the controller assigns addresses.
          # NotReady keeps its default, because a restored node is NotReady while it starts.
          tolerations:
          - {key: node-role.kubernetes.io/control-plane, operator: Exists, effect: NoSchedule}
          - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 5}
          containers:
          - name: controller
            args: [--port=9120, --log-level=info, --webhook-mode=disabled, --disable-cert-rotation]
            volumeMounts: [{mountPath: /tmp/k8s-webhook-server/serving-certs, $patch: delete}]
            readinessProbe: {initialDelaySeconds: 0, periodSeconds: 5}
          volumes: [{name: cert, $patch: delete}]
- patch: |-
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: speaker, namespace: metallb-system}
    spec:
      template:
        spec:
          priorityClassName: system-node-critical
          tolerations: [{operator: Exists}]
          containers:
          - name: speaker
            args: [--port=9120, --log-level=info]
            readinessProbe: {initialDelaySeconds: 0, periodSeconds: 5}
