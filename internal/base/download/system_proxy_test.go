//go:build unix

package download

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

func TestDockerDesktopsProxyIsReplacedByTheSystems(t *testing.T) {
	n, bin := newNetwork(t), t.TempDir()
	scutil := fmt.Sprintf(`#!/bin/sh
echo '<dictionary> {
  HTTPEnable : 0
  HTTPSEnable : 1
  HTTPSPort : %s
  HTTPSProxy : %s
  __SCOPED__ : <dictionary> {
    en0 : <dictionary> {
      HTTPSPort : 1
    }
  }
}'`, n.proxy.Port(), n.proxy.Hostname())
	if err := os.WriteFile(filepath.Join(bin, "scutil"), []byte(scutil), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin)
	c := n.client()
	c.Proxies = func(context.Context) []map[string]string {
		return []map[string]string{{"HTTPS_PROXY": "http.docker.internal:3128"}}
	}
	if _, err := c.Text(t.Context(), fileURL); err != nil || n.refused.Load() != 1 {
		t.Errorf("%v after %d refused connections, want only the direct one", err, n.refused.Load())
	}
}
