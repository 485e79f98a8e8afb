package boot

import (
	"context"
	"errors"
	"os"

	"github.com/kluster-project/kluster/internal/nodeagent/transaction"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

func (m *Machine) isSwappingVersions() bool {
	return transaction.Of(m.Root, agentapi.SwapTransaction).IsPending()
}

// rollBack only restores files, because its callers start the daemons afterwards.
func (m *Machine) rollBack(name agentapi.Transaction) error {
	return transaction.Of(m.Root, name).RollBack(func(agentapi.Request) {})
}

func rollBackTransactions(_ context.Context, m *Machine) error {
	if err := errors.Join(m.rollBack(agentapi.BuildTransaction), m.rollBack(agentapi.SwapTransaction)); err != nil {
		return err
	}
	return os.RemoveAll(m.path(agentapi.StagedDir))
}
