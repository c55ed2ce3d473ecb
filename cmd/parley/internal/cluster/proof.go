package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/render"
	"parley/cmd/parley/internal/safe"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/onetime"
	"parley/realnet/client"
)

// Proof is what somebody shows beside a password, or in its place. Single commands and line mode ask for it in the same
// way: they try with what they have, and NextQuestion says what the refusal calls for.
type Proof struct {
	Code      string             // of an app, or a recovery code
	Enrolment *onetime.Enrolment // the app that is being added, if Code is its first
	Browser   bool               // a browser in which the person is signed in approves this device
}

// CodeQuestion is what to print before asking for a code.
type CodeQuestion struct {
	QR   []string // must not be wrapped
	Text []string

	enrolment *onetime.Enrolment
	orBrowser bool
}

// Answer takes what was typed. An empty line turns to the browser if that was offered, and otherwise gives up.
func (q *CodeQuestion) Answer(line string) (_ Proof, goOn bool) {
	code := strings.TrimSpace(line)
	return Proof{code, q.enrolment, code == "" && q.orBrowser}, code != "" || q.orBrowser
}

// NextQuestion gives the question that can help after a refusal, or nil.
func (s *Session) NextQuestion(ctx context.Context, c Login, refusal error) *CodeQuestion {
	switch {
	case c.Browser:
	case problem.HasCode(refusal, string(chat.CodeNeeded)):
		q := &CodeQuestion{Text: []string{
			"This account has a second factor. Type a recovery code, or the code of your authenticator app if you have one.",
		}}
		if q.orBrowser = !c.Reset && s.page(ctx) != ""; q.orBrowser {
			q.Text = append(q.Text, "With a passkey, press Enter alone and go on in a browser.")
		}
		return q
	case problem.HasCode(refusal, string(chat.FactorNeeded)):
		q := s.NewApp(ctx, c.Name)
		q.Text[0] = "This team requires a second factor. Add this key to an authenticator app:"
		return q
	case problem.HasCode(refusal, string(chat.BadCode), string(chat.CodeUsed), string(chat.CodesLocked)):
		p := problem.From(refusal)
		return &CodeQuestion{Text: []string{p.Text + ": " + p.Hint}, enrolment: c.Enrolment}
	}
	return nil
}

// NewApp makes the key for a new authenticator app, and returns the question that shows it.
func (s *Session) NewApp(ctx context.Context, name string) *CodeQuestion {
	policy, _ := s.Policy(ctx) // only for the label
	address := s.page(ctx)
	if servers := s.ClientConfig().Servers; address == "" && len(servers) > 0 {
		address = servers[0]
	}
	e := onetime.New(policy.TeamName, onetime.Label(name, address))
	q := &CodeQuestion{enrolment: &e,
		Text: []string{"Add this key to an authenticator app, and type its code:", e.Seed}}
	locale := strings.ToUpper(cmp.Or(s.Getenv("LC_ALL"), s.Getenv("LC_CTYPE"), s.Getenv("LANG")))
	if dark, err := onetime.QR(e.URI); err == nil && s.CanAsk() && !s.Settings.Plain &&
		strings.Contains(locale, "UTF") {
		q.QR = render.QR(dark)
	}
	return q
}

// approveWithin is how long a terminal waits for its approval.
const approveWithin = 10 * time.Minute

// AwaitWith is Await for a request that needs a password, a proof, or both.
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
		r.Way = onetime.WayOf(p.Code)
		r.Proof = p.Code
	}
	return s.Await(ctx, r, d, nil)
}

// awaitApproval waits until a browser approves the request. If the person gives up on a device that is logged in, it
// voids the request, which would otherwise hold up all later commands.
func (s *Session) awaitApproval(ctx context.Context, r client.Request, d problem.Details) (replica.Reply, error) {
	r.Way = chat.ByApproval
	r.Password = ""
	r.Timeout = approveWithin
	s.showApproval(ctx)
	reply, err := s.Await(ctx, r, d, nil)
	if !errors.Is(err, context.Canceled) {
		return reply, err
	}
	inTime, stop := context.WithTimeout(context.WithoutCancel(ctx), s.Settings.Timeout)
	defer stop()
	for _, line := range s.Unanswered() {
		if holds[chat.SignIn](line) && s.Profile.Device.Known() {
			_, _ = s.Link.Void(inTime, line.DSeq) // if that fails, the next command tells of it
		}
	}
	return reply, context.Canceled
}

// showApproval prints also with --quiet, because nothing goes on without it.
func (s *Session) showApproval(ctx context.Context) {
	address := "/approve on your team's page"
	if page := s.page(ctx); page != "" {
		address = safe.Text(page) + "/approve"
	}
	fmt.Fprintf(s.Stderr, "In a browser, open %s\n", address)
	fmt.Fprintf(s.Stderr, "Sign in there, and type this code: %v\n", chat.ApprovalOf(s.Profile.Device.Token()))
	fmt.Fprintln(s.Stderr, "Waiting for up to 10 minutes; Ctrl+C gives up.")
}

// page is the address of the cluster's page; empty: no server names one.
func (s *Session) page(ctx context.Context) (page string) {
	visitor, err := s.Dial(s.ClientConfig())
	if err != nil {
		return ""
	}
	defer visitor.Close()
	for _, server := range visitor.Status(ctx) {
		if server.Policy.Passkeys { // they do not work at an IP address
			server.Page = strings.Replace(server.Page, "http://127.0.0.1:", "http://localhost:", 1)
		}
		if page == "" || strings.HasPrefix(server.Page, "https://") {
			page = cmp.Or(server.Policy.SignInPage, server.Page)
		}
	}
	return page
}

// Prove gives this device a fresh proof.
func (s *Session) Prove(ctx context.Context, password string, p Proof) error {
	d := s.Profile.Device
	r := client.Request{Command: chat.Prove{}}
	// an approval makes a device fresh if it is logged in already. The browser may have taken over meanwhile
	if p.Browser {
		r.Command = chat.SignIn{Name: d.Account, Token: d.Token(), Label: d.Label, Takeover: true}
	}
	_, err := s.AwaitWith(ctx, r, problem.Details{Name: d.Account}, password, p)
	return err
}

// OffersBrowser says whether people of a cluster may have no password to type.
func OffersBrowser(p client.ServerPolicy) bool { return p.SignInPage != "" || p.Passkeys }

// BrowserOffer comes before the question for a password in such a cluster.
const BrowserOffer = "with your company's account or a passkey, press Enter alone and go on in a browser"
