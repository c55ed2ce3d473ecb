package openid

import (
	"net/http"
	"testing"

	"golang.org/x/oauth2"

	"parley/core/chat"
	"parley/internal/testing/oidctest"
)

// Every error is a refusal, but a time-out and 429. Only words that leave no doubt make it an expiry, or a departure.
func TestFailuresOfARenewal(t *testing.T) {
	f := start(t, "", Options{})
	for _, row := range []struct {
		status      int
		code, words string
		want        chat.TokenFailure
	}{
		{400, "invalid_grant", "AADSTS50057: disabled", chat.TokenAccountDisabled},
		{400, "invalid_grant", "AADSTS500341: The user account has been deleted from the directory.",
			chat.TokenAccountDisabled},
		{400, "invalid_grant", "User disabled", chat.TokenAccountDisabled},
		{400, "invalid_grant", "Account has been deleted", chat.TokenAccountDisabled},
		{403, "access_denied", "Refresh failed: the user is deactivated.", chat.TokenAccountDisabled},
		{500, "server_error", "user not found", chat.TokenRejected},
		{400, "invalid_grant", "", chat.TokenInvalid},
		{400, "invalid_grant", "User session not found", chat.TokenInvalid},
		{400, "invalid_grant", "Account temporarily disabled", chat.TokenInvalid},
		{400, "invalid_grant", "The account is suspended for 15 minutes", chat.TokenInvalid},
		{400, "invalid_grant", "Offline access for this user is disabled", chat.TokenInvalid},
		{400, "invalid_grant", "AADSTS50173: The user might have changed their password", chat.TokenInvalid},
		{400, "invalid_grant", "AADSTS500571: other words", chat.TokenInvalid},
		{400, "invalid_grant", "AADSTS50076: you must use multi-factor authentication", chat.TokenExpired},
		{400, "interaction_required", "AADSTS50079: you must enroll", chat.TokenExpired},
		{400, "invalid_grant", "AADSTS70008: expired due to inactivity", chat.TokenExpired},
		{400, "invalid_grant", "Token has been expired or revoked.", chat.TokenInvalid},
		{400, "invalid_grant", "Refresh token expired.", chat.TokenExpired},
		{400, "interaction_required", "AADSTS70043: sign-in frequency", chat.TokenExpired},
		{400, "invalid_grant", "Token is not active", chat.TokenExpired},
		{400, "invalid_grant", "reauth related error (invalid_rapt)", chat.TokenExpired},
		{400, "invalid_grant", "reauth related error (rapt_required)", chat.TokenExpired},
		{400, "", "", chat.TokenRejected},
		{400, "admin_policy_enforced", "", chat.TokenRejected},
		{401, "", "", chat.TokenRejected},
		{500, "invalid_request", "", chat.TokenRejected},
		{429, "invalid_grant", "", chat.TokenNoResponse},
		{504, "", "", chat.TokenNoResponse},
	} {
		f.mock.SetBehavior(behavior{
			Handlers: map[string]http.HandlerFunc{oidctest.TokenPath: oidctest.Refuse(row.status, row.code, row.words)},
		})
		if _, err := f.Refresh(t.Context(), "the-secret", "t0ken"); FailureOf(err) != row.want {
			t.Errorf("%+v is failure %d: %v", row, FailureOf(err), err)
		}
	}
}

// If only UserInfo fails, its status decides whether that is a refusal, and the next token is kept.
func TestUserInfoFailsAfterARenewal(t *testing.T) {
	f := start(t, "", Options{})
	last, _ := f.signIn(t.Context())
	for status, want := range map[int]chat.TokenFailure{
		401: chat.TokenRejected, 404: chat.TokenRejected, 410: chat.TokenRejected, 500: chat.TokenRejected,
		429: chat.TokenNoResponse, 504: chat.TokenNoResponse,
	} {
		b := at(oidctest.UserInfoPath, oidctest.Refuse(status, "", ""))
		b.Tokens = claims{"id_token": nil}
		f.behave(b)
		next, err := f.Refresh(t.Context(), oidctest.ClientSecret, last.RefreshToken)
		if FailureOf(err) != want || next.RefreshToken == "" {
			t.Fatalf("status %d is failure %d, with the token %q: %v", status, FailureOf(err), next.RefreshToken, err)
		}
		last = next
	}
}

// A lifetime may be a number or a text. Keycloak's 0 means that there is none.
func TestLifeOfARefreshToken(t *testing.T) {
	for value, want := range map[any]uint64{1800.0: 1800, "60": 60, 0.0: 0, -1.0: 0, "NaN": 0, 1e30: 1 << 31, true: 0} {
		if got := tokenLifeSec(new(oauth2.Token).WithExtra(map[string]any{"refresh_expires_in": value})); got != want {
			t.Errorf("%v is read as %d", value, got)
		}
	}
}
