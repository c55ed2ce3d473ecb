package admin

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/auth/openid"
	"parley/realnet/wire"
)

// trialPrefix starts the OAuth state of a test sign-in. When the web app sees it, it shows its URL for the operator to
// paste instead of redeeming the code.
const trialPrefix = "test-"

// ssoTestRun is one run of parleyd sso test.
type ssoTestRun struct {
	*ssoFlags
	provider   chat.Provider
	began      time.Time
	authParams url.Values // query parameters of the authorization URL
}

// test implements parleyd sso test. This process holds the PKCE verifier, as the web app would.
func (f *ssoFlags) test(ctx context.Context, removal bool) error {
	p, _, err := readProvider(ctx, f.data)
	if err != nil {
		return err
	} else if p.Issuer == "" {
		return cli.Fail(cli.ExitNo, errors.New(ssoIsOff), "to turn it on, see parleyd sso set --help")
	}
	proof := openid.NewProof()
	state := trialPrefix + rand.Text()
	reply, err := askProvider(ctx, f.data,
		&wire.ProviderRequest{State: state, Challenge: proof.Challenge(), Fresh: true})
	if err != nil {
		return err
	}
	t := ssoTestRun{ssoFlags: f, provider: p, began: time.Now(), authParams: queryOf(reply.GetAddress())}
	fmt.Fprintf(f.io.Err, "Open this URL in a browser and sign in%s:\n",
		cli.Either(removal, " as a test user that you can remove afterwards", ""))
	fmt.Fprintln(f.io.Out, cli.OneLine(reply.GetAddress()))
	pasted, err := cli.PromptLine(ctx, f.io, "Paste the URL that you were redirected to: ", false)
	if err != nil {
		return err
	}
	if proof.Code, err = parseAuthCode(pasted, state); err != nil {
		return cli.Fail(cli.ExitNo, err, t.hintFor(queryOf(pasted).Get("error")))
	}
	reply, err = askProvider(ctx, f.data, &wire.ProviderRequest{Proof: proof.JSON()})
	if reply.GetSignIn() != nil {
		f.printVerdict(reply.GetSignIn())
		fmt.Fprintln(f.io.Err, describeReauthentication(reply.GetSignIn(), t.authParams, time.Since(t.began)))
	}
	if err != nil {
		return err
	}
	if err := t.checkRenewals(ctx, reply, removal); err != nil {
		return err
	}
	if reply.GetSignIn().GetCode() != "" {
		return errors.New("the provider works, but this user is not allowed to sign in")
	}
	return nil
}

// hintFor returns the hint for the OAuth error code in the provider's redirect, which may be empty.
func (t ssoTestRun) hintFor(refusal string) string {
	if refusal == "invalid_scope" {
		return fmt.Sprintf("Parley requested %q. Allow these scopes for its client at the provider, "+
			"or request fewer with parleyd sso set --scopes LIST, and keep offline_access", t.authParams.Get("scope"))
	}
	return "to start again, run parleyd sso test"
}

// describeReauthentication describes whether the identity provider honoured prompt=login during a test sign-in of the
// given duration. It compares only timestamps from the provider's own clock, so clock skew doesn't matter.
func describeReauthentication(v *wire.TrialVerdict, asked url.Values, took time.Duration) string {
	var at struct {
		Issued   float64 `json:"iat"`
		SignedIn float64 `json:"auth_time"`
	}
	_ = json.Unmarshal(v.GetClaims(), &at) // a claim of the wrong type counts as missing
	const roundingSec = 2
	switch {
	case at.SignedIn == 0 && v.GetOldSession():
		return "warning: the provider supports the auth_time claim but did not send it. Add it to the ID token, or users won't be able to confirm actions such as approving a terminal"
	case at.SignedIn == 0 || !strings.Contains(asked.Get("prompt"), "login"):
		return "Reauthentication: unknown. Any browser that is signed in at the provider may be able to approve a terminal."
	case at.Issued-at.SignedIn > took.Seconds()+roundingSec:
		return "warning: the provider ignores prompt=login, because auth_time predates this test. Users must sign out at the provider before they approve a terminal, and after using a shared computer"
	}
	return "Reauthentication: works, provided that your browser was already signed in and the provider asked you to sign in again."
}

func queryOf(address string) url.Values {
	address, _, _ = strings.Cut(strings.Trim(address, " \t\r\"'<>"), "#")
	_, text, _ := strings.Cut(address, "?")
	query, _ := url.ParseQuery(text) // on error, keep the parameters that did parse
	return query
}

// parseAuthCode extracts the authorization code from the pasted redirect URL, and checks its state.
func parseAuthCode(pasted, state string) (string, error) {
	switch query := queryOf(pasted); {
	case query.Has("error"):
		return "", fmt.Errorf("the provider rejected the sign-in: %.400s",
			cli.OneLine(query.Get("error")+" "+query.Get("error_description")))
	case query.Get("code") == "":
		return "", errors.New("that is not the redirect URL; paste the whole URL, which contains " +
			openid.RedirectPath + "?code=")
	case query.Get("state") != state:
		return "", errors.New("the URL is incomplete or belongs to another sign-in")
	default:
		return query.Get("code"), nil
	}
}

func (f *ssoFlags) printVerdict(v *wire.TrialVerdict) {
	var claims map[string]json.RawMessage
	_ = json.Unmarshal(v.GetClaims(), &claims) // our server encoded the claims, so they are valid
	delete(claims, "_claim_sources")           // may contain access tokens
	fmt.Fprintln(f.io.Out, "claims:")
	for _, name := range slices.Sorted(maps.Keys(claims)) {
		fmt.Fprintln(f.io.Out, cli.OneLine(fmt.Sprintf("  %s: %s", name, claims[name])))
	}
	for _, doubt := range v.GetDoubts() {
		fmt.Fprintln(f.io.Out, "note:", cli.OneLine(doubt))
	}
	fmt.Fprintln(f.io.Out, "verdict: "+describeVerdict(v))
	if v.GetNew() && v.GetCode() == "" {
		fmt.Fprintln(f.io.Err,
			"If this user already has an account, they must link it first, in the web app under Settings > Sign-in methods.")
	}
}

func describeVerdict(v *wire.TrialVerdict) string {
	switch code := chat.Code(v.GetCode()); {
	case code == chat.NotAdmitted && v.GetAccount() != "":
		return "refused: the suspended account " + v.GetAccount() + " has the same name, or was offboarded with this address. If this is a different person, send them an invite"
	case code == chat.NotAdmitted:
		return "refused: no allowed domain or group matches. A new user can still sign up with an invite"
	case code == chat.RegistrationClosed:
		return "refused: registration is closed"
	case code == chat.Suspended:
		return "refused: the account is suspended"
	case code == chat.BadProof:
		return "refused: the subject is too long"
	case code != chat.OK:
		return "refused: " + string(code)
	case v.GetLinked():
		return "this user signs in as " + v.GetAccount()
	case v.GetNew():
		return "this user would get a new account named " + v.GetAccount()
	}
	return "this user would claim the imported account " + v.GetAccount()
}
