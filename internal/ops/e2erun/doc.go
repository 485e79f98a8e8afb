// Package e2erun runs test suites on clusters. It builds the test binaries, creates the clusters, runs
// preflight checks and specs, and writes the reports. The packages in the top-level e2e directory
// do not depend on how clusters are created; this package connects them to kluster's clusters.
//
// On clusters created for a run, kube-proxy requests 100m of CPU. kubeadm sets no request, and without one,
// specs can time out waiting for a new Service while all CPUs are busy.
//
// kluster adds no cluster for the Serial specs if the configuration has a fixed host port, a local registry,
// a node subnet, a writable mount or a device, or comes from a pipe. With --procs, --certification-bundle or
// arguments after --, it adds none either, and long specs get no processes of their own.
//
// Upstream's e2e.test needs glibc. On a Linux host without it, such as Alpine, kluster caches Debian's glibc
// and starts the binary with that. Bundles do not include it.
//
// kluster never changes a running spec's objects. A spec whose image cannot be pulled runs into its own timeout.
//
// # Records of runs
//
// A run appends its events to one journal per cluster, and the report is generated from the journals. A
// killed run can therefore be reported and resumed. The events are parsed from Ginkgo's log, because
// upstream's e2e.test has no other live output. Ginkgo's JSON report corrects them when the suite exits, and
// a resumed run first reads what the killed suite had logged.
//
// Ginkgo shuffles the specs, so kluster starts the long ones first by running them in a second, concurrent
// invocation of e2e.test. Its log is appended to e2e.log when it ends. internal/ops/e2erun/schedule.go
// chooses the clusters and processes, and e2e/runner/shard.go divides the specs among clusters and shards.
//
// In run.json and report.json, the optional "shard" has the "index" and "count" of --shard, and "plan", a
// digest of the Kubernetes version and the specs of all shards. Its "command" runs another shard. Both files
// may have "outside", the filter's matches that the suite lacks, and run.json has "testBinary". A report's
// "images" are all that the test binary may use. A merged report lists its "shards". A spec that could not
// run has the state "missing" and a reason in "notRun", and a failed attempt may have a "cause". While long
// specs run, their log is e2e-long.log.
//
// A failure outside the specs is recorded as a spec, such as "[AfterSuite]". A planned spec has a "sharedName" if
// its own was made unique. run.json may have "sentinels" and a cluster's "context", and a report has "selection".
// Ginkgo writes its report to .ginkgo-LOG, which remains only after a kill.
package e2erun
