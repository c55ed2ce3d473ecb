package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// An integration is an account that is permanently marked as non-human (account.program). There are two kinds:
//
//   - A bot is a live account that signs in with its token.
//   - A label only appears as the author of messages. It is never live, so it reserves no name and cannot receive
//     messages. Each webhook (bot_webhook.go) and each imported integration has one.
//
// Both can post with only a token (bot_post.go). As with invites, only a token's hash enters the state machine.

// BadToken means that the hash of a new bot or webhook token is zero or already in use.
// Rejected: retry with a new random token.
const BadToken Code = "E_BAD_TOKEN"

// integration is the extra state of a non-human account: a bot, or the author label of a webhook or imported
// integration.
type integration struct {
	account *account
	hash    InviteHash // hash of the token; zero if there is none

	// responsible is the account responsible for the token: the user who created or took over the webhook, or received
	// the bot's token. It is the bot itself if an operator received the token, and 0 if unknown.
	responsible UID

	// These fields are for webhooks.
	room ConversationID
	date int64

	lastDate        int64        // date of the last post
	posts           []postRecord // idempotency records of the last KeptPosts posts, oldest first
	lastEvictedPost uint64       // log index of the newest post that was evicted from posts
}

// Bots holds all non-human accounts (bots, webhooks and imported integrations), including revoked and deleted ones.
type Bots struct {
	s *State

	all []*integration // by UID
	// byHash finds a bot or webhook by the hash of its token. It is never iterated, so map order cannot affect
	// determinism.
	byHash map[InviteHash]*integration

	records      rowSet[botRecord]
	extraOptions extraBotOptions
	deliveries   rowSet[deliveryRecord]
	backlogs     rowSet[backlogRecord]
}

// Bots returns the bots, webhooks and imported integrations.
func (s *State) Bots() *Bots { return &s.bots }

func compareIntegration(p *integration, uid UID) int { return compareUID(p.account, uid) }

func (bs *Bots) find(uid UID) *integration { return lookup(bs.all, uid, compareIntegration) }

// withToken returns the bot or webhook whose token has this hash, or nil.
func (bs *Bots) withToken(hash InviteHash) *integration { return bs.byHash[hash] }

// each iterates over all bots, webhooks and imported integrations, by UID.
func (bs *Bots) each(yield func(*integration) bool) { slices.Values(bs.all)(yield) }

// IsIntegration reports whether an account is non-human: a bot, a webhook or an imported integration.
func (bs *Bots) IsIntegration(uid UID) bool { return bs.find(uid) != nil }

// HasToken reports whether an account is a bot or a webhook whose token is not revoked.
func (bs *Bots) HasToken(uid UID) bool { return bs.IsIntegration(uid) && bs.find(uid).hasToken() }

// neverLived reports whether the account was created only to be the author of messages. Such an account stands for a
// webhook, an imported integration, or a user who had left before an import.
func (a *account) neverLived() bool { return a.ended == uint64(a.uid) }

func (a *account) isIntegrationPlaceholder() bool { return a.program && a.neverLived() }

// addPlaceholderAuthor creates a placeholder account that can never sign in and only appears as the author of messages.
func (bs *Bots) addPlaceholderAuthor(at Stamp, name string) *account {
	a := &account{uid: UID(at.Index), name: name, key: chars.Fold(name), ended: at.Index}
	bs.s.accounts = append(bs.s.accounts, a)
	bs.s.touch(a)
	return a
}

// register marks an account as non-human (a bot, webhook or imported integration). It must be the newest account,
// which keeps the list sorted.
func (bs *Bots) register(a *account) *integration {
	p := &integration{account: a}
	bs.add(p)
	bs.touch(p)
	return p
}

func (bs *Bots) add(p *integration) {
	if bs.byHash == nil {
		bs.byHash = map[InviteHash]*integration{}
	}
	p.account.program = true
	bs.all = append(bs.all, p)
	if p.hasToken() {
		bs.byHash[p.hash] = p
	}
}

func (p *integration) hasToken() bool { return p.hash != InviteHash{} }

// isHeldBy reports whether this bot or webhook has a valid token for which the given account is responsible. It is
// false for the bot's own account.
func (p *integration) isHeldBy(a *account) bool {
	return p.hasToken() && p.responsible == a.uid && p.account != a
}

func (bs *Bots) setResponsibleUser(p *integration, maker UID) {
	p.responsible = maker
	bs.touch(p)
}

func (bs *Bots) isTokenAvailable(hash InviteHash) bool {
	return hash != InviteHash{} && bs.byHash[hash] == nil
}

// setToken replaces the token of a bot or webhook, or revokes it if hash is zero. If the old token was paused, the new
// one is not.
func (bs *Bots) setToken(p *integration, hash InviteHash) {
	old := p.asKnower()
	hadToken := p.hasToken()
	delete(bs.byHash, p.hash)
	p.hash = hash
	if hadToken {
		bs.s.revocations.onTokenEnded(p, old)
	}
	if p.hasToken() {
		bs.byHash[hash] = p
	}
	bs.touch(p)
}

// revokePermanently permanently revokes the token of a bot or webhook, and drops its idempotency keys, options and
// undelivered notices. It does nothing for a human account.
func (bs *Bots) revokePermanently(a *account) {
	if p := bs.find(a.uid); p != nil {
		bs.setToken(p, InviteHash{})
		bs.evictPostKeys(p, len(p.posts))
		removeRowsOf(bs.s, &bs.extraOptions.rows, a)
		removeRowsOf(bs.s, &bs.records, a)
		bs.s.schedules.dropNotices(a)
	}
}

var integrationTable = &row.Table{Name: "program", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(storedIntegration))}

var programState = &table{
	// Rows are validated on load, so the consistency check skips this table.
	Table: integrationTable, check: checkedElsewhere,
	forget:  func(s *State, d deletion) { s.bots.revokePermanently(d.account) },
	loadRow: func(s *State, v []row.Value) error { return s.bots.load(v) }, salvage: (*mender).salvageIntegrations,
	rowAt: func(s *State, key rowKey) (row.Row, bool) { return s.bots.find(UID(key[0])).row(), true },
	rows: func(s *State, each func(row.Row)) {
		for _, p := range s.bots.all {
			each(p.row())
		}
	},
	restore: restoresTokens,
}

func (bs *Bots) touch(p *integration) { bs.s.touchRow(integrationTable, rowKey{uint64(p.account.uid)}) }

// storedIntegration is the database row of a bot or webhook. It refers to the account by UID instead of by pointer.
type storedIntegration struct {
	uid UID
	integration
}

func (p *storedIntegration) columns(c *columnVisitor) {
	c.number("account", &p.uid)
	c.number("room", &p.room)
	c.number("maker", &p.responsible)
	c.number("date", &p.date)
	c.number("last_date", &p.lastDate)
	c.number("forgotten", &p.lastEvictedPost)
	c.array("hash", p.hash[:])
}

func (p *integration) row() row.Row {
	return rowOf(integrationTable, &storedIntegration{p.account.uid, *p})
}

func (bs *Bots) load(v []row.Value) error {
	var stored storedIntegration
	hashFits := readRow(v, &stored)
	p := &stored.integration
	p.account = bs.s.byUID(stored.uid)
	if p.account == nil || !hashFits || (p.hasToken() && !bs.hasConsistentToken(p)) {
		return fmt.Errorf("no account %d, or it cannot have this token", stored.uid)
	}
	bs.add(p)
	return nil
}

func (bs *Bots) hasConsistentToken(p *integration) bool {
	if p.room == 0 {
		return bs.isTokenAvailable(p.hash) && p.account.hash == TokenCredential(p.hash)
	}
	return bs.isTokenAvailable(p.hash) && p.account.neverLived() && bs.s.rooms.find(Where{ID: p.room}) != nil &&
		bs.s.byUID(p.responsible) != nil
}

// salvageIntegrations recovers the rows of bots and webhooks from a corrupt store. If a token is invalid, it drops the
// token but keeps the account marked as non-human.
func (m *mender) salvageIntegrations(rows []row.Row) {
	salvagedAt(Teams, func(s *State, v []row.Value) error {
		if s.bots.load(v) == nil {
			return nil
		}
		var stored storedIntegration
		readRow(v, &stored)
		stored.hash = InviteHash{}
		return s.bots.load(rowOf(integrationTable, &stored).Values)
	})(m, rows)
}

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
	case !s.bots.isTokenAvailable(c.Hash):
		x.out.Result.Code = BadToken
	default:
		a := s.newAccount(x.at, strings.Clone(c.Name), TokenCredential(c.Hash))
		s.bots.setToken(s.bots.register(a), c.Hash)
		s.bots.recordTokenHolder(x, s.bots.find(a.uid))
		setDefaultBacklog(s, x.at, a.uid)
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
	a := s.admin.findTargetAccount(x.callerUID(), c.Name, x.out)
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

func (bs *Bots) replaceToken(x execution, bot *integration, hash InviteHash) {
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
func (bs *Bots) recordTokenHolder(x execution, bot *integration) {
	bs.s.revocations.recordCreator(x, bot.credential())
	holder := cmp.Or(x.callerUID(), bot.account.uid)
	switch caller := bs.find(x.callerUID()); {
	case caller == nil:
	case bs.s.level < levelRevocation:
		holder = cmp.Or(caller.responsible, holder)
	case bs.isTokenHeldThrough(caller, bot):
		return // if two bots were responsible for each other, revoking their real owner's access would affect neither
	}
	if x.at.Level >= levelTokenHolders {
		bs.setResponsibleUser(bot, holder)
	}
}

// isTokenHeldThrough reports whether ancestor received a bot's token, either directly or through a chain of other bots.
func (bs *Bots) isTokenHeldThrough(bot, ancestor *integration) bool {
	for range bs.all { // bound the loop, because a bot that an operator created is responsible for itself
		bot = bs.find(bot.responsible)
		if bot == nil || bot == ancestor {
			break
		}
	}
	return bot == ancestor
}

func (bs *Bots) tokenHolderName(a *account) string {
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
