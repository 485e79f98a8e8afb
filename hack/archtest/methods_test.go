//go:build lint

package archtest

import (
	"go/types"
	"os"
	"testing"

	gopackages "golang.org/x/tools/go/packages"
)

// TestEnvIsSmall keeps operations from becoming methods of the type that they all share.
func TestEnvIsSmall(t *testing.T) {
	const limit = 15
	loaded, err := gopackages.Load(&gopackages.Config{
		Context: t.Context(), Dir: root, Env: append(os.Environ(), "CGO_ENABLED=0"),
		Mode: gopackages.NeedName | gopackages.NeedTypes | gopackages.NeedSyntax, // export data lacks unexported methods
	}, "./internal/cluster")
	if err != nil || gopackages.PrintErrors(loaded) > 0 {
		t.Fatalf("loading the package: %v", err)
	}
	env := loaded[0].Types.Scope().Lookup("Env").Type()
	if count := types.NewMethodSet(types.NewPointer(env)).Len(); count > limit {
		t.Errorf("cluster.Env has %d methods, want at most %d", count, limit)
	}
}
