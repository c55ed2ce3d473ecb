package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/testing/mailtest"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// exim is Debian's default mail server, started by .ci/exim.
type exim struct{ dir string }

func startExim(t *testing.T) exim {
	requireOnlyLoopback(t, "email")
	e := exim{t.TempDir()}
	daemon := proctest.Start(t, exec.Command(tier.Tool(t, "exim"), e.dir))
	t.Cleanup(func() {
		daemon.Stop(syscall.SIGTERM)
		if t.Failed() {
			t.Log(daemon.Log.String(), e.read("log/mainlog"))
		}
	})
	realnettest.Until(t, "Exim", func() bool { return strings.Contains(e.read("log/mainlog"), "daemon started") })
	return e
}

func (e exim) read(file string) string {
	text, _ := os.ReadFile(filepath.Join(e.dir, file))
	return string(text)
}

// Debian's default Exim works without TLS on loopback, and holds no email of a burst for its next queue run.
func TestEmailThroughExim(t *testing.T) {
	tier.Nightly(t, "email")
	const emails = 150
	e := startExim(t)
	m := startMailTeam(t, 1, nil)
	o := m.operator(t, 0)
	const set = "mail set --relay 127.0.0.1:25 --from " + mailtest.From
	o.sees(set+" --relay localhost:25", cli.ExitNo, "no subject alternative name")
	o.sees(set+" --relay localhost:25 --tls none", cli.ExitUsage, "loopback IP address")
	o.sees(set+" --tls none"+withLogin, cli.ExitUsage, "with a password")
	o.sees(set+" --tls none", cli.ExitOK, "TLS: none")
	o.sees("mail test other@example.test", cli.ExitOK, "") // from loopback, Exim accepts any recipient and bounces later

	for range emails {
		o.sees("invite --email user@example.test", cli.ExitOK, "")
	}
	m.awaitEmptyQueue()
	o.sees("status", cli.ExitOK, "150 accepted, 0 bounced, 0 failed")
	if log := e.read("log/mainlog"); strings.Contains(log, "no immediate delivery") {
		t.Fatalf("Exim held %d of %d emails", strings.Count(log, "no immediate delivery"), emails)
	}
	realnettest.Until(t, "every email", func() bool { return strings.Count(e.read("mail/user"), "\nMessage-ID:") == emails })
}
