package chat

import (
	"fmt"
	"slices"
	"strings"
)

// Revoking access ends what that access created. Signing out a thief is not enough, because the thief may have
// scheduled a message, created a webhook, an invite or a bot, or added an email address. The same is true of a
// colleague who leaves.
//
// The state does not record which device created what, so from feature level 13 on, a revocation covers the
// whole account. It prefers steps that can be undone: scheduled messages are held (scheduled_hold.go), and bots and
// webhooks are paused (program_pause.go). Whoever knows that a change is routine opts out with Keep.
//
// These rules depend on the state's level instead of the entry's. An entry from before the raise can be applied after
// it, and what that entry failed to revoke would never be revoked.

// Keep is the set of things that a revocation leaves in place. A non-empty set requires feature level 13.
type Keep uint8

const (
	// KeepCreated keeps the account's scheduled messages, webhooks, bot tokens, invites and passkeys.
	KeepCreated Keep = 1 << iota
	// KeepAddress keeps the account's email address, even if another device added it.
	KeepAddress

	// KeepAll is the set of all Keep values.
	KeepAll = KeepCreated | KeepAddress
)

// level returns the feature level of a command that has this set, and otherwise requires the given level.
func (k Keep) level(otherwise uint8) uint8 {
	if k != 0 {
		return Level13
	}
	return otherwise
}

// appendTo drops unknown bits, because no replica could decode them.
func (k Keep) appendTo(b []byte) []byte { return appendLater(b, byte(k&KeepAll)) }

func (r *reader) keep() Keep { return Keep(r.later(byte(KeepAll))) }

// auditSuffix records an opt-out in the audit log.
func (k Keep) auditSuffix() string {
	if k&KeepCreated == 0 {
		return ""
	}
	return ", keeping what the account created"
}

// revokeCreated stops what a thief may have created with an account whose password, token or devices are being revoked.
func (s *State) revokeCreated(x execution, a *account, keep Keep) {
	if s.level < Level13 {
		return
	}
	if keep&KeepCreated == 0 {
		s.Schedules().holdAndAnnounce(x, a)
		s.pauseHeldBy(x, a, PausedByRevocation)
		s.endInvitesOf(a)
		s.endResets(a, false)
	}
	if keep&KeepAddress == 0 {
		s.Mail().revokeForeignAddress(x, a)
	}
}

// maxNamedPrograms bounds how many bots or webhooks the notices about one departure name.
const maxNamedPrograms = 20

// endHeldTokens stops the bots and webhooks of a user who was deleted or removed by the identity provider. The bots
// lose their tokens. The webhooks are paused, so that someone can take them over.
func (s *State) endHeldTokens(x execution, a *account) {
	if s.level < Level13 {
		return
	}
	var bots []string
	for _, p := range s.programs.all {
		if p.isHeldBy(a) && !p.isHook() {
			s.revokeLeaversToken(x, p)
			s.Schedules().holdForReview(p.account, x.out)
			bots = append(bots, p.account.name)
		}
	}
	s.pauseHeldBy(x, a, PausedByDeparture)
	if len(bots) == 0 {
		return
	}
	if more := len(bots) - s.sizes.NamedPrograms; more > 0 {
		bots = append(bots[:s.sizes.NamedPrograms], fmt.Sprintf("and %d more", more))
	}
	admins := slices.DeleteFunc(s.successorOrAdmins(nil), func(admin *account) bool { return admin == a })
	s.Schedules().queueNotice(admins, fmt.Sprintf("These bots have stopped, because the holder of their tokens has left: %s. "+
		"To start one again, issue a new token with `parley bot token NAME`.", strings.Join(bots, ", ")))
}

// revokeLeaversToken revokes a bot's token because its holder has left, and pauses what was created with it.
func (s *State) revokeLeaversToken(x execution, bot *program) {
	s.replaceToken(x, bot, InviteHash{})
	s.pauseHeldBy(x, bot.account, PausedByDeparture)
}
