package cri

import (
	"slices"

	"github.com/kluster-project/kluster/internal/base/tomlkeys"
	"github.com/kluster-project/kluster/internal/spec/containerdconf"
)

// containerdNeeds returns kluster's own settings, which apply whatever files the user gives containerd.
func containerdNeeds(s Settings) (containerdconf.Needs, error) {
	conf, err := containerdTree(s)
	if err != nil {
		return containerdconf.Needs{}, err
	}
	takeHosts(conf)

	schema := s.containerdSchema()
	isRootPatched := conf["root"] != nil && conf["root"] != containerdRoot
	needs := requiredSettings(s, isRootPatched)
	for _, setting := range tomlkeys.Flatten(asVersion2(conf, schema)) {
		if need, isWanted := defaultSetting(s, setting); isWanted {
			needs = append(needs, need)
		}
	}
	return containerdconf.Needs{IsContainerd1: schema.onePlugin, Settings: needs}, nil
}

// requiredSettings returns the settings without which the node's pods cannot start.
func requiredSettings(s Settings, isRootPatched bool) []containerdconf.Need {
	key := containerdconf.CRIKey
	oci := s.defaultOCI()
	rows := []struct {
		applies bool
		need    containerdconf.Need
	}{
		{!isRootPatched, containerdconf.Need{
			Key: tomlkeys.Key{"root"}, Value: containerdRoot, IsDefault: true, Why: preloadedThere,
		}},
		{true, containerdconf.Need{
			Key: key("containerd", "snapshotter"), Value: "overlayfs", IsDefault: true, Why: preloadedThere,
		}},
		{true, containerdconf.Need{
			Key: key("disable_apparmor"), Value: true, Why: "a node cannot load AppArmor profiles",
		}},
		{s.RestrictOOM, containerdconf.Need{
			Key: key("restrict_oom_score_adj"), Value: true, Why: "the container engine does not let a node lower OOM scores",
		}},
		{s.NoHugetlb, containerdconf.Need{
			Key: key("tolerate_missing_hugetlb_controller"), Value: true, IsDefault: true,
			Why: "the node has no hugetlb cgroup controller",
		}},
		{true, containerdconf.Need{
			Key: key("containerd", "runtimes", "*", "options", "SystemdCgroup"), Value: s.CgroupDriver == Systemd,
			Why: WhyCgroupDriver,
		}},
		{s.ForcesOCI, containerdconf.Need{
			Key: key("containerd", "default_runtime_name"), Value: oci.Name, Why: WhyDefaultOCI,
		}},
		{s.LacksCaps, containerdconf.Need{
			Key: key("containerd", "runtimes", oci.Name, "options", "BinaryName"), Value: oci.Shim,
			Replaces: []string{"", oci.Name, oci.Binary},
			Why:      "privileged containers need kluster's wrapper, because the node lacks some capabilities",
		}},
	}

	var needs []containerdconf.Need
	for _, row := range rows {
		if row.applies {
			needs = append(needs, row.need)
		}
	}
	return needs
}

// defaultSetting reports whether a generated setting also belongs in a file that the user wrote from scratch.
func defaultSetting(s Settings, setting tomlkeys.Setting) (need containerdconf.Need, isWanted bool) {
	key := containerdconf.CRIKey
	need = containerdconf.Need{Key: setting.Key, Value: setting.Value}

	// containerd refuses config_path next to the older registry settings.
	if setting.Key.Within(key("registry", "config_path")) {
		need.Unless = key("registry")
		return need, true
	}

	tables := []tomlkeys.Key{key("sandbox_image"), key("containerd", "default_runtime_name")}
	for name := range handlers(s) {
		tables = append(tables, key("containerd", "runtimes", name))
	}
	return need, slices.ContainsFunc(tables, setting.Key.Within)
}
