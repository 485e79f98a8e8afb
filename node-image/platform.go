package nodeimage

import (
	"debug/elf"
	"debug/macho"
	"fmt"
	"strings"
)

var elfMachines = map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64}

// checkPlatform refuses a user's binary that nodes cannot run. It accepts scripts and other files.
func checkPlatform(name, file, arch string) error {
	if f, err := macho.Open(file); err == nil {
		f.Close()
		return &SpecError{"component", fmt.Sprintf("%s is a macOS binary: build it with GOOS=linux GOARCH=%s", name, arch)}
	}
	f, err := elf.Open(file)
	if err != nil {
		return nil
	}
	defer f.Close()
	if f.Machine == elfMachines[arch] {
		return nil
	}
	machine := strings.ToLower(strings.TrimPrefix(f.Machine.String(), "EM_"))
	return &SpecError{"component", fmt.Sprintf("%s is built for %s, but the node image is for %s", name, machine, arch)}
}
