package clusterlock

import "testing"

func TestCreatorReadsWhatItWrote(t *testing.T) {
	self, err := ThisProcess()
	if err != nil {
		t.Fatal(err)
	}
	got, ok := ParseCreator(self.String())
	if !ok || got != self {
		t.Errorf("parseCreator(%q) = %+v, %v", self, got, ok)
	}
	for _, bad := range []string{"", "a/b/c/d", "a/b/-1/d", "a/b/1", "a/b/1/2/3"} {
		if _, ok := ParseCreator(bad); ok {
			t.Errorf("parseCreator(%q) accepted", bad)
		}
	}
}
