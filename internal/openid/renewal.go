package openid

import (
	"errors"
	"net/http"
	"regexp"
	"strconv"

	"golang.org/x/oauth2"

	"parley/core/chat"
)

// tokenRefusal is an error that the provider has answered, and that may be about the person.
type tokenRefusal struct {
	error
	kind chat.TokenFailure
}

func (r tokenRefusal) Unwrap() error { return r.error }

// FailureOf classifies an error of Client.Refresh. Whether a refusal is meant is for the replica to judge.
func FailureOf(err error) chat.TokenFailure {
	if r, ok := errors.AsType[tokenRefusal](err); ok {
		return r.kind
	} else if err != nil {
		return chat.TokenUnanswered
	}
	return 0
}

// expiryWords are descriptions that mean only that the person must sign in again: Entra's codes for a sign-in
// frequency, an idle token, a second factor and an expired password, and the words of Google, Dex and Keycloak.
// "Expired or revoked" is none.
var expiryWords = regexp.MustCompile(
	`(?i)^AADSTS(70043|70008|700082|50072|50074|50076|50078|50079|50055)\b|\b(invalid_rapt|rapt_required)\b|` +
		`^(refresh token (is |has )?expired|token is not active)\.?$`)

// departureWords are descriptions that say that the person's account is gone: Entra's codes for a disabled and a
// deleted one, and a sentence such as Keycloak's "User disabled". Words that are missing here only cost administrators
// a hint.
var departureWords = regexp.MustCompile(
	`(?i)^AADSTS(50057|50034|500341)\b|(^|[:.] |\()(unknown user|(the |this )?(user account|user|account|person)( is| was| has been)? ` +
		`(disabled|deactivated|suspended|deleted|removed|not found|does not exist|no longer exists))([.)]|$)`)

// classify adds to explained what kind of answer the token endpoint has given.
func classify(explained, cause error) error {
	answer, ok := errors.AsType[*oauth2.RetrieveError](cause)
	if !ok {
		return explained
	}
	switch status := answer.Response.StatusCode; {
	case isNoAnswer(status):
		return explained
	case status >= http.StatusInternalServerError:
	case expiryWords.MatchString(answer.ErrorDescription):
		return tokenRefusal{explained, chat.TokenExpired}
	case departureWords.MatchString(answer.ErrorDescription):
		return tokenRefusal{explained, chat.TokenDisowned}
	case answer.ErrorCode == "invalid_grant":
		return tokenRefusal{explained, chat.TokenInvalid}
	}
	return tokenRefusal{explained, chat.TokenRefused}
}

func isNoAnswer(status int) bool {
	return status == http.StatusTooManyRequests || status == http.StatusRequestTimeout ||
		status == http.StatusGatewayTimeout
}

// userInfoStatus matches the text of an error, which is all that go-oidc keeps of the status.
var userInfoStatus = regexp.MustCompile(`^ask UserInfo: .*the answer has status ([45]\d\d)$`)

// classifyClaims is classify for a provider that renews a token, and then does not say whose it is.
func classifyClaims(err error) error {
	if err == nil {
		return nil
	}
	if match := userInfoStatus.FindStringSubmatch(err.Error()); match != nil {
		if status, _ := strconv.Atoi(match[1]); !isNoAnswer(status) {
			return tokenRefusal{err, chat.TokenRefused}
		}
	}
	return err
}

// tokenLifeSec is how long the refresh token of an answer lasts, or 0 if the answer does not say. No
// standard names the field.
func tokenLifeSec(tokens *oauth2.Token) uint64 {
	for _, name := range []string{"refresh_expires_in", "refresh_token_expires_in"} {
		var seconds float64
		switch v := tokens.Extra(name).(type) {
		case float64:
			seconds = v
		case int64:
			seconds = float64(v)
		case string:
			seconds, _ = strconv.ParseFloat(v, 64) // 0 if it is no number
		}
		if seconds >= 1 {
			return uint64(min(seconds, 1<<31))
		}
	}
	return 0
}
