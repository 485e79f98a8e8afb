package loadbalancer

import (
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
)

// ErrNoAPI is returned for a configuration that only forwards Service ports.
var ErrNoAPI = errors.New("load balancer: configuration has no backend named " + apiBackend)

// apiBackend is the name of the haproxy backend section for the API servers.
const apiBackend = "apiservers"

// apiSection matches the backend section for the API servers. The section contains shared settings,
// followed by one line per server.
var apiSection = regexp.MustCompile(`(?m)^backend ` + apiBackend + `((?:\n  .*)*)`)

const (
	serverLine   = "\n  server "
	defaultsLine = "\n  default-server "
)

// split divides a configuration into three parts: the text before the API server lines, the servers
// as "NAME ADDRESS" strings, and the remaining text.
func split(config []byte) (before string, servers []string, after string, err error) {
	at := apiSection.FindSubmatchIndex(config)
	if at == nil {
		return "", nil, "", ErrNoAPI
	}
	lines := strings.Split(string(config[at[2]:at[3]]), serverLine)
	return string(config[:at[2]]) + lines[0], lines[1:], string(config[at[3]:]), nil
}

// haproxyBackends returns the API servers in a configuration from renderHAProxy.
func haproxyBackends(config []byte) ([]Backend, error) {
	_, servers, _, err := split(config)
	var found []Backend
	for _, line := range servers {
		name, address, _ := strings.Cut(line, " ")
		addr, err := netip.ParseAddrPort(address)
		if err != nil {
			return nil, fmt.Errorf("load balancer: backend %s: %w", name, err)
		}
		found = append(found, Backend{Name: name, Addr: addr})
	}
	return found, err
}

// setHAProxyBackends replaces the API servers in a configuration from renderHAProxy, leaving the
// rest unchanged.
func setHAProxyBackends(config []byte, backends []Backend) ([]byte, error) {
	if err := checkBackends(backends); err != nil {
		return nil, err
	}
	updated, _, after, err := split(config)
	for _, b := range backends {
		updated += serverLine + b.Name + " " + b.Addr.String()
	}
	return []byte(updated + after), err
}

// serverOptions returns the options on the default-server line. haproxy does not apply these
// defaults to servers added at runtime, so they must be passed explicitly.
func serverOptions(config []byte) (string, error) {
	before, _, _, err := split(config)
	if err != nil {
		return "", err
	}
	_, options, ok := strings.Cut(before, defaultsLine)
	if !ok {
		return "", errors.New("load balancer: configuration has no default-server line")
	}
	options, _, _ = strings.Cut(options, "\n")
	return options, nil
}

func checkBackends(backends []Backend) error {
	if len(backends) == 0 {
		return errors.New("load balancer: no backends")
	}
	for _, b := range backends {
		if b.Name == "" || !b.Addr.IsValid() {
			return fmt.Errorf("load balancer: backend %q has no valid address", b.Name)
		}
	}
	return nil
}

// serviceBackend matches the backend section of a Service port.
var serviceBackend = regexp.MustCompile(`(?m)^backend service-(\d+)-at-(\d+)((?:\n  .*)*)`)

// Services returns the forwarded Service ports in a configuration from renderHAProxy.
func Services(config []byte) []Service {
	var all []Service
	for _, found := range serviceBackend.FindAllStringSubmatch(string(config), -1) {
		var s Service
		s.Port, _ = strconv.Atoi(found[1]) // the regexp only matches digits
		s.Listen, _ = strconv.Atoi(found[2])
		for word := range strings.FieldsSeq(found[3]) {
			if server, err := netip.ParseAddrPort(word); err == nil {
				s.Addrs = append(s.Addrs, server.Addr())
			}
		}
		all = append(all, s)
	}
	return all
}
