//go:build lint

package archtest

import (
	"os"
	"testing"

	gopackages "golang.org/x/tools/go/packages"
)

// TestOtherSystems type-checks the kluster command and its dependencies for the other release
// platforms. Type-checking takes seconds, whereas compiling takes minutes.
func TestOtherSystems(t *testing.T) {
	for _, target := range [][2]string{{"darwin", "amd64"}, {"darwin", "arm64"}, {"windows", "amd64"}, {"windows", "arm64"}} {
		t.Run(target[0]+"/"+target[1], func(t *testing.T) {
			loaded, err := gopackages.Load(&gopackages.Config{
				Context: t.Context(),
				Mode:    gopackages.NeedName | gopackages.NeedImports | gopackages.NeedDeps | gopackages.NeedTypes | gopackages.NeedTypesSizes | gopackages.NeedFiles | gopackages.NeedCompiledGoFiles | gopackages.NeedSyntax,
				Env:     append(os.Environ(), "GOOS="+target[0], "GOARCH="+target[1], "CGO_ENABLED=0"),
			}, module+"/cmd/kluster")
			if err != nil {
				t.Fatal(err)
			}
			checked := 0
			gopackages.Visit(loaded, nil, func(p *gopackages.Package) {
				checked++
				for _, e := range p.Errors {
					t.Errorf("%s: %v", p.PkgPath, e)
				}
			})
			if checked < 100 {
				t.Errorf("only %d packages", checked)
			}
		})
	}
}
