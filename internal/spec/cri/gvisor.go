package cri

import "strconv"

const runscBinary = "/usr/local/sbin/runsc"

var runsc = OCI{Name: "runsc", Binary: runscBinary, Sandbox: &Sandbox{
	Class: "gvisor", Type: "io.containerd.runsc.v1", File: "/etc/containerd/runsc.toml",
	Config: func(s Settings) tomlTree {
		systemd := strconv.FormatBool(s.CgroupDriver == Systemd)
		return tomlTree{"binary_name": runscBinary, "runsc_config": tomlTree{"systemd-cgroup": systemd}}
	},
}}
