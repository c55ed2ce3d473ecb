package openid

import (
	"errors"
	"net/http"
	"regexp"
	"strconv"

	"golang.org/x/oauth2"

	"parley/core/chat"
)

// tokenRejection is an error response from the provider that may be about the user.
type tokenRejection struct {
	error
	kind chat.TokenFailure
}

func (r tokenRejection) Unwrap() error { return r.error }

// FailureOf classifies an error from Client.Refresh. The replica decides whether to act on a rejection.
func FailureOf(err error) chat.TokenFailure {
	if r, ok := errors.AsType[tokenRejection](err); ok {
		return r.kind
	} else if err != nil {
		return chat.TokenNoResponse
	}
	return 0
}

// expiredPattern matches error descriptions that mean only that the user must sign in again: Entra's codes for a
// sign-in frequency policy, an idle token, required 2FA and an expired password, and the messages of Google, Dex and
// Keycloak. It does not match "expired or revoked".
var expiredPattern = regexp.MustCompile(
	`(?i)^AADSTS(70043|70008|700082|50072|50074|50076|50078|50079|50055)\b|\b(invalid_rapt|rapt_required)\b|` +
		`^(refresh token (is |has )?expired|token is not active)\.?$`)

// accountGonePattern matches error descriptions that mean that the user's account no longer exists: Entra's codes for
// disabled and deleted accounts, and messages such as Keycloak's "User disabled". If it misses a description,
// administrators only lose a hint.
var accountGonePattern = regexp.MustCompile(
	`(?i)^AADSTS(50057|50034|500341)\b|(^|[:.] |\()(unknown user|(the |this )?(user account|user|account|person)( is| was| has been)? ` +
		`(disabled|deactivated|suspended|deleted|removed|not found|does not exist|no longer exists))([.)]|$)`)

// classify wraps explained with the kind of rejection, if cause is a rejection by the token endpoint.
func classify(explained, cause error) error {
	answer, ok := errors.AsType[*oauth2.RetrieveError](cause)
	if !ok {
		return explained
	}
	switch status := answer.Response.StatusCode; {
	case isTransientStatus(status):
		return explained
	case status >= http.StatusInternalServerError:
	case expiredPattern.MatchString(answer.ErrorDescription):
		return tokenRejection{explained, chat.TokenExpired}
	case accountGonePattern.MatchString(answer.ErrorDescription):
		return tokenRejection{explained, chat.TokenAccountDisabled}
	case answer.ErrorCode == "invalid_grant":
		return tokenRejection{explained, chat.TokenInvalid}
	}
	return tokenRejection{explained, chat.TokenRejected}
}

func isTransientStatus(status int) bool {
	return status == http.StatusTooManyRequests || status == http.StatusRequestTimeout ||
		status == http.StatusGatewayTimeout
}

// userInfoStatus extracts the HTTP status from the text of an error, because go-oidc does not keep it in any other
// form.
var userInfoStatus = regexp.MustCompile(`^ask UserInfo: .*the answer has status ([45]\d\d)$`)

// classifyClaims is like classify, for a provider that refreshes a token but then fails to identify its user.
func classifyClaims(err error) error {
	if err == nil {
		return nil
	}
	if match := userInfoStatus.FindStringSubmatch(err.Error()); match != nil {
		if status, _ := strconv.Atoi(match[1]); !isTransientStatus(status) {
			return tokenRejection{err, chat.TokenRejected}
		}
	}
	return err
}

// tokenLifeSec returns the lifetime of the refresh token in a response, or 0 if the response does not state it. The
// field's name is not standardised.
func tokenLifeSec(tokens *oauth2.Token) uint64 {
	for _, name := range []string{"refresh_expires_in", "refresh_token_expires_in"} {
		var seconds float64
		switch v := tokens.Extra(name).(type) {
		case float64:
			seconds = v
		case int64:
			seconds = float64(v)
		case string:
			seconds, _ = strconv.ParseFloat(v, 64) // 0 if it is not a number
		}
		if seconds >= 1 {
			return uint64(min(seconds, 1<<31))
		}
	}
	return 0
}
