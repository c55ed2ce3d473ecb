package departure

import (
	"fmt"

	"github.com/spf13/pflag"

	"parley/core/chat"
	"parley/internal/terminal/overview"
)

// RevocationHelp is the paragraph that the help of every command with KeepFlags includes.
const RevocationHelp = `An intruder may have created things that outlive their access. Whatever the
distrusted devices created or received therefore stops too: scheduled messages
are held for review, webhooks and bots are paused, and passkeys and invites are
removed. The command lists them, and says how to restore each. For a routine
change, pass --keep-created.`

// The names of the flags.
const (
	KeepCreatedFlag = "keep-created"
	KeepEmailFlag   = "keep-email"
)

// KeepFlags holds the opt-outs of a command that revokes access to an account.
type KeepFlags struct{ Created, Email bool }

// Add adds the flags to fl. withEmail is false for a command that can't keep an email address.
func (k *KeepFlags) Add(fl *pflag.FlagSet, withEmail bool) {
	fl.BoolVar(&k.Created, KeepCreatedFlag, false, "keep the account's scheduled messages, webhooks, bots and passkeys")
	if withEmail {
		fl.BoolVar(&k.Email, KeepEmailFlag, false, "keep the account's email address, whichever device added it")
	}
}

// Keep returns what the flags keep.
func (k KeepFlags) Keep() (keep chat.Keep) {
	if k.Created {
		keep |= chat.KeepCreated
	}
	if k.Email {
		keep |= chat.KeepAddress
	}
	return keep
}

// RevocableLines lists those of the stops that --keep-created prevents, one line each. keepsLinks is false for a command
// that always revokes invites and reset links.
func RevocableLines(atRisk []chat.Stop, keepsLinks bool) (lines []string) {
	for _, stop := range atRisk {
		switch kind := stop.Kind; {
		case stop.Again:
		case kind == chat.DeviceCredential:
			lines = append(lines, fmt.Sprintf("the device %q, which was signed in from that device", stop.Name))
		case kind == chat.PasskeyCredential:
			lines = append(lines, fmt.Sprintf("the passkey %q", stop.Name))
		case kind == chat.BotCredential:
			lines = append(lines, "the token of the bot "+stop.Name)
		case kind == chat.HookCredential:
			lines = append(lines, "the webhook "+subject(stop))
		case kind == chat.InviteCredential && keepsLinks:
			lines = append(lines, "the invite "+stop.Invite.Hash.ID()+" ("+overview.Count(stop.Invite.Uses, "use")+" left)")
		case kind == chat.ResetCredential && keepsLinks:
			lines = append(lines, "the reset link for "+stop.Name)
		case kind == chat.ScheduledCredential:
			lines = append(lines, overview.Count(stop.Count, "scheduled item"))
		}
	}
	return lines
}
