package component

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// The Delve release that kluster builds. Delve's own go.sum pins its dependencies.
const (
	DelveModule  = "github.com/go-delve/delve"
	DelveVersion = "v1.27.2"
	DelveSum     = "h1:dhcjFjiVoQI53uwsG7EqYiMhdvFuywsBZx4KDOK+sYE="
)

// findDelve returns the path of Delve for the nodes. It builds Delve on first use.
func findDelve(ctx context.Context, cacheDir, arch string, reporter status.Reporter) (path string, err error) {
	path = filepath.Join(cacheDir, "delve", "dlv-"+DelveVersion+"-"+arch)
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	step := reporter.Step("Building Delve "+DelveVersion, 0)
	defer func() { step.End(err) }()
	if err := buildDelve(ctx, Build{Arch: arch}, path); err != nil {
		return "", failure.With(fmt.Errorf("building Delve: %w", err), failure.Hint("to use your own Linux build of Delve, pass --dlv PATH"))
	}
	return path, nil
}

func buildDelve(ctx context.Context, b Build, path string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	temp, err := os.MkdirTemp(filepath.Dir(path), "build-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(temp)
	var module struct{ Dir, Sum, Error string }
	out, err := b.goCommand(ctx, temp, nodeimage.Graph{}, "mod", "download", "-json", DelveModule+"@"+DelveVersion)
	switch unreadable := json.Unmarshal(out, &module); {
	case module.Error != "":
		return errors.New(module.Error)
	case err != nil:
		return err
	case unreadable != nil:
		return unreadable
	case module.Sum != DelveSum:
		return fmt.Errorf("the downloaded module's checksum is %s, expected %s", module.Sum, DelveSum)
	}
	built := filepath.Join(temp, "dlv")
	if _, err := b.goCommand(ctx, module.Dir, nodeimage.Graph{}, "build", "-mod=readonly", "-o", built, "./cmd/dlv"); err != nil {
		return err
	}
	return os.Rename(built, path)
}
