package ipam

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestCNIError(t *testing.T) {
	var out bytes.Buffer
	if err := cniError(&out, errors.New("no ranges")); err != nil {
		t.Fatal(err)
	}
	var got struct {
		CNIVersion, Msg string
		Code            int
	}
	if err := json.Unmarshal(out.Bytes(), &got); err != nil || got.Code != 11 || got.Msg != "no ranges" || got.CNIVersion == "" {
		t.Errorf("got %s, %v", out.Bytes(), err)
	}
}

func TestHostLocalIsFoundOnTheCNIPath(t *testing.T) {
	dir := t.TempDir()
	plugin := filepath.Join(dir, "host-local")
	if err := os.WriteFile(plugin, nil, 0o755); err != nil {
		t.Fatal(err)
	}
	if got := hostLocal("/nowhere:" + dir); got != plugin {
		t.Errorf("got %s", got)
	}
	if got := hostLocal(""); got != "/opt/cni/bin/host-local" {
		t.Errorf("got %s", got)
	}
}
