package departure

import (
	"slices"

	"github.com/spf13/pflag"

	"parley/core/chat"
	"parley/internal/terminal/overview"
)

// RevocationHelp is the paragraph that the help of every command with KeepFlags includes.
const RevocationHelp = `An intruder may have created things that outlive their access. The account's
scheduled messages are therefore held for review, its webhooks and the bots whose
tokens it received are paused, and its invites are revoked. The command lists
them, and says how to restore each. For a routine change, pass --keep-created.`

// PasskeyHelp is the additional sentence for the commands that set a password.
const PasskeyHelp = `Passkeys work without the password, so they are removed too, unless you pass
--keep-created.`

// The names of the flags.
const (
	KeepCreatedFlag = "keep-created"
	KeepEmailFlag   = "keep-email"
)

// KeepFlags holds the opt-outs of a command that revokes access to an account.
type KeepFlags struct{ Created, Email bool }

// Add adds the flags to fl. withEmail is false for a command that can't keep an email address.
func (k *KeepFlags) Add(fl *pflag.FlagSet, withEmail bool) {
	fl.BoolVar(&k.Created, KeepCreatedFlag, false, "keep the account's scheduled messages, webhooks and bots running")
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

// RevocableLines lists what a revocation would stop, one line each.
func RevocableLines(b *chat.Belongings) (lines []string) {
	if b == nil {
		return nil
	}
	if b.Scheduled > 0 {
		lines = append(lines, overview.Count(int(b.Scheduled), "scheduled item"))
	}
	for _, h := range b.Hooks {
		if h.Paused == 0 {
			lines = append(lines, "the webhook "+hookName(h))
		}
	}
	for _, bot := range b.Bots {
		if !slices.Contains(b.PausedBots, bot) {
			lines = append(lines, "the token of the bot "+bot)
		}
	}
	return lines
}
