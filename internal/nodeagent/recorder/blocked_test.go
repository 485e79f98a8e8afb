package recorder

import (
	"encoding/hex"
	"fmt"
	"testing"
)

func TestParsePacket(t *testing.T) {
	const fd00 = "fd0000000000000000000000000000"
	for _, tc := range []struct{ name, packet, want string }{
		{"TCP", "4500003c00004000400600000a0000010a000002c0000050", "10.0.0.1 10.0.0.2:80 TCP"},
		{"ICMP", "4500003c00004000400100000a0000010a0000020800ffff", "10.0.0.1 10.0.0.2:0 "},
		{"IPv6", "6000000000081140" + fd00 + "01" + fd00 + "02c0000035", "fd00::1 [fd00::2]:53 UDP"},
		{"too short", "4500", "invalid IP invalid AddrPort "},
	} {
		t.Run(tc.name, func(t *testing.T) {
			packet, err := hex.DecodeString(tc.packet)
			if err != nil {
				t.Fatal(err)
			}
			b := parsePacket(packet)
			if got := fmt.Sprintf("%v %v %s", b.From, b.To, b.Protocol); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}
