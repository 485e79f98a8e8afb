package snapshotfmt

import (
	"net/http"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/provider"
)

func TestFirstPushToRepository(t *testing.T) {
	login := provider.Credentials{Username: "me", Password: "secret"}
	for _, status := range []int{http.StatusUnauthorized, http.StatusForbidden} {
		ref := must(name.NewTag(providertest.PrivateRegistry(t, login, status) + "/saved:1"))
		if err := (Repository{Ref: ref}).Check(t.Context()); err == nil {
			t.Errorf("%d: a user who may not push passes the check", status)
		}
		r := Repository{Ref: ref, Options: []remote.Option{remote.WithAuth(login.Authenticator())}}
		if err := r.Check(t.Context()); err != nil {
			t.Fatalf("%d: %v", status, err)
		}
		must(r.Push(t.Context(), sample(t, "state")))
		if err := r.Check(t.Context()); err == nil {
			t.Errorf("%d: a taken tag passes the check", status)
		}
	}
}
