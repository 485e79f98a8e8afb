package nodeimage

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
)

// AptSource is a package source configured in apt.
type AptSource struct{ URI, Suite, Component, Origin string }

// Mirrors returns mmdebstrap source lines for the given Debian suite, using the host's Debian
// mirrors. The host itself may run a different release. Non-Debian sources are ignored, so the
// result is empty if the host has no Debian mirror.
func (e Env) Mirrors(ctx context.Context, suite string) ([]string, error) {
	list := e.Sources
	if list == nil {
		list = func() ([]AptSource, error) { return configuredSources(ctx) }
	}
	sources, err := list()
	if err != nil {
		return nil, err
	}
	// Sources have no origin until "apt-get update" has run. So if a Debian host seems to have no
	// Debian sources, use the sources that have no origin.
	origin := debian
	if e.isDebian() && !slices.ContainsFunc(sources, func(s AptSource) bool { return s.Origin == debian }) {
		origin = ""
	}
	signedBy := ""
	if e.Keyring != "" {
		signedBy = "[signed-by=" + e.Keyring + "] "
	}
	var out []string
	for _, s := range sources {
		if s.Component != "main" || s.Origin != origin {
			continue
		}
		release, pocket, _ := strings.Cut(s.Suite, "-")
		if !slices.Contains(debianReleases, release) || !slices.Contains([]string{"", "updates", "security"}, pocket) {
			continue
		}
		name := strings.TrimSuffix(suite+"-"+pocket, "-")
		if line := fmt.Sprintf("deb %s%s %s main", signedBy, s.URI, name); !slices.Contains(out, line) {
			out = append(out, line)
		}
	}
	return out, nil
}

// isDebian reports whether the host runs Debian itself, not a derivative.
func (e Env) isDebian() bool {
	text, err := os.ReadFile(e.WithDefaults().OSRelease)
	return err == nil && debianID.Match(text)
}

var debianID = regexp.MustCompile(`(?m)^ID=["']?debian["']?$`)

// debian is the Origin field of official Debian sources.
const debian = "Debian"

// debianReleases are the suite names that a Debian host's sources may use.
var debianReleases = []string{"bookworm", "trixie", "forky", "sid", "stable", "oldstable", "testing", "unstable"}

// configuredSources returns the host's package sources, or nil if apt is not installed. It asks
// apt, because sources can be written in two file formats.
func configuredSources(ctx context.Context) ([]AptSource, error) {
	if _, err := exec.LookPath("apt-get"); err != nil {
		return nil, nil
	}
	out, err := exec.CommandContext(ctx, "apt-get", "indextargets",
		"--format", "$(REPO_URI)\t$(RELEASE)\t$(COMPONENT)\t$(ORIGIN)", "Created-By: Packages").Output()
	if err != nil {
		return nil, fmt.Errorf("reading the configured package sources: %w", err)
	}
	return ParseSources(string(out)), nil
}

// ParseSources parses the output of "apt-get indextargets".
func ParseSources(text string) []AptSource {
	var out []AptSource
	for _, line := range strings.Split(strings.TrimSpace(text), "\n") {
		f := strings.Split(line, "\t")
		if len(f) != 4 {
			continue
		}
		if strings.HasPrefix(f[3], "$(") { // not known before the first "apt-get update"
			f[3] = ""
		}
		out = append(out, AptSource{URI: f[0], Suite: f[1], Component: f[2], Origin: f[3]})
	}
	return out
}

// AptOptions returns the host's apt transport settings, such as proxies. They are not stored in the
// image.
func AptOptions(ctx context.Context) []string {
	out, err := exec.CommandContext(ctx, "apt-config", "dump").Output()
	if err != nil {
		return nil
	}
	return TransportOptions(string(out))
}

// TransportOptions returns the HTTP and HTTPS options in the output of "apt-config dump", plus an
// option that disables recommended packages.
func TransportOptions(dump string) []string {
	opts := []string{`APT::Install-Recommends "false"`}
	for _, line := range strings.Split(dump, "\n") {
		key, value, ok := strings.Cut(strings.TrimSuffix(strings.TrimSpace(line), ";"), " ")
		if ok && value != `""` && strings.HasPrefix(strings.ToLower(key), "acquire::http") {
			opts = append(opts, key+" "+value)
		}
	}
	return opts
}
