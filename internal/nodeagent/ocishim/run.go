package ocishim

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/kluster-project/kluster/internal/spec/cri/wrapper"
)

// Run adapts the OCI spec to the node and execs the real runtime. args[0] is the wrapper's name,
// which selects the runtime. Run only returns on error.
func Run(args []string) error {
	all := []wrapper.Runtime{wrapper.Runc, wrapper.Crun}
	if name, ok := strings.CutPrefix(filepath.Base(args[0]), filepath.Base(wrapper.Prefix)); ok {
		all = append(all, wrapper.Added(name))
	}
	i := slices.IndexFunc(all, func(o wrapper.Runtime) bool { return filepath.Base(o.Shim) == filepath.Base(args[0]) })
	if i < 0 {
		return fmt.Errorf("%s is not a known OCI runtime shim", args[0])
	}
	if err := adaptFiles(args[1:], all[i].Spec); err != nil {
		return err
	}
	return fmt.Errorf("running %s: %w", all[i].Binary, syscall.Exec(all[i].Binary, append([]string{all[i].Name}, args[1:]...), os.Environ()))
}

// adaptFiles adapts the OCI bundle or process file that args refers to. Most runtime commands refer
// to neither.
func adaptFiles(args []string, spec string) error {
	bundle, creates := Bundle(args)
	process, starts := Process(args)
	if !creates && !starts {
		return nil
	}
	limits := NodeLimits()
	limits.Spec = spec
	if creates {
		return Adapt(bundle, limits)
	}
	return AdaptProcess(process, limits)
}
