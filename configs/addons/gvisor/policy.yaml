# Defaults pods to gVisor. Pods that set a RuntimeClass keep it. System pods and pods that use host
# namespaces are excluded, because they need the node's kernel.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata:
  name: gvisor
spec:
  matchConstraints:
    namespaceSelector:
      matchExpressions:
      - {key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system, local-path-storage, metallb-system]}
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}
  matchConditions:
  - name: none-picked
    expression: "!has(object.spec.runtimeClassName)"
  - name: own-namespaces
    expression: "![object.spec.?hostNetwork, object.spec.?hostPID, object.spec.?hostIPC].exists(x, x.orValue(false))"
  failurePolicy: Fail
  reinvocationPolicy: Never
  mutations:
  - patchType: ApplyConfiguration
    applyConfiguration:
      expression: 'Object{spec: Object.spec{runtimeClassName: "{{class "runsc"}}"}}'
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata:
  name: gvisor
spec:
  policyName: gvisor
