package loadbalancer

import (
	"bytes"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"text/template"

	"github.com/kluster-project/kluster/internal/base/encode"
)

// kluster writes nginxFile as root. nginx runs unprivileged and reads a copy, nginxRun.
const (
	nginxFile    = "/etc/nginx/nginx.conf"
	nginxRun     = "/tmp/nginx.conf"
	nginxPID     = "/tmp/nginx.pid"
	nginxOptions = "daemon off; pid " + nginxPID + ";"
)

//go:embed nginx.conf.tmpl
var nginxSource string

var nginxTemplate = template.Must(template.New("nginx.conf").Parse(nginxSource))

// nginxConfig is the data for the nginx.conf template. It is also embedded in the rendered file as
// a JSON comment, so that it can be read back.
type nginxConfig struct {
	Port     int       `json:"port"`
	IPv6     bool      `json:"ipv6,omitempty"`
	Backends []Backend `json:"backends"`
	// Left lists the addresses of the backends that are marked down.
	Left []string `json:"left,omitempty"`
}

// nginxLine is the prefix of the comment that stores nginxConfig.
const nginxLine = "\n# For kluster itself: "

func renderNginx(c Config) ([]byte, error) {
	if c.Port == 0 || len(c.Services) > 0 {
		return nil, errors.New("load balancer: nginx can only forward the Kubernetes API")
	}
	return nginxConfig{Port: c.Port, IPv6: c.IPv6, Backends: c.Backends}.render()
}

func (c nginxConfig) render() ([]byte, error) {
	if err := checkBackends(c.Backends); err != nil {
		return nil, err
	}
	var buf bytes.Buffer
	if err := nginxTemplate.Execute(&buf, c); err != nil {
		return nil, fmt.Errorf("rendering nginx.conf: %w", err)
	}
	return buf.Bytes(), nil
}

// JSON returns c as JSON, for use in the template.
func (c nginxConfig) JSON() string { return string(encode.JSON(c)) }

// APIPorts returns the ports on which to serve the API.
func (c nginxConfig) APIPorts() []int { return apiPorts(c.Port) }

// Leaves reports whether a backend is left out of load balancing (marked "down" in nginx.conf).
func (c nginxConfig) Leaves(b Backend) bool { return slices.Contains(c.Left, b.Addr.String()) }

// readNginx extracts the nginxConfig from a rendered configuration.
func readNginx(config []byte) (c nginxConfig, err error) {
	_, text, _ := bytes.Cut(config, []byte(nginxLine))
	text, _, _ = bytes.Cut(text, []byte("\n"))
	if err := json.Unmarshal(text, &c); err != nil {
		return c, fmt.Errorf("load balancer: reading nginx.conf: %w", err)
	}
	return c, nil
}

func nginxBackends(config []byte) ([]Backend, error) {
	c, err := readNginx(config)
	return c.Backends, err
}

func setNginxBackends(config []byte, backends []Backend) ([]byte, error) {
	c, err := readNginx(config)
	if err != nil {
		return nil, err
	}
	c.Backends = backends
	return c.render()
}
