package e2e

import (
	"crypto/ecdh"
	"crypto/rand"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// An operator adds a push service and takes it away again. A restored cluster says that its notifications wait, and a
// confirmation ends that, although there is no bucket and no domain. No command shows an endpoint.
func TestWebPushForOperators(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s, _ := alone(t)
	s.leader()
	o := operatorCLI{t: t, dir: s.Dirs[0]}
	host := "http://" + realnettest.FreeAddresses(t, 1)[0]
	o.sees("set push maybe", cli.ExitUsage, "expected on or off")
	o.sees("set push-delay 0s", cli.ExitUsage, "1s to 1h")
	o.sees("set push-hosts http://push.test", cli.ExitUsage, "HOST, HOST:PORT")
	realnettest.Until(t, "the newest level", func() bool {
		return status.Ask(t.Context(), s.Addresses).Level == uint32(chat.NewestLevel)
	})
	o.sees("set push-hosts HTTPS://Push.test/,"+host, cli.ExitOK, "push-hosts is push.test,"+host)

	ada := realnettest.NewPerson("", "", s.Addresses)
	defer ada.Close()
	do := func(cmd chat.Command) chat.Result {
		r, err := ada.Command(patient(t), cmd)
		if err != nil || r.Code != "" {
			t.Fatalf("%T: %q, %v", cmd, r.Code, err)
		}
		return r.Result
	}
	do(chat.Signup{Name: "ada"})
	browser, _ := ecdh.P256().GenerateKey(rand.Reader)
	do(chat.Subscribe{
		Endpoint: host + "/SECRET", PublicKey: string(browser.PublicKey().Bytes()), Auth: "SECRET0123456789",
		ServerKey: do(chat.AskPushKey{}).Label, Page: "https://chat.test",
	})
	o.sees("status", cli.ExitOK, host+": 1 subscription; 0 accepted")
	shown := s.on(0, "status", "--json") + s.on(0, "set")
	s.Signal(0, syscall.SIGTERM)
	s.Wait(0)
	if shown += s.on(0, "log", "inspect"); strings.Contains(shown, "SECRET") || !strings.Contains(shown, "setpushkey") {
		t.Errorf("a subscription is shown, or the key's entry is not listed:\n%s", shown)
	}

	file := filepath.Join(t.TempDir(), "backup")
	next := s.machine()
	s.on(0, "backup", "create", file)
	o.dir = s.Dirs[next]
	o.sees("backup restore "+file+" --name n2 --peers n2="+s.Addresses[next], cli.ExitOK,
		"new cluster sends no notifications until you confirm")
	s.start(next)
	s.on(next, "set", "push-delay", "1m") // waits for a leader
	o.sees("confirm-restore", cli.ExitUsage, "sends notifications to subscribed devices")
	o.sees("confirm-restore --yes", cli.ExitOK, "Confirmed")
	o.sees("confirm-restore", cli.ExitOK, "no restore to confirm")

	if said := s.on(next, "set", "push-hosts", ""); said != "push-hosts is none\n" {
		t.Errorf("an empty list: %q", said)
	}
	o.sees("set push off", cli.ExitOK, "push is off")
	o.sees("status --json", cli.ExitOK, `"off":true,"unconfirmed":false,"subscriptions":0`)
}
