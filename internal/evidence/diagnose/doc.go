// Package diagnose finds the likely causes of a failure, the crashes and the timeline in what was
// collected from a cluster. It reads nothing itself.
//
// A healthy cluster has no causes. So only what happened since Facts.Since counts, and three kinds of
// noise do not: what a deletion brought about, what has recovered, and what kluster itself disrupted.
//
// # Kinds of causes
//
//   - "oom", "panic", data-race, "exit": A crash.
//   - "denied": A request that RBAC, a webhook, an admission policy or validation refused. This needs the
//     audit log.
//   - image-pull, container-start, crash-loop, "unschedulable": A pod in that state, now or when it was
//     deleted.
//   - "waiting": A pod that is not Ready after 5 seconds with a warning, or after a minute without one. Or a
//     deletion that has waited 15 seconds for a finalizer.
//   - "reference": A Service that selects no pod or names an unknown port; a webhook whose Service has no
//     Ready pod; or a webhook, Ingress, route or role binding whose target does not exist.
//   - network-policy: A connection that the default pod network dropped, with the policies that select the
//     pod.
//   - api-warning: A warning of the API server that a container logged, such as a field that its CRD lacks.
//     Deprecations are left out.
//   - "status": An object that has failed by the rules of "prepare", or has had a condition such as
//     Ready=False for 5 seconds.
//   - log-errors: The same error logged three times about one object, or ten times in all. Only the user's
//     workloads count.
//   - "warning": A Warning event.
//
// These do not count:
//
//   - What happened before the last lease, reset or checkpoint, or before the failed spec of "e2e run".
//   - What a deletion brought about, such as errors about a terminating namespace. If a finalizer holds up
//     the deletion, they do count.
//   - A Service whose workload is scaled to zero.
//   - An add-on's reference to an object that it does not install, such as MetalLB's webhook.
//   - What has recovered, such as a readiness probe that failed at the start, or a denied request that later
//     succeeded.
//   - Conflicts between controllers, unless one repeats ten times.
//   - Errors during a kluster command such as "restart". Errors during a fault do count.
//
// A test that provokes a denial, a dropped connection or a crash on purpose gets a cause for it.
//
// docs/troubleshooting.md says which exits count as crashes. A fault of a control plane excuses exits on all
// nodes, because controllers exit when they lose their Lease.
package diagnose
