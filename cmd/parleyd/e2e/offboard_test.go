package e2e

import (
	"crypto/sha256"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// An operator is told what a suspension stops, offboards the person, and repeats that after a failover.
func TestOperatorOffboards(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := realnettest.Start(t, realnettest.Options{NoSearch: true})
	leader := c.Leader()
	o := operatorCLI{t: t, dir: c.Dir((leader + 1) % 3)}
	o.sees("upgrade", cli.ExitOK, "is active")
	anna := realnettest.NewPerson("anna", "password of anna", c.Addresses())
	lea := realnettest.NewPerson("lea", "password of lea", c.Addresses())
	defer anna.Close()
	defer lea.Close()
	anna.Signup(t)
	lea.Signup(t)
	o.sees("user role lea admin", cli.ExitOK, "admin")
	ops := chat.Where{Name: "#ops"}
	for _, cmd := range []chat.Command{
		chat.ChangeRoom{Op: chat.CreateRoom, Room: ops, Private: true},
		chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "anna"},
		chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#diary"}, Private: true},
		chat.CreateHook{Room: ops, Name: "alerts", Hash: chat.InviteHash{1}},
		chat.CreateBot{Name: "digest", Hash: chat.InviteHash{2}},
	} {
		if r, err := lea.Command(patient(t), cmd); err != nil || r.Code != "" {
			t.Fatalf("%+v: %q, %v", cmd, r.Code, err)
		}
	}
	o.sees("bot list", cli.ExitOK, "digest member offline yes 0 0 lea")
	o.sees("user suspend lea", cli.ExitOK, "The only administrator is lea")
	o.sees("user suspend lea", cli.ExitOK, "paused the webhook alerts in #ops")
	o.sees("user role lea member", cli.ExitOK, "is now a member")
	o.sees("user delete lea", cli.ExitUsage, "permanently revoked with the account: alerts in #ops")
	o.sees("user offboard lea --yes", cli.ExitUsage, "--end-hooks")
	o.sees("user offboard lea --to digest --yes", cli.ExitNo, "cannot take over")
	o.sees("user offboard lea --to anna", cli.ExitUsage, "add --yes")
	o.sees("user offboard lea --dry-run --json", cli.ExitOK, `"bots":["digest"]`)
	o.sees("user offboard lea --to anna --yes", cli.ExitOK, "no longer have an owner: #diary.")
	c.Stop(leader)
	o.sees("user offboard lea --to anna --yes", cli.ExitOK, "#ops stays with anna")
	o.sees("user offboard lea --dry-run --json", cli.ExitOK, `"hooks":[],"bots":[]`)
	o.sees("status", cli.ExitNo, "No administrator can sign in")
	o.sees("room clean lea --yes", cli.ExitOK, "Pass --spam")
	o.sees("room clean lea --yes --spam", cli.ExitOK, "and removed 1")
}

// Offboarding names a webhook that the leaver has made with her bot's token.
func TestOffboardingNamesWebhooksOfBots(t *testing.T) {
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
	ops := chat.Where{Name: "#ops"}
	do(bot, chat.ChangeRoom{Op: chat.CreateRoom, Room: ops})
	do(bot, chat.CreateHook{Room: ops, Name: "news", Hash: chat.InviteHash{1}})
	o.sees("user offboard lea --dry-run --json", cli.ExitOK, `"name":"news","conv":"#ops"}],"unchecked_bots":[]`)
	for _, flags := range []string{"--dry-run", "--end-hooks --yes"} {
		o.sees("user offboard lea "+flags, cli.ExitOK, "news in #ops (of digest). To replace a URL: parley hook take")
	}
}
