package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/auth/totp"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/realnet/client"
)

// Proof is a credential that supplements or replaces a password. One-shot commands and line mode obtain it in the same
// way: they try with the credentials that they have, and NextQuestion derives the next prompt from the error.
type Proof struct {
	Code      string          // an authenticator app code or a recovery code
	Enrolment *totp.Enrolment // the authenticator app being enrolled, if Code is its first code
	Browser   bool            // approve this device from a signed-in browser
}

// CodeQuestion is the text to print before prompting for a 2FA code.
type CodeQuestion struct {
	QR   []string // lines of a QR code, which must not be wrapped
	Text []string

	enrolment *totp.Enrolment
	orBrowser bool
}

// Answer converts the user's input into a Proof. An empty line selects browser approval if it was offered, and
// otherwise cancels (goOn is false).
func (q *CodeQuestion) Answer(line string) (_ Proof, goOn bool) {
	code := strings.TrimSpace(line)
	return Proof{code, q.enrolment, code == "" && q.orBrowser}, code != "" || q.orBrowser
}

// NextQuestion returns the prompt that can resolve an authentication error, or nil if there is none.
func (s *Session) NextQuestion(ctx context.Context, c Login, refusal error) *CodeQuestion {
	switch {
	case c.Browser:
	case problem.HasCode(refusal, string(chat.CodeNeeded)):
		q := &CodeQuestion{Text: []string{
			"This account uses 2FA. Enter the code from your authenticator app, or a recovery code.",
		}}
		if q.orBrowser = !c.Reset && s.webAppURL(ctx) != ""; q.orBrowser {
			q.Text = append(q.Text, "To use a passkey, press Enter and continue in a browser.")
		}
		return q
	case problem.HasCode(refusal, string(chat.FactorNeeded)):
		q := s.NewAuthenticator(ctx, c.Name)
		q.Text[0] = "This team requires 2FA. Add this key to an authenticator app:"
		return q
	case problem.HasCode(refusal, string(chat.BadCode), string(chat.CodeUsed), string(chat.CodesLocked)):
		p := problem.From(refusal)
		return &CodeQuestion{Text: []string{p.Text + ": " + p.Hint}, enrolment: c.Enrolment}
	}
	return nil
}

// NewAuthenticator generates the key for a new authenticator app and returns the prompt that displays it.
func (s *Session) NewAuthenticator(ctx context.Context, name string) *CodeQuestion {
	policy, _ := s.Policy(ctx) // best effort; used only for the label
	address := s.webAppURL(ctx)
	if servers := s.ClientConfig().Servers; address == "" && len(servers) > 0 {
		address = servers[0]
	}
	e := totp.New(policy.TeamName, totp.Label(name, address))
	q := &CodeQuestion{enrolment: &e,
		Text: []string{"Add this key to an authenticator app, and type its code:", e.Seed}}
	locale := strings.ToUpper(cmp.Or(s.Getenv("LC_ALL"), s.Getenv("LC_CTYPE"), s.Getenv("LANG")))
	if dark, err := totp.QR(e.URI); err == nil && s.CanAsk() && !s.Settings.Plain &&
		strings.Contains(locale, "UTF") {
		q.QR = render.QR(dark)
	}
	return q
}

// approvalTimeout is how long the terminal waits for approval from a browser.
const approvalTimeout = 10 * time.Minute

// AwaitWith submits a request together with a password, a 2FA code or a browser approval, and waits for its outcome.
func (s *Session) AwaitWith(
	ctx context.Context, r client.Request, d problem.Details, password string, p Proof,
) (replica.Reply, error) {
	r.Password = password
	switch {
	case p.Browser:
		return s.awaitApproval(ctx, r, d)
	case p.Enrolment != nil:
		r.Way = chat.ByNewFactor
		r.Proof = p.Enrolment.Proof(p.Code)
	case p.Code != "":
		r.Way = totp.MethodOf(p.Code)
		r.Proof = p.Code
	}
	return s.Await(ctx, r, d, nil)
}

// awaitApproval waits until a browser approves the request. If the user cancels on a device that is signed in, it voids
// the request, which would otherwise block all later commands.
func (s *Session) awaitApproval(ctx context.Context, r client.Request, d problem.Details) (replica.Reply, error) {
	r.Way = chat.ByApproval
	r.Password = ""
	r.Timeout = approvalTimeout
	s.showApproval(ctx)
	reply, err := s.Await(ctx, r, d, nil)
	if !errors.Is(err, context.Canceled) {
		return reply, err
	}
	inTime, stop := context.WithTimeout(context.WithoutCancel(ctx), s.Settings.Timeout)
	defer stop()
	for _, line := range s.Unanswered() {
		if isCommand[chat.SignIn](line) && s.Profile.Device.Known() {
			_, _ = s.Link.Void(inTime, line.DSeq) // on failure, the next command reports the pending entry
		}
	}
	return reply, context.Canceled
}

// showApproval prints the approval URL and code. It ignores --quiet, because the user can't continue without them.
func (s *Session) showApproval(ctx context.Context) {
	address := "/approve on your team's page"
	if page := s.webAppURL(ctx); page != "" {
		address = safe.Text(page) + "/approve"
	}
	fmt.Fprintf(s.Stderr, "In a browser, open %s\n", address)
	fmt.Fprintf(s.Stderr, "Sign in there, and type this code: %v\n", chat.ApprovalCodeOf(s.Profile.Device.Token()))
	fmt.Fprintln(s.Stderr, "Waiting for up to 10 minutes; press Ctrl+C to cancel.")
}

// webAppURL returns the URL of the cluster's web app, or "" if no server reports one.
func (s *Session) webAppURL(ctx context.Context) (page string) {
	visitor, err := s.Dial(s.ClientConfig())
	if err != nil {
		return ""
	}
	defer visitor.Close()
	for _, server := range visitor.Status(ctx) {
		if server.Policy.Passkeys { // passkeys don't work on an IP address
			server.Page = strings.Replace(server.Page, "http://127.0.0.1:", "http://localhost:", 1)
		}
		if page == "" || strings.HasPrefix(server.Page, "https://") {
			page = cmp.Or(server.Policy.SignInPage, server.Page)
		}
	}
	return page
}

// Reauthenticate reauthenticates this device, which sensitive commands require.
func (s *Session) Reauthenticate(ctx context.Context, password string, p Proof) error {
	d := s.Profile.Device
	r := client.Request{Command: chat.Prove{}}
	// A browser approval reauthenticates a device that is already signed in. Takeover is set because the browser may
	// have taken over the account's session in the meantime.
	if p.Browser {
		r.Command = chat.SignIn{Name: d.Account, Token: d.Token(), Label: d.Label, Takeover: true}
	}
	_, err := s.AwaitWith(ctx, r, problem.Details{Name: d.Account}, password, p)
	return err
}

// OffersBrowser reports whether the cluster supports SSO or passkeys, so that a user may have no password.
func OffersBrowser(p client.ServerPolicy) bool { return p.SignInPage != "" || p.Passkeys }

// BrowserOffer is printed before the password prompt if OffersBrowser is true.
const BrowserOffer = "to use SSO or a passkey, press Enter and continue in a browser"
