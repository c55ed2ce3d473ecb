package e2e

import (
	"context"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/auth/totp"
	"parley/internal/testing/passkeytest"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/realnettest"
)

// Another domain comes with a warning that names the owners of passkeys. Its remedy ends their devices,
// and lets the password in.
func TestDomainWarnsOfPasskeys(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	gateway := make(chan *realnet.Gateway, 1) // it serves no page, and so orders no certificate
	c := realnettest.Start(t, realnettest.Options{Size: 1, Web: func(ctx context.Context, g *realnet.Gateway) {
		gateway <- g
		<-ctx.Done()
	}}).Upgraded()
	browser := passkeytest.New("https://chat.test", "chat.test")
	challenge, err := (<-gateway).PasskeyChallenge(t.Context(), new(realnet.GatewayConn), browser.Origin, browser.Host)
	if err != nil {
		t.Fatal(err)
	}
	phone := realnettest.NewPerson("ada", "secret", c.Addresses())
	laptop := realnettest.NewPerson("ada", "secret", c.Addresses())
	defer phone.Close()
	defer laptop.Close()
	phone.Secrets.Proof = totp.Enrolment{Passkey: browser.Create(challenge),
		Recovery: totp.NewRecovery()}.Proof("")
	phone.Secrets.Way = chat.ByNewFactor
	phone.Signup(t)

	o := operatorCLI{t: t, dir: c.Dir(0)}
	ca := " --acme-directory https://" + realnettest.FreeAddresses(t, 1)[0]
	var said strings.Builder
	code := run(append(strings.Fields("domain set chat.test"+ca), "--data", o.dir), cli.Stdio{Out: &said, Err: &said})
	if code != cli.ExitOK || strings.Contains(said.String(), "warning: passkeys") {
		t.Errorf("the passkeys' own name: exit %d\n%s", code, &said)
	}
	o.sees("domain set next.test"+ca, cli.ExitOK,
		"created for chat.test don't work on any other domain. These users have one: ada")
	o.sees("domain off", cli.ExitOK, "parleyd user reset-factors NAME")
	o.sees("user list --json", cli.ExitOK, `"passkeys":1`)
	o.sees("user reset-factors ada", cli.ExitOK, "ada no longer has 2FA")
	if r, _ := phone.Query(patient(t), replica.Whoami{}); r.Code != string(session.NoSession) {
		t.Errorf("the phone gets %q", r.Code)
	}
	if r, err := laptop.Command(patient(t), chat.Login{Name: "ada"}); err != nil || r.Code != "" {
		t.Errorf("the password gets %q, %v", r.Code, err)
	}
}
