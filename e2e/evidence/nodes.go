package evidence

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/logs/collect"
	"github.com/kluster-project/kluster/internal/logs/inventory"
	"github.com/kluster-project/kluster/internal/logs/journal"
)

// journal saves a node's journal entries since the spec started.
func (s *collection) journal(ctx context.Context, node string) error {
	text := &collect.End{Most: maxFileSize}
	err := s.Exec(ctx, node, journal.Query{Units: s.Units, Since: s.since(), Until: s.now}.Args(), text)
	entries := text.Bytes()
	if err == nil && len(entries) == 0 {
		entries = []byte("(no entries)\n")
	}
	s.files.Put("nodes/"+node+".log", entries, maxFileSize, collect.Tail)
	return err
}

func (s *collection) conditions(ctx context.Context) error {
	list, err := s.api.Client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	s.files.Put("nodes/conditions.txt", inventory.ConditionTable(list.Items), maxFileSize, collect.Head)
	return nil
}
