package requests

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"github.com/kluster-project/kluster/internal/base/tomlkeys"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/nodeagent/edits"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// crioOverrides maps the keys of cri.CRIONeedsFile to the reasons for them.
var crioOverrides = map[string]string{
	"crio.runtime.cgroup_manager":  cri.WhyCgroupDriver,
	"crio.runtime.default_runtime": cri.WhyDefaultOCI,
}

// unusedByCRIO returns the user's keys that kluster overrides, and those that CRI-O drops without a message.
func (n *Node) unusedByCRIO(ctx context.Context, sources []edits.Source) ([]agentapi.UnusedSetting, error) {
	sources = xslices.Filter(sources, func(s edits.Source) bool {
		return s.Name == cri.CRIOConfig.Field || strings.HasPrefix(s.Name, cri.CRIOConfig.File) // the file or a drop-in
	})
	if len(sources) == 0 {
		return nil, nil
	}

	table, err := n.crioConfig(ctx)
	if err != nil {
		return nil, err
	}
	running := tomlkeys.Flatten(table)
	var needs tomlkeys.Table
	_ = toml.Unmarshal([]byte(n.text(cri.CRIONeedsFile)), &needs) // a node from an earlier release has none

	var unused []agentapi.UnusedSetting
	for _, source := range sources {
		for _, need := range tomlkeys.Flatten(needs) {
			why := crioOverrides[need.Key.String()]
			differs := func(s tomlkeys.Setting) bool {
				return s.Key.Within(need.Key) && s.Value != nil && s.Value != need.Value
			}
			if setting, found := source.Only(differs); found && why != "" {
				unused = append(unused, agentapi.UnusedSetting{Source: setting.Source, Keys: setting.Keys, Override: why})
			}
		}
		if setting, found := source.Only(func(s tomlkeys.Setting) bool { return crioLacks(running, s) }); found {
			unused = append(unused, agentapi.UnusedSetting{Source: setting.Source, Keys: setting.Keys, IgnoredBy: cri.CRIOConfig.Owner})
		}
	}
	return unused, nil
}

// crioConfig returns the configuration of the running CRI-O.
func (n *Node) crioConfig(ctx context.Context) (tomlkeys.Table, error) {
	// "crio status config" would mix its log into the output.
	output, err := n.Run(ctx, "curl", "-fsS", "--noproxy", "*", "--unix-socket", strings.TrimPrefix(n.Runtime.Socket, "unix://"), "http://localhost/config")
	if err != nil {
		return nil, err
	}
	var table tomlkeys.Table
	if err := toml.Unmarshal([]byte(output), &table); err != nil {
		return nil, fmt.Errorf("parsing the configuration that CRI-O reports: %w", err)
	}
	return table, nil
}

// crioLacks reports whether CRI-O's running configuration has no place for a setting.
func crioLacks(running []tomlkeys.Setting, s tomlkeys.Setting) bool {
	// CRI-O omits empty values of runtime handlers from its report.
	if s.Value == nil || s.IsZero() && s.Key.Within(tomlkeys.Key{"crio", "runtime", "runtimes"}) {
		return false
	}
	return !slices.ContainsFunc(running, func(r tomlkeys.Setting) bool { return r.Key.Within(s.Key) })
}
