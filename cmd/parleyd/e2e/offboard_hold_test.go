package e2e

import (
	"crypto/sha256"
	"testing"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// The JSON of an offboarding and of its dry run reports the bot messages that are held.
func TestOffboardingReportsHeldMessages(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := realnettest.Start(t, realnettest.Options{Size: 1, NoSearch: true})
	o := operatorCLI{t: t, dir: c.Dir(0)}
	o.sees("upgrade", cli.ExitOK, "is active")
	const token = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
	lea := realnettest.NewPerson("lea", "password of lea", c.Addresses())
	bot := realnettest.NewPerson("digest", token, c.Addresses())
	defer lea.Close()
	defer bot.Close()
	do := func(p *realnettest.Person, cmd chat.Command) {
		if r, err := p.Command(patient(t), cmd); err != nil || r.Code != "" {
			t.Fatalf("%+v: %q, %v", cmd, r.Code, err)
		}
	}
	lea.Signup(t)
	o.sees("user role lea admin", cli.ExitOK, "admin")
	do(lea, chat.CreateBot{Name: "digest", Hash: sha256.Sum256([]byte(token))})
	do(bot, chat.Login{Name: "digest"})
	do(bot, chat.Schedule{Kind: chat.ScheduledMessage, Due: time.Now().Add(time.Hour).UnixMilli(), To: "lea", Body: "hi"})

	o.sees("user offboard lea --dry-run --json --keep-tokens", cli.ExitOK, `"held":0,"held_bots":[]},"held":0`)
	const held = `"held":1,"held_bots":[{"name":"digest","held":1}]},"held":1`
	o.sees("user offboard lea --dry-run --json", cli.ExitOK, held)
	o.sees("user offboard lea --yes --json", cli.ExitOK, held)
	o.sees("user offboard lea --yes --json", cli.ExitOK, `"held":0,"held_bots":[]},"held":0`)
}
