package load

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/base/status"
)

// notes records the notes that an operation prints.
type notes struct {
	status.Reporter
	text string
}

func (n *notes) Note(format string, args ...any) { n.text += fmt.Sprintf(format+"\n", args...) }

func TestLoadWarnsAboutLatest(t *testing.T) {
	for ref, want := range map[string]bool{"app:latest": true, "app:latest-1": false} {
		env, _, l := loading(t)
		printed := &notes{Reporter: status.Discard}
		env.Reporter = printed
		if err := Run(t.Context(), env, Options{Cluster: "a", Archive: l.archive(t, l.image(t, ref, 1))}); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(printed.text, "imagePullPolicy") != want {
			t.Errorf("%s: printed %q", ref, printed.text)
		}
	}
}
