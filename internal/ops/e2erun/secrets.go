package e2erun

import (
	"bytes"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/onsi/ginkgo/v2/reporters"

	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/evidence/logdump"
	"github.com/kluster-project/kluster/internal/evidence/secretindex"
)

// secretsOf returns the watcher of a cluster's Secrets, which runs from the first call to the end of the run.
func (r *run) secretsOf(ctx context.Context, t *target) *secretindex.Watcher {
	if t.secrets != nil {
		return t.secrets
	}
	secrets, err := secretindex.Watch(ctx, t.client.CoreV1(), t.namespace)
	if err != nil {
		r.runner.Reporter.Note("leaving the specs' output out of the report until the Secrets of %s can be read: %v", t.name, err)
	}
	r.cleanups.add(secrets.Stop)
	t.secrets = secrets
	if r.opt.Resume && t.exec != nil {
		r.learnMissedSecrets(ctx, t)
	}
	return secrets
}

// learnMissedSecrets adds the values that a killed run's specs may have printed, and that are gone now.
func (r *run) learnMissedSecrets(ctx context.Context, t *target) {
	nodes := logdump.Options{Cluster: t.name}
	err := r.runner.Clusters.AddNodes(ctx, &nodes)
	if err == nil {
		err = t.secrets.ReadNodes(ctx, nodes.Provider, nodes.ControlPlanes())
	}
	if err != nil {
		r.runner.Reporter.Note("leaving the specs' output out of the report: %v", err)
	}
}

// hideInJUnit redacts the specs' output in a JUnit file of Ginkgo, if that exists.
func hideInJUnit(file string, redactor runner.Redactor) error {
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("redacting the JUnit report: %w", err)
	}
	var junit reporters.JUnitTestSuites
	if err := xml.Unmarshal(text, &junit); err != nil {
		return fmt.Errorf("redacting %s: %w", file, err)
	}

	isChanged := false
	for _, output := range outputsOf(&junit) {
		hidden := redactor.Text([]byte(*output))
		isChanged = isChanged || !bytes.Equal(hidden, []byte(*output))
		*output = string(hidden)
	}
	if !isChanged {
		return nil
	}

	if text, err = xml.MarshalIndent(junit, "  ", "    "); err != nil {
		return fmt.Errorf("redacting %s: %w", file, err)
	}
	return os.WriteFile(file, append([]byte(xml.Header), text...), 0o644)
}

func outputsOf(junit *reporters.JUnitTestSuites) []*string {
	var outputs []*string
	for _, suite := range junit.TestSuites {
		for i := range suite.TestCases {
			c := &suite.TestCases[i]
			outputs = append(outputs, &c.SystemOut, &c.SystemErr)
			if c.Failure != nil {
				outputs = append(outputs, &c.Failure.Message, &c.Failure.Description)
			}
			if c.Error != nil {
				outputs = append(outputs, &c.Error.Message, &c.Error.Description)
			}
			if c.Skipped != nil {
				outputs = append(outputs, &c.Skipped.Message)
			}
		}
	}
	return outputs
}
