package build

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/spec/cri"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// missingError lists the files and images that a build needs but cannot download.
type missingError struct {
	refs    []string // URLs and image references
	cause   error    // error of the first ref
	offline bool     // set if every error is download.ErrOffline
	all     bool     // set if refs has every download of the build
}

func (e *missingError) Error() string { return e.cause.Error() }
func (e *missingError) Unwrap() error { return e.cause }

// withFallback runs a build. If upstream is disabled or unreachable and spec.Source is SourceAuto,
// it retries with a spec that builds the missing files from source.
func withFallback[T any](spec nodeimage.Spec, opts Options, try func(nodeimage.Spec, Options) (T, error)) (T, error) {
	spec = opts.complete(spec)
	for {
		out, err := try(spec, opts)
		missing, ok := errors.AsType[*missingError](err)
		if !ok {
			return out, explainFallback(opts.missing, err)
		}
		if !missing.offline {
			return out, explainMissing(spec, err)
		}
		known := len(spec.Unavailable)
		spec.Unavailable = slices.Compact(slices.Sorted(slices.Values(slices.Concat(spec.Unavailable, missing.refs))))
		if spec.Source != nodeimage.SourceAuto || len(spec.Unavailable) == known {
			return out, err
		}
		if missing.all {
			spec.Source, spec.Unavailable = nodeimage.SourceModules, nil
		}
		if opts.missing == nil {
			opts.missing = missing.cause
		}
	}
}

// explainMissing adds the next step to the error for a file that upstream does not serve.
func explainMissing(spec nodeimage.Spec, err error) error {
	catalog, loadErr := nodeimage.LoadCatalog()
	if loadErr != nil {
		return errors.Join(err, loadErr)
	}
	k, _ := catalog.Find(spec.Kubernetes) // the build has found it already
	if k.Like != "" && errors.Is(err, download.ErrNotFound) {
		err = fmt.Errorf("%w; check that Kubernetes %s exists", err, k.Version)
		return failure.With(err, failure.Exit(failure.CodeUsage), failure.Hint("kluster get versions lists the tested versions"))
	}
	if product, version := missingRuntime(spec, err); product != "" {
		err = fmt.Errorf("%w; check that %s %s exists", err, product, version)
		hint := failure.Hint("kluster get versions --runtimes lists the known versions")
		return failure.With(err, failure.Exit(failure.CodeUsage), hint)
	}
	return failure.With(err, failure.Hint("to compile from source instead, set %s=off", download.UpstreamVariable))
}

// missingRuntime returns the product and the full version that the user chose, if upstream lacks that release.
func missingRuntime(spec nodeimage.Spec, err error) (product, version string) {
	missing, _ := errors.AsType[*missingError](err)
	_, wanted, _ := cri.ParseAll(spec.Runtimes, spec.Extra) // the build has accepted them
	for product, version := range wanted {
		isRelease := func(url string) bool { return strings.Contains(url, product) && strings.Contains(url, version[1:]) }
		if errors.Is(err, download.ErrNotFound) && semver.Canonical(version) == version && slices.ContainsFunc(missing.refs, isRelease) {
			return product, version
		}
	}
	return "", ""
}

// explainDownloadOnly adds the next step to the error for something that kluster cannot compile.
func explainDownloadOnly(err error) error {
	if !errors.Is(err, download.ErrUnavailable) {
		return err
	}
	return failure.With(err, failure.Hint("kluster cannot compile this add-on: allow downloads, or load a bundle that was saved with --addon"))
}

// explainFallback combines the error of a source build (err) with the download error that made the
// source build necessary (missing).
func explainFallback(missing, err error) error {
	var refused interface{ ExitCode() int }
	if missing == nil || !errors.As(err, &refused) || errors.Is(err, download.ErrUnavailable) {
		return err
	}
	return &fallbackError{missing: missing, err: err}
}

type fallbackError struct{ missing, err error }

func (e *fallbackError) Error() string {
	return fmt.Sprintf("%v; building from source failed too: %v", e.missing, e.err)
}

// Unwrap puts the source build's error first, so that its exit status applies.
func (e *fallbackError) Unwrap() []error { return []error{e.err, e.missing} }

// complete fills in the defaults of a spec.
func (o Options) complete(spec nodeimage.Spec) nodeimage.Spec {
	spec.Source, spec.Arch = cmp.Or(spec.Source, o.Source), cmp.Or(spec.Arch, o.Arch)
	if spec.Pins == nil {
		spec.Pins = o.Pins
	}
	return spec
}
