package chatmodel

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/coverage"
)

// This file models webhooks, bots and their posts, as specified in docs/programming/webhooks.md and
// docs/programming/bots.md.

// Integration is a webhook, a bot or an imported integration.
type Integration struct {
	// Account is the author of the integration's messages. Only a bot's is a real account.
	Account *Account
	Room    *Conversation // set for a webhook

	// owner is the creator, or the user who took over the webhook or obtained the bot's token.
	owner         versioned[*Account]
	date          int64
	token         versioned[chat.InviteHash] // zero if it has no token
	paused        versioned[chat.PauseReason]
	lastUsedDate  versioned[int64]
	options       versioned[chat.BotOptions]
	lastRejection versioned[chat.BotRefusal]
	delivery      botDeliveryState
	// posts holds all posts that were applied, even those whose idempotency keys the cluster has forgotten.
	posts []storedPost

	lastMissNotice missedMentionNotice

	skippedEvents  versioned[uint64] // events that sockets have skipped
	skippedThrough uint64            // the last feed event that skippedEvents covers
}

type storedPost struct {
	key   chat.PostKey
	index uint64
}

const hookNotice = "added the webhook "

// HashOf derives the hash of a token, invite or reset link from a number.
func HashOf(n uint64) (hash chat.InviteHash) {
	binary.BigEndian.PutUint64(hash[:], n)
	return hash
}

// Tokens returns the hashes of all tokens that were ever valid, oldest first.
func (m *Model) Tokens() []chat.InviteHash { return m.tokens }

// TokenOwner returns the bot or webhook that has a token at a log position, or nil.
func (m *Model) TokenOwner(hash chat.InviteHash, pos uint64) *Integration {
	return firstMatch(m.integrations,
		func(p *Integration) bool { return hash != chat.InviteHash{} && p.token.at(pos) == hash })
}

func (p *Integration) hasToken(pos uint64) bool {
	return p != nil && p.token.at(pos) != chat.InviteHash{}
}

// Hooks returns the webhooks that have a valid token at a log position.
func (m *Model) Hooks(pos uint64) []*Integration {
	return filter(m.integrations, func(p *Integration) bool { return p.Room != nil && p.hasToken(pos) })
}

// PostIndexes returns the log indexes at which a post with an idempotency key took effect. There are several only if the
// cluster forgot the key in between.
func (p *Integration) PostIndexes(key chat.PostKey) (entries []uint64) {
	for _, post := range p.posts {
		if post.key == key {
			entries = append(entries, post.index)
		}
	}
	return entries
}

// lastForgottenPost returns the log index of a bot's or webhook's last post whose idempotency key the cluster no longer
// remembers, or 0.
func (m *Model) lastForgottenPost(p *Integration) uint64 {
	if n := len(p.posts) - m.sizes.KeptPosts; n > 0 {
		return p.posts[n-1].index
	}
	return 0
}

// IsIntegration reports whether the account is a bot, or labels the messages of a webhook or integration.
func (a *Account) IsIntegration() bool { return a.integration != nil }

func (a *Account) isAuthorOnly() bool { return a.since == a.until }

// addAuthor creates an author-only account, which labels messages but never exists as a user.
func (m *Model) addAuthor(name string) *Account {
	a := &Account{UID: chat.UID(m.stamp.Index), Name: name, lowerName: lowerASCII(name),
		logRange: logRange{m.stamp.Index, m.stamp.Index}}
	m.accounts = append(m.accounts, a)
	return a
}

// authorsNamed returns the accounts with a name: webhook and integration labels, then other author-only accounts, then
// real accounts.
func (m *Model) authorsNamed(name string) []*Account {
	authors := filter(m.accounts, func(a *Account) bool { return a.isAuthorOnly() && a.lowerName == lowerASCII(name) })
	return slices.Concat(filter(authors, (*Account).IsIntegration),
		filter(authors, func(a *Account) bool { return !a.IsIntegration() }), m.accountsEverNamed(name))
}

// resolveAuthors returns the authors that a name in a search refers to at a log position. That is the last account with
// the name and, unless it is an existing human user, all author-only accounts with the name. A guest can see the
// webhooks of their own rooms.
func (m *Model) resolveAuthors(reader *Account, name string, pos uint64) (uids []chat.UID) {
	all := filter(m.authorsNamed(name), func(a *Account) bool { return a.since <= pos })
	if len(all) == 0 {
		return nil
	}
	last := all[len(all)-1]
	others := filter(all[:len(all)-1], (*Account).isAuthorOnly)
	for _, a := range slices.Concat([]*Account{last}, valueIf(!last.has(pos) || last.IsIntegration(), others)) {
		if m.canSee(reader, a, pos) ||
			(a.IsIntegration() && a.integration.Room != nil && a.integration.Room.Member(reader, pos) != nil) {
			uids = append(uids, a.UID)
		}
	}
	return uids
}

func (m *Model) registerIntegration(a *Account, hash chat.InviteHash) *Integration {
	a.integration = &Integration{Account: a}
	m.integrations = append(m.integrations, a.integration)
	m.setToken(a.integration, hash)
	return a.integration
}

// setToken sets the token of a bot or webhook, or revokes it if hash is zero. It does nothing if p is nil.
func (m *Model) setToken(p *Integration, hash chat.InviteHash) {
	if p == nil {
		return
	}
	p.token.set(m.stamp.Index, hash)
	p.paused.set(m.stamp.Index, 0)
	if p.hasToken(Now) {
		m.tokens = append(m.tokens, hash)
	} else if p.Room != nil {
		m.dropNotices(p.Account)
	}
}

func (m *Model) isUnusedToken(hash chat.InviteHash) bool {
	return hash != chat.InviteHash{} && m.TokenOwner(hash, Now) == nil
}

func (v *Conversation) ownedBy(a *Account, pos uint64) bool {
	member := v.Member(a, pos)
	return member != nil && member.owner.at(pos)
}

// atHookLimit reports whether an account has reached its webhook limit, which includes revoked webhooks.
func (m *Model) atHookLimit(a *Account) bool {
	return count(m.integrations,
		func(p *Integration) bool { return p.Room != nil && p.TokenIssuer() == a }) >= m.sizes.OwnHooks
}

func tooManyHooks(label string, most int) chat.Result {
	return chat.Result{Code: chat.TooManyHooks, Label: fmt.Sprint(label, most)}
}

func (m *Model) createHook(by *Account, c chat.CreateHook) chat.Result {
	v := m.findRoom(c.Room, Now)
	switch {
	case !v.readableBy(by, Now) || v.archived.now():
		return errorResult(chat.NoSuchRoom)
	case !v.ManagedBy(by, Now) && v.Member(by, Now) == nil:
		return errorResult(chat.NotMember)
	case !v.ManagedBy(by, Now) || by.Guest():
		return errorResult(chat.NotAllowed)
	case !isValidName(c.Name):
		return errorResult(chat.BadName)
	case !m.isUnusedToken(c.Hash):
		return errorResult(chat.BadToken)
	case count(m.Hooks(Now), func(p *Integration) bool { return p.Room == v }) >= m.sizes.RoomHooks:
		return tooManyHooks("room-hooks=", m.sizes.RoomHooks)
	case m.atHookLimit(by):
		return tooManyHooks("own-hooks=", m.sizes.OwnHooks)
	}
	m.observer.RecordMark(coverage.HookCreated)
	p := m.registerIntegration(m.addAuthor(c.Name), c.Hash)
	p.Room = v
	p.date = m.stamp.Date
	p.owner.set(m.stamp.Index, by)
	m.expected.auditPrefix = valueIf(!v.ownedBy(by, Now), "made the webhook "+c.Name)
	r := m.postNotice(v, by, hookNotice+c.Name)
	r.UID = p.Account.UID
	return r
}

func (m *Model) revokeHook(by *Account, c chat.RevokeHook) chat.Result {
	p := firstMatch(m.Hooks(Now), func(p *Integration) bool { return p.Account.UID == c.ID })
	if p == nil || !m.managesHook(by, p, Now) {
		return errorResult(chat.NoSuchHook)
	}
	m.observer.RecordMark(coverage.HookRevoked)
	m.setToken(p, chat.InviteHash{})
	m.expected.auditPrefix = valueIf(!p.Room.ownedBy(by, Now), "revoked the webhook "+p.Account.Name)
	return chat.Result{UID: c.ID, Conversation: p.Room.ID}
}

func (m *Model) listHooks(a *Account, q replica.ListHooks, pos uint64) response {
	v := m.findRoom(q.Room, pos)
	admin := a.admin.at(pos)
	shown := filter(m.Hooks(pos), func(p *Integration) bool { return (v == nil || p.Room == v) && m.managesHook(a, p, pos) })
	switch all := q.Room == (chat.Where{}); {
	case all && !admin:
		return response{code: chat.NotAdmin}
	case all:
	case !v.isRoom(pos) || (!admin && !v.readableBy(a, pos)):
		return response{code: chat.NoSuchRoom}
	case !admin && !v.ownedBy(a, pos) && len(shown) == 0:
		return response{code: chat.NotAllowed}
	}
	truncate(&shown, m.sizes.ListedHooks)
	list := &replica.HookList{}
	for _, p := range shown {
		m.observer.RecordMark(coverage.HookListed)
		list.Hooks = append(list.Hooks, m.webhookInfo(p, pos))
	}
	return response{hooks: list}
}

func (m *Model) webhookInfo(p *Integration, pos uint64) chat.Hook {
	maker := p.owner.at(pos)
	return chat.Hook{ID: p.Account.UID, Name: p.Account.Name, Room: p.Room.ID, RoomName: p.Room.name.at(pos),
		Maker: maker.displayedName(pos),
		Date:  p.date, LastDate: p.lastUsedDate.at(pos), MakerSuspended: maker.suspended.at(pos) && p.pausedAt(pos) != 0,
		RoomArchived: !p.Room.Active(pos), Paused: p.pausedAt(pos), Refusal: p.lastRejection.at(pos)}
}

func (m *Model) createBot(c chat.CreateBot) chat.Result {
	if bearer, holder := m.AccountNamed(c.Name, Now), m.TokenOwner(c.Hash, Now); holder != nil &&
		holder.Account == bearer {
		return chat.Result{UID: bearer.UID}
	}
	if r := cmp.Or(m.validateNewName(c.Name, false),
		errorResult(valueIf(!m.isUnusedToken(c.Hash), chat.BadToken))); r.Code != chat.OK {
		return r
	}
	a := m.addAccount(c.Name)
	m.setTokenHolder(m.registerIntegration(a, c.Hash))
	a.integration.options.set(m.stamp.Index, chat.BotOptions{BacklogSec: 15 * 60})
	m.expected.auditPrefix = "made the bot " + a.Name
	return chat.Result{UID: a.UID, Recreated: a.previousHolderDeletedOn}
}

func (m *Model) setBotToken(by *Account, c chat.SetBotToken) chat.Result {
	r := m.manageUser(by, c.Name, func(*Account) {})
	switch a := m.Account(r.UID); {
	case r.Code != chat.OK:
	case !a.IsIntegration():
		return errorResult(chat.NotBot)
	case a.integration.token.now() == c.Hash:
	case m.TokenOwner(c.Hash, Now) != nil:
		return errorResult(chat.BadToken)
	default:
		m.observer.RecordMark(coverage.BotTokenReplaced)
		m.setToken(a.integration, c.Hash)
		if a.HasToken(Now) {
			m.setTokenHolder(a.integration)
		}
		m.resetPassword(a)
		m.revoke(a, c.Keep)
		m.expectHoldNotice(valueIf(a.HasToken(Now), usersResponsibleFor(a)), a, coverage.BotHoldAnnounced)
		m.expected.auditPrefix = cmp.Or(valueIf(a.integration.hasToken(Now), "gave"),
			"revoked the token of") + " the bot " + a.Name
	}
	return r
}

// setPassword sets a password on behalf of an administrator or operator. It rejects bots, which use tokens.
func (m *Model) setPassword(by *Account, name string, keep chat.Keep) chat.Result {
	if a := m.AccountNamed(name, Now); a != nil && a != by && a.IsIntegration() {
		return errorResult(chat.IsBot)
	} else if a != by && m.Subject(a) != "" {
		return errorResult(chat.CompanySignIn)
	}
	return m.manageUser(by, name, func(a *Account) {
		m.resetPassword(a)
		m.revokePassword(a, keep)
	})
}

// storePost applies a post, once per idempotency key. A webhook's owner has one daily limit for all their webhooks.
func (m *Model) storePost(e *Entry, c chat.Post, outcome *chat.Outcome) chat.Result {
	m.expected.checker = ofPrograms
	m.stamp.Date = c.Date
	p := m.TokenOwner(c.Hash, Now)
	if p == nil {
		m.observer.RecordMark(coverage.PostRefusedInLog)
		return errorResult(chat.NoSuchHook)
	}
	switch last := m.originalPost(p, c.Key); {
	case last != 0:
		return m.RepeatedResult(p, last)
	case c.Since < m.lastForgottenPost(p):
		return errorResult(chat.Retry)
	case c.Command != "":
		return m.runBotCommand(e, p, c, outcome)
	}
	spent := &p.Account.dailyUsage
	if p.Room != nil {
		spent = &p.TokenIssuer().hookUsage
	}
	r := errorResult(m.checkNotStopped(p))
	if r.Code == chat.OK {
		r = m.chargeDailyLimit(spent, int64(len(c.Body))+messageCost, c, func() chat.Result {
			return m.sendPostWithFiles(e, p, c)
		})
	}
	m.markIf(r.Code != chat.OK, coverage.PostRefusedInLog)
	if r.Code != chat.OK {
		// A rejection need not identify the bot or webhook, so the model accepts the result with or without its ID.
		r.UID = valueIf(outcome.Result.UID != 0, p.Account.UID)
		return r
	}
	m.observer.RecordMark(cmp.Or(valueIf(p.Room != nil, coverage.HookPosted), coverage.BotPosted))
	p.posts = append(p.posts, storedPost{c.Key, m.stamp.Index})
	p.lastUsedDate.set(m.stamp.Index, c.Date)
	m.checkPost(p, outcome)
	m.recordAttachmentsLine(c, m.PostResult(m.expected.message))
	return m.PostResult(m.expected.message)
}

// PostResult returns the result of a stored post, which all its retries also get.
func (m *Model) PostResult(msg *Message) chat.Result {
	r := chat.Result{UID: msg.Author, Conversation: msg.Conversation, Seq: msg.Seq}
	if v := m.Conversation(msg.Conversation); v != nil && v.IsDirect() {
		r.Members = v.memberUIDs()
	}
	return r
}

func (m *Model) sendPost(e *Entry, p *Integration, c chat.Post) chat.Result {
	if p.Room == nil {
		return m.send(e, p.Account, chat.Send{To: c.To, Body: c.Body})
	}
	if p.Room.archived.now() {
		return chat.Result{Code: chat.NoSuchRoom, Label: "archived"}
	}
	if code := m.validateBody(c.Body); code != chat.OK {
		return errorResult(code)
	}
	r := m.postToRoom(p.Room, p.Account, chat.Message{Body: c.Body})
	m.countMentions(p.Room, p.Account, m.expected.message, nil)
	return r
}

// CommandAt returns an entry's command and its result. The command is nil if the entry ran none.
func (m *Model) CommandAt(index uint64) (chat.Command, chat.Result) {
	e := cmp.Or(m.entry(index), &appliedEntry{})
	return e.command, e.result
}

// Relayed reports whether the message came from a post or an import rather than from a device.
func (m *Model) Relayed(msg *Message) bool {
	switch m.entry(msg.Index).command.(type) {
	case chat.Post, chat.ImportMessage:
		return true
	}
	return false
}

// ScheduledTwice reports whether a bot scheduled the message and retried that call after its key was forgotten. The
// "programs" checker compares how often a call took effect with how often it was made.
func (m *Model) ScheduledTwice(msg *Message) bool {
	if msg.scheduledItem == nil || !msg.scheduledItem.Author.IsIntegration() {
		return false
	}
	p := msg.scheduledItem.Author.integration
	i := slices.IndexFunc(p.posts, func(q storedPost) bool { return q.index == msg.scheduledItem.since })
	return i >= 0 && len(p.PostIndexes(p.posts[i].key)) > 1
}

func (m *Model) endHooks(ends func(*Integration) bool) {
	for _, p := range filter(m.Hooks(Now), ends) {
		m.setToken(p, chat.InviteHash{})
	}
}
