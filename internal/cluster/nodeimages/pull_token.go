package nodeimages

import (
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/provider"
)

// onlyPulls reports whether a bearer token is a JWT that grants nothing but pulls from
// repository and does not contain the login. An opaque token may be the login itself: ghcr.io
// accepts a personal access token in base64.
func onlyPulls(token, repository string, login provider.Credentials) bool {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return false
	}
	payload, err := base64.RawURLEncoding.DecodeString(parts[1])
	var claims struct{ Access []tokenGrant }
	if err != nil || json.Unmarshal(payload, &claims) != nil || len(claims.Access) != 1 {
		return false
	}
	grant := claims.Access[0]
	return grant.Type == "repository" && grant.Name == repository && slices.Equal(grant.Actions, []string{"pull"}) &&
		!containsLogin(token+string(payload), login)
}

// tokenGrant is an entry of the access claim in the distribution project's token format.
type tokenGrant struct {
	Type, Name string
	Actions    []string
}

func containsLogin(text string, login provider.Credentials) bool {
	return slices.ContainsFunc([]string{login.Password, login.IdentityToken, login.Username + ":" + login.Password}, func(secret string) bool {
		return strings.Trim(secret, ":") != "" &&
			(strings.Contains(text, secret) || strings.Contains(text, base64.RawStdEncoding.EncodeToString([]byte(secret))))
	})
}
