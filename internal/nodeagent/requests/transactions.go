package requests

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/exec"
	"strings"

	"github.com/gofrs/flock"

	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/nodeagent/transaction"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// transactionLock keeps a command from overtaking the rollback of a killed one.
const transactionLock = "/run/kluster-component"

func (n *Node) inTransaction(name agentapi.Transaction, use func(transaction.Transaction) error) error {
	lock := flock.New(n.path(transactionLock))
	if err := lock.Lock(); err != nil {
		return err
	}
	defer lock.Close()
	return use(transaction.Of(n.Root, name))
}

func (n *Node) install(_ context.Context, r agentapi.Install) error {
	n.ownsBuild = n.ownsBuild || r.Transaction == agentapi.BuildTransaction
	return n.inTransaction(r.Transaction, func(t transaction.Transaction) error { return t.Install(r) })
}

func (n *Node) commit(_ context.Context, name agentapi.Transaction) error {
	return n.inTransaction(name, transaction.Transaction.Commit)
}

// rollBack runs every step of the undo, because each may bring back another daemon. The caller checks their health.
func (n *Node) rollBack(ctx context.Context, name agentapi.Transaction) error {
	return n.inTransaction(name, func(t transaction.Transaction) error {
		return t.RollBack(func(undo agentapi.Request) {
			for _, step := range undo {
				if reply := n.Handle(ctx, agentapi.Request{step}); reply.Error != "" {
					slog.Warn("a step of the rollback failed", "step", step.Kind, "error", reply.Error)
				}
			}
		})
	})
}

func (n *Node) unstage(context.Context) error {
	return errors.Join(os.RemoveAll(n.path(agentapi.StagedDir)), os.RemoveAll(n.path(agentapi.StagedDir+".new")))
}

// earlierRollback is the script that earlier releases kept while a local build was not committed.
const earlierRollback = "/var/lib/kubelet/kluster/components/pending/rollback"

func (n *Node) takeOver(ctx context.Context) error {
	if n.exists(earlierRollback) {
		_, err := n.Run(ctx, "flock", transactionLock, "bash", earlierRollback)
		if err != nil && n.exists(earlierRollback) { // it may have been running already
			return err
		}
	}

	if !n.exists(agentapi.UpdatedAgent) {
		return nil
	}
	return files.Replace(n.path(nodespec.NodeBinary), func(staged string) error { return os.Symlink(agentapi.UpdatedAgent, staged) })
}

func (n *Node) missingLibraries(ctx context.Context, binary agentapi.DynamicBinary) ([]string, error) {
	if _, err := os.Stat(n.path(binary.Loader)); err != nil {
		return []string{binary.Loader + " => not found"}, nil
	}

	out, _ := exec.CommandContext(ctx, "ldd", binary.Path).CombinedOutput() // it fails if a version is missing
	var missing []string
	for line := range strings.Lines(string(out)) {
		if strings.Contains(line, "not found") {
			missing = append(missing, strings.ReplaceAll(strings.TrimSpace(line), agentapi.StagedDir+"/", ""))
		}
	}
	return missing, nil
}
