# The permissions that kluster needs in a host cluster. Creating privileged pods is equivalent to root on its nodes.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: kluster
rules:
- {apiGroups: [""], resources: [namespaces, pods], verbs: [create, delete, get, list]}
- {apiGroups: [""], resources: [configmaps], verbs: [create, delete, get, list, update]}
- {apiGroups: [""], resources: [secrets], verbs: [create, delete, get, patch, update]}
- {apiGroups: [""], resources: [services], verbs: [create, delete, list]}
- {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [create, delete, get]}
- {apiGroups: [""], resources: [pods/exec, pods/portforward], verbs: [create]}
- {apiGroups: [""], resources: [pods/log], verbs: [get]}
- {apiGroups: [""], resources: [nodes], verbs: [list]}
- {apiGroups: [apps], resources: [statefulsets], verbs: [create, delete, patch]}
- {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [create, delete]}
- {apiGroups: [networking.k8s.io], resources: [networkpolicies], verbs: [create, delete]}
- {apiGroups: [networking.k8s.io], resources: [servicecidrs], verbs: [list]}
- {apiGroups: [storage.k8s.io], resources: [storageclasses], verbs: [list]}
