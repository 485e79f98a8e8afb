// Package sequences_test takes one application through sequences of kluster commands. After each, the
// application must answer its first request with the build and the data that package sequence expects.
//
// A model predicts the application's build and data, the API objects and the nodes after each command. The
// application must answer the first request correctly: through its host ports, at its LoadBalancer address,
// by name from its pods, and from every node. A refused command must change nothing. After a fault of a node
// or a rollout, the sequence runs "kluster start" first, as a user would.
//
// The seed also selects rows of the workload table, except for "latest". After each command, they must answer
// as on a new cluster, with these exceptions:
//
//   - After a reset, a stop, a node's restart or fault, data outside volumes is lost. A row that has no
//     readiness probe, is never Ready or exits with its database answers late.
//   - After a swap, an upgrade, a node's removal, a fork, a return to a snapshot or to the start of a fork,
//     the same applies, and "emptyDir" data is lost.
//
// The generator prefers pairs of commands that the sequence does not have yet. A failure prints the kluster
// commands that led to it. To cover a new command, add a row to test/internal/sequence/commands.go.
package sequences_test
