package command

import (
	"context"
	"log/slog"
	"net"
	"os"
)

// notifyReady sends READY=1 to systemd if the unit has Type=notify.
func notifyReady(ctx context.Context, log *slog.Logger) {
	path := os.Getenv("NOTIFY_SOCKET")
	if path == "" {
		return
	}
	conn, err := new(net.Dialer).DialContext(ctx, "unixgram", path)
	if err == nil {
		defer conn.Close()
		_, err = conn.Write([]byte("READY=1"))
	}
	if err != nil {
		log.Warn("cannot notify systemd that the service is ready", "error", err)
	}
}
