package setup

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

func TestConnectGivesUpOnASilentEngine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, err := connect(t.Context(), func(ctx context.Context) (provider.Provider, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		})
		if p != nil || !errors.Is(err, provider.ErrUnavailable) {
			t.Errorf("got %v, %v; want that the engine is not available", p, err)
		}
	})
}

// TestBinaryLookupFromAnotherProcess checks that users of the Go API find the kluster binary in PATH.
func TestBinaryLookupFromAnotherProcess(t *testing.T) {
	dir := t.TempDir()
	want := filepath.Join(dir, "kluster")
	if err := os.WriteFile(want, []byte("#!/bin/sh\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	if got, err := Binary(); err != nil || got != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
	t.Setenv("PATH", t.TempDir())
	if got, err := Binary(); err != nil || got != "" {
		t.Errorf("without one: %q, %v", got, err)
	}
}

// TestPodNetworksAreValues checks that the schema and the flag both list the pod networks that
// add-ons provide.
func TestPodNetworksAreValues(t *testing.T) {
	options, err := Config()
	if err != nil {
		t.Fatal(err)
	}
	want := append([]string{nodespec.OwnNetwork, nodespec.NoNetwork}, options.PodNetworks...)
	field, _ := reflect.TypeFor[v1alpha1.Networking]().FieldByName("CNI")
	if got := field.Tag.Get("jsonschema"); got != "enum="+strings.Join(want, ",enum=") {
		t.Errorf("the schema has %s, and there are %v", got, want)
	}
	if usage := field.Tag.Get("flag"); !strings.Contains(usage, strings.Join(want, ", ")) {
		t.Errorf("the flag says %q, and there are %v", usage, want)
	}
}
