package report

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/moby/sys/atomicwriter"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/input"
)

// FileName is the name of the JSON file in a report directory.
const FileName = "report.json"

// Load reads a report from a JSON file or a report directory. It also returns the directory,
// because the report refers to diagnostic files by relative path.
func Load(path string) (r *Report, dir string, err error) {
	file := path
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		file = filepath.Join(path, FileName)
	}
	data, err := input.Report.ReadFile(file)
	if err != nil {
		err = fmt.Errorf("reading report: %w", err)
		if file != path && errors.Is(err, fs.ErrNotExist) {
			err = failure.With(err, failure.Hint("%s is not an e2e report directory; pass a directory that contains %s", path, FileName))
		}
		return nil, "", err
	}
	r, err = Parse(data)
	if err != nil {
		return nil, "", fmt.Errorf("%s: %w", file, err)
	}
	return r, filepath.Dir(file), nil
}

// Parse decodes a JSON report. It ignores unknown fields, which a newer kluster may have written.
func Parse(data []byte) (*Report, error) {
	var head struct {
		APIVersion string `json:"apiVersion"`
		Kind       string `json:"kind"`
	}
	if err := json.Unmarshal(data, &head); err != nil {
		return nil, notAReport(fmt.Sprintf("invalid JSON: %v", err))
	}
	switch {
	case head.Kind != Kind:
		return nil, notAReport(fmt.Sprintf("not an e2e report: kind is %q, not %q", head.Kind, Kind))
	case head.APIVersion != APIVersion:
		return nil, failure.New(fmt.Sprintf("unsupported e2e report apiVersion %q: this kluster version reads %q", head.APIVersion, APIVersion),
			failure.Hint("read the report with the kluster version that wrote it"))
	}
	var r Report
	if err := json.Unmarshal(data, &r); err != nil {
		return nil, fmt.Errorf("invalid e2e report: %w", err)
	}
	if err := r.check(); err != nil {
		return nil, fmt.Errorf("invalid e2e report: %w", err)
	}
	return &r, nil
}

func notAReport(message string) error {
	return failure.New(message, failure.Hint("pass a report directory from \"kluster e2e run\", or its %s", FileName))
}

// check returns an error if the report has invalid values, such as a negative duration.
func (r *Report) check() error {
	if s := r.Shard; s != nil && (s.Index < 1 || s.Index > s.Count) {
		return fmt.Errorf("invalid shard %s", s)
	}
	for i, s := range r.Specs {
		switch {
		case s.Name == "":
			return fmt.Errorf("specs[%d] has no name", i)
		case !slices.Contains(states, s.State):
			return fmt.Errorf("specs[%d] (%s): invalid state %q: must be one of %q", i, s.Name, s.State, states)
		case s.Expectation == nil && (s.State == ExpectedFailure || s.State == UnexpectedPass):
			return fmt.Errorf(`specs[%d] (%s): state %s requires the "expectation" field`, i, s.Name, s.State)
		}
		for j, a := range s.Attempts {
			if a.Seconds < 0 {
				return fmt.Errorf("specs[%d] (%s): attempts[%d] has a negative duration (%g seconds)", i, s.Name, j, a.Seconds)
			}
		}
	}
	return nil
}

// Sort puts the report in canonical order so that identical runs produce identical files. Attempts
// stay in chronological order.
func (r *Report) Sort() {
	slices.SortStableFunc(r.Specs, func(a, b Spec) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortStableFunc(r.Clusters, func(a, b Cluster) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortStableFunc(r.Parts, func(a, b Part) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortStableFunc(r.Incidents, func(a, b Incident) int {
		return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Text, b.Text))
	})
}

// JSON returns the report as JSON. It first sorts r and sets its APIVersion and Kind.
func (r *Report) JSON() ([]byte, error) {
	r.APIVersion, r.Kind = APIVersion, Kind
	r.Sort()
	return marshal(r)
}

// marshal returns indented JSON without HTML escaping, for readability.
func marshal(v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	if err := e.Encode(v); err != nil {
		return nil, fmt.Errorf("writing JSON: %w", err)
	}
	return bytes.TrimSpace(b.Bytes()), nil
}

// Write atomically writes the JSON report to a directory.
func (r *Report) Write(dir string) error {
	data, err := r.JSON()
	if err != nil {
		return err
	}
	if err := atomicwriter.WriteFile(filepath.Join(dir, FileName), append(data, '\n'), 0o644); err != nil {
		return fmt.Errorf("writing report: %w", err)
	}
	return nil
}
