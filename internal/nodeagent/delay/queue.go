package delay

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"syscall"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// Constants of the NETLINK_NETFILTER queue subsystem, from linux/netfilter/nfnetlink_queue.h.
const (
	messagePacket  = unix.NFNL_SUBSYS_QUEUE << 8
	messageConfig  = unix.NFNL_SUBSYS_QUEUE<<8 | 2
	messageVerdict = unix.NFNL_SUBSYS_QUEUE<<8 | 3 // batch verdict

	attrPacketHeader  = 1
	attrVerdict       = 2
	attrConfigCommand = 1
	attrConfigParams  = 2
	attrConfigLength  = 3
	attrConfigMask    = 4
	attrConfigFlags   = 5

	commandBind = 1
	copyMeta    = 1 // copy metadata only, not the payload
	flagGSO     = 4 // do not segment GSO packets

	verdictAccept = 1
)

// receiveBuffer is the size of the socket's receive buffer. The buffer holds the kernel's
// notifications, about 200 bytes per packet, while this process waits for CPU time.
const receiveBuffer = maxPackets * 1 << 10

// queue is a netlink socket bound to a netfilter queue.
type queue struct {
	file   *os.File
	number uint16
	buf    []byte
	ids    []uint32
}

// open binds to a netfilter queue. The queue must have no other listener.
func open(number uint16) (*queue, error) {
	socket, err := nl.Subscribe(unix.NETLINK_NETFILTER)
	if err != nil {
		return nil, fmt.Errorf("opening a netfilter socket: %w", err)
	}
	defer socket.Close()
	if err := bind(socket, number); err != nil {
		return nil, fmt.Errorf("binding packet queue %d: %w", number, err)
	}
	// Wrap the socket in an os.File, so that Close interrupts reads and reads can reuse one buffer.
	fd, err := unix.FcntlInt(uintptr(socket.GetFd()), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("binding packet queue %d: %w", number, err)
	}
	return &queue{file: os.NewFile(uintptr(fd), "packet queue"), number: number, buf: make([]byte, 1<<16)}, nil
}

func bind(socket *nl.NetlinkSocket, number uint16) error {
	// SO_RCVBUFFORCE bypasses net.core.rmem_max. If it fails, settle for a smaller buffer, which is
	// enough for a slow network.
	if unix.SetsockoptInt(socket.GetFd(), unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, receiveBuffer) != nil {
		_ = unix.SetsockoptInt(socket.GetFd(), unix.SOL_SOCKET, unix.SO_RCVBUF, receiveBuffer)
	}
	// Ignore ENOBUFS: a full buffer drops packets, just like a full queue.
	if err := unix.SetsockoptInt(socket.GetFd(), unix.SOL_NETLINK, unix.NETLINK_NO_ENOBUFS, 1); err != nil {
		return err
	}
	for _, attrs := range [][]*nl.RtAttr{
		{nl.NewRtAttr(attrConfigCommand, []byte{commandBind, 0, 0, 0})},
		{
			nl.NewRtAttr(attrConfigParams, []byte{0, 0, 0, 0, copyMeta}),
			nl.NewRtAttr(attrConfigLength, be32(maxPackets)),
			nl.NewRtAttr(attrConfigFlags, be32(flagGSO)),
			nl.NewRtAttr(attrConfigMask, be32(flagGSO)),
		},
	} {
		m := message(messageConfig, unix.NLM_F_ACK, number, attrs...)
		m.Sockets = map[int]*nl.SocketHandle{unix.NETLINK_NETFILTER: {Socket: socket}}
		if _, err := m.Execute(unix.NETLINK_NETFILTER, 0); err != nil {
			return err
		}
	}
	return nil
}

// message builds a netlink request for a queue.
func message(kind, flags int, number uint16, attrs ...*nl.RtAttr) *nl.NetlinkRequest {
	m := nl.NewNetlinkRequest(kind, flags)
	m.AddData(&nl.Nfgenmsg{NfgenFamily: unix.AF_UNSPEC, ResId: nl.Swap16(number)})
	for _, a := range attrs {
		m.AddData(a)
	}
	return m
}

func be32(v ...uint32) []byte {
	var b []byte
	for _, n := range v {
		b = binary.BigEndian.AppendUint32(b, n)
	}
	return b
}

func (q *queue) packets() ([]uint32, error) {
	for {
		n, err := q.file.Read(q.buf)
		if err != nil {
			return nil, fmt.Errorf("reading from the packet queue: %w", err)
		}
		q.ids = packetIDs(q.ids[:0], q.buf[:n])
		if len(q.ids) > 0 {
			return q.ids, nil
		}
	}
}

// packetIDs appends the packet IDs in a netlink datagram to ids. It ignores other messages.
func packetIDs(ids []uint32, datagram []byte) []uint32 {
	messages, err := syscall.ParseNetlinkMessage(datagram)
	if err != nil {
		return ids
	}
	for _, m := range messages {
		if m.Header.Type != messagePacket || len(m.Data) < nl.SizeofNfgenmsg || len(m.Data)%unix.NLMSG_ALIGNTO != 0 {
			continue
		}
		attrs, err := nl.ParseRouteAttr(m.Data[nl.SizeofNfgenmsg:])
		if err != nil {
			continue
		}
		for _, a := range attrs {
			if a.Attr.Type == attrPacketHeader && len(a.Value) >= 4 {
				ids = append(ids, binary.BigEndian.Uint32(a.Value))
			}
		}
	}
	return ids
}

func (q *queue) accept(last uint32) error {
	m := message(messageVerdict, 0, q.number, nl.NewRtAttr(attrVerdict, be32(verdictAccept, last)))
	if _, err := q.file.Write(m.Serialize()); err != nil && !errors.Is(err, unix.ENOENT) {
		return fmt.Errorf("releasing queued packets: %w", err)
	}
	return nil
}

func (q *queue) close() { _ = q.file.Close() }
