// Package hostname answers DNS queries for nodespec.HostName, from the node and its pods. The kernel
// diverts those queries, so the answers for other names and CoreDNS's configuration stay as they are.
package hostname

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/kluster-project/kluster/internal/nodeagent/nft"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const (
	// engineName resolves to the host with Podman, and with engines that run in a VM.
	engineName = "host.docker.internal."
	// lookupTimeout is shorter than CoreDNS's timeout.
	lookupTimeout = time.Second
	ttlSeconds    = 30
	dnsPort       = 53
)

// Server resolves the host's name.
type Server struct {
	// Fallback is the host's IPv4 address if the container engine has no name for it.
	Fallback netip.Addr
	// Lookup is net.Resolver's LookupNetIP.
	Lookup func(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// Run answers in place of the name servers in resolvConf, on the node's addresses, until ctx is done.
func (s Server) Run(ctx context.Context, resolvConf string, node []netip.Addr) error {
	var running sync.WaitGroup
	defer running.Wait()
	rules := nft.Without(table)
	natRules := rules
	for i, server := range nameServers(resolvConf) {
		own := slices.IndexFunc(node, func(a netip.Addr) bool { return a.Is4() == server.Is4() })
		if own < 0 {
			continue
		}
		at := netip.AddrPortFrom(node[own], nodespec.HostNamePort+uint16(i))
		conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(at))
		if err != nil {
			return err
		}
		defer conn.Close()
		running.Go(func() { s.serve(ctx, conn, netip.AddrPortFrom(server, dnsPort)) })
		rules += divert(server, at)
		natRules += divertAll(server, at)
	}
	if refused := nft.Apply(ctx, rules); refused != nil {
		if err := nft.Apply(ctx, natRules); err != nil {
			return errors.Join(refused, err)
		}
	}
	<-ctx.Done()
	return nil
}

func nameServers(resolvConf string) []netip.Addr {
	var servers []netip.Addr
	for line := range strings.Lines(resolvConf) {
		rest, found := strings.CutPrefix(line, "nameserver")
		if addr, err := netip.ParseAddr(strings.TrimSpace(rest)); found && err == nil && addr.Zone() == "" {
			servers = append(servers, addr)
		}
	}
	return servers
}

const table = "inet kluster-host-name"

// divert returns rules that rewrite each query and its reply. NAT would not work, because CoreDNS
// sends queries for different names from one socket.
func divert(server netip.Addr, to netip.AddrPort) string {
	family := nft.Family(server)
	query := fmt.Sprintf("%[1]s daddr %[2]s udp dport 53 %[3]s notrack %[1]s daddr set %[4]s udp dport set %[5]d", family, server, matchName(), to.Addr(), to.Port())
	reply := fmt.Sprintf("%[1]s saddr %[2]s udp sport %[3]d notrack %[1]s saddr set %[4]s udp sport set 53", family, to.Addr(), to.Port(), server)
	return fmt.Sprintf(`table %s {
	chain prerouting { type filter hook prerouting priority raw; %[2]s; }
	chain output { type route hook output priority raw; %[2]s; %[3]s; }
}
`, table, query, reply)
}

// matchName returns nft expressions that compare the first name in a query, ignoring case.
func matchName() string {
	var name []byte
	for label := range strings.SplitSeq(strings.ToUpper(nodespec.HostName)+".", ".") {
		name = append(name, byte(len(label)))
		name = append(name, label...)
	}
	offset := 8 + 12 // the UDP and DNS headers
	var matches []string
	for part := range slices.Chunk(name, 8) {
		matches = append(matches, fmt.Sprintf("@th,%d,%d & 0x%s == %#x", 8*offset, 8*len(part), strings.Repeat("df", len(part)), part))
		offset += len(part)
	}
	return strings.Join(matches, " ")
}

// serve returns when conn is closed.
func (s Server) serve(ctx context.Context, conn net.PacketConn, upstream netip.AddrPort) {
	var answering sync.WaitGroup
	defer answering.Wait()
	for {
		query := make([]byte, 1500)
		n, client, err := conn.ReadFrom(query)
		if err != nil {
			return
		}
		answering.Go(func() {
			if reply, err := s.answer(ctx, query[:n], upstream); err == nil {
				_, _ = conn.WriteTo(reply, client) // the client retries
			}
		})
	}
}

func (s Server) answer(ctx context.Context, query []byte, upstream netip.AddrPort) ([]byte, error) {
	var parser dnsmessage.Parser
	header, err := parser.Start(query)
	if err != nil {
		return nil, err
	}
	question, err := parser.Question()
	if err != nil {
		return nil, err
	}
	if !strings.EqualFold(question.Name.String(), nodespec.HostName+".") {
		return forward(ctx, query, upstream)
	}
	header.Response, header.Authoritative, header.RecursionAvailable = true, true, true
	reply := dnsmessage.Message{Header: header, Questions: []dnsmessage.Question{question}}
	if question.Type == dnsmessage.TypeA {
		reply.Answers = []dnsmessage.Resource{{
			Header: dnsmessage.ResourceHeader{Name: question.Name, Class: dnsmessage.ClassINET, TTL: ttlSeconds},
			Body:   &dnsmessage.AResource{A: s.address(ctx).As4()},
		}}
	}
	return reply.Pack()
}

func (s Server) address(ctx context.Context) netip.Addr {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	// Some users point the engine's name at their own loopback address, which nodes cannot reach.
	if found, _ := s.Lookup(ctx, "ip4", engineName); len(found) > 0 && !found[0].IsLoopback() {
		return found[0]
	}
	return s.Fallback
}
