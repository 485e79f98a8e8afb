package component

import (
	"bytes"
	"context"
	"debug/elf"
	"debug/macho"
	"encoding/binary"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	goruntime "runtime"
	"slices"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
)

func writeFile(t *testing.T, path, content string) string {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(content), 0o644)); err != nil {
		t.Fatal(err)
	}
	return path
}

// executable returns the headers of a Linux binary, which is dynamically linked if loader is set.
func executable(machine elf.Machine, loader string) string {
	header := elf.Header64{Type: uint16(elf.ET_EXEC), Machine: uint16(machine), Version: 1, Phoff: 64, Phentsize: 56, Phnum: 1}
	copy(header.Ident[:], elf.ELFMAG+"\x02\x01\x01")
	program := elf.Prog64{Off: 120, Filesz: uint64(len(loader)) + 1}
	if loader != "" {
		program.Type = uint32(elf.PT_INTERP)
	}
	var out bytes.Buffer
	_, _ = binary.Write(&out, binary.LittleEndian, header), binary.Write(&out, binary.LittleEndian, program)
	return out.String() + loader + "\x00"
}

func TestOpenChecksThePlatform(t *testing.T) {
	mac, _ := binary.Append(nil, binary.LittleEndian, macho.FileHeader{Magic: macho.Magic64, Cpu: macho.CpuArm64, Type: macho.TypeExec})
	for content, want := range map[string]string{
		executable(elf.EM_AARCH64, ""):   "is built for arm64, but the nodes are amd64",
		executable(elf.EM_S390, ""):      "is built for s390",
		string(mac) + "\x00\x00\x00\x00": "is a macOS binary",
		"#!/bin/sh\n":                    "is not a Linux executable",
		"":                               "is not a Linux executable",
	} {
		path := writeFile(t, filepath.Join(t.TempDir(), "runc"), content)
		_, err := Open(t.Context(), []Source{{"runc", path}}, Build{Arch: "amd64"}, status.Discard)
		if failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestParseSourcesRejectsBadArguments(t *testing.T) {
	for _, args := range [][]string{{"runc"}, {"runc="}, {"=."}, {"runc=missing"}, {"runc=.", "runc=.."}} {
		if _, err := ParseSources(args); failure.Code(err) != failure.CodeUsage {
			t.Errorf("%q: %v", args, err)
		}
	}
}

func module(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "go.mod"), "module k8s.io/component-base\n\ngo 1.24\n")
	for name, text := range files {
		writeFile(t, filepath.Join(dir, name), text)
	}
	return dir
}

func TestABuildFailureMakesGitBisectSkip(t *testing.T) {
	dir := module(t, map[string]string{"main.go": "package main\nfunc main() { missing() }"})
	_, err := Open(t.Context(), []Source{{"kubelet", dir}}, Build{Arch: goruntime.GOARCH}, status.Discard)
	if failure.Code(err) != 125 || !strings.Contains(strings.Join(failure.Outputs(err), ""), "undefined: missing") {
		t.Errorf("status %d: %v %q", failure.Code(err), err, failure.Outputs(err))
	}
}

func TestTheVersionComesFromGitOrTheCluster(t *testing.T) {
	dir, b := module(t, nil), Build{Kubernetes: "v1.36.3"}
	graph, err := graphOf("kubelet")
	if err != nil {
		t.Fatal(err)
	}
	check := func(want string) {
		t.Helper()
		if got := b.stamp(t.Context(), graph, dir); !slices.Contains(got, "-X=k8s.io/component-base/version.gitVersion="+want) {
			t.Errorf("%q lacks %s", got, want)
		}
	}
	check("v1.36.3+local")
	for _, args := range []string{"init", "add .", "-c user.name=t -c user.email=t@example.com commit -m t", "tag v1.38.0-alpha.1"} {
		if out, err := exec.CommandContext(t.Context(), "git", append([]string{"-C", dir}, strings.Fields(args)...)...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	writeFile(t, filepath.Join(dir, "go.mod"), "module changed\n")
	check("v1.38.0-alpha.1-dirty")
}

func TestWatchFollowsImportedPackagesAndSurvivesErrors(t *testing.T) {
	dir := module(t, map[string]string{
		"cmd/main.go": "package main\nimport \"k8s.io/component-base/lib\"\nfunc main() { println(lib.N) }",
		"lib/lib.go":  "package lib\nconst N = 1",
	})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var digests []string
	failures := 0
	err := Watch(ctx, []Source{{"ptp", filepath.Join(dir, "cmd")}}, Build{Arch: goruntime.GOARCH}, status.Discard, func(all Binaries) error {
		if digests = append(digests, all[0].Digest); len(digests) == 2 {
			cancel()
		}
		writeFile(t, filepath.Join(dir, "lib/lib.go"), "package lib\nbroken")
		return nil
	}, func(error) {
		failures++
		writeFile(t, filepath.Join(dir, "lib/lib.go"), "package lib\nconst N = 22")
	})
	if !errors.Is(err, context.Canceled) || failures != 1 || digests[0] == digests[1] {
		t.Errorf("%d failures, digests %q, %v", failures, digests, err)
	}
}
