package logdump

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"

	"github.com/kluster-project/kluster/internal/base/collect"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// engineFile holds the container engine's description of a machine.
const engineFile = "engine.json"

// engine exports the machine's container details. It reports a problem unless the machine is up.
func (n *nodeExport) engine() {
	known := n.Node
	known.Labels = maps.Clone(known.Labels)
	for _, long := range []string{nodespec.LabelManifest, nodespec.LabelLayers} {
		delete(known.Labels, long)
	}
	n.share.Put(n.file(engineFile), indented(known), maxFileSize, collect.Head)
	if n.State == provider.StateRunning {
		return
	}
	text := fmt.Sprintf("%s is %s", n.Name, n.State)
	switch n.State {
	case provider.StateStopped:
		text += fmt.Sprintf(": its init process exited with status %d", n.ExitCode)
	case provider.StateCreated:
		text = n.Name + " was never started"
	}
	if up, all := n.export.countControlPlanes(); n.isControlPlane() && up > 0 && 2*up <= all {
		text += fmt.Sprintf("; with %d of %d control planes, etcd has lost its quorum; run: kluster node start %s", up, all, n.Name)
	}
	n.find(finding{Cause: diagnose.Cause{Kind: diagnose.KindNodeStopped, Text: text, Place: n.place(engineFile, `"State"`)}})
}

func (m Machine) isControlPlane() bool { return m.Role == string(nodespec.RoleControlPlane) }

func (e *export) countControlPlanes() (running, all int) {
	controlPlanes := xslices.Filter(e.Machines, Machine.isControlPlane)
	isRunning := func(m Machine) bool { return m.State == provider.StateRunning }
	return len(xslices.Filter(controlPlanes, isRunning)), len(controlPlanes)
}

// indented returns v as indented JSON without HTML escaping.
func indented(v any) []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	_ = e.Encode(v) // encoding plain data to a buffer cannot fail
	return b.Bytes()
}
