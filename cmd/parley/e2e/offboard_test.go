package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"parley/core/chat"
	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
)

// A suspension shows wherever it matters. An administrator takes a webhook over, and offboards the rest.
func TestAdministratorOffboards(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	node := p.servers.nodes[0]
	p.servers.stop()
	node.page = "https://chat.example.com"
	ok(t, p.servers.start())
	realnettest.Until(t, "the page", func() bool {
		status, _ := trust.ClusterKeys{}.AskStatus(t.Context(), node.listen)
		return status.GetPage() != ""
	})
	p.prints("bob", exit.Refused, "user offboard ada --dry-run", "only administrators")
	p.operator(chat.SetRole{Name: "ada", Admin: true})
	for _, line := range []string{
		"room invite ops bob", "hook create ops alerts", "hook create ops builds", "bot create digest",
	} {
		p.as("ada", 0, line)
	}
	p.prints("ada", exit.Usage, "delete-account", "The only administrator is ada")
	p.operator(chat.SetRole{Name: "bob", Admin: true})
	p.prints("bob", 0, "bot list --json", `"token_holder":"ada"`)
	p.prints("bob", 0, "user suspend ada",
		`(?s)no other owner: #ops.*paused the webhook alerts in #ops.*builds in #ops.*paused the bot digest`)
	p.prints("bob", 0, "people ada --json", `"suspended":true`)
	p.prints("bob", 0, "people ada", `ada +admin\w* +suspended`)
	p.prints("bob", 0, "room members ops", `ada \(owner\)\n`)
	p.prints("bob", 0, "room info ops", `owners: +ada\n`)
	p.prints("bob", 0, "room info ops --json", `"owners":\["ada"\]`)
	p.prints("bob", 0, "send ada urgent", "ada is suspended and cannot read this.")
	p.prints("bob", 0, "hook list ops --json", `"state":"stopped".*"why":"maker suspended"`)
	p.prints("bob", 0, "hook list ops", `never used +stopped: maker suspended\n`)
	p.prints("bob", exit.Usage, "user erase ada", "permanently revoked")
	p.prints("bob", 0, "hook take ops alerts", `^https://chat.example.com/hooks/\w+\n`) // it was paused
	p.prints("bob", 0, "hook take ops alerts", "Its URL is unchanged")
	p.prints("bob", 0, "hook take ops alerts --new-url", `^https://chat.example.com/hooks/\w+\n`)
	p.prints("bob", exit.Refused, "user offboard ada --to digest --yes", "--to must name another")
	p.prints("bob", exit.Usage, "user offboard ada", `(?s)builds in #ops +will be paused and transferred to bob.*--yes`)
	p.prints("bob", 0, "user offboard ada --yes", `(?s)^Offboarded ada.*need a new token: digest.*hook resume '#ops' builds`)
	p.prints("bob", 0, "hook list ops --json", `"state":"stopped".*"builds".*"paused":"departed"`)
	p.prints("bob", 0, "hook resume ops builds", "with its old URL")
	p.prints("bob", 0, "hook list ops --json", `"state":"active".*"builds"`)

	p.as("bob", 0, "signup eve --profile eve")
	for _, line := range []string{"room create vault --private", "room invite vault eve", "room role vault eve owner"} {
		p.as("bob", 0, line)
	}
	p.as("bob", 0, "hook create vault feed --profile eve")
	p.prints("bob", 0, "room remove vault eve", "paused the webhook feed in #vault")
	p.prints("bob", 0, "user offboard ada --dry-run --json", `"owners":\["bob"\].*"hooks":\[\],"bots":\[\]`)

	// An administrator outside a private room can't get a URL for it, and may find no owner to ask.
	p.as("bob", 0, "room create safe --private --profile eve")
	p.as("bob", 0, "hook create safe pager --profile eve")
	p.as("bob", 0, "user suspend eve")
	p.prints("bob", exit.Refused, "hook take safe pager", `(?s)not a member of #safe.*room role '#safe' NAME owner`)
}

// Offboarding names the invites of others and ends them, and says whether the next owner is in a room.
func TestOffboardingClosesWaysBack(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.operator(chat.SetRole{Name: "bob", Admin: true})
	p.operator(chat.CreateInvite{Hash: chat.InviteHash{0xab}, Uses: 50, LifeNs: chat.MaxInviteLifeNs})
	p.operator(chat.SetMailRelay{Epoch: 1, Relay: chat.MailRelay{
		Server: "127.0.0.1:1", From: "chat@example.org", PublicURL: "https://chat.example.org", DelayNs: 1e9}})
	p.operator(chat.MailInvite{Address: "cy@example.org", LifeNs: 3600e9})
	p.as("ada", 0, "room create plans")
	p.prints("bob", 0, "user offboard ada --dry-run --json", `"rooms_without_to":\[[^]]*#plans`)
	p.as("bob", 0, "room join plans")
	p.prints("bob", exit.Usage, "user offboard ada", `(?s)#plans +will be transferred to bob\n.*ab000000 +will be revoked.*may know 1 open invite.*--end-invites`)
	p.prints("bob", 0, "user suspend ada", `(?s)may know 1 open invite.*Registration is open.*ab000000: parley invite --uses 50`)
	p.prints("bob", exit.Usage, "user offboard ada --yes --refuse-address ada", "not an address")
	p.prints("bob", 0, "user offboard ada --yes --end-invites --refuse-address a@example.com",
		"This revokes 1 open invite")
	p.prints("bob", 0, "user offboard ada --dry-run --json", `"other_invites":\[\]`)
	p.prints("bob", 0, "actions", "blocking their addresses")
}

// The conversation with a deleted account opens by its name, but takes no more messages.
func TestDeletedPartnerStaysReadable(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	file := filepath.Join(t.TempDir(), "contract.txt")
	ok(t, os.WriteFile(file, []byte("signed"), 0o600))
	p.as("ada", 0, "send bob --file "+file+" the contract")
	p.as("bob", 0, "send ada oops")
	p.as("bob", 0, "pin ada 1")
	p.as("ada", 0, "delete-account --yes")
	for _, line := range []string{
		"history ada", "history ada --thread 1", "files ada", "pins ada", "search contract --in ada",
	} {
		p.prints("bob", 0, line, "contract")
	}
	p.prints("bob", 0, "download ada 1 --output -", "^signed")
	for _, line := range []string{
		"download ada:1 1", "react ada:1 1 +1", "files ada:1", "pins ada:1", "edit ada:1 1 x", "report ada:1 1 rude",
		"unread ada:1", "mark read ada:1", "remove ada:1 1", "search contract --in ada:1",
	} {
		p.prints("bob", exit.Data, line, "is not a valid name")
	}
	for _, line := range []string{"unread ada", "unsend ada 2", "report ada 1 rude"} {
		p.as("bob", 0, line)
	}
	for _, line := range []string{"send ada hello", "history ada:1", "history nobody"} {
		p.prints("bob", exit.NoSuch, line, "no such user")
	}
	p.prints("bob", exit.Data, "send ada:1 hello", "is not a valid name")
}

// If no way back is open, a dry run writes nothing to a standard error that is no terminal.
func TestDryOffboardingIsSilent(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.operator(chat.SetRole{Name: "bob", Admin: true})
	p.operator(chat.Set{Name: "registration", Value: "closed"})
	p.as("ada", 0, "room create plans")
	for _, line := range []string{"user offboard ada --dry-run", "room join plans", "user offboard ada --dry-run"} {
		if _, errs := p.as("bob", 0, line); errs != "" {
			t.Errorf("%s tells a pipe %q", line, errs)
		}
	}
}
