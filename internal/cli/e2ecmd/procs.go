package e2ecmd

import (
	"fmt"
	"strconv"
)

// procsFlag is the value of --procs. 0 means auto.
type procsFlag int

// maxProcs is the maximum value of --procs. No host can run more test processes than this, because
// each process loads all Kubernetes specs.
const maxProcs = 256

func (p *procsFlag) String() string {
	if *p == 0 {
		return autoProcs
	}
	return strconv.Itoa(int(*p))
}

const autoProcs = "auto"

func (p *procsFlag) Type() string { return "auto|N" }

func (p *procsFlag) Set(text string) error {
	if text == autoProcs {
		*p = 0
		return nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 || n > maxProcs {
		return fmt.Errorf("must be auto or a number from 1 to %d", maxProcs)
	}
	*p = procsFlag(n)
	return nil
}
