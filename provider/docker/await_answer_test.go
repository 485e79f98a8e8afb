package docker

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/docker/docker/api/types/container"
)

// A rollback can find a container only after Docker has answered.
func TestAnInterruptedCreateAwaitsTheAnswer(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	fakeEngine(t, "1.47", "linux", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/containers/create" {
			interrupt()
		}
		fmt.Fprint(w, `{"Id": "made"}`)
	})
	p, err := New(ctx)
	if err != nil {
		t.Fatal(err)
	}
	req := &request{config: &container.Config{}, host: &container.HostConfig{}}
	id, err := p.create(ctx, "node", req)
	if id != "made" || err != nil {
		t.Errorf("create = %q, %v", id, err)
	}
	if _, err := p.create(ctx, "node", req); !errors.Is(err, context.Canceled) {
		t.Errorf("a create after the interrupt returned %v", err)
	}
}

func TestAnAnswerIsNotAwaitedForever(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, interrupt := context.WithCancel(t.Context())
		request, cancel := awaitingAnswer(ctx)
		defer cancel()
		interrupt()
		<-request.Done() // synctest fails the test if this blocks forever
	})
}
