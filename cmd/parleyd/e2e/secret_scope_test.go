package e2e

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/internal/sys/durable"
	"parley/internal/testing/mailtest"
	"parley/internal/testing/oidctest"
	"parley/internal/testing/tier"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/wire"
)

// After a switch of relay, a server that has the previous relay's password doesn't even connect to the new relay.
func TestSMTPPasswordStaysWithItsRelay(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	login := mailtest.Options{User: "parley", Password: smtpPassword}
	previous := mailtest.Start(t, login)
	next := mailtest.Start(t, login)
	m := startMailTeam(t, 2, next.Next)
	o := m.operator(t, 0)
	o.sees(strings.Join(previous.SetArgs(), " ")+withLogin, cli.ExitOK, "")
	m.operator(t, 1).sees("mail set --password-file -", cli.ExitOK, "")

	o.sees(strings.Join(next.SetArgs(), " ")+withLogin, cli.ExitOK, "Other servers send no email until")
	m.AwaitText(1, "saved for a different service")
	before := next.Connections.Load()
	o.sees("mail test user@example.test", cli.ExitNo, "n2: the SMTP password is not sent to "+next.Address)
	if got := next.Connections.Load() - before; got != 1 {
		t.Errorf("%d servers connected to the new relay, want only n1", got)
	}
	m.operator(t, 1).sees("mail set --password-file -", cli.ExitOK, "")
	o.sees("mail test user@example.test", cli.ExitOK, "n2: the relay accepted")
}

// After a switch of issuer, a server withholds the previous issuer's client secret, also after a restart.
func TestClientSecretStaysWithItsIssuer(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := startCompany(t, 2)
	c.operator(0).sees(c.setCommand(), cli.ExitOK, "")
	c.operator(1).sees("sso set --client-secret-file -", cli.ExitOK, "")

	c.provider = oidctest.Start()
	t.Cleanup(c.provider.Close)
	c.fail(oidctest.TokenPath, func(w http.ResponseWriter, _ *http.Request) { // accepts any client secret
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusBadRequest)
		_, _ = w.Write([]byte(`{"error": "invalid_grant"}`))
	})
	operatorCLI{t: t, dir: c.Dirs[0], stdin: "another secret"}.sees(c.setCommand()+"--yes", cli.ExitOK, "")
	c.Kill(1)
	c.start(1)
	c.awaitWarning(1, "does not send its client secret to "+c.provider.Issuer)
	before := c.provider.Requests(oidctest.TokenPath)
	reply, _ := operator.QuerySSO(patient(t), c.Dirs[1], &wire.ProviderRequest{Renew: "a refresh token"})
	if c.provider.Requests(oidctest.TokenPath) != before || !strings.Contains(reply.GetProblem(), "different service") {
		t.Errorf("n2 contacted the new issuer, or did not say why not: %q", reply.GetProblem())
	}
}

// A server's own --mail-password-file reaches a new relay only once it has been updated or confirmed for that relay.
func TestExternalSMTPPasswordStaysWithItsRelay(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "password")
	save := func(password string) {
		t.Helper()
		if err := durable.Replace(file, durable.Bytes([]byte(password))); err != nil {
			t.Fatal(err)
		}
	}
	relayWith := func(password string) (*mailtest.Relay, string) {
		relay := mailtest.Start(t, mailtest.Options{User: "parley", Password: password})
		return relay, strings.Join(relay.SetArgs(), " ") + " --user parley"
	}
	const test = "mail test user@example.test"
	save("first")
	s := found(t, 1)
	s.Launch(0, parleyd("serve", "--data", s.Dirs[0], "--ballast", "0", "--mail-password-file", file))
	realnettest.Until(t, "the web app, at the newest level", func() bool {
		own := status.AskLocal(t.Context(), s.Dirs[0])
		return own.GetLevel() == uint32(chat.NewestLevel) && own.GetPage() != ""
	})
	o := operatorCLI{t: t, dir: s.Dirs[0], stdin: "second"}
	_, set := relayWith("first")
	o.sees(set, cli.ExitOK, "")
	o.sees(test, cli.ExitOK, "accepted")

	relay, set := relayWith("second")
	o.sees(set, cli.ExitNo, "saved for a different service")
	if got := relay.Connections.Load(); got != 0 {
		t.Errorf("the server connected to the new relay %d times", got)
	}
	save("second")
	o.sees(set, cli.ExitOK, "")
	o.sees(test, cli.ExitOK, "accepted")

	_, set = relayWith("second")
	o.sees(set, cli.ExitNo, "confirm it there")
	o.sees(set+" --password-file -", cli.ExitOK, "once its --mail-password-file contains it")
	o.sees(test, cli.ExitOK, "accepted")
}
