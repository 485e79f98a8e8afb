package component

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/user"
	"slices"
)

// checkPeer refuses a loopback TCP connection of another user. It admits root, and the user behind sudo.
func checkPeer(ctx context.Context, conn net.Conn) error {
	client, _ := conn.RemoteAddr().(*net.TCPAddr)
	server, _ := conn.LocalAddr().(*net.TCPAddr)
	peer, err := socketOwner(ctx, client, server)
	if err != nil {
		return fmt.Errorf("finding the user who connects from %s: %w", client, err)
	}
	return checkUser(peer)
}

func checkUser(id string) error {
	self, err := user.Current()
	if err != nil {
		return err
	}
	if !slices.Contains([]string{self.Uid, "0", os.Getenv("SUDO_UID")}, id) {
		return fmt.Errorf("it belongs to another user (ID %s)", id)
	}
	return nil
}
