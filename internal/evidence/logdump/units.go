package logdump

import (
	"fmt"
	"strings"

	"github.com/kluster-project/kluster/internal/evidence/diagnose"
)

// unitProperties are the properties requested from "systemctl show".
const unitProperties = "Id,LoadState,ActiveState,SubState,Result,ExecMainStatus,NRestarts,StateChangeTimestamp"

// manyRestarts is the restart count at which a unit is considered unhealthy even if it is active.
const manyRestarts = 5

// readStates reports the kubelet's and the runtime's systemd units if they are unhealthy.
func (n *nodeExport) readStates(text []byte) {
	for _, unit := range parseUnits(string(text)) {
		if output := unit.problem(); output != "" {
			n.find(finding{Cause: diagnose.Cause{Kind: diagnose.KindUnit, Object: unit["Id"], Text: output, Place: n.place(statesFile, "Id="+unit["Id"])}})
		}
	}
}

// unit holds a systemd unit's properties by name.
type unit map[string]string

// parseUnits parses "systemctl show" output, which has one block of NAME=VALUE lines per unit.
func parseUnits(text string) []unit {
	var units []unit
	for block := range strings.SplitSeq(text, "\n\n") {
		u := unit{}
		for line := range strings.Lines(block) {
			if name, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok {
				u[name] = value
			}
		}
		if u["Id"] != "" {
			units = append(units, u)
		}
	}
	return units
}

// problem describes the problem with a unit that should be running, or returns "" if it is healthy.
func (u unit) problem() string {
	var restarts int
	_, _ = fmt.Sscan(u["NRestarts"], &restarts) // 0 if the property is missing
	switch {
	case u["LoadState"] == "not-found":
		return fmt.Sprintf("unit %s does not exist", u["Id"])
	case u["ActiveState"] == "active" && restarts < manyRestarts:
		return ""
	case u["ActiveState"] == "active":
		return fmt.Sprintf("unit %s is active but has restarted %d times", u["Id"], restarts)
	}
	output := fmt.Sprintf("unit %s is %s (%s)", u["Id"], u["ActiveState"], u["SubState"])
	if since := u["StateChangeTimestamp"]; since != "" {
		output += " since " + since
	}
	if u["Result"] != "" && u["Result"] != "success" {
		output += fmt.Sprintf(": %s, exit status %s", u["Result"], u["ExecMainStatus"])
	}
	if restarts > 0 {
		output += fmt.Sprintf(", restarted %d times", restarts)
	}
	return output
}
