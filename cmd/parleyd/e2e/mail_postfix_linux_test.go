package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/internal/testing/mailtest"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// postfix is a real mail server, configured by .ci/postfix.
type postfix struct {
	dir      string
	setRelay string // the parleyd command that selects it, with STARTTLS
	read     map[string]bool
}

func startPostfix(t *testing.T) *postfix {
	requireOnlyLoopback(t, "email")
	certificate := mailtest.NewCertificate(t)
	dir, err := os.MkdirTemp("/tmp", "postfix") // other users can't enter t.TempDir
	wantNil(t, err)
	p := &postfix{dir: dir, read: map[string]bool{},
		setRelay: "mail set --relay 127.0.0.1:587 --from " + mailtest.From + " --ca-file " + certificate.CAFile + withLogin}
	cmd := exec.Command(tier.Tool(t, "postfix"), dir, certificate.CAFile, certificate.KeyFile)
	cmd.Stdin = strings.NewReader(smtpPassword)
	master := proctest.Start(t, cmd)
	t.Cleanup(func() {
		master.Stop(syscall.SIGTERM)
		if t.Failed() {
			t.Log(master.Log.String(), p.log())
		}
		_ = os.RemoveAll(dir)
	})
	realnettest.Until(t, "Postfix", func() bool { return strings.Contains(p.log(), "daemon started") })
	return p
}

func (p *postfix) log() string {
	text, _ := os.ReadFile(filepath.Join(p.dir, "log"))
	return string(text)
}

func (p *postfix) unread() []string {
	files, _ := filepath.Glob(filepath.Join(p.dir, "mail/inbox/new/*"))
	return slices.DeleteFunc(files, func(file string) bool { return p.read[file] })
}

func (p *postfix) next(t testing.TB) mailtest.Email {
	t.Helper()
	realnettest.Until(t, "an email", func() bool { return len(p.unread()) > 0 })
	file := p.unread()[0]
	p.read[file] = true
	raw, _ := os.ReadFile(file)
	email, err := mailtest.Parse(raw)
	if err != nil {
		t.Fatalf("%v in %s", err, raw)
	}
	return email
}

// Postfix delivers every kind of email over implicit TLS, and its rejections are explained.
func TestEmailThroughPostfix(t *testing.T) {
	tier.Nightly(t, "email")
	p := startPostfix(t)
	m := startMailTeam(t, 1, p.next)
	o := m.operator(t, 0)
	o.sees(p.setRelay+" --tls implicit", cli.ExitNo, "pass --tls starttls")
	o.sees(p.setRelay+" --relay 127.0.0.1:465 --tls starttls", cli.ExitNo, "pass --tls implicit")
	o.sees(p.setRelay+" --ca-file=", cli.ExitNo, "with --ca-file")
	o.sees(p.setRelay+" --user typo", cli.ExitNo, "535")
	o.sees(p.setRelay+" --relay 127.0.0.1:465", cli.ExitOK, "TLS: implicit")
	o.sees("mail test user@@example.test", cli.ExitUsage, "invalid email address")
	o.sees("mail test nobody@example.test", cli.ExitNo, "check the recipient's address")
	o.sees("mail test user@elsewhere.test", cli.ExitNo, "check that the relay allows")
	m.exchangeEveryKind(t)

	o.sees("invite --email nobody@example.test", cli.ExitOK, "")
	m.awaitEmptyQueue()
	o.sees("status", cli.ExitOK, "1 bounced, 0 failed")

	const team = `é" <user.eve@elsewhere.test>, "`
	m.on(0, "set", "team-name", team)
	o.sees("invite --email user@example.test", cli.ExitOK, "")
	from, err := m.receive("user@example.test", team).Header.AddressList("From")
	if len(from) != 1 || from[0].Address != mailtest.From || strings.Contains(p.log(), "user.eve") {
		t.Errorf("a name added a sender or recipient: %v, %v", from, err)
	}
}

// If the leader is killed while it submits emails to Postfix, every user still gets theirs, under one Message-ID.
func TestEmailWhileTheLeaderIsKilled(t *testing.T) {
	tier.Nightly(t, "email")
	const users = 400
	p := startPostfix(t)
	m := startMailTeam(t, 3, p.next, "--auth", "open")
	for i := range m.Servers {
		m.operator(t, i).sees(p.setRelay, cli.ExitOK, "")
	}
	m.addUnreadMessages(users)
	leader := m.leader()
	submitted := func() int { return strings.Count(p.log(), "message-id=") }
	confirmations := submitted()
	m.on(leader, "mail", "set", "--delay", "1s")
	realnettest.Until(t, "the first emails", func() bool { return submitted() >= confirmations+users/10 })
	m.Kill(leader)
	before := submitted() - confirmations
	t.Logf("killed the leader %s after it had submitted %d of %d emails", name(leader), before, users)
	if before >= users {
		t.Fatal("the leader was not killed during delivery")
	}
	m.awaitEmptyQueue()
	leader = m.leader()
	t.Logf("the new leader %s submitted %d", name(leader), status.AskLocal(t.Context(), m.Dirs[leader]).GetMail().GetAccepted())

	idOf := map[string]string{}
	copies := map[string]int{}
	for len(idOf) < users || len(p.unread()) > 0 {
		email := p.next(t)
		if !isMissed(email) {
			continue
		}
		id := email.Header.Get("Message-ID")
		if first, seen := idOf[email.To]; seen && id != first {
			t.Errorf("%s received the Message-IDs %s and %s", email.To, first, id)
		}
		idOf[email.To] = id
		copies[id]++
	}
	if len(copies) != users {
		t.Errorf("%d users received %d Message-IDs", users, len(copies))
	}
	t.Logf("Postfix delivered %d emails with %d distinct Message-IDs to all %d users",
		len(p.read)-confirmations, len(copies), len(idOf))
}
