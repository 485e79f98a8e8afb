package e2erun

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/input"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/spec/addonspec"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

// defaultDriver is the add-on to test when no CSI driver is specified.
const defaultDriver = "csi-local"

// driverFlag gives e2e.test a driver's definition. Its errors name the flag like this.
const driverFlag = "-storage.testdriver"

// driver is a CSI driver to run the Kubernetes storage specs against.
type driver struct {
	name  string // name of the CSIDriver object
	addon string // add-on that installs the driver, if any
	file  string // driver definition file for --storage.testdriver
}

// findDrivers resolves the CSI drivers for a storage suite, and enables their add-ons on any
// clusters that the run creates.
func (r *run) findDrivers() error {
	if !r.suite.OfDrivers() {
		if len(r.opt.CSIDrivers) > 0 {
			return usageError(fmt.Errorf("--csi-driver: suite %s does not test storage drivers", r.suite.Name), "use --suite csi")
		}
		return nil
	}
	named := r.opt.CSIDrivers
	if len(named) == 0 {
		named = []string{defaultDriver}
	}
	var names []string
	for _, one := range named {
		d, err := findDriver(r.cleanups, one)
		if err != nil {
			return usageError(fmt.Errorf("--csi-driver %s: %w", one, err), "specify a CSI driver add-on or a driver definition file (see docs/e2e.md)")
		}
		r.drivers, names = append(r.drivers, d), append(names, d.name)
	}
	for _, cfg := range r.opt.Create {
		addDrivers(cfg, r.drivers)
	}
	r.suite = r.suite.ForDrivers(names)
	return nil
}

// addDrivers enables the add-ons that install the drivers.
func addDrivers(cfg *clusterconfig.Cluster, drivers []driver) {
	for _, d := range drivers {
		if d.addon != "" && !slices.Contains(cfg.Addons, d.addon) {
			cfg.Addons = append(slices.Clone(cfg.Addons), d.addon)
		}
	}
}

// findDriver resolves an add-on name or the path of a driver definition file.
func findDriver(cleanups *cleanups, named string) (d driver, err error) {
	table, err := addonspec.Load()
	if err != nil {
		return d, err
	}
	if i := slices.IndexFunc(table.All(), func(a addonspec.Addon) bool { return a.Name == named && a.CSIDriver != nil }); i >= 0 {
		dir, err := cleanups.tempDir()
		if err != nil {
			return d, err
		}
		d.addon, d.file = named, filepath.Join(dir, named+".json")
		if err := os.WriteFile(d.file, encode.JSON(table.All()[i].CSIDriver), 0o600); err != nil {
			return d, err
		}
	} else if d.file, err = filepath.Abs(named); err != nil {
		return d, err
	}
	text, err := input.Definition.ReadFile(d.file)
	if err != nil {
		return d, err
	}
	var about struct{ DriverInfo struct{ Name string } }
	if err := yaml.Unmarshal(text, &about); err != nil {
		return d, err
	}
	d.name = about.DriverInfo.Name
	if d.name == "" {
		return d, errors.New("the driver definition has no DriverInfo.Name")
	}
	return d, nil
}

// checkDrivers returns an error if a CSI driver under test is missing from a cluster.
func (r *run) checkDrivers(ctx context.Context, _ status.Step) error {
	var errs []error
	for _, t := range r.clusters {
		for _, d := range r.drivers {
			_, err := t.client.StorageV1().CSIDrivers().Get(ctx, d.name, metav1.GetOptions{})
			if apierrors.IsNotFound(err) {
				hint := "install the driver first"
				if d.addon != "" {
					hint = "install the driver first: kluster addon install " + d.addon
				}
				err = failure.New(fmt.Sprintf("cluster %s does not have CSI driver %s", t.name, d.name), failure.Exit(failure.CodeHost), failure.Hint("%s", hint))
			}
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}
