package openid

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"parley/core/chat"
)

// Proof is the authorization code that a browser received from the provider, with its PKCE verifier. Requests carry it
// as JSON.
type Proof struct {
	Code     string `json:"code"`
	Verifier string `json:"verifier"`
}

// NewProof generates a PKCE verifier. The code is added once the provider has issued it.
func NewProof() Proof { return Proof{Verifier: oauth2.GenerateVerifier()} }

// Challenge returns the verifier's PKCE challenge, for Client.AuthorizationURL.
func (p Proof) Challenge() string { return oauth2.S256ChallengeFromVerifier(p.Verifier) }

// JSON encodes the proof for a request.
func (p Proof) JSON() string {
	text, _ := json.Marshal(p) // strings always encode
	return string(text)
}

var verifierForm = regexp.MustCompile(`^[\w.~-]{43,128}$`) // RFC 7636, section 4.1

func parseProof(text string) (proof Proof, err error) {
	if json.Unmarshal([]byte(text), &proof) != nil || proof.Code == "" || !verifierForm.MatchString(proof.Verifier) {
		return Proof{}, errors.New("the browser did not send a code and a verifier")
	}
	return proof, nil
}

// Exchange redeems the code in a Proof and returns the user who signed in.
func (c *Client) Exchange(ctx context.Context, secret, proofJSON string) (Person, error) {
	proof, err := parseProof(proofJSON)
	if err != nil {
		return Person{}, err
	}
	ctx = oidc.ClientContext(ctx, c.http)
	d, tokens, err := c.exchange(ctx, secret, proof)
	if err != nil {
		return Person{}, c.redactForLog(c.explainRejectedClient(err, secret), secret, proof.Code, proof.Verifier)
	}
	person, err := c.identify(ctx, d, tokens, nonceOf(proof.Challenge()))
	person.TokenLifeSec = tokenLifeSec(tokens)
	return person, c.redactForLog(err, secret, tokens.AccessToken, tokens.RefreshToken)
}

func (c *Client) exchange(ctx context.Context, secret string, proof Proof) (*discovery, *oauth2.Token, error) {
	return c.requestTokens(ctx, "exchange the code", secret, func(config *oauth2.Config) (*oauth2.Token, error) {
		return config.Exchange(ctx, proof.Code, oauth2.VerifierOption(proof.Verifier))
	})
}

// Refresh redeems a refresh token and returns the user's current claims. If the provider accepts the token but the
// claims then fail, it returns the new refresh token together with the error, because the old token may no longer work.
func (c *Client) Refresh(ctx context.Context, secret, token string) (Person, error) {
	ctx = oidc.ClientContext(ctx, c.http)
	d, tokens, err := c.requestTokens(ctx, "refresh a token", secret, func(config *oauth2.Config) (*oauth2.Token, error) {
		return config.TokenSource(ctx, &oauth2.Token{RefreshToken: token}).Token()
	})
	if err != nil {
		return Person{}, c.redactForLog(err, secret, token)
	}
	person, err := c.identify(ctx, d, tokens, "")
	person.RefreshToken = tokens.RefreshToken
	person.TokenLifeSec = tokenLifeSec(tokens)
	return person, c.redactForLog(classifyClaims(err), secret, tokens.AccessToken, tokens.RefreshToken)
}

// Check fetches the provider's configuration and tests the client secret with a made-up authorization code. A wrong
// secret goes undetected if the provider checks the code first.
func (c *Client) Check(ctx context.Context, secret string) error {
	proof := NewProof()
	proof.Code = rand.Text()
	d, _, err := c.exchange(oidc.ClientContext(ctx, c.http), secret, proof)
	if d != nil && ctx.Err() == nil && !errors.Is(err, errClientRefused) {
		return nil
	}
	return c.redactForLog(c.explainRejectedClient(err, secret), secret)
}

var errClientRefused error = codedError{chat.ProviderAway,
	"the provider rejected the client ID or secret, which may have expired"}

// requestTokens calls the token endpoint. It retries with the other client authentication method only if the provider
// rejected the client. x/oauth2 would retry after any error, but a provider revokes the grant when it sees a code or
// token twice.
func (c *Client) requestTokens(
	ctx context.Context, doing, secret string, ask func(*oauth2.Config) (*oauth2.Token, error),
) (*discovery, *oauth2.Token, error) {
	d, err := c.discover(ctx)
	if err != nil {
		return nil, nil, err
	}
	styles := []oauth2.AuthStyle{oauth2.AuthStyleInHeader, oauth2.AuthStyleInParams}
	if len(d.AuthMethods) > 0 && !slices.Contains(d.AuthMethods, "client_secret_basic") {
		styles = styles[1:]
	}
	var tokens *oauth2.Token
	for _, style := range styles {
		config := c.config(d)
		config.ClientSecret = secret
		config.Endpoint.AuthStyle = style
		tokens, err = ask(config)
		if err = classify(explainTokenError(doing, err), err); !errors.Is(err, errClientRefused) {
			break
		}
	}
	return d, tokens, err
}

func explainTokenError(doing string, err error) error {
	refusal, ok := errors.AsType[*oauth2.RetrieveError](err)
	if err == nil {
		return nil
	} else if !ok {
		return providerUnavailableError(doing, err)
	}
	status := refusal.Response.StatusCode
	said := strings.TrimSpace(fmt.Sprintf("status %d %s %s", status, refusal.ErrorCode, refusal.ErrorDescription))
	switch {
	case status >= http.StatusInternalServerError || status == http.StatusTooManyRequests:
	case refusal.ErrorCode == "invalid_grant":
		return codedError{chat.ProofSpent, doing + ": it is used, expired or revoked: " + said}
	case refusal.ErrorCode == "invalid_client" || refusal.ErrorCode == "unauthorized_client" ||
		status == http.StatusUnauthorized:
		return fmt.Errorf("%w: %s", errClientRefused, said)
	}
	return providerUnavailableError(doing, errors.New("the answer has "+said))
}

// verifyIDToken verifies an ID token, including the checks that go-oidc leaves to its caller. nonce is empty after a
// refresh.
func (c *Client) verifyIDToken(ctx context.Context, d *discovery, text, nonce string) (all claimSet, err error) {
	token, err := d.verifier.Verify(ctx, text)
	if err != nil {
		return nil, explainVerifyError(err)
	}
	if err := token.Claims(&all); err != nil {
		return nil, err
	}
	_, tenant := hostAndTenant(c.provider.Issuer)
	switch {
	case nonce != "" && token.Nonce != nonce:
		return nil, errors.New("its nonce doesn't match this sign-in")
	case (all["azp"] != nil || len(token.Audience) > 1) && all.text("azp") != c.provider.ClientID:
		return nil, fmt.Errorf("its authorized party (azp) is %q, not this client", all.text("azp"))
	case c.vendor == entra && all.text("tid") != tenant:
		return nil, fmt.Errorf("its tenant (tid) is %q, not %q", all.text("tid"), tenant)
	}
	return all, checkTimes(token.IssuedAt, token.Expiry, all)
}

// explainVerifyError distinguishes unreachable signing keys from an invalid token. go-oidc keeps only the text of that
// error.
func explainVerifyError(err error) error {
	if cause, ok := strings.CutPrefix(err.Error(), "failed to verify signature: fetching keys "); ok {
		return providerUnavailableError("fetch the provider's keys", errors.New(cause))
	}
	return err
}

// maxSkew is the tolerated clock skew between the provider and this server. go-oidc would allow none for the expiry.
const maxSkew = 5 * time.Minute

func checkTimes(issued, expires time.Time, all claimSet) error {
	switch now := time.Now(); {
	case issued.Unix() <= 0 || expires.Unix() <= 0:
		return errors.New("it is missing the iat or exp claim")
	case now.Sub(expires) > maxSkew:
		return fmt.Errorf("it expired %v ago, or a clock is wrong", now.Sub(expires).Round(time.Minute))
	case max(issued.Unix(), all.number("nbf")) > now.Add(maxSkew).Unix():
		return errors.New("it is not valid yet: the clock of this server or of the provider is wrong")
	}
	return nil
}

// Logout is a verified logout token.
type Logout struct {
	ID      string // the token's ID, for detecting replays
	Command chat.EndProviderSession
}

// VerifyLogout verifies an OpenID Connect Back-Channel Logout token.
func (c *Client) VerifyLogout(ctx context.Context, text string) (Logout, error) {
	d, err := c.discover(ctx)
	if err != nil {
		return Logout{}, c.redactForLog(err, "")
	}
	var all claimSet
	token, err := d.verifier.VerifyLogout(ctx, text)
	if err == nil {
		err = token.Claims(&all)
	}
	if err == nil {
		err = checkTimes(token.IssuedAt, token.Expiry, all)
	}
	if err != nil {
		return Logout{}, c.redactForLog(fmt.Errorf("check the logout token: %w", explainVerifyError(err)), "", text)
	}
	return Logout{token.TokenID, chat.EndProviderSession{Version: c.provider.Version, Subject: c.subjectOf(all),
		Session: token.SessionID, IssuedAt: token.IssuedAt.Unix()}}, nil
}
