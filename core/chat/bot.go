package chat

import (
	"cmp"
	"fmt"
	"strings"

	"parley/core/chat/internal/codec"
)

// A bot has one token, which serves as its password. It signs in like a user, and all account rules apply to it.

// The errors for bots.
const (
	// NotBot means that the command requires a bot, but the account belongs to a person.
	// Rejected: check the name with `parley bot list`.
	NotBot Code = "E_NOT_A_BOT"
	// IsBot means that the account is a bot, so it uses a token instead of a password or reset link.
	// Rejected: ask an administrator to issue a new token with `parley bot token NAME`.
	IsBot Code = "E_IS_BOT"
)

const tokenPrefix = "$token$"

// TokenCredential returns the credential that a bot has instead of a password hash. A token is too long to guess, so it
// needs neither a salt nor a slow hash.
func TokenCredential(hash InviteHash) string { return fmt.Sprintf("%s%x", tokenPrefix, hash[:]) }

// TokenOf parses a TokenCredential. A password is correct if its SHA-256 equals hash.
func TokenOf(credential string) (hash InviteHash, ok bool) {
	var read []byte
	if _, err := fmt.Sscanf(credential, tokenPrefix+"%x", &read); err != nil {
		return hash, false
	}
	copy(hash[:], read)
	return hash, credential == TokenCredential(hash)
}

// CreateBot creates a bot whose token has this hash. The bot joins no rooms. The command is idempotent.
type CreateBot struct {
	Name string
	Hash InviteHash
}

func (CreateBot) info() Info {
	return Info{Kind: 60, Name: "createbot", Level: Teams, From: FromAdmins | FromOperators, Rate: Unlimited}
}

func (c CreateBot) fields(v *codec.Visitor) Command {
	v.Text(&c.Name)
	v.Array(c.Hash[:])
	return c
}

func (c CreateBot) apply(s *State, x execution) {
	badName := s.nameReuse.refuseNewName(x.at.Level, c.Name)
	switch bearer, holder := s.recipient(c.Name), s.bots.byHash[c.Hash]; {
	case holder != nil && holder.account == bearer:
		x.out.Result.UID = bearer.uid
	case badName.Code != OK:
		x.out.Result = badName
	case !s.bots.isFreeToken(c.Hash):
		x.out.Result.Code = BadToken
	default:
		a := s.newAccount(x.at, strings.Clone(c.Name), TokenCredential(c.Hash))
		s.bots.setToken(s.bots.register(a), c.Hash)
		s.bots.recordTokenHolder(x, s.bots.find(a.uid))
		limitBacklog(s, x.at, a.uid)
		x.out.Result = Result{UID: a.uid, Recreated: a.recreated}
		x.out.Name = a.name
	}
}

func (CreateBot) audit(out *Outcome) string {
	if out.Name == "" {
		return ""
	}
	return "made the bot " + out.Name
}

// SetBotToken replaces a bot's token, or revokes it if Hash is zero, and signs out the bot's devices. It is idempotent.
type SetBotToken struct {
	Name string
	Hash InviteHash
	Keep Keep
}

func (c SetBotToken) info() Info {
	return Info{Kind: 61, Name: "setbottoken", Level: c.Keep.level(Teams), From: FromAdmins | FromOperators,
		Rate: Unlimited, WhenDiskIsShort: true}
}

func (c SetBotToken) fields(v *codec.Visitor) Command {
	v.Text(&c.Name)
	v.Array(c.Hash[:])
	c.Keep.fields(v)
	return c
}

func (c SetBotToken) apply(s *State, x execution) {
	a := s.admin.targetAccount(x.by(), c.Name, x.out)
	if a == nil {
		return
	}
	switch p := s.bots.find(a.uid); {
	case p == nil:
		x.out.Result = Result{Code: NotBot}
	case p.hash == c.Hash:
	case s.bots.byHash[c.Hash] != nil:
		x.out.Result = Result{Code: BadToken}
	default:
		s.bots.replaceToken(x, p, c.Hash)
		s.revocations.revoke(x, revocation{event: OnNewPassword, account: a, keep: c.Keep})
		x.out.Name = a.name
		if p.hasToken() {
			s.schedules.announceHold(x.at, s.responsibleUsers(a), a, "they were scheduled with an earlier token")
		}
	}
}

func (bs *Bots) replaceToken(x execution, bot *program, hash InviteHash) {
	credential := ""
	bs.setToken(bot, hash)
	if bot.hasToken() {
		credential = TokenCredential(hash)
		bs.recordTokenHolder(x, bot)
	}
	bs.s.setPassword(x.at, bot.account, credential)
	bs.s.closeAll(bot.account, nil, DeviceClosed, x.out)
}

// recordTokenHolder records who received a bot's new token, which is normally the caller. If the caller is itself a bot
// below feature level 13, the account responsible for the caller's own token is recorded instead.
func (bs *Bots) recordTokenHolder(x execution, bot *program) {
	bs.s.revocations.recordCreator(x, bot.credential())
	holder := cmp.Or(x.by(), bot.account.uid)
	switch caller := bs.find(x.by()); {
	case caller == nil:
	case bs.s.level < levelRevocation:
		holder = cmp.Or(caller.responsible, holder)
	case bs.descendsFrom(caller, bot):
		return // two bots that held each other's tokens would escape the revocation of their real holder
	}
	if x.at.Level >= levelTokenHolders {
		bs.setResponsibleUser(bot, holder)
	}
}

// descendsFrom reports whether a bot's token was issued to another bot, directly or through further bots.
func (bs *Bots) descendsFrom(bot, ancestor *program) bool {
	for range bs.all { // a bot that an operator created is its own holder, so bound the walk
		bot = bs.find(bot.responsible)
		if bot == nil || bot == ancestor {
			break
		}
	}
	return bot == ancestor
}

func (bs *Bots) tokenHolder(a *account) string {
	switch p := bs.find(a.uid); {
	case p == nil || !p.hasToken() || p.responsible == 0:
		return ""
	case p.responsible == a.uid:
		return "an operator"
	default:
		return bs.s.ShownName(p.responsible)
	}
}

func (c SetBotToken) audit(out *Outcome) string {
	switch {
	case out.Name == "":
		return ""
	case c.Hash == InviteHash{}:
		return "revoked the token of the bot " + out.Name + c.Keep.auditSuffix()
	}
	return "gave the bot " + out.Name + " a new token" + c.Keep.auditSuffix()
}
