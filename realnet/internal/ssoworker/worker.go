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
	"parley/internal/auth/openid"
	"parley/internal/auth/secretscope"
	"parley/realnet/internal/logfilter"
	"parley/realnet/internal/pages"
	"parley/realnet/internal/worker"
	"parley/realnet/wire"
)

// Worker runs the replica's SSO jobs. It never blocks the event loop, and its errors never stop the server.
type Worker struct {
	host Host
	cfg  Config
	// secretScope records the issuer that each client secret was saved for.
	secretScope *secretscope.Record
	// client talks to the current provider, and is non-nil even if SSO is off. Only the event loop replaces it.
	client atomic.Pointer[openid.Client]

	ctx            context.Context // cancelled by Close
	cancel         context.CancelFunc
	running        sync.WaitGroup
	pendingSignIns atomic.Int32  // sign-ins that are waiting for a slot or exchanging a code
	exchangeSlots  chan struct{} // a semaphore with maxExchanges slots
	claims         claimsCache

	// lastUncheckedRefresh is the most recent token refresh that returned a new token but no claims, or nil.
	lastUncheckedRefresh atomic.Pointer[uncheckedRefresh]

	mu             sync.Mutex
	logCounts      map[string]int // occurrences of each log message since logWindowStart
	logWindowStart time.Duration
	logoutIDs      []string // IDs of the logout tokens that this server acknowledged most recently
}

// uncheckedRefresh records a refresh that returned a new token but no claims, so the user's domain and groups could not
// be checked.
type uncheckedRefresh struct {
	cause error
	at    time.Duration
}

const (
	// maxExchanges limits concurrent code exchanges. Refreshes don't count, so sign-ins can't delay the detection of a
	// removed user. The replica limits refreshes itself.
	maxExchanges = 16
	// maxSignIns limits the sign-ins in progress. Further ones are rejected as busy, and the client retries them.
	maxSignIns = 256

	// SignInTimeout limits a sign-in or another interactive request, including its wait for an exchange slot.
	SignInTimeout = 10 * time.Second
	// refreshTimeout is longer, because a lost response may contain the only valid refresh token.
	refreshTimeout = 30 * time.Second

	// maxLogRepeats limits how often a message is logged per logfilter.Age, because unauthenticated clients can cause
	// any number of failed sign-ins.
	maxLogRepeats = 20
)

// New returns a worker with SSO turned off, until SetProvider is called.
func New(h Host, cfg Config) *Worker {
	w := &Worker{host: h, cfg: cfg, exchangeSlots: make(chan struct{}, maxExchanges), logCounts: map[string]int{}}
	w.secretScope = secretscope.For(cfg.Dir, openid.SecretFile)
	w.ctx, w.cancel = context.WithCancel(context.Background())
	w.client.Store(openid.New(chat.Provider{}))
	return w
}

// Close cancels all requests and waits for their goroutines. The event loop must have exited.
func (w *Worker) Close() {
	w.cancel()
	w.running.Wait()
	w.client.Load().Close()
}

// Provider returns the provider's configuration as of the last log entry that this server applied.
func (w *Worker) Provider() chat.Provider { return w.client.Load().Provider() }

// Page returns the web app origin to which the provider redirects browsers, or "" if SSO is off.
func (w *Worker) Page() string { return w.client.Load().Origin() }

// SetProvider switches to the given provider configuration if its version has changed. Only the event loop calls it.
func (w *Worker) SetProvider(p chat.Provider) {
	if p.Version != w.Provider().Version {
		w.client.Swap(openid.New(p)).Close()
	}
}

// clientFor returns a client for a job's provider. That may differ from the current provider, if the configuration
// changed in the same iteration of the event loop.
func (w *Worker) clientFor(p chat.Provider) *openid.Client {
	if c := w.client.Load(); c.Provider().Version == p.Version {
		return c
	}
	return openid.New(p)
}

// StartSignIn starts to verify a sign-in, and later posts exactly one replica.ProofChecked. If too many sign-ins are in
// progress, it returns false and posts nothing. Only the event loop calls it.
func (w *Worker) StartSignIn(job replica.CheckProof, secrets wire.Secrets) bool {
	if w.pendingSignIns.Load() >= maxSignIns {
		return false
	}
	w.pendingSignIns.Add(1)
	w.running.Go(func() {
		defer w.pendingSignIns.Add(-1)
		sent := parseBrowserCredential(secrets.Proof)
		proof := w.signIn(job, secrets, sent)
		w.host.Post(replica.ProofChecked{ID: job.ID, Proof: proof, ConfirmName: sent.Confirm})
	})
	return true
}

// StartRefresh starts a token refresh, and later posts exactly one replica.RefreshDone.
func (w *Worker) StartRefresh(job replica.Refresh) {
	w.running.Go(func() { w.host.Post(w.refresh(job)) })
}

const signInFailed = "an SSO sign-in failed"

// signIn exchanges an authorisation code for the user's claims, or takes them from the cache if the browser is
// confirming an account name.
func (w *Worker) signIn(job replica.CheckProof, secrets wire.Secrets, sent browserCredential) chat.Proof {
	if sent.UseCachedClaims {
		return w.claims.reuse(job, sent.Proof, w.host.Now())
	}
	reject := func(code chat.Code, err error) chat.Proof {
		w.logLimited(signInFailed, "reason", err)
		return chat.Proof{Refusal: code}
	}
	ctx, cancel := context.WithTimeout(w.ctx, SignInTimeout)
	defer cancel()
	select {
	case w.exchangeSlots <- struct{}{}:
		defer func() { <-w.exchangeSlots }()
	case <-ctx.Done():
		return reject(chat.ProviderAway, errors.New("the provider has not responded to earlier sign-ins"))
	}
	secret, err := w.secretFor(job.Provider)
	if err != nil {
		return reject(chat.ProviderAway, err)
	}
	person, err := w.clientFor(job.Provider).Exchange(ctx, secret, secrets.Proof)
	if err == nil {
		err = w.checkMissingClaimsAtSignIn(ctx, person, len(secrets.Invite) > 0)
	}
	if err != nil {
		return reject(openid.CodeOf(err), err)
	}
	w.claims.add(cachedClaims{job: job, proof: sent.Proof, person: person, expiresAt: w.host.Now() + claimsTTL})
	if len(secrets.Invite) == 0 {
		w.host.Inspect(func(s *chat.State) { w.logRejection(s, person) })
	}
	return chat.Proof{Claims: person.Claims}
}

// logRejection logs why the admission rules reject a user, if they do. The replica can't log this, because only the
// worker knows what was wrong with the claims. It runs on the event loop.
func (w *Worker) logRejection(s *chat.State, person openid.Person) {
	p := s.SSO().Provider()
	if v := s.SSO().PreviewSignIn(person.Claims); v.Code == chat.BadProof {
		w.logLimited(signInFailed, "reason", "the subject is too long")
	} else if v.Code == chat.NotAdmitted && v.Account != "" {
		w.logLimited("rejected an SSO user who has the name or the blocked address of a suspended account",
			"why", v.Why, "subject", person.Subject, "account", v.Account)
	} else if v.Code == chat.NotAdmitted && len(p.Domains)+len(p.Groups) > 0 {
		w.logLimited("rejected an SSO user who is not in an allowed domain or group",
			"subject", person.Subject, "domain", person.Domain, "reason", strings.Join(person.Warnings, "; "))
	}
}

// refresh uses a refresh token to fetch a user's current claims.
func (w *Worker) refresh(job replica.Refresh) replica.RefreshDone {
	ctx, cancel := context.WithTimeout(w.ctx, refreshTimeout)
	defer cancel()
	var person openid.Person
	secret, err := w.secretFor(job.Provider)
	if err == nil {
		person, err = w.clientFor(job.Provider).Refresh(ctx, secret, job.Token)
	}
	if person.UserInfoFailure != nil && person.UserInfoFailure.MayAdmit && w.checkMissingClaims(ctx, person) != nil {
		person.Subject = "" // a missing claim must not count as removal from a group
		err = person.UserInfoFailure.Cause
	}
	done := replica.RefreshDone{ID: job.ID, Claims: person.Claims, Date: w.host.WallDate()}
	if err == nil {
		return done
	}
	failure := openid.FailureOf(err)
	switch {
	case person.RefreshToken != "":
		w.lastUncheckedRefresh.Store(&uncheckedRefresh{err, w.host.Now()})
		w.logLimited("an SSO session was renewed without checking the user's domain and groups",
			"subject", job.Subject, "reason", err)
		if hasRules := len(job.Provider.Domains)+len(job.Provider.Groups) > 0; !hasRules && !failure.IsRejection() {
			return done
		}
	case failure >= chat.TokenInvalid:
		w.logLimited("the provider refused to renew an SSO session", "subject", job.Subject, "reason", err)
	default:
		w.logLimited("cannot renew an SSO session; the user stays signed in for now", "subject", job.Subject, "reason", err)
	}
	done.Failure = failure
	done.Trouble = err.Error()
	return done
}

// logLimited logs a warning, at most maxLogRepeats times per message in each logfilter.Age. It logs nothing after Close.
func (w *Worker) logLimited(message string, args ...any) {
	w.mu.Lock()
	if now := w.host.Now(); now-w.logWindowStart >= logfilter.Age {
		clear(w.logCounts)
		w.logWindowStart = now
	}
	w.logCounts[message]++
	lines := w.logCounts[message]
	w.mu.Unlock()
	if lines <= maxLogRepeats && w.ctx.Err() == nil {
		w.host.Log().Warn(message, args...)
	}
}

// secretFor reads the client secret, and fails if it was saved for another issuer than that of p. It is called for each
// request, so that changing the secret needs no restart.
func (w *Worker) secretFor(p chat.Provider) (string, error) {
	secret, err := openid.ReadSecret(cmp.Or(w.cfg.SecretFile, filepath.Join(w.cfg.Dir, openid.SecretFile)))
	if err != nil {
		return "", fmt.Errorf("%s doesn't have the SSO client secret (%s: %w)", w.host.ID(), openid.SecretFile, err)
	}
	switch {
	case p.Issuer == "":
	case openid.Fingerprint(secret) == openid.OptionsOf(p).SecretMark: // an operator has set this same secret for this issuer
		_ = w.secretScope.Allow(secret, p.Issuer) // the next call tries again
	default:
		if err := w.secretScope.Use(secret, p.Issuer); err != nil {
			return "", fmt.Errorf("%s does not send its client secret to %s (%w)", w.host.ID(), p.Issuer, err)
		}
	}
	return secret, nil
}

// TieSecret ties a client secret that has no recorded issuer to the current one. Call it before the server catches up
// with its peers, which may have switched to another issuer in the meantime.
func (w *Worker) TieSecret() {
	if p := w.Provider(); p.Issuer != "" {
		_, _ = w.secretFor(p) // WatchSecret reports a failure
	}
}

// WatchSecret checks the client secret every second until ctx is done.
func (w *Worker) WatchSecret(ctx context.Context) {
	for w.checkSecret(); worker.Sleep(ctx, time.Second); {
		w.checkSecret()
	}
}

// checkSecret sets or clears the warning about a missing or outdated client secret. Followers warn too, because any
// server may become the leader.
func (w *Worker) checkSecret() {
	remedy := ". On that server, run parleyd sso set --client-secret-file FILE"
	if w.cfg.SecretFile != "" {
		remedy = ". That server reads it from its own --client-secret-file, so pass the same secret to parleyd sso set"
	}
	warning := ""
	if p := w.Provider(); p.Issuer != "" {
		secret, err := w.secretFor(p)
		if mark := openid.Fingerprint(secret); err != nil {
			warning = fmt.Sprintf("%v, so SSO fails while that server is the leader%s", err, remedy)
		} else if mark != cmp.Or(openid.OptionsOf(p).SecretMark, mark) {
			warning = "this server's SSO client secret is out of date" + remedy
		}
	}
	w.host.Warn("client secret", warning)
}

// Describe adds SSO warnings to the leader's status. Only the event loop calls it.
func (w *Worker) Describe(reply *wire.StatusReply, r Replica) {
	page := w.Page()
	if page == "" || reply.Role != wire.Role_ROLE_LEADER || reply.Mending != "" {
		return
	}
	warn := func(topic, text string) { worker.AddClusterWarning(reply, topic, text) }
	if trouble := r.ProviderTrouble(); trouble != "" {
		warn("provider", trouble)
	}
	if lost := r.Chat().SSO().RuleWarning(); lost != "" {
		warn(strings.TrimPrefix(chat.RuleWarningTopic, "cluster "), lost)
	}
	if p, last := w.Provider(), w.lastUncheckedRefresh.Load(); last != nil &&
		w.host.Now()-last.at < 2*time.Duration(p.RefreshNs()) {
		warn("provider claims",
			fmt.Sprintf("an SSO session was renewed without checking the user's domain and groups: %.200v. To investigate, run parleyd sso test",
				last.cause))
	}
	if d := r.Chat().Certificates().Domain(); d != nil && d.Name != "" && d.Name != pages.Host(page) &&
		reply.Page != page {
		warn("provider page", fmt.Sprintf("SSO redirects to %s, but the cluster's domain is %s. Change the redirect URI at the provider and run parleyd sso set --url %s", page,
			d.Name, "https://"+d.Name))
	}
}
