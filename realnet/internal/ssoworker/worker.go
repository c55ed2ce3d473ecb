package ssoworker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/openid"
	"parley/realnet/internal/logfilter"
	"parley/realnet/internal/pages"
	"parley/realnet/internal/worker"
	"parley/realnet/wire"
)

// Worker ask the company's provider what the replica wants to know (core/replica/proof.go and
// refresh_host.go). Nothing here waits in the loop, and no error here stops the server.
type Worker struct {
	host   Host
	cfg    Config
	client atomic.Pointer[openid.Client] // for the provider in force, even if that is none. Only the loop replaces it

	ctx        context.Context // ends with the loop
	stop       context.CancelFunc
	working    sync.WaitGroup
	signIns    atomic.Int32  // that wait or are being exchanged
	exchanging chan struct{} // a place for each exchange
	exchanged  exchangedCodes

	unchecked atomic.Pointer[uncheckedRefresh] // the last one

	mu      sync.Mutex
	logged  map[string]int // lines since logAt, by their message
	logAt   time.Duration
	logouts []string // the ids of the last logout tokens that this server has acknowledged
}

// uncheckedRefresh is a refresh that has brought a token, but no claims.
type uncheckedRefresh struct {
	cause error
	at    time.Duration
}

const (
	maxExchanges = 16  // at a time. The replica bounds refreshes itself, so sign-ins cannot delay a removal
	maxSignIns   = 256 // further ones are refused as busy, and repeated

	SignInTimeout = 10 * time.Second // including the wait for one of maxExchanges
	refreshWithin = 30 * time.Second // longer, because an answer that is lost may have the only valid token

	providerLines = 20 // of each message in logfilter.Age: strangers decide how many sign-ins fail
)

// New returns a worker with SSO turned off, until Use is called.
func New(h Host, cfg Config) *Worker {
	w := &Worker{host: h, cfg: cfg, exchanging: make(chan struct{}, maxExchanges), logged: map[string]int{}}
	w.ctx, w.stop = context.WithCancel(context.Background())
	w.client.Store(openid.New(chat.Provider{}))
	return w
}

// Close cancels all requests, and waits for their goroutines. The loop has ended.
func (w *Worker) Close() {
	w.stop()
	w.working.Wait()
	w.client.Load().Close()
}

// Provider returns the provider, as far as this server has applied the log.
func (w *Worker) Provider() chat.Provider { return w.client.Load().Provider() }

// Page returns the origin to which the provider sends browsers back.
func (w *Worker) Page() string { return w.client.Load().Page() }

// Use puts a provider in force.
func (w *Worker) Use(p chat.Provider) {
	if p.Version != w.Provider().Version {
		w.client.Swap(openid.New(p)).Close()
	}
}

// clientFor returns the client for a job, whose provider may have been replaced in the same round.
func (w *Worker) clientFor(p chat.Provider) *openid.Client {
	if c := w.client.Load(); c.Provider().Version == p.Version {
		return c
	}
	return openid.New(p)
}

// StartSignIn begins to verify a sign-in, and later posts exactly one replica.ProofChecked. If too many sign-ins are in
// progress, it returns false and posts nothing. Only the loop calls it.
func (w *Worker) StartSignIn(job replica.CheckProof, secrets wire.Secrets) bool {
	if w.signIns.Load() >= maxSignIns {
		return false
	}
	w.signIns.Add(1)
	w.working.Go(func() {
		defer w.signIns.Add(-1)
		sent := parsePageProof(secrets.Proof)
		proof := w.signIn(job, secrets, sent)
		w.host.Post(replica.ProofChecked{ID: job.ID, Proof: proof, ConfirmName: sent.Confirm})
	})
	return true
}

// StartRefresh begins a token refresh, and later posts exactly one replica.RefreshDone.
func (w *Worker) StartRefresh(job replica.Refresh) {
	w.working.Go(func() { w.host.Post(w.refresh(job)) })
}

const signInFailed = "a company sign-in has failed"

func (w *Worker) signIn(job replica.CheckProof, secrets wire.Secrets, sent pageProof) chat.Proof {
	if sent.Kept {
		return w.exchanged.reuse(job, sent.Proof, w.host.Now())
	}
	refuse := func(code chat.Code, err error) chat.Proof {
		w.log(signInFailed, "reason", err)
		return chat.Proof{Refusal: code}
	}
	ctx, cancel := context.WithTimeout(w.ctx, SignInTimeout)
	defer cancel()
	select {
	case w.exchanging <- struct{}{}:
		defer func() { <-w.exchanging }()
	case <-ctx.Done():
		return refuse(chat.ProviderAway, errors.New("the provider has not answered earlier sign-ins in time"))
	}
	secret, err := w.secret()
	if err != nil {
		return refuse(chat.ProviderAway, err)
	}
	person, err := w.clientFor(job.Provider).Exchange(ctx, secret, secrets.Proof)
	if err == nil {
		err = w.checkGapOfSignIn(ctx, person, len(secrets.Invite) > 0)
	}
	if err != nil {
		return refuse(openid.CodeOf(err), err)
	}
	w.exchanged.add(exchangedCode{job: job, proof: sent.Proof, person: person, until: w.host.Now() + keepClaims})
	if len(secrets.Invite) == 0 {
		w.host.Inspect(func(s *chat.State) { w.logRefusal(s, person) })
	}
	return chat.Proof{Claims: person.Claims}
}

// logRefusal logs why the rules of admission refuse somebody, because only the shell knows what was wrong with the
// claims. The loop calls it.
func (w *Worker) logRefusal(s *chat.State, person openid.Person) {
	p := s.Provider()
	if v := s.Verdict(person.Claims); v.Code == chat.BadProof {
		w.log(signInFailed, "reason", "the subject is too long")
	} else if v.Code == chat.NotAdmitted && v.Account != "" {
		w.log("somebody with a company account has the name of a suspended account, or its refused address",
			"why", v.Why, "subject", person.Subject, "account", v.Account)
	} else if v.Code == chat.NotAdmitted && len(p.Domains)+len(p.Groups) > 0 {
		w.log("somebody with a company account is in no allowed domain or group",
			"subject", person.Subject, "domain", person.Domain, "reason", strings.Join(person.Doubts, "; "))
	}
}

func (w *Worker) refresh(job replica.Refresh) replica.RefreshDone {
	ctx, cancel := context.WithTimeout(w.ctx, refreshWithin)
	defer cancel()
	var person openid.Person
	secret, err := w.secret()
	if err == nil {
		person, err = w.clientFor(job.Provider).Refresh(ctx, secret, job.Token)
	}
	if person.Gap != nil && person.Gap.MayAdmit && w.checkGap(ctx, person) != nil {
		person.Subject = "" // a missing claim must not count as a lost group
		err = person.Gap.Cause
	}
	done := replica.RefreshDone{ID: job.ID, Claims: person.Claims, Date: w.host.WallDate()}
	if err == nil {
		return done
	}
	failure := openid.FailureOf(err)
	switch {
	case person.RefreshToken != "":
		w.unchecked.Store(&uncheckedRefresh{err, w.host.Now()})
		w.log("a company sign-in was renewed, but its domain and groups were not checked",
			"subject", job.Subject, "reason", err)
		if hasRules := len(job.Provider.Domains)+len(job.Provider.Groups) > 0; !hasRules && !failure.IsRefusal() {
			return done
		}
	case failure >= chat.TokenInvalid:
		w.log("the provider has refused to renew a company sign-in", "subject", job.Subject, "reason", err)
	default:
		w.log("a company sign-in could not be renewed, and goes on", "subject", job.Subject, "reason", err)
	}
	done.Failure = failure
	done.Trouble = err.Error()
	return done
}

func (w *Worker) log(message string, args ...any) {
	w.mu.Lock()
	if now := w.host.Now(); now-w.logAt >= logfilter.Age {
		clear(w.logged)
		w.logAt = now
	}
	w.logged[message]++
	lines := w.logged[message]
	w.mu.Unlock()
	if lines <= providerLines && w.ctx.Err() == nil {
		w.host.Log().Warn(message, args...)
	}
}

// secret reads the client secret for each request, so a new one needs no restart.
func (w *Worker) secret() (string, error) {
	secret, err := openid.ReadSecret(cmp.Or(w.cfg.SecretFile, filepath.Join(w.cfg.Dir, openid.SecretFile)))
	if err != nil {
		return "", fmt.Errorf("%s lacks the client secret (%s: %w)", w.host.ID(), openid.SecretFile, err)
	}
	return secret, nil
}

// WatchSecret keeps the warning of checkSecret up to date, until ctx ends.
func (w *Worker) WatchSecret(ctx context.Context) {
	for w.checkSecret(); worker.Sleep(ctx, time.Second); {
		w.checkSecret()
	}
}

// checkSecret warns on followers too, because any server may lead next.
func (w *Worker) checkSecret() {
	remedy := ". On that server, run parleyd sso set --client-secret-file FILE"
	if w.cfg.SecretFile != "" {
		remedy = ". That server reads it from its own --client-secret-file: give parleyd sso set the same secret"
	}
	warning := ""
	if p := w.Provider(); p.Issuer != "" {
		secret, err := w.secret()
		if mark := openid.MarkOf(secret); err != nil {
			warning = fmt.Sprintf("%v, so company sign-in fails while it leads%s", err, remedy)
		} else if mark != cmp.Or(openid.OptionsOf(p).SecretMark, mark) {
			warning = "its client secret for company sign-in is not the one that was set last" + remedy
		}
	}
	w.host.Warn("client secret", warning)
}

// Describe adds the leader's warnings to a status.
func (w *Worker) Describe(reply *wire.StatusReply, r Replica) {
	page := w.Page()
	if page == "" || reply.Role != wire.Role_ROLE_LEADER || reply.Mending != "" {
		return
	}
	warn := func(topic, text string) { worker.AddClusterWarning(reply, topic, text) }
	if trouble := r.ProviderTrouble(); trouble != "" {
		warn("provider", trouble)
	}
	if lost := r.Chat().RuleWarning(); lost != "" {
		warn(strings.TrimPrefix(chat.RuleWarningTopic, "cluster "), lost)
	}
	if p, last := w.Provider(), w.unchecked.Load(); last != nil &&
		w.host.Now()-last.at < 2*time.Duration(p.RefreshNs()) {
		warn("provider claims",
			fmt.Sprintf("a company sign-in was renewed without a check of its domain and groups: %.200v. Try parleyd sso test",
				last.cause))
	}
	if d := r.Chat().Domain(); d != nil && d.Name != "" && d.Name != pages.Host(page) && reply.Page != page {
		warn("provider page", fmt.Sprintf("company sign-in returns to %s, but the cluster's domain is %s. "+
			"Change the redirect URI at the provider, and run parleyd sso set --url %s", page,
			d.Name, "https://"+d.Name))
	}
}
