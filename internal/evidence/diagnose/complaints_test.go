package diagnose

import (
	"fmt"
	"testing"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

func TestComplaints(t *testing.T) {
	for _, tt := range []struct {
		name string
		// format gets another word for each of three lines.
		format       string
		wantRepeated int
	}{
		{"an error", "ERROR cannot find my container ID%.0s", 1},
		{"a warning that quotes its input", `2027-01-02 05:00:00 +0000 [warn]: #0 pattern not matched: "%s"`, 1},
		{"a structured warning", `{"level":"warn","msg":"slow disk"}%.0s`, 1},
		{"a failure without a level", "httpd: bind: Permission denied%.0s", 1},
		{"different structured errors", `time=2027-01-02T05:00:00Z level=error msg="no %s"`, 0},
		{"information", "INFO 0 checks failed%.0s", 0},
		{"a plain line", "GET /index.html 200%.0s", 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var text []byte
			for i, word := range []string{"apple", "pear", "plum"} {
				text = fmt.Appendf(text, "2027-01-02T05:00:0%dZ "+tt.format+"\n", i, word)
			}
			if got := len(xslices.Filter(Complaints(text), (*Complaint).IsRepeated)); got != tt.wantRepeated {
				t.Errorf("got %d repeated complaints, want %d, in:\n%s", got, tt.wantRepeated, text)
			}
		})
	}
}
