package requests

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
func (n *Node) sources() (all, containerds []edits.Source) {
	if n.Runtime.Needs == nil {
		return edits.Sources(n.Root, n.Conf, n.Runtime, nil), nil
	}

	loaded, _ := containerdconf.Load(n.Root) // a broken runtime can still be swapped
	paths := xslices.Map(loaded, func(f containerdconf.File) string { return f.Path })
	all = edits.Sources(n.Root, n.Conf, n.Runtime, paths)
	return all, xslices.Filter(all, func(s edits.Source) bool {
		return s.Name == n.Runtime.Patchable.Field || slices.Contains(paths, s.Name)
	})
}

// userSettings leaves out the settings that repeat containerd's defaults, as most of a stock config.toml does.
func (n *Node) userSettings(ctx context.Context) []agentapi.Setting {
	all, containerds := n.sources()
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
	all, sources := n.sources()
	if n.Runtime.Name == cri.CRIO {
		return n.unusedByCRIO(ctx, all)
	}
	if slices.Contains(n.Runtime.Units, cri.DockerUnit) {
		return n.unusedByDocker(all)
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
			if source.Name == n.Runtime.Patchable.Field {
				return dump.Lacks(key, config.Needs.IsContainerd1) && !containerdconf.IsConverted(key)
			}
			return dump.Ignores(key, config.Needs.IsContainerd1)
		})
	}
	return unused, nil
}

func (n *Node) unusedByDocker(sources []edits.Source) ([]agentapi.UnusedSetting, error) {
	_, overrides, err := userconf.AmendedDaemon(n.Root)
	if errors.Is(err, fs.ErrNotExist) { // the node is from an earlier release
		return nil, nil
	}

	var unused []agentapi.UnusedSetting
	for _, source := range sources {
		for _, o := range overrides {
			if setting, found := source.Only(func(s tomlkeys.Setting) bool { return s.Key.Within(o.Key) }); found {
				unused = append(unused, agentapi.UnusedSetting{Source: setting.Source, Keys: setting.Keys, Override: o.Why})
			}
		}
	}
	return unused, err
}

func (n *Node) checkConfig(ctx context.Context) error {
	_, err := n.Run(ctx, n.Runtime.CheckCommand...)
	return err
}
