package e2e

import (
	"context"
	"crypto/tls"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/fstest"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	grpcstatus "google.golang.org/grpc/status"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/mailtest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
	"parley/realnet/wire"
)

// operator has the SMTP password on standard input, as an editor on Windows would save it.
func (m mailTeam) operator(t *testing.T, i int) operatorCLI {
	return operatorCLI{t: t, dir: m.Dirs[i], stdin: "\ufeff" + smtpPassword + "\r\n"}
}

const withLogin = " --user parley --password-file -"

// An operator configures and tests a relay. The password is in no backup, and a restored cluster sends nothing.
func TestMailForOperators(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	relay := mailtest.Start(t, mailtest.Options{User: "parley", Password: smtpPassword})
	m := startMailTeam(t, 3, relay.Next)
	o := m.operator(t, 0)
	set := strings.Join(relay.SetArgs(), " ")
	for flags, want := range map[string]string{
		"--relay 127.0.0.1": "HOST:PORT", "--from chat": "--from", "--tls none": "starttls or implicit",
		"--user parley": "requires --password-file", "--password-file -": "requires --user", "--url chat": "https://",
		"--delay 0s": "1s and 24h", "--ca-file " + relay.KeyFile: "no PEM certificate",
	} {
		o.sees(set+" "+flags, cli.ExitUsage, want)
	}
	o.sees(set, cli.ExitNo, "Authentication required")
	o.sees("mail test user@example.test", cli.ExitNo, "email is off")
	o.sees(set+withLogin, cli.ExitOK, "Every other server needs it too")
	o.sees("mail test user@example.test", cli.ExitNo, "n1: the relay accepted the email n2: cannot read the SMTP password")
	m.AwaitText(1, "cannot read the SMTP password")
	operatorCLI{t: t, dir: o.dir, stdin: "typo"}.sees("mail set --password-file -", cli.ExitNo, "535")
	m.operator(t, 1).sees("mail set --password-file -", cli.ExitOK, "")
	m.operator(t, 2).sees("mail set --password-file - --password-resets off", cli.ExitOK, "password resets: off")
	o.sees("mail test user@example.test --json", cli.ExitOK, `{"server":"n3","accepted":true}`)
	m.requireStrangersCannotTest()
	m.Kill(2)
	o.sees("mail test user@example.test", cli.ExitNo, "n2: the relay accepted the email n3: not tested")

	file := filepath.Join(t.TempDir(), "backup")
	m.on(0, "backup", "create", file)
	m.KillAll()
	restored := m.machine()
	o = m.operator(t, restored)
	o.sees("backup restore "+file+" --name n4 --peers n4="+m.Addresses[restored], cli.ExitOK, "sends no email")
	m.start(restored)
	m.AwaitText(restored, "cannot read the SMTP password")
	o.sees("mail set --password-file -", cli.ExitOK, "")
	o.sees("mail test user@example.test", cli.ExitNo, "until its restore is confirmed")
	o.sees("confirm-restore --yes", cli.ExitOK, "sends email")
	o.sees("mail test user@example.test", cli.ExitOK, "n4: the relay accepted")
	o.sees("mail off", cli.ExitOK, "Email is off")
	o.sees(set+withLogin, cli.ExitOK, "password resets: off")
	if got := len(relay.All()); got != 1+3+2+1 {
		t.Errorf("the relay received %d test emails", got)
	}
	for _, dir := range m.Dirs {
		paths, _ := filepath.Glob(filepath.Join(dir, "*"))
		for _, path := range paths {
			data, _ := os.ReadFile(path)
			if has := strings.Contains(string(data), smtpPassword); has != (filepath.Base(path) == "mail-password") {
				t.Errorf("%s contains the password: %t", path, has)
			}
		}
	}
}

func (m mailTeam) requireStrangersCannotTest() {
	cc, err := grpc.NewClient("passthrough:///"+m.Addresses[0], grpc.WithNoProxy(),
		grpc.WithTransportCredentials(credentials.NewTLS(&tls.Config{InsecureSkipVerify: true})))
	if err == nil {
		defer cc.Close()
		_, err = wire.NewPeersClient(cc).TestMail(patient(m.t), &wire.MailRequest{TestTo: "user@example.test"})
	}
	if grpcstatus.Code(err) != codes.PermissionDenied {
		m.t.Errorf("a client requested a test email: %v", err)
	}
}

// Every kind of email arrives, and its link works.
func TestEveryKindOfEmail(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	relay := mailtest.Start(t, mailtest.Options{})
	m := startMailTeam(t, 1, relay.Next)
	m.on(0, relay.SetArgs()...)
	m.exchangeEveryKind(t)
}

// exchangeEveryKind needs a single server on which email is configured.
func (m mailTeam) exchangeEveryKind(t *testing.T) {
	const address = "user.ada@example.test"
	o := m.operator(t, 0)
	o.sees("set team-name Acme", cli.ExitOK, "")
	o.sees("set registration invite", cli.ExitOK, "")
	o.sees("mail set --delay 1s", cli.ExitOK, "")
	o.sees("mail test "+address, cli.ExitOK, "")
	page := m.receive(address, "Test email").Link()

	o.sees("invite --email "+address, cli.ExitOK, "Sending an invite")
	ada := m.follow(m.receive(address, "You are invited to Acme"), chat.Signup{Name: "ada"})
	m.do(ada, chat.Prove{})
	set := chat.SetEmail{Address: address}
	m.do(ada, set)
	if r, err := ada.Repeat(patient(t), set); err != nil || r.Code != "" {
		t.Errorf("retrying SetEmail: %q, %v", r.Code, err)
	}
	m.do(ada, chat.ConfirmEmail{Hash: wire.HashInvite(codeIn(m.receive(address, "Confirm")))})

	m.importBob(o).Say(t, "ada", "confidential")
	missed := m.receive(address, "(@bob) sent you a direct message")
	if strings.Contains(missed.Body, "confidential") || missed.Header.Get("Cc") != "" {
		t.Error("the email contains the message text or an injected header")
	}
	m.post(strings.Trim(missed.Header.Get("List-Unsubscribe"), "<>"), missed.Header.Get("List-Unsubscribe-Post"),
		http.Header{"Content-Type": {"application/x-www-form-urlencoded"}})
	if r, err := ada.Query(patient(t), replica.ShowEmail{}); err != nil || !r.Email.Off {
		t.Errorf("after unsubscribing: %+v, %v", r.Email, err)
	}

	for flag, want := range map[string]string{"": "!" + address, "--emails": address} {
		file := filepath.Join(t.TempDir(), "export.zip")
		o.sees("export "+file+" "+flag, cli.ExitOK, "")
		zipHas(t, file, want)
	}

	m.post(page+"/api/forgot", `{"name":"ada"}`, http.Header{"Origin": {page}, "Content-Type": {"application/json"}})
	m.follow(m.receive(address, "Reset your password"), chat.UseReset{Name: "ada"})
	o.sees("user passwd ada", cli.ExitOK, "removed the email address "+address)
	m.receive(address, "changed or removed")
	o.sees("user remove-email ada", cli.ExitOK, "no longer has an email address")
	m.awaitEmptyQueue()
	o.sees("status", cli.ExitOK, "Email: 0 waiting, 6 accepted")
}

// importBob checks that an import emails its invites only on request, only once, and only to unambiguous addresses.
func (m mailTeam) importBob(o operatorCLI) *realnettest.Person {
	export := m.t.TempDir()
	if err := os.CopyFS(export, fstest.MapFS{
		"users.json": {Data: []byte(`[
			{"id":"U1","name":"bob","profile":{"email":"user.bob@example.test","real_name":"Bøb\r\nCc: user.eve"}},
			{"id":"U2","name":"tim","profile":{"email":"user.twins@example.test"}},
			{"id":"U3","name":"tom","profile":{"email":"user.twins@example.test"}},
			{"id":"U4","name":"odd","profile":{"email":"user@example.test>\r\nRCPT TO:<user.eve@example.test"}}]`)},
		"channels.json": {Data: []byte(`[{"id":"C1","name":"ops","members":["U1"]}]`)},
	}); err != nil {
		m.t.Fatal(err)
	}
	o.sees("import slack --email-invites --dry-run "+export, cli.ExitOK, "email up to 1 personal invite. The import would create 3")
	o.sees("import slack "+export, cli.ExitOK, "bob user.bob@example.test")
	o.sees("import slack --email-invites "+export, cli.ExitOK, "Queued 1 personal invite")
	invite := m.receive("user.bob@example.test", "You are invited")
	m.awaitEmptyQueue()
	o.sees("import slack --email-invites "+export, cli.ExitOK, "Skipped 1 user")
	return m.follow(invite, chat.UseReset{Name: "bob"})
}

// follow uses an email's link on a new device.
func (m mailTeam) follow(email mailtest.Email, cmd chat.Command) *realnettest.Person {
	m.t.Helper()
	p := realnettest.NewPerson(email.To, "a long password", m.Addresses)
	m.t.Cleanup(p.Close)
	p.Secrets.Invite = string(codeIn(email))
	m.do(p, cmd)
	p.Secrets.Invite = ""
	return p
}

func (m mailTeam) post(url, body string, header http.Header) {
	m.t.Helper()
	request, _ := http.NewRequestWithContext(patient(m.t), http.MethodPost, url, strings.NewReader(body))
	request.Header = header
	response, err := http.DefaultClient.Do(request)
	if err != nil || response.StatusCode >= 300 {
		m.t.Fatalf("POST %s: %v, %v", url, response, err)
	}
	_ = response.Body.Close()
}

// The chat keeps working while every connection to the relay hangs, and the emails arrive afterwards.
func TestHungRelayDoesNotBlockChat(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	hung, resume := context.WithCancel(t.Context())
	defer resume()
	var waiting atomic.Int32
	relay := mailtest.Start(t, mailtest.Options{Respond: func(command, _ string) (int, string) {
		if command == "RCPT" && hung.Err() == nil {
			waiting.Add(1)
			<-hung.Done()
			return 421, "4.3.2 Restarting"
		}
		return 0, ""
	}})
	m := startMailTeam(t, 1, relay.Next, "--auth", "open")
	m.on(0, relay.SetArgs()...)
	const emails = replica.MaxMailsInFlight + 2
	for range emails {
		m.operator(t, 0).sees("invite --email user@example.test", cli.ExitOK, "")
	}
	realnettest.Until(t, "hung connections", func() bool { return waiting.Load() == replica.MaxMailsInFlight })
	ada := realnettest.NewPerson("ada", "", m.Addresses)
	defer ada.Close()
	ada.Signup(t)
	ada.Say(t, "ada", "still here")
	if mail := status.AskLocal(t.Context(), m.Dirs[0]).GetMail(); mail.GetWaiting() != emails || mail.GetFailed() != 0 {
		t.Errorf("the chat waited for the relay: %v", mail)
	}
	resume()
	m.awaitEmptyQueue()
	if got := len(relay.All()); got != emails {
		t.Errorf("%d of %d emails arrived", got, emails)
	}
}

// While a relay rejects everyone, the status warns and the operator sees which emails are waiting. A successful test
// email releases them.
func TestRelayThatRejectsEveryone(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	var isBroken atomic.Bool
	relay := mailtest.Start(t, mailtest.Options{Respond: func(command, address string) (int, string) {
		if command == "RCPT" && isBroken.Load() {
			return 550, "Invalid recipient: <" + address + ">, forwarded to other@example.test"
		}
		return 0, ""
	}})
	m := startMailTeam(t, 1, relay.Next)
	m.on(0, relay.SetArgs()...)
	isBroken.Store(true)
	o := m.operator(t, 0)
	for _, name := range []string{"ada", "bob", "cyd"} {
		o.sees("invite --email "+name+"@example.test", cli.ExitOK, "")
	}
	realnettest.Until(t, "a warning", func() bool {
		return strings.Contains(strings.Join(status.AskLocal(t.Context(), o.dir).GetWarnings(), ""), "every recipient")
	})
	o.sees("mail failures", cli.ExitOK, "<ada@example.test>")
	isBroken.Store(false)
	o.sees("mail test user@example.test", cli.ExitOK, "")
	m.awaitEmptyQueue()
	o.sees("mail failures --json", cli.ExitOK, `"failures":[]`)
	o.sees("mail resume", cli.ExitOK, "Resumed")
	if got := len(relay.All()); got != 4 {
		t.Errorf("%d of 4 emails arrived", got)
	}
}

// A leader that hands over abandons its stalled attempt, and the next leader sends the email.
func TestHandoverDuringStalledAttempt(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	var attempts atomic.Int32
	relay := mailtest.Start(t, mailtest.Options{Respond: func(command, _ string) (int, string) {
		if command == "RCPT" && attempts.Add(1) == 1 {
			<-t.Context().Done()
		}
		return 0, ""
	}})
	m := startMailTeam(t, 3, relay.Next)
	m.on(0, relay.SetArgs()...)
	m.operator(t, 0).sees("invite --email user@example.test", cli.ExitOK, "")
	realnettest.Until(t, "an attempt", func() bool { return attempts.Load() > 0 })
	old := m.leader()
	m.on(old, "lead", name((old+1)%3))
	relay.Next(t)
	realnettest.Until(t, "the abandoned attempt", func() bool {
		return status.AskLocal(t.Context(), m.Dirs[old]).GetMail().GetFailed() > 0
	})
}
