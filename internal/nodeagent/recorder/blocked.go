package recorder

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/spec/history"
)

// Constants of the netfilter log subsystem, from linux/netfilter/nfnetlink_log.h.
const (
	messageConfig = unix.NFNL_SUBSYS_ULOG<<8 | 1

	attrConfigCommand   = 1
	attrConfigMode      = 2
	attrConfigThreshold = 5
	attrPayload         = 9
	attrPrefix          = 10

	commandBind = 1
	copyPacket  = 2
)

// RecordBlocked records the packets that network policies drop, until ctx is done. So that a client's
// retries do not fill the journal, it records only the first two of a kind in each minute.
func (s *Store) RecordBlocked(ctx context.Context) error {
	socket, err := nl.Subscribe(unix.NETLINK_NETFILTER)
	if err != nil {
		return fmt.Errorf("opening a netfilter socket: %w", err)
	}
	defer socket.Close()
	defer context.AfterFunc(ctx, socket.Close)()
	if err := bindLog(socket); err != nil {
		return fmt.Errorf("binding netfilter's log: %w", err)
	}
	seen, since := map[history.Blocked]int{}, time.Now()
	for {
		messages, _, err := socket.Receive()
		if err != nil && !errors.Is(err, unix.ENOBUFS) {
			return fmt.Errorf("reading netfilter's log: %w", err)
		}
		if time.Since(since) > time.Minute || s.lastReset().After(since) {
			seen, since = map[history.Blocked]int{}, time.Now()
		}
		for _, m := range messages {
			blocked := parseLogged(m.Data)
			seen[blocked]++
			if blocked.From.IsValid() && seen[blocked] <= 2 {
				s.add(history.Entry{Blocked: &blocked})
			}
		}
	}
}

func bindLog(socket *nl.NetlinkSocket) error {
	const headerBytes = 64
	request := nl.NewNetlinkRequest(messageConfig, unix.NLM_F_ACK)
	request.AddData(&nl.Nfgenmsg{ResId: nl.Swap16(history.BlockedGroup)})
	request.AddData(nl.NewRtAttr(attrConfigCommand, []byte{commandBind}))
	request.AddData(nl.NewRtAttr(attrConfigMode, []byte{0, 0, 0, headerBytes, copyPacket, 0}))
	request.AddData(nl.NewRtAttr(attrConfigThreshold, []byte{0, 0, 0, 1})) // report each packet at once
	request.Sockets = map[int]*nl.SocketHandle{unix.NETLINK_NETFILTER: {Socket: socket}}
	_, err := request.Execute(unix.NETLINK_NETFILTER, 0)
	return err
}

// parseLogged returns the zero value for a message without a packet.
func parseLogged(message []byte) history.Blocked {
	if len(message) < nl.SizeofNfgenmsg || len(message)%unix.NLMSG_ALIGNTO != 0 {
		return history.Blocked{}
	}
	attrs, _ := nl.ParseRouteAttrAsMap(message[nl.SizeofNfgenmsg:])
	blocked := parsePacket(attrs[attrPayload].Value)
	blocked.Policies = unix.ByteSliceToString(attrs[attrPrefix].Value)
	return blocked
}

var withPorts = map[byte]string{unix.IPPROTO_TCP: "TCP", unix.IPPROTO_UDP: "UDP", unix.IPPROTO_SCTP: "SCTP"}

func parsePacket(packet []byte) history.Blocked {
	var from, to netip.Addr
	var protocol byte
	var headerLength int
	switch {
	case len(packet) >= 20 && packet[0]>>4 == 4:
		from, to = netip.AddrFrom4([4]byte(packet[12:])), netip.AddrFrom4([4]byte(packet[16:]))
		protocol, headerLength = packet[9], 4*int(packet[0]&0xf)
	case len(packet) >= 40 && packet[0]>>4 == 6:
		from, to = netip.AddrFrom16([16]byte(packet[8:])), netip.AddrFrom16([16]byte(packet[24:]))
		protocol, headerLength = packet[6], 40
	}
	var port uint16
	if withPorts[protocol] != "" && len(packet) >= headerLength+4 {
		port = binary.BigEndian.Uint16(packet[headerLength+2:])
	}
	return history.Blocked{From: from, To: netip.AddrPortFrom(to, port), Protocol: withPorts[protocol]}
}
