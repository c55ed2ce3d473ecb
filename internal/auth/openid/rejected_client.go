package openid

import (
	"errors"
	"regexp"
	"strings"

	"parley/core/chat"
)

var (
	inQuotes   = regexp.MustCompile("^[\"'`<].*[\"'`>][,;]?$")
	namePrefix = regexp.MustCompile(`^"?[A-Za-z_][\w .-]*"?(=[^=]|: |:")`) // base64 has = only at the end
)

// explainRejectedClient adds the likely cause to an error if the provider rejected the client credentials during a code
// exchange. A secret may contain any character, so a suspicious one is sent unchanged and pointed out only after a
// rejection.
func (c *Client) explainRejectedClient(err error, secret string) error {
	if !errors.Is(err, errClientRefused) {
		return err
	}
	// Authentik returns the same error for an unknown redirect URI.
	cause := ", which may have expired, or does not know the redirect URI " + c.options.Page + RedirectPath
	switch {
	case namePrefix.MatchString(secret):
		cause = ". The secret has a prefix such as NAME=, so save it without that"
	case inQuotes.MatchString(secret):
		cause = ". The secret is in quotes, so save it without them"
	case inQuotes.MatchString(c.provider.ClientID):
		cause = ". The client ID is in quotes, so pass it without them"
	case secret == c.provider.ClientID:
		cause = ". The secret is the same as the client ID"
	}
	said := strings.TrimPrefix(err.Error(), errClientRefused.Error())
	return codedError{code: chat.ProviderAway, text: "the provider rejected the client ID or secret" + cause + said}
}
