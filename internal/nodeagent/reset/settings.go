package reset

import (
	"context"
	"errors"
	"io/fs"
	"slices"

	"github.com/kluster-project/kluster/internal/base/tomlkeys"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/nodeagent/edits"
	"github.com/kluster-project/kluster/internal/nodeagent/userconf"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/containerdconf"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// sources returns all of the user's settings, and those that containerd reads as its own configuration.
func (n *Node) sources(runtime cri.Runtime) (all, containerds []edits.Source) {
	if runtime.Needs == nil {
		return edits.Sources(n.Root, n.Conf, runtime, nil), nil
	}

	loaded, _ := containerdconf.Load(n.Root) // a broken runtime can still be swapped
	paths := xslices.Map(loaded, func(f containerdconf.File) string { return f.Path })
	all = edits.Sources(n.Root, n.Conf, runtime, paths)
	return all, xslices.Filter(all, func(s edits.Source) bool {
		return s.Name == runtime.Patchable.Field || slices.Contains(paths, s.Name)
	})
}

// userSettings leaves out the settings that repeat containerd's defaults, as most of a stock config.toml does.
func (n *Node) userSettings(ctx context.Context, runtime cri.Runtime) []agentapi.Setting {
	all, containerds := n.sources(runtime)
	var defaults containerdconf.Dump
	if len(containerds) > 0 {
		defaults, _ = n.dumpConfig(ctx, "default") // without it, more settings are listed
	}

	var settings []agentapi.Setting
	for _, source := range all {
		hasDefaults := slices.ContainsFunc(containerds, func(s edits.Source) bool { return s.Name == source.Name })
		setting, found := source.Only(func(s tomlkeys.Setting) bool {
			return !hasDefaults || s.Value != nil && !defaults.Has(s)
		})
		if found || len(source.Settings) == 0 {
			settings = append(settings, setting)
		}
	}
	return settings
}

func (n *Node) dumpConfig(ctx context.Context, command string) (containerdconf.Dump, error) {
	output, err := n.Run(ctx, "containerd", "config", command)
	if err != nil {
		return containerdconf.Dump{}, err
	}
	return containerdconf.ParseDump(output)
}

// unusedSettings returns the user's settings that kluster overrides, and those that the runtime ignores.
func (n *Node) unusedSettings(ctx context.Context) ([]agentapi.UnusedSetting, error) {
	runtime, err := cri.Get(n.Conf.Runtime)
	if err != nil {
		return nil, err
	}
	all, sources := n.sources(runtime)
	if runtime.Name == cri.CRIO {
		return n.ignoredByCRIO(ctx, runtime, all)
	}
	if len(sources) == 0 {
		return nil, nil
	}

	config, err := userconf.Read(n.Root)
	if errors.Is(err, fs.ErrNotExist) { // the node is from an earlier release
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	dump, err := n.dumpConfig(ctx, "dump")
	if err != nil {
		return nil, err
	}

	var unused []agentapi.UnusedSetting
	add := func(source edits.Source, why string, match func(tomlkeys.Key) bool) {
		setting, found := source.Only(func(s tomlkeys.Setting) bool { return s.Value != nil && match(s.Key) })
		if found {
			unused = append(unused, agentapi.UnusedSetting{Source: setting.Source, Keys: setting.Keys, Override: why})
		}
	}
	overrides := config.Needs.Overlay(config.Files).Overrides
	for _, source := range sources {
		for _, o := range overrides {
			add(source, o.Why, func(key tomlkeys.Key) bool { return containerdconf.Means(key, o.Key) })
		}
		add(source, "", func(key tomlkeys.Key) bool {
			if source.Name == runtime.Patchable.Field {
				return dump.Lacks(key, config.Needs.IsContainerd1) && !containerdconf.IsConverted(key)
			}
			return dump.Ignores(key, config.Needs.IsContainerd1)
		})
	}
	return unused, nil
}
