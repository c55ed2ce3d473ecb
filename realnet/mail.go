package realnet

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

// mailer submits the emails that the replica asks for (core/replica/internal/mailer). It never blocks the loop, and
// its errors never stop the server.
type mailer struct {
	server   *Server
	secret   mail.Secret
	sender   mail.Sender
	settings atomic.Pointer[mailSettings] // only the loop replaces them
	resets   resetQueue
	logged   logfilter.News

	ctx     context.Context // ends with the loop
	stop    context.CancelFunc
	working sync.WaitGroup // one goroutine per email, up to replica.MaxOpenMails
}

// mailSettings is the email configuration as far as this server has applied the log.
type mailSettings struct {
	relay        chat.MailRelay
	offersResets bool
}

const (
	warnOfMailAfter = 5 * time.Minute // longer than a restart of the relay
	mailIdleTimeout = 5 * time.Second
)

func newMailer(s *Server) *mailer {
	m := &mailer{server: s, secret: s.home.Secret}
	m.resets.pending = make(chan string, resetsPerServer)
	m.settings.Store(&mailSettings{})
	m.ctx, m.stop = context.WithCancel(s.onHost(context.Background()))
	return m
}

// close cancels all deliveries after the loop has ended. The next leader retries them.
func (m *mailer) close() {
	m.stop()
	m.working.Wait()
	m.sender.CloseIdle(0)
}

func (m *mailer) noteSettings(state *chat.State) {
	if now := (mailSettings{state.Mail().Relay(), state.Mail().OffersResets()}); now != *m.settings.Load() {
		m.settings.Store(new(now))
	}
}

// handOut starts the jobs, each of which gets exactly one response.
func (m *mailer) handOut(jobs []replica.Mail) {
	for _, job := range jobs {
		m.working.Go(func() { m.finish(job, m.send(job)) })
	}
}

func (m *mailer) send(job replica.Mail) *mail.Failure {
	message, ok := mail.Compose(job, m.secret, time.UnixMilli(m.server.cfg.WallDate()))
	if !ok {
		return &mail.Failure{Outcome: replica.MailDropped, Problem: "the email's link was created before a restore"}
	}
	relay, failure := m.withPassword(job.Relay)
	if failure != nil {
		return failure
	}
	return m.sender.Send(m.ctx, relay, message)
}

func (m *mailer) finish(job replica.Mail, failure *mail.Failure) {
	if m.ctx.Err() != nil {
		return
	}
	done := replica.MailDone{ID: job.ID, Outcome: replica.MailAccepted}
	if failure != nil {
		done.Outcome = failure.Outcome
		done.Why = failure.Problem
		if job.Letter.Kind == chat.InviteMail && failure.Outcome == replica.MailBounced {
			m.server.log.Warn("an invitation bounced", "for", inviteeOf(job.Letter), "reason", failure.Problem)
		} else if m.logged.IsNews(failure.Hint, m.server.now()) { // unlike problems, hints contain no ports or queue IDs
			m.server.log.Warn("an email was not sent", "reason", failure.Problem)
		}
	}
	m.server.post(happening{input: done})
}

// inviteeOf identifies an invitation's recipient without the address, which logs never contain.
func inviteeOf(letter chat.Letter) string {
	return cmp.Or(letter.Name, "invite "+letter.Link.Hash.ID())
}

// withPassword reads the password file each time, so that changing it needs no restart.
func (m *mailer) withPassword(relay chat.MailRelay) (mail.Relay, *mail.Failure) {
	if mailconfig.OptionsOf(relay).User == "" {
		return mail.Relay{MailRelay: relay}, nil
	}
	cfg := &m.server.cfg
	password, err := mailconfig.ReadPassword(cmp.Or(cfg.MailPasswordFile, filepath.Join(cfg.Dir, mailconfig.PasswordFile)))
	if err == nil {
		return mail.Relay{MailRelay: relay, Password: password}, nil
	}
	hint := "on that server, run parleyd mail set --password-file FILE"
	if cfg.MailPasswordFile != "" {
		hint = "check that server's --mail-password-file"
	}
	return mail.Relay{}, &mail.Failure{Outcome: replica.MailFailed,
		Problem: "cannot read the SMTP password: " + err.Error(), Hint: hint}
}

// maintain closes idle connections and warns of a missing password until ctx ends. Followers warn too, because any
// server may become the leader.
func (m *mailer) maintain(ctx context.Context) {
	for rest(ctx, time.Second) {
		m.sender.CloseIdle(mailIdleTimeout)
		warning := ""
		if relay := m.settings.Load().relay; relay.IsOn() {
			if _, failure := m.withPassword(relay); failure != nil {
				warning = failure.Problem + ". No email is sent while this server leads: " + failure.Hint
			}
		}
		m.server.warn("mail password", warning)
	}
}

// addClientLink derives the link's seed from the command number, so that a retry is the same command on every server.
func (m *mailer) addClientLink(call *replica.Call) {
	call.Command = m.withLink(call.Command, func() [32]byte {
		return sha256.Sum256(fmt.Appendf(nil, "%x %x %d", call.Device, call.Token, call.DSeq))
	})
}

// withLink fills in the link of a command that sends one, and returns other commands unchanged.
func (m *mailer) withLink(cmd chat.Command, seed func() [32]byte) chat.Command {
	switch c := cmd.(type) {
	case chat.SetEmail:
		c.Link = m.secret.NewLink(chat.ConfirmMail, seed(), c.Address)
		return c
	case chat.MailInvite:
		c.Link = m.secret.NewLink(chat.InviteMail, seed(), c.Address)
		return c
	case chat.RequestReset:
		c.Link = m.secret.NewLink(chat.ResetMail, seed(), c.Address)
		return c
	}
	return cmd
}

func randomMailSeed() (seed [32]byte) {
	rand.Read(seed[:])
	return seed
}

// describeMail adds email to a status. Only the leader sends email, so only the leader warns.
func describeMail(reply *wire.StatusReply, st replica.MailStatus) {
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
