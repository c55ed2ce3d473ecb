package e2e

import (
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/internal/testing/mailtest"
	"parley/realnet/realnettest"
	"parley/realnet/wire"
)

// mailTeam is a cluster of processes, and the mailbox that receives all of its email.
type mailTeam struct {
	*servers
	next func(testing.TB) mailtest.Email
}

const smtpPassword = "SMTP-SECRET"

// startMailTeam leaves email off. At the end of the test, no log may contain the password or a recipient.
func startMailTeam(t testing.TB, size int, next func(testing.TB) mailtest.Email, flags ...string) mailTeam {
	s := found(t, size, append(flags, "--send-rate", "0")...)
	s.startAll()
	realnettest.Until(t, "all servers, at the newest level", func() bool {
		v := status.Ask(t.Context(), s.Addresses)
		return v.Level == uint32(chat.NewestLevel) && len(v.Pages) == size
	})
	t.Cleanup(func() {
		for i := range s.Servers {
			if log := s.Log(i); strings.Contains(log, smtpPassword) || strings.Contains(log, "@example.test") {
				t.Errorf("the log of %s contains the password or an address:\n%s", name(i), log)
			}
		}
	})
	return mailTeam{s, next}
}

func (m mailTeam) do(p *realnettest.Person, cmd chat.Command) {
	m.t.Helper()
	if r, err := p.Command(patient(m.t), cmd); err != nil || r.Code != "" {
		m.t.Errorf("%T of %s: %q, %v", cmd, p.Name, r.Code, err)
	}
}

func (m mailTeam) receive(to, subject string) mailtest.Email {
	m.t.Helper()
	email := m.next(m.t)
	if email.To != to || !strings.Contains(email.Subject, subject) {
		m.t.Fatalf("want %q to %s, got:\n%s", subject, to, email.Raw)
	}
	m.t.Logf("received:\n%s", email.Raw)
	return email
}

var emailedCode = regexp.MustCompile(`[\w-]{22}`)

func codeIn(email mailtest.Email) []byte {
	code, _ := base64.RawURLEncoding.DecodeString(emailedCode.FindString(email.Link()))
	return code
}

// awaitEmptyQueue returns once the leader has committed the result of every email.
func (m mailTeam) awaitEmptyQueue() {
	m.t.Helper()
	realnettest.Until(m.t, "an empty mail queue", func() bool {
		mail := status.AskLocal(m.t.Context(), m.Dirs[m.leader()]).GetMail()
		return mail != nil && mail.GetWaiting() == 0
	})
}

// addUnreadMessages creates users who each have a confirmed address and an unread DM. Shortening the delay then makes
// all of their emails due at once.
func (m mailTeam) addUnreadMessages(count int) {
	users := make([]*realnettest.Person, count)
	forAll := func(do func(i int)) {
		var running sync.WaitGroup
		for first := range 16 {
			running.Go(func() {
				for i := first; i < count && !m.t.Failed(); i += 16 {
					do(i)
					users[i].Close()
				}
			})
		}
		running.Wait()
		if m.t.Failed() {
			m.t.FailNow()
		}
	}
	forAll(func(i int) {
		users[i] = realnettest.NewPerson(fmt.Sprint("user", i), "", m.Addresses)
		m.do(users[i], chat.Signup{Name: users[i].Name})
		m.do(users[i], chat.Prove{})
		m.do(users[i], chat.SetEmail{Address: users[i].Name + "@example.test"})
	})
	codes := map[string][]byte{}
	for len(codes) < count {
		email := m.next(m.t)
		codes[email.To] = codeIn(email)
	}
	forAll(func(i int) {
		m.do(users[i], chat.ConfirmEmail{Hash: wire.HashInvite(codes[users[i].Name+"@example.test"])})
	})
	forAll(func(i int) { m.do(users[i], chat.Send{To: users[(i+1)%count].Name, Body: "hello"}) })
	m.awaitEmptyQueue()
}

// BenchmarkMissedEmails measures how long 2,000 emails that are due at once take to reach a local relay over STARTTLS.
//
//	go test ./cmd/parleyd/e2e -run - -bench MissedEmails -benchtime 1x
func BenchmarkMissedEmails(b *testing.B) {
	const users = 2000
	var elections uint64
	var elapsed time.Duration
	for b.Loop() {
		relay := mailtest.Start(b, mailtest.Options{})
		m := startMailTeam(b, 3, relay.Next, "--auth", "open")
		m.on(0, relay.SetArgs()...)
		m.addUnreadMessages(users)
		term := status.Ask(b.Context(), m.Addresses).Term
		start := time.Now()
		m.on(0, "mail", "set", "--delay", "1s")
		for notified := map[string]bool{}; len(notified) < users; {
			if email := relay.Next(b); isMissed(email) {
				notified[email.To] = true
			}
		}
		elapsed += time.Since(start)
		m.awaitEmptyQueue()
		elections += status.Ask(b.Context(), m.Addresses).Term - term
		m.KillAll()
	}
	b.ReportMetric(float64(elapsed)/float64(b.N), "ns/op")
	b.ReportMetric(float64(elections), "elections")
}

func isMissed(email mailtest.Email) bool {
	return strings.Contains(email.Subject, "sent you a direct message")
}
