package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// constant describes where the Kubernetes source defines a component's version. The name field is
// the component's key in configs/versions.yaml.
type constant struct {
	name, file string
	pattern    string // the first group captures the version
	form       string // printf format of the value in configs/versions.yaml
}

const (
	kubeadmConstants = "cmd/kubeadm/app/constants/constants.go"
	testImages       = "test/utils/image/manifest.go"
)

// constants lists the component versions to look up, in the order used in configs/versions.yaml.
// Some Kubernetes versions do not define all of them.
var constants = []constant{
	{"etcd", kubeadmConstants, `DefaultEtcdVersion = "([^"-]+)`, "v%s"},
	{"etcd-tools", kubeadmConstants, `DefaultEtcdVersion = "([^"-]+)`, "v%s"},
	{"coredns", kubeadmConstants, `CoreDNSVersion = "([^"]+)"`, "%s"},
	{"pause", kubeadmConstants, `PauseVersion = "([^"]+)"`, "%q"},
	{"agnhost", testImages, testImage("Agnhost", "agnhost"), "%q"},
	{"busybox", testImages, testImage("BusyBox", "busybox"), "%s"},
	{"agnhost-previous", testImages, testImage("AgnhostPrev", "agnhost"), "%q"},
	{"nginx", testImages, testImage("Nginx", "nginx"), "%s"},
	{"httpd", testImages, testImage("Httpd", "httpd"), "%s"},
	{"httpd-new", testImages, testImage("HttpdNew", "httpd"), "%s"},
	{"dns-testing", testImages, testImage("GlibcDnsTesting", "glibc-dns-testing"), `"glibc-dns-testing:%s"`},
	{"dns-testing", testImages, testImage("JessieDnsutils", "jessie-dnsutils"), `"jessie-dnsutils:%s"`},
	{"nautilus", testImages, testImage("Nautilus", "nautilus"), "%q"},
	{"kitten", testImages, testImage("Kitten", "kitten"), "%q"},
	{"nonewprivs", testImages, testImage("Nonewprivs", "nonewprivs"), "%q"},
	{"sample-apiserver-image", testImages, testImage("APIServer", "sample-apiserver"), "%s"},
}

func testImage(id, name string) string {
	return `configs\[` + id + `\] += Config\{[^,]+, "` + name + `", "([^"]+)"\}`
}

// propose prints the configs/versions.yaml entry for a Kubernetes version.
func propose(ctx context.Context, w io.Writer, version string) error {
	mod, err := download(ctx, "k8s.io/kubernetes", version)
	if err != nil {
		return err
	}
	var versions []string
	for _, c := range constants {
		text, err := os.ReadFile(filepath.Join(mod.Dir, c.file))
		if err != nil {
			return err
		}
		if found := regexp.MustCompile(c.pattern).FindSubmatch(text); found != nil {
			versions = append(versions, c.name+": "+fmt.Sprintf(c.form, found[1]))
		}
	}
	_, err = fmt.Fprintf(w, "- version: %s\n  versions: {%s}\n  conformance: true\n", version, strings.Join(versions, ", "))
	return err
}
