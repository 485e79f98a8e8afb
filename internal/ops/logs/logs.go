// Package logs shows and exports the logs of a cluster's nodes, and finds the crashes in them.
package logs

import (
	"context"
	"fmt"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
	"github.com/kluster-project/kluster/internal/evidence/inventory"
	"github.com/kluster-project/kluster/internal/evidence/logdump"
	"github.com/kluster-project/kluster/internal/ops/registry"
)

const (
	// ArtifactsVariable names the default parent of the directories with the evidence of failed tests.
	ArtifactsVariable = "KLUSTER_ARTIFACTS"
	// EvidenceTimeout limits the export after a failed test.
	EvidenceTimeout = 5 * time.Minute
)

// FailedCommand describes a failed test command, for ExportOptions.Failure.
func FailedCommand(commandLine string, result error) string {
	return fmt.Sprintf("command: %s\nresult:  %v\n", commandLine, result)
}

// ExportOptions configures Export.
type ExportOptions struct {
	Cluster string
	// Dir is the output directory. It must be empty or not exist.
	Dir string
	// Since, if not zero, omits older journal and pod log entries.
	Since time.Time
	// Failure, Changes and Output describe the failed test; see logdump.Options.
	Failure, Changes string
	Output           []byte
}

// Export writes the logs of all nodes and the cluster's API objects to a directory; see
// logdump.Export.
func Export(ctx context.Context, env *cluster.Env, opt ExportOptions) (*logdump.Summary, error) {
	o := logdump.Options{Cluster: opt.Cluster, Since: opt.Since, Dir: opt.Dir, Reporter: env.Reporter}
	o.Failure, o.Changes, o.Output = opt.Failure, opt.Changes, opt.Output
	if err := addCluster(ctx, env, &o); err != nil {
		return nil, err
	}
	return logdump.Export(ctx, o)
}

// Crashes returns a cluster's crashes since its last reset or checkpoint, in the given namespaces or
// in all if they are nil. It notes what it could not check.
func Crashes(ctx context.Context, env *cluster.Env, name string, namespaces []string) ([]diagnose.Crash, error) {
	o := logdump.Options{Cluster: name, Namespaces: namespaces}
	if err := addCluster(ctx, env, &o); err != nil {
		return nil, err
	}
	crashes, missing, err := logdump.Crashes(ctx, o)
	for _, item := range missing {
		env.Reporter.Note("warning: not checked for crashes: %s", item)
	}
	return crashes, err
}

// AddNodes adds a cluster's machines to an export.
func AddNodes(ctx context.Context, c *cluster.Cluster, o *logdump.Options) {
	registry.HideSecrets(ctx, c.Machines)
	o.Provider = c.Provider
	o.Machines = Machines(ctx, c.Machines)
}

// addCluster adds the machines and the API of the cluster o.Cluster to an export.
func addCluster(ctx context.Context, env *cluster.Env, o *logdump.Options) error {
	c, err := cluster.Open(ctx, env, o.Cluster)
	if err != nil {
		return err
	}
	AddNodes(ctx, c, o)

	ctx, cancel := context.WithTimeout(ctx, time.Minute) // the host may be busy
	defer cancel()
	if o.APIError = c.Connect(ctx); o.APIError == nil {
		o.API = &inventory.API{Client: c.Client, Dynamic: c.Dynamic}
	}
	return nil
}
