package released

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/mailtest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// startStoredRelay runs an SMTP relay with the address, certificate and password that the servers in dir know.
func (r release) startStoredRelay(t *testing.T, dir string, defers *atomic.Bool) *mailtest.Relay {
	return mailtest.Start(t, mailtest.Options{
		Address: r.address(14), Certificate: storedRelayCertificate(dir),
		User: "chat", Password: lineOf(t, dir, "relay-password.txt"),
		Respond: func(command, _ string) (int, string) {
			if command == "DATA" && defers.Load() {
				return 451, "4.3.0 try again later"
			}
			return 0, ""
		},
	})
}

func storedRelayCertificate(dir string) mailtest.Certificate {
	pair := filepath.Join(dir, "relay.pem")
	return mailtest.Certificate{CAFile: pair, KeyFile: pair}
}

// awaitEmail returns the first email that the relay has accepted for an address.
func awaitEmail(t *testing.T, relay *mailtest.Relay, to string) (email mailtest.Email) {
	t.Helper()
	realnettest.Until(t, "an email to "+to, func() bool {
		all := relay.All()
		i := slices.IndexFunc(all, func(e mailtest.Email) bool { return e.To == to })
		if i >= 0 {
			email = all[i]
		}
		return i >= 0
	})
	return email
}

// Today's servers use a release's relay configuration, send its queued emails and accept the links that it emailed.
func TestReleasedEmail(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	eachRelease(t, chat.Level11, func(t *testing.T, r release) {
		r.NightlyUnlessLatest(t)
		dir := r.unpack(t)
		s := r.storedServers(t, dir)
		r.promisedData(t)
		s.startAll(today)
		s.level(today, 3)
		storedEmailQueue(t, s, dir)
		storedEmailLinks(t, s, dir)

		// flo's missed message is still waiting for the six-hour delay.
		today.operate(t, "mail", "set", "--delay", "1s", "--data", s.Dirs[0])
		awaitEmail(t, s.relay, "flo@example.com")
	})
}

func storedEmailQueue(t *testing.T, s *servers, dir string) {
	sameObjects(t, today.operate(t, "mail", "--json", "--data", s.Dirs[0]), textOf(t, dir, "expected", "mail.json"))
	for _, line := range linesOf(t, dir, "expected", "queued.txt") {
		to, id, _ := strings.Cut(line, " ")
		if got := awaitEmail(t, s.relay, to).Header.Get("Message-ID"); got != id {
			t.Errorf("the queued email to %s has the Message-ID %s, want %s", to, got, id)
		}
	}
	today.operate(t, "mail", "test", "operator@example.com", "--data", s.Dirs[0])
}

func storedEmailLinks(t *testing.T, s *servers, dir string) {
	who := func(home string) person { return s.storedPerson(dir, home) }
	password := passwordFile(t)
	useLink := func(name string, args ...string) {
		out := who("link-" + name).parley(append(args, "--password-file", password, "--json")...)
		sameObjects(t, out, fmt.Sprintf(`{"name":%q}`, name))
	}
	useLink("iris", "join", awaitEmail(t, s.relay, "iris@example.com").Link(), "--name", "iris")
	useLink("hugo", "join", lineOf(t, dir, "invite-hugo.txt"), "--name", "hugo")
	useLink("p08", "reset", lineOf(t, dir, "invite-p08.txt"))

	for name, link := range map[string]string{
		"ben": lineOf(t, dir, "confirm-ben.txt"), "ray": awaitEmail(t, s.relay, "ray@example.com").Link(),
	} {
		who("home-"+name).parley("email", "confirm", link)
		sameObjects(t, who("home-"+name).parley("email", "--json"), fmt.Sprintf(`{"address":"%s@example.com"}`, name))
	}

	provider := visitor{t: t, header: http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}}
	provider.request(200, "POST", lineOf(t, dir, "unsubscribe-ava.txt"), "List-Unsubscribe=One-Click")
	sameObjects(t, who("home-ava").parley("email", "--json"), `{"notifications":false}`)
	useLink("ava", "reset", lineOf(t, dir, "reset-ava.txt"))
	useLink("cyd", "reset", awaitEmail(t, s.relay, "cyd@example.com").Link())
}

// A cluster restored from a release's backup has the email queue, and reports it as unconfirmed. It drops the missed
// messages and the email about a changed address, which may have been sent since.
func TestReleasedEmailQueueAfterRestore(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level11, func(t *testing.T, r release) {
		dir := r.unpack(t)
		r.takePorts(t) // the backup names the stored relay's address
		r.promisedData(t)
		restore := fmt.Sprintf("backup restore %s/backup.age --identity %[1]s/backup.key", dir)
		s := found(t, today, 1, restore).serve(today)
		contains(t, s.rowCounts(today), " mail_queue 3,", " missed_message 0,")
		sameObjects(t, today.operate(t, "mail", "--json", "--data", s.Dirs[0]), `{"unconfirmed":true}`)
	})
}
