package mailworker

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/mailconfig"
	"parley/realnet/internal/logfilter"
	"parley/realnet/internal/mail"
	"parley/realnet/internal/worker"
	"parley/realnet/wire"
)

// Worker submits the emails that the replica asks for (core/replica/internal/mailer). It never blocks the loop, and
// its errors never stop the server.
type Worker struct {
	host     Host
	cfg      Config
	sender   mail.Sender
	settings atomic.Pointer[Settings] // only the loop replaces them
	resets   resetQueue
	logged   logfilter.News

	ctx     context.Context // ends with the loop
	stop    context.CancelFunc
	working sync.WaitGroup // one goroutine per email, up to replica.MaxOpenMails
}

// Settings is the email configuration as far as this server has applied the log.
type Settings struct {
	Relay        chat.MailRelay
	OffersResets bool
}

const (
	warnOfMailAfter = 5 * time.Minute // longer than a restart of the relay
	mailIdleTimeout = 5 * time.Second
)

// New returns a worker with email turned off, until NoteSettings is called.
func New(h Host, cfg Config) *Worker {
	m := &Worker{host: h, cfg: cfg}
	m.resets.pending = make(chan string, resetsPerServer)
	m.settings.Store(&Settings{})
	m.ctx, m.stop = context.WithCancel(h.WithNetwork(context.Background()))
	return m
}

// Close cancels all deliveries after the loop has ended. The next leader retries them.
func (m *Worker) Close() {
	m.stop()
	m.working.Wait()
	m.sender.CloseIdle(0)
}

// Settings returns the current settings. The pointer changes only when they do.
func (m *Worker) Settings() *Settings { return m.settings.Load() }

// NoteSettings updates the settings from the replicated state. Only the loop calls it.
func (m *Worker) NoteSettings(state *chat.State) {
	if now := (Settings{state.Mail().Relay(), state.Mail().OffersResets()}); now != *m.settings.Load() {
		m.settings.Store(new(now))
	}
}

// Start starts the jobs, each of which gets exactly one response.
func (m *Worker) Start(jobs []replica.Mail) {
	for _, job := range jobs {
		m.working.Go(func() { m.finish(job, m.send(job)) })
	}
}

func (m *Worker) send(job replica.Mail) *mail.Failure {
	message, ok := mail.Compose(job, m.cfg.Secret, time.UnixMilli(m.host.WallDate()))
	if !ok {
		return &mail.Failure{Outcome: replica.MailDropped, Problem: "the email's link was created before a restore"}
	}
	relay, failure := m.withPassword(job.Relay)
	if failure != nil {
		return failure
	}
	return m.sender.Send(m.ctx, relay, message)
}

func (m *Worker) finish(job replica.Mail, failure *mail.Failure) {
	if m.ctx.Err() != nil {
		return
	}
	done := replica.MailDone{ID: job.ID, Outcome: replica.MailAccepted}
	if failure != nil {
		done.Outcome = failure.Outcome
		done.Why = failure.Problem
		if job.Letter.Kind == chat.InviteMail && failure.Outcome == replica.MailBounced {
			m.host.Log().Warn("an invitation bounced", "for", inviteeOf(job.Letter), "reason", failure.Problem)
		} else if m.logged.IsNews(failure.Hint, m.host.Now()) { // unlike problems, hints contain no ports or queue IDs
			m.host.Log().Warn("an email was not sent", "reason", failure.Problem)
		}
	}
	m.host.Post(done)
}

// inviteeOf identifies an invitation's recipient without the address, which logs never contain.
func inviteeOf(letter chat.Letter) string {
	return cmp.Or(letter.Name, "invite "+letter.Link.Hash.ID())
}

// withPassword reads the password file each time, so that changing it needs no restart.
func (m *Worker) withPassword(relay chat.MailRelay) (mail.Relay, *mail.Failure) {
	if mailconfig.OptionsOf(relay).User == "" {
		return mail.Relay{MailRelay: relay}, nil
	}
	password, err := mailconfig.ReadPassword(cmp.Or(m.cfg.PasswordFile, filepath.Join(m.cfg.Dir, mailconfig.PasswordFile)))
	if err == nil {
		return mail.Relay{MailRelay: relay, Password: password}, nil
	}
	hint := "on that server, run parleyd mail set --password-file FILE"
	if m.cfg.PasswordFile != "" {
		hint = "check that server's --mail-password-file"
	}
	return mail.Relay{}, &mail.Failure{Outcome: replica.MailFailed,
		Problem: "cannot read the SMTP password: " + err.Error(), Hint: hint}
}

// Maintain closes idle connections and warns of a missing password until ctx ends. Followers warn too, because any
// server may become the leader.
func (m *Worker) Maintain(ctx context.Context) {
	for worker.Sleep(ctx, time.Second) {
		m.sender.CloseIdle(mailIdleTimeout)
		warning := ""
		if relay := m.settings.Load().Relay; relay.IsOn() {
			if _, failure := m.withPassword(relay); failure != nil {
				warning = failure.Problem + ". No email is sent while this server leads: " + failure.Hint
			}
		}
		m.host.Warn("mail password", warning)
	}
}

// AddClientLink derives the link's seed from the command number, so that a retry is the same command on every server.
func (m *Worker) AddClientLink(call *replica.Call) {
	call.Command = m.withLink(call.Command, func() [32]byte {
		return sha256.Sum256(fmt.Appendf(nil, "%x %x %d", call.Device, call.Token, call.DSeq))
	})
}

// WithRandomLink is withLink for a command that has no command number, such as an operator's.
func (m *Worker) WithRandomLink(cmd chat.Command) chat.Command {
	return m.withLink(cmd, randomMailSeed)
}

// withLink fills in the link of a command that sends one, and returns other commands unchanged.
func (m *Worker) withLink(cmd chat.Command, seed func() [32]byte) chat.Command {
	switch c := cmd.(type) {
	case chat.SetEmail:
		c.Link = m.cfg.Secret.NewLink(chat.ConfirmMail, seed(), c.Address)
		return c
	case chat.MailInvite:
		c.Link = m.cfg.Secret.NewLink(chat.InviteMail, seed(), c.Address)
		return c
	case chat.RequestReset:
		c.Link = m.cfg.Secret.NewLink(chat.ResetMail, seed(), c.Address)
		return c
	}
	return cmd
}

func randomMailSeed() (seed [32]byte) {
	rand.Read(seed[:])
	return seed
}

// Describe adds email to a status. Only the leader sends email, so only the leader warns.
func Describe(reply *wire.StatusReply, st replica.MailStatus) {
	reply.Mail = wire.EncodeMailStatus(&st)
	switch {
	case reply.Role != wire.Role_ROLE_LEADER || !st.On:
	case st.Unconfirmed:
		worker.AddClusterWarning(reply, "mail unconfirmed", "this cluster was restored and sends no email. "+
			"If the old cluster has been shut down permanently, run parleyd confirm-restore")
	case st.FailingFor >= warnOfMailAfter:
		worker.AddClusterWarning(reply, "mail relay",
			fmt.Sprintf("the SMTP relay has accepted no email for %d minutes: %s. For details, run parleyd mail test ADDRESS",
				st.FailingFor/time.Minute, st.Failure))
	}
}
