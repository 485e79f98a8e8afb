package cri

import (
	"regexp"
	"slices"
	"strings"

	"golang.org/x/mod/semver"
)

// series describes the releases of a product from one version until the next row. It lists what differs
// from the default version, as found in upstream's source. Defaults that are compiled in, such as the
// seccomp profile, need no configuration, and are listed so that a swap can warn of them.
type series struct {
	product, since string
	// openFiles is LimitNOFILE in the packaged systemd unit. Without it, systemd sets a soft limit of 1,024.
	openFiles string
	// extraBinaries are in the packages of this series, and not in those of the default version.
	extraBinaries []string
	// allowsIOUring is true if the default seccomp profile permits io_uring.
	allowsIOUring bool
	// deniesTun is true if an OCI runtime's default device rules do not include /dev/net/tun.
	deniesTun bool
	lacks     []feature
	schema    containerdSchema
	// unusableFrom is the first minor version of Kubernetes that cannot use the series. It must have been released.
	unusableFrom string
	// announcedEnd is a minor version that upstream has only announced will not use it. Such dates move.
	announcedEnd string
	// reason explains either.
	reason string
}

// allSeries has the rows of each product in ascending order. The first is the oldest supported version.
var allSeries = []series{
	{
		product: Containerd, since: "v1.7", openFiles: "infinity", allowsIOUring: true,
		extraBinaries: []string{"containerd-shim", "containerd-shim-runc-v1"},
		lacks:         []feature{lowPorts, ping, imageVolumes, userNamespaces, cdi, nri},
		schema:        containerdSchema{onePlugin: true, oneBinDir: true, noDefaultHosts: true, noStatsPeriod: true},
		announcedEnd:  "v1.39", reason: "it does not report its cgroup driver to the kubelet (KEP-4033)",
	},
	{
		product: Containerd, since: "v2.0", lacks: []feature{imageVolumes},
		schema: containerdSchema{oneBinDir: true, noDefaultHosts: true, noStatsPeriod: true},
	},
	{product: Containerd, since: "v2.1", schema: containerdSchema{noDefaultHosts: true, noStatsPeriod: true}},
	{product: Containerd, since: "v2.2", schema: containerdSchema{noStatsPeriod: true}},
	{product: Containerd, since: "v2.3"},

	// Older releases do not reload registry mirrors.
	{product: CRIO, since: "v1.30", lacks: []feature{imageVolumes}},
	{product: CRIO, since: "v1.31"},

	// Older releases report a wrong cgroup driver.
	{
		product: CRIDockerd, since: "v0.3.17",
		unusableFrom: "v1.38", reason: "exec, attach and port-forward need cri-dockerd 0.4.8 or later",
	},
	{product: CRIDockerd, since: "v0.4.8"},

	{product: Docker, since: "v25.0"},

	{product: Runc, since: "v1.1", lacks: []feature{userNamespaces}},
	{product: Runc, since: "v1.2"},

	{product: Crun, since: "v1.8", deniesTun: true},
	{product: Crun, since: "v1.20"},
}

// feature is something that the default version of a runtime has, or has turned on.
type feature struct {
	field func(*Features) *bool
	// limitation is the text for a version without the feature. It is empty for a default that pods can override.
	limitation string
}

var (
	lowPorts       = feature{field: func(f *Features) *bool { return &f.LowPorts }}
	ping           = feature{field: func(f *Features) *bool { return &f.Ping }}
	cdi            = feature{func(f *Features) *bool { return &f.CDI }, "CDI is off"}
	nri            = feature{func(f *Features) *bool { return &f.NRI }, "NRI is off"}
	imageVolumes   = feature{func(f *Features) *bool { return &f.ImageVolumes }, "no image volumes"}
	userNamespaces = feature{func(f *Features) *bool { return &f.UserNamespaces }, "no user namespaces"}
)

// Products returns all products whose version can be chosen.
func Products() []string {
	var products []string
	for _, s := range allSeries {
		products = append(products, s.product)
	}
	return slices.Compact(products)
}

// Oldest returns the oldest supported version of one of Products.
func Oldest(product string) string {
	i := slices.IndexFunc(allSeries, func(s series) bool { return s.product == product })
	return allSeries[i].since
}

// seriesOf returns the row for a product. The default version has no differences.
func (v Versions) seriesOf(product string) series {
	var found series
	if v[product] == "" {
		return found
	}
	release, _, _ := strings.Cut(v[product], "-") // a pre-release behaves like its release
	for _, s := range allSeries {
		if s.product == product && (found.product == "" || semver.Compare(s.since, release) <= 0) {
			found = s
		}
	}
	return found
}

// ExtraBinaries returns the binaries that a product's packages have, and those of its default version lack.
func (v Versions) ExtraBinaries(product string) []string { return v.seriesOf(product).extraBinaries }

// AllExtraBinaries returns the ExtraBinaries of all versions of a product.
func AllExtraBinaries(product string) []string {
	var names []string
	for _, s := range allSeries {
		if s.product == product {
			names = append(names, s.extraBinaries...)
		}
	}
	return names
}

// Supervisor is the daemon that starts a runtime's containers, which inherit its resource limits.
type Supervisor struct {
	Product, Unit string
	// VersionCommand prints the version; see FindVersion.
	VersionCommand []string
}

var versionWord = regexp.MustCompile(`\bv?(\d+\.\d+\.\d+(?:-(?:alpha|beta|rc)\.?\d+)?)`)

// FindVersion returns the first version in the output of a command, or "" if there is none.
func FindVersion(output string) string {
	match := versionWord.FindStringSubmatch(output)
	if match == nil {
		return ""
	}
	return "v" + match[1]
}
