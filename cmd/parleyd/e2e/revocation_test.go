package e2e

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
	"parley/realnet/web"
)

// startWithLea starts a cluster in which the administrator lea has a scheduled message, a webhook in #ops and the token
// of a bot. ada is a member of #ops, and there is a shared invite.
func startWithLea(t *testing.T) (o operatorCLI, lea, ada member) {
	t.Helper()
	c := realnettest.Start(t, realnettest.Options{Size: 1, NoSearch: true}).Upgraded()
	o = operatorCLI{t: t, dir: c.Dir(0), stdin: "a new password\n"}
	lea = signUp(t, "lea", c.Addresses())
	ada = signUp(t, "ada", c.Addresses())
	o.sees("user role lea admin", cli.ExitOK, "admin")
	o.sees("invite --uses 5", cli.ExitOK, "parley://")
	lea.changes(chat.CreateRoom, "#ops")
	ada.changes(chat.JoinRoom, "#ops")
	lea.does(chat.CreateHook{Room: chat.Where{Name: "#ops"}, Name: "ci", Hash: sha256.Sum256([]byte("hook"))})
	lea.does(chat.CreateBot{Name: "digest", Hash: sha256.Sum256([]byte("bot"))})
	lea.does(chat.Schedule{Kind: chat.ScheduledMessage, Due: time.Now().Add(time.Hour).UnixMilli(), To: "ada", Body: "hi"})
	return o, lea, ada
}

// Each command stops what the account has created, and names it with the command that restores it.
func TestOperatorRevocationsNameWhatStops(t *testing.T) {
	t.Parallel()
	const (
		stopped = "held=1 paused hooks=1 paused bots=1 bots=1"
		running = "held=0 paused hooks=0 paused bots=0 bots=1"
	)
	for _, c := range []struct{ command, says, state string }{
		{"user passwd lea", "parley hook resume '#ops' ci", stopped},
		{"user passwd lea --json", `"paused_bots":["digest"]`, stopped},
		{"user passwd lea --keep-created", "has a new password", running},
		{"user logout lea", "parleyd bot resume digest", stopped},
		{"user logout lea --json", `"stopped":{"held":1,`, stopped},
		{"user logout lea --keep-created --json", `{"ended":1,"name":"lea","v":1}`, running},
		{"user reset-factors lea", "parley later resume", stopped},
		{"user unlink lea", "is no longer linked to an SSO identity", running},
		{"user suspend lea", "parleyd invite --uses 5", "held=0 paused hooks=1 paused bots=1 bots=1"},
		{"user role lea guest --rooms ops", "paused the bot digest", "held=0 paused hooks=1 paused bots=1 bots=1"},
		{"user delete lea --yes", "parleyd bot token digest", "held=0 paused hooks=1 paused bots=0 bots=0"},
	} {
		t.Run(c.command, func(t *testing.T) {
			t.Parallel()
			o, _, _ := startWithLea(t)
			o.sees(c.command, cli.ExitOK, c.says)
			b, err := operator.ReadBelongings(patient(t), o.dir, "lea")
			if err != nil {
				t.Fatal(err)
			}
			got := fmt.Sprintf("held=%d paused hooks=%d paused bots=%d bots=%d",
				b.HeldItems, min(b.Hooks[0].Paused, 1), len(b.PausedBots), len(b.Bots))
			if got != c.state {
				t.Errorf("got %s, want %s", got, c.state)
			}
		})
	}
}

// Status fails from the first post that a paused webhook loses until the webhook is resumed.
func TestRefusedWebhookFailsStatus(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	site, err := web.New(web.Config{})
	if err != nil {
		t.Fatal(err)
	}
	c := realnettest.Start(t, realnettest.Options{Size: 1, NoSearch: true, Web: site.Serve}).Upgraded()
	o := operatorCLI{t: t, dir: c.Dir(0)}
	lea := signUp(t, "lea", c.Addresses())
	lea.changes(chat.CreateRoom, "#ops")
	token, hash := trust.NewToken()
	lea.does(chat.CreateHook{Room: chat.Where{Name: "#ops"}, Name: "ci", Hash: hash})
	const warning = "the webhook ci in #ops is paused, and its posts are being rejected"
	warns := func() bool { return strings.Contains(fmt.Sprint(c.Status(0).GetWarnings()), warning) }
	o.sees("user suspend lea", cli.ExitOK, "paused the webhook ci")
	o.sees("status", cli.ExitOK, "")

	c.Until("the web app", func() bool { return c.Status(0).GetPage() != "" })
	url := strings.TrimSuffix(c.Status(0).GetPage(), "/") + "/hooks/" + token
	post, _ := http.NewRequestWithContext(patient(t), http.MethodPost, url, strings.NewReader(`{"text": "disk full"}`))
	response, err := http.DefaultClient.Do(post)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	c.Until("the warning", warns)
	o.sees("status", cli.ExitNo, warning)
	o.sees("user resume lea", cli.ExitOK, "resumed the webhook ci in #ops")
	o.sees("status", cli.ExitOK, "")
}

// A paused bot is listed as such until the operator resumes it or replaces its token.
func TestOperatorResumesABot(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	o, _, _ := startWithLea(t)
	o.sees("user logout lea", cli.ExitOK, "paused the bot digest")
	o.sees("bot list", cli.ExitOK, "offline paused")
	o.sees("bot resume nobody", cli.ExitNo, "no bot with that name exists")
	o.sees("bot resume ada", cli.ExitNo, "is a person")
	o.sees("bot resume digest", cli.ExitOK, "digest is no longer paused.")
	o.sees("bot list", cli.ExitOK, "offline yes")
	o.sees("bot revoke digest", cli.ExitOK, "Revoked the token")
	o.sees("bot resume digest", cli.ExitNo, "parleyd bot token digest")
}

// Offboarding pauses a webhook unless the operator keeps its URL, and revokes the shared invite either way.
func TestOffboardingPausesWebhooks(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for flag, isPaused := range map[string]bool{"": true, "--keep-hook-urls": false} {
		o, _, _ := startWithLea(t)
		o.sees("user offboard lea --dry-run", cli.ExitOK, "consider --to ada")
		o.sees("user offboard lea --yes --to ada "+flag, cli.ExitOK,
			cli.Either(isPaused, "parley hook take '#ops' ci --new-url", "to replace the revoked invite"))
		o.sees("invite list --json", cli.ExitOK, `"invites":[]`)
		b, err := operator.ReadBelongings(patient(t), o.dir, "ada")
		if err != nil || len(b.Hooks) != 1 || (b.Hooks[0].Paused != 0) != isPaused {
			t.Errorf("%q: ada has %+v, %v", flag, b, err)
		}
	}
}

// A new guest keeps only the rooms that the operator names.
func TestGuestKeepsOnlyNamedRooms(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	o, lea, ada := startWithLea(t)
	lea.changes(chat.CreateRoom, "#plans")
	ada.changes(chat.JoinRoom, "#plans")
	o.sees("user role ada member --rooms ops", cli.ExitUsage, "only with the guest role")
	o.sees("user role ada guest --rooms ops,nowhere", cli.ExitNo, `no room named "#nowhere"`)
	o.sees("user role ada guest --rooms ops --json", cli.ExitOK, `"#plans"`)
	if b, err := operator.ReadBelongings(patient(t), o.dir, "ada"); err != nil || fmt.Sprint(b.MemberOf) != "[#ops]" {
		t.Errorf("ada has %+v, %v", b, err)
	}
}

// A deleted account's name is reserved until the operator releases it.
func TestOperatorReleasesAName(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	o, _, _ := startWithLea(t)
	o.sees("set registration invite", cli.ExitOK, "")
	o.sees("user release ada", cli.ExitNo, "belongs to an existing account")
	o.sees("user release nobody", cli.ExitNo, "no deleted account")
	o.sees("user delete ada --yes", cli.ExitOK, "parleyd user release ada")
	o.sees("bot create ada", cli.ExitNo, "parleyd user release ada")
	o.sees("user release ada --json", cli.ExitOK, `{"name":"ada","v":1}`)
	o.sees("bot create ada", cli.ExitOK, "")
}

// The operator sees and dismisses a report about the only administrator, with the text as it was reported.
func TestOperatorHandlesReports(t *testing.T) {
	t.Parallel()
	o, lea, ada := startWithLea(t)
	ops := chat.Where{Name: "#ops"}
	seq := lea.Say(t, "#ops", "an insult").Result.Seq
	ada.does(chat.ReportMessage{In: ops, Seq: seq, Reason: "rude"})
	lea.does(chat.Edit{In: ops, Seq: seq, Body: "a compliment"})
	o.sees("reports", cli.ExitOK, `reason: "rude" text: "an insult" now: "a compliment"`)
	o.sees("reports --json", cli.ExitOK, `"text":"a compliment","reported_text":"an insult"`)
	reports, err := operator.ReadReports(patient(t), o.dir)
	if err != nil {
		t.Fatal(err)
	}
	dismiss := fmt.Sprint("reports dismiss ", reports[0].ID)
	o.sees("reports dismiss", cli.ExitUsage, "requires one ID")
	o.sees(dismiss, cli.ExitOK, "Dismissed report")
	o.sees(dismiss, cli.ExitNo, "no open report")
	o.sees("reports --json", cli.ExitOK, `"reports":[]`)
}

// The operator recovers a private room that its last member has left.
func TestOperatorRecoversAnEmptiedRoom(t *testing.T) {
	t.Parallel()
	o, lea, ada := startWithLea(t)
	id := lea.does(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#contracts"}, Private: true}).Result.Conversation
	lea.Say(t, "#contracts", "the terms")
	lea.changes(chat.LeaveRoom, "#contracts")
	o.sees(fmt.Sprintf("room owner #contracts:%d ada", id), cli.ExitOK, "can now read the whole history")
	ada.finds("#contracts", "the terms", true)
}
