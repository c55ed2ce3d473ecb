package openid

import (
	"errors"
	"regexp"
	"strings"

	"parley/core/chat"
)

var (
	inQuotes  = regexp.MustCompile("^[\"'`<].*[\"'`>][,;]?$")
	afterName = regexp.MustCompile(`^"?[A-Za-z_][\w .-]*"?(=[^=]|: |:")`) // a secret in base64 has = only at its end
)

// explainClient adds the likely cause if the provider has refused the client with a code. A secret may have any
// character, so an odd one is sent as it is, and blamed only now.
func (c *Client) explainClient(err error, secret string) error {
	if !errors.Is(err, errClientRefused) {
		return err
	}
	// Authentik gives the same answer for an unknown redirect URI.
	cause := ", which may have expired, or does not know the redirect URI " + c.options.Page + ReturnPath
	switch {
	case afterName.MatchString(secret):
		cause = ". The secret has a prefix such as NAME=, so save it without that"
	case inQuotes.MatchString(secret):
		cause = ". The secret is in quotes, so save it without them"
	case inQuotes.MatchString(c.provider.ClientID):
		cause = ". The client ID is in quotes, so give it without them"
	case secret == c.provider.ClientID:
		cause = ". The secret is the same as the client ID"
	}
	said := strings.TrimPrefix(err.Error(), errClientRefused.Error())
	return failure{code: chat.ProviderAway, text: "the provider refuses the client ID or secret" + cause + said}
}
