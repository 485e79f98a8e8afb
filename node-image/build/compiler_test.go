package build

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/base/quickgo"
)

func TestPackagesAreCounted(t *testing.T) {
	var told []float64
	l := &packageLog{missing: 4, progress: func(done float64) { told = append(told, done) }}
	for _, text := range []string{"k8s.io/a", "pi\ngolang.org/x/sys\nx.go:1:2: un", "defined: y\nk8s.io/b\n", "exit"} {
		if _, err := l.Write([]byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	if want := []float64{0.25, 0.5, 0.75}; !slices.Equal(told, want) {
		t.Errorf("told %v, want %v", told, want)
	}
	if got, want := l.String(), "x.go:1:2: undefined: y\nexit"; got != want {
		t.Errorf("an error would quote %q, want %q", got, want)
	}
}

func TestDownloadedCompilerIsNotPatched(t *testing.T) {
	m := oldGo(t)
	m.env.HugePages = func() bool { return true }
	b := m.builder(Options{})
	m.write("modules/"+b.r.Toolchain+"/"+quickgo.RuntimeFile, quickgo.Mapped)
	if got := b.patchedCompilerFlags(t.Context(), manyPackages); got != nil || m.calls("go", "build") > 0 {
		t.Errorf("the compiler was rebuilt: %q", got)
	}
}

// TestPatchedCompiler checks that the patched compiler is built only when it saves time.
func TestPatchedCompiler(t *testing.T) {
	for name, c := range map[string]struct {
		packages  int
		hugePages bool
		source    string // of Go's runtime
		want      bool
	}{
		"many packages":       {manyPackages, true, "a\n" + quickgo.Mapped + "b", true},
		"few":                 {manyPackages - 1, true, quickgo.Mapped, false},
		"huge pages for all":  {manyPackages, false, quickgo.Mapped, false},
		"another runtime's":   {manyPackages, true, "unknown", false},
		"one that is unclear": {manyPackages, true, quickgo.Mapped + quickgo.Mapped, false},
	} {
		m := newMachine(t)
		m.write("goroot/"+quickgo.RuntimeFile, c.source)
		m.env.HugePages = func() bool { return c.hugePages }
		b, err := newBuilder(t.Context(), m.resolve(m.spec()), Options{CacheDir: t.TempDir()})
		if err != nil {
			t.Fatal(err)
		}
		got := b.patchedCompilerFlags(t.Context(), c.packages)
		if (len(got) > 0) != c.want {
			t.Errorf("%s: %q", name, got)
		}
		if left, _ := filepath.Glob(filepath.Join(b.cache.Dir, "tmp", "*")); len(left) > 0 {
			t.Errorf("%s: left in tmp: %v", name, left)
		}
	}
}

func TestStockCompiler(t *testing.T) {
	for setting, wantPatched := range map[string]int{"": 1, "1": 0} {
		t.Setenv("KLUSTER_STOCK_COMPILER", setting)
		m := newMachine(t)
		m.write("goroot/"+quickgo.RuntimeFile, quickgo.Mapped)
		m.write("go.stale", strings.Repeat(".\n", manyPackages))
		m.env.HugePages = func() bool { return true }
		// The fake go command fails if it is asked to use the patched compiler.
		if _, err := OnDemand(t.Context(), []string{metricsServer}, m.options(t.TempDir())); err != nil {
			t.Fatalf("KLUSTER_STOCK_COMPILER=%s: %v", setting, err)
		}
		log, err := os.ReadFile(m.path("go.log"))
		if got := strings.Count(string(log), "-toolexec="); err != nil || got != wantPatched {
			t.Errorf("KLUSTER_STOCK_COMPILER=%s: %d builds with the patched compiler, want %d (%v)", setting, got, wantPatched, err)
		}
	}
}
