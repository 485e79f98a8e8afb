package pullsecret

import (
	"fmt"
	"slices"
	"testing"
)

func TestLookup(t *testing.T) {
	config := func(key, user string) []byte {
		return fmt.Appendf(nil, `{"auths": {%q: {"username": %q, "password": "p"}}}`, key, user)
	}
	tests := []struct {
		name, image string
		files       [][]byte
		want        []string
	}{
		{"the host", "r.test/app:1", [][]byte{config("r.test", "a"), config("other.test", "b")}, []string{"a"}},
		{"a URL", "r.test/app", [][]byte{config("https://r.test/v2/", "a")}, []string{"a"}},
		{"another port", "r.test:5000/app", [][]byte{config("r.test", "a")}, nil},
		{"a wildcard", "eu.r.test/app", [][]byte{config("*.r.test", "a"), config("*.test", "b")}, []string{"a"}},
		{"the longest path first", "r.test/team/app", [][]byte{config("r.test", "a"), config("r.test/team", "b")}, []string{"b", "a"}},
		{"another path", "r.test/app", [][]byte{config("r.test/team", "a")}, nil},
		{"Docker Hub", "team/app", [][]byte{config("https://index.docker.io/v1/", "a")}, []string{"a"}},
		{"a .dockercfg with an auth field", "r.test/app", [][]byte{[]byte(`{"r.test": {"auth": "YTpw"}}`)}, []string{"a"}},
		{"no JSON", "r.test/app", [][]byte{nil, []byte("x")}, nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var got []string
			for _, auth := range Lookup(tt.image, tt.files...) {
				if auth.Password == "p" {
					got = append(got, auth.Username)
				}
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("got the users %q, want %q", got, tt.want)
			}
		})
	}
}
