package nodeimages

import (
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/provider"
)

// onlyPulls reports whether a bearer token is safe to share. The token must be a JWT that only
// allows pulls from the repository and does not contain the user's credentials. An opaque token
// might itself be a credential. For example, ghcr.io accepts a base64 personal access token.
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

// tokenGrant is an entry in the "access" claim of a Docker registry token.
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
