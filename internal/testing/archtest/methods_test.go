//go:build lint

package archtest

import (
	"go/types"
	"os"
	"testing"

	gopackages "golang.org/x/tools/go/packages"
)

// TestTypesAreSmall counts methods, including the embedded ones. Providers are exempt because they
// implement every ability, and the public API because its names are released.
func TestTypesAreSmall(t *testing.T) {
	const most, mostOfEnv = 40, 15
	loaded, err := gopackages.Load(&gopackages.Config{
		Context: t.Context(), Dir: *root, Env: append(os.Environ(), "CGO_ENABLED=0"), BuildFlags: []string{"-tags=integration"},
		Mode: gopackages.NeedName | gopackages.NeedTypes | gopackages.NeedSyntax, // export data lacks unexported types
	}, "./...")
	if err != nil || gopackages.PrintErrors(loaded) > 0 {
		t.Fatalf("loading the packages: %v", err)
	}
	for _, p := range loaded {
		if p.PkgPath == module || within(p.PkgPath, module+"/provider") {
			continue
		}
		for _, name := range p.Types.Scope().Names() {
			o, ok := p.Types.Scope().Lookup(name).(*types.TypeName)
			if !ok || o.IsAlias() {
				continue
			}
			limit := most
			if p.PkgPath == module+"/internal/cluster" && name == "Env" {
				limit = mostOfEnv
			}
			if count := types.NewMethodSet(types.NewPointer(o.Type())).Len(); count > limit {
				t.Errorf("%s.%s has %d methods; the limit is %d", p.PkgPath, name, count, limit)
			}
		}
	}
}
