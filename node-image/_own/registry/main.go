// Command registry is the CNCF Distribution registry with only the filesystem storage driver. The
// omitted cloud storage clients make up more than half of upstream's binary.
package main

import (
	"net"
	"net/http"
	"os"
	"time"

	"github.com/distribution/distribution/v3/registry"
	_ "github.com/distribution/distribution/v3/registry/storage/driver/filesystem"
)

// Timeouts after which a pull-through cache gives up on its upstream and serves cached content.
// Go's defaults are too long: containerd gives up after 30 seconds, which is also Go's dial
// timeout, and Go has no response timeout.
const (
	connectTime = 3 * time.Second
	answerTime  = 10 * time.Second
)

func main() {
	// Distribution uses the default transport for upstream requests.
	if t, ok := http.DefaultTransport.(*http.Transport); ok {
		t.DialContext = (&net.Dialer{Timeout: connectTime}).DialContext
		t.ResponseHeaderTimeout = answerTime
	}
	if err := registry.RootCmd.Execute(); err != nil {
		os.Exit(1)
	}
}
