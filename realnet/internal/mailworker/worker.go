package mailworker

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/auth/secretscope"
	"parley/internal/server/mailconfig"
	"parley/realnet/internal/logfilter"
	"parley/realnet/internal/mail"
	"parley/realnet/internal/worker"
	"parley/realnet/wire"
)

// Worker runs the replica's email jobs. It never blocks the event loop, and its errors never stop the server.
type Worker struct {
	host          Host
	cfg           Config
	passwordScope *secretscope.Record // the relay that each password was saved for
	sender        mail.Sender
	settings      atomic.Pointer[Settings] // replaced only by the event loop
	resets        resetQueue
	logFilter     logfilter.News
	testProgress  sync.Map // what each running relay test is waiting for, by its ID

	// attemptCtx is the context of the attempts in progress, or nil. Only the event loop uses it.
	attemptCtx     context.Context
	cancelAttempts context.CancelFunc

	ctx     context.Context // cancelled by Close
	cancel  context.CancelFunc
	running sync.WaitGroup // one goroutine per email in progress
}

// Settings is the email configuration as of the last log entry that this server applied.
type Settings struct {
	Relay        chat.MailRelay
	OffersResets bool
}

const (
	// relayWarningDelay is how long the SMTP relay must keep failing before the status shows a warning. It is longer
	// than a restart of the relay.
	relayWarningDelay = 5 * time.Minute
	idleTimeout       = 5 * time.Second

	// relaySwitchGrace is how long an operator has to switch to another relay after updating --mail-password-file for
	// it.
	relaySwitchGrace = time.Hour
)

// New returns a worker with email turned off, until UpdateSettings is called.
func New(h Host, cfg Config) *Worker {
	w := &Worker{host: h, cfg: cfg, passwordScope: secretscope.For(cfg.Dir, mailconfig.PasswordFile)}
	if cfg.PasswordFile != "" {
		w.passwordScope.Grace = relaySwitchGrace
	}
	w.resets.pending = make(chan string, resetsPerServer)
	w.settings.Store(&Settings{})
	w.ctx, w.cancel = context.WithCancel(h.WithNetwork(context.Background()))
	return w
}

// Close cancels all deliveries and waits for their goroutines. The event loop must have exited. The next leader retries
// the deliveries.
func (w *Worker) Close() {
	w.cancel()
	w.running.Wait()
	w.sender.CloseIdle(0)
}

// Settings returns the current settings. The pointer changes only when they do.
func (w *Worker) Settings() *Settings { return w.settings.Load() }

// UpdateSettings updates the settings from the replicated state. Only the event loop calls it.
func (w *Worker) UpdateSettings(state *chat.State) {
	if now := (Settings{state.Mail().Relay(), state.Mail().OffersResets()}); now != *w.settings.Load() {
		if now.Relay.Server != w.settings.Load().Relay.Server {
			w.abandonAttempts()
		}
		w.settings.Store(new(now))
	}
}

// TiePassword ties a password that has no recorded relay to the current one. Call it before the server catches up with
// its peers, which may have switched to another relay in the meantime.
func (w *Worker) TiePassword() {
	if relay := w.settings.Load().Relay; relay.IsOn() {
		_, _ = w.withPassword(relay) // Maintain reports a failure
	}
}

// Start starts the jobs. Each posts exactly one replica.MailDone, unless the worker is closed first. Only the event
// loop calls it, after every step.
func (w *Worker) Start(jobs []replica.Mail, isLeader bool) {
	for _, job := range jobs {
		if w.attemptCtx == nil {
			w.attemptCtx, w.cancelAttempts = context.WithCancel(w.ctx)
		}
		ctx := w.attemptCtx
		w.running.Go(func() { w.reportOutcome(ctx, job, w.send(ctx, job)) })
	}
	if !isLeader {
		w.abandonAttempts()
	}
}

// abandonAttempts cancels the attempts in progress. They could otherwise wait minutes for a stalled relay, and then
// submit emails that another leader or relay has already sent.
func (w *Worker) abandonAttempts() {
	if w.attemptCtx != nil {
		w.cancelAttempts()
		w.attemptCtx = nil
	}
}

func (w *Worker) send(ctx context.Context, job replica.Mail) *mail.Failure {
	message, ok := mail.Compose(job, w.cfg.Secret, time.UnixMilli(w.host.WallDate()))
	if !ok {
		return &mail.Failure{Outcome: replica.MailDropped, Problem: "the email's link was created before a restore"}
	}
	relay, failure := w.withPassword(job.Relay)
	if failure != nil {
		return failure
	}
	return w.sender.Send(ctx, relay, message)
}

// reportOutcome logs a failure, if there is one, and posts the job's outcome to the replica.
func (w *Worker) reportOutcome(ctx context.Context, job replica.Mail, failure *mail.Failure) {
	if w.ctx.Err() != nil {
		return
	}
	done := replica.MailDone{ID: job.ID, Outcome: replica.MailAccepted}
	if failure != nil {
		done.Outcome = failure.Outcome
		done.Why = failure.Problem
		if ctx.Err() == nil { // otherwise the attempt was abandoned
			w.logFailure(w.host.Log(), job.Letter, failure, w.host.Now())
		}
	}
	w.host.Post(done)
}

// logFailure logs a failure unless it is a repeat. Repeats are recognised by their hint, because the problem's text may
// contain ports or queue IDs. An invitation is identified without its address, which logs never contain.
func (w *Worker) logFailure(log *slog.Logger, letter chat.Letter, failure *mail.Failure, now time.Duration) {
	if letter.Kind != chat.InviteMail {
		if w.logFilter.IsNews(failure.Hint, now) {
			log.Warn("an email was not sent", "reason", failure.Problem)
		}
		return
	}
	invite := "invite " + letter.Link.Hash.ID()
	if letter.Name != "" {
		invite += " (" + letter.Name + ")"
	}
	topic := failure.Hint + invite
	if failure.Outcome == replica.MailFailed || failure.Outcome == replica.MailThrottled { // every email would fail
		topic = failure.Hint
	}
	switch {
	case failure.Outcome == replica.MailBounced:
		log.Warn("an invitation bounced", "for", invite, "reason", failure.Problem)
	case w.logFilter.IsNews(topic, now):
		log.Warn("an invitation was not sent", "for", invite, "reason", failure.Problem)
	}
}

// withPassword adds the SMTP password to a relay that has a user name. It reads the password file each time, so that
// changing the password needs no restart.
func (w *Worker) withPassword(relay chat.MailRelay) (mail.Relay, *mail.Failure) {
	return w.addPassword(relay, w.passwordScope.Use)
}

// addPassword is like withPassword, with the function that decides whether the relay may receive the password.
func (w *Worker) addPassword(
	relay chat.MailRelay, permit func(password, server string) error,
) (mail.Relay, *mail.Failure) {
	if mailconfig.OptionsOf(relay).User == "" {
		return mail.Relay{MailRelay: relay}, nil
	}
	password, err := mailconfig.ReadPassword(cmp.Or(w.cfg.PasswordFile, filepath.Join(w.cfg.Dir, mailconfig.PasswordFile)))
	hint := "on that server, run parleyd mail set --password-file FILE"
	if err != nil {
		if w.cfg.PasswordFile != "" {
			hint = "check that server's --mail-password-file"
		}
		return mail.Relay{}, &mail.Failure{Outcome: replica.MailFailed,
			Problem: "cannot read the SMTP password: " + err.Error(), Hint: hint}
	}
	if err := permit(password, relay.Server); err != nil {
		if w.cfg.PasswordFile != "" {
			hint = "update that server's --mail-password-file. If the password is the same for this relay, " +
				"confirm it there with parleyd mail set --password-file FILE"
		}
		return mail.Relay{}, &mail.Failure{Outcome: replica.MailFailed,
			Problem: "the SMTP password is not sent to " + relay.Server + ": " + err.Error(), Hint: hint}
	}
	return mail.Relay{MailRelay: relay, Password: password}, nil
}

// Maintain closes idle SMTP connections and warns of an unusable password until ctx is done. Followers warn too,
// because any server may become the leader.
func (w *Worker) Maintain(ctx context.Context) {
	for worker.Sleep(ctx, time.Second) {
		w.sender.CloseIdle(idleTimeout)
		warning := ""
		if relay := w.settings.Load().Relay; relay.IsOn() {
			if _, failure := w.withPassword(relay); failure != nil {
				warning = failure.Problem + ". No email is sent while this server is the leader: " + failure.Hint
			}
		}
		w.host.Warn("mail password", warning)
	}
}

// AddClientLink fills in the link of a client's command that sends one by email. The link's seed is derived from the
// device, its token and the command's sequence number, so that a retry produces the same command on every server.
func (w *Worker) AddClientLink(call *replica.Call) {
	call.Command = w.withLink(call.Command, func() [32]byte {
		return sha256.Sum256(fmt.Appendf(nil, "%x %x %d", call.Device, call.Token, call.DSeq))
	})
}

// WithRandomLink fills in the link of a command that has no sequence number, such as an operator's, using a random
// seed. It returns a command that sends no link unchanged.
func (w *Worker) WithRandomLink(cmd chat.Command) chat.Command {
	return w.withLink(cmd, randomSeed)
}

// withLink fills in the link of a command that sends one, and returns other commands unchanged.
func (w *Worker) withLink(cmd chat.Command, seed func() [32]byte) chat.Command {
	switch c := cmd.(type) {
	case chat.SetEmail:
		c.Link = w.cfg.Secret.NewLink(chat.ConfirmMail, seed(), c.Address)
		return c
	case chat.MailInvite:
		c.Link = w.cfg.Secret.NewLink(chat.InviteMail, seed(), c.Address)
		return c
	case chat.ResendInvite:
		c.Link = w.cfg.Secret.NewLink(chat.InviteMail, seed(), c.Address)
		return c
	case chat.RequestReset:
		c.Link = w.cfg.Secret.NewLink(chat.ResetMail, seed(), c.Address)
		return c
	}
	return cmd
}

func randomSeed() (seed [32]byte) {
	rand.Read(seed[:])
	return seed
}

// Describe adds the state of email delivery to a status. Only the leader sends email, so only the leader warns.
func Describe(reply *wire.StatusReply, st replica.MailStatus) {
	reply.Mail = wire.EncodeMailStatus(&st)
	switch {
	case reply.Role != wire.Role_ROLE_LEADER || !st.On:
	case st.Unconfirmed:
		worker.AddClusterWarning(reply, "mail unconfirmed",
			"email is paused because this cluster was restored. Once the old cluster is permanently shut down, run parleyd confirm-restore")
	case st.RejectsEveryone:
		worker.AddClusterWarning(reply, "mail relay", "the SMTP relay is rejecting every recipient: "+st.Failure+
			". The emails stay queued. If the relay works, or once you have repaired it, run parleyd mail test ADDRESS")
	case st.FailingFor >= relayWarningDelay:
		worker.AddClusterWarning(reply, "mail relay",
			fmt.Sprintf("the SMTP relay has accepted no email for %d minutes: %s. For details, run parleyd mail test ADDRESS",
				st.FailingFor/time.Minute, st.Failure))
	}
}
