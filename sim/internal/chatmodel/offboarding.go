package chatmodel

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/coverage"
)

// This file models offboarding, as specified in docs/admin/offboarding.md.

// roomOwners returns the accounts that count as the room's owners at a log position.
func (m *Model) roomOwners(v *Conversation, pos uint64) []*Account {
	return filter(m.accounts, func(a *Account) bool { return v.ownedBy(a, pos) && !a.ownershipSuspended.at(pos) })
}

// tokensHeldBy returns the webhooks and bots whose tokens an account is responsible for at a log position, excluding
// the account itself.
func (m *Model) tokensHeldBy(a *Account, pos uint64) []*Integration {
	return filter(m.integrations, func(p *Integration) bool {
		return p.hasToken(pos) && p.owner.at(pos) == a && p.Account != a
	})
}

// setTokenHolder records who holds a bot's new token. If an operator requested the token, the bot itself is the holder.
func (m *Model) setTokenHolder(bot *Integration) {
	if by := m.expected.caller; !by.descendsFrom(bot) {
		bot.owner.set(m.stamp.Index, cmp.Or(by, bot.Account))
	}
}

// descendsFrom reports whether the account is a bot whose token was issued by the given bot, directly or through other
// bots. a may be nil.
func (a *Account) descendsFrom(bot *Integration) bool {
	if a == nil || !a.IsIntegration() || a.integration.TokenIssuer() == a {
		return false
	}
	return a.integration.TokenIssuer() == bot.Account || a.integration.TokenIssuer().descendsFrom(bot)
}

// TokenIssuer returns the account that is responsible for the token, or nil.
func (p *Integration) TokenIssuer() *Account { return p.owner.now() }

// HasToken reports whether the account is a bot or webhook that has a token at a log position.
func (a *Account) HasToken(pos uint64) bool { return a.integration.hasToken(pos) }

func (a *Account) tokenHolder(pos uint64) string {
	if !a.HasToken(pos) || a.integration.owner.at(pos) == nil {
		return ""
	}
	holder := a.integration.owner.at(pos)
	return cmp.Or(valueIf(holder == a, "an operator"), holder.displayedName(pos))
}

func (m *Model) offboard(by *Account, c chat.Offboard) chat.Result {
	a := firstMatch(m.accountsEverNamed(c.Name), func(a *Account) bool { return a.UID == c.UID })
	to := m.AccountNamed(c.To, Now)
	mayOwn := to != nil && !to.Guest() && !to.IsIntegration() && !to.Suspended
	switch {
	case a == nil:
		return errorResult(chat.NoSuchUser)
	case a == by, firstMatch(m.tokensHeldBy(a, Now), func(p *Integration) bool { return p.Account == by }) != nil:
		return errorResult(chat.Yourself)
	case c.To != "" && (to == a || !mayOwn):
		return errorResult(chat.BadHandover)
	case c.Refuse != "" && (!a.Exists() || !isAddressList(c.Refuse)):
		return errorResult(chat.BadText)
	case a.Exists():
		m.setRole(a, false, a.Guest())
		m.suspend(a)
	}
	m.endSharedInvites(a)
	for _, v := range filter(m.rooms, func(v *Conversation) bool { return v.Active(Now) && v.ownedBy(a, Now) }) {
		switch {
		case firstMatch(m.roomOwners(v, Now), func(other *Account) bool { return other != a }) != nil:
		case to != nil && v.Member(to, Now) != nil:
			m.observer.RecordMark(coverage.RoomHandedOver)
			m.setOwner(v.Member(to, Now), true)
		case c.ArchiveRooms && !v.isSystemRoom():
			m.archive(v)
		}
	}
	hooks := 0
	for _, p := range m.tokensHeldBy(a, Now) {
		switch bot := p.Room == nil; {
		case bot && c.KeepTokens:
			m.endSuspensionPause(p)
		case bot:
			m.observer.RecordMark(coverage.LeaversTokenRevoked)
			m.revokeOrphanedBot(p)
		case c.EndHooks:
			m.setToken(p, chat.InviteHash{})
		default:
			hooks++
			m.transferWebhook(p, to, c.KeepHooks, hooks)
		}
	}
	if c.Refuse != "" {
		a.bannedEmails = strings.Split(lowerASCII(c.Refuse), ",")
	}
	m.removeFromWarningRooms()
	m.leaveUserGroups(a)
	m.removeEmail(a)
	m.expected.auditPrefix = "offboarded " + c.Name
	r := chat.Result{UID: a.UID}
	for _, p := range valueIf(!c.KeepTokens, m.integrations) {
		if p.TokenIssuer() == a && p.Account != a {
			held := m.holdItems(p.Account, coverage.LeaversItemHeld)
			r.Discarded += held
			heirs := []*Account{to}
			// No simulation run has more than ten administrators.
			if to == nil {
				heirs = m.notifiedAdministrators()
			}
			m.expectHoldNotice(valueIf(held > 0, heirs), p.Account, coverage.LeaversHoldAnnounced)
		}
	}
	return r
}

// transferWebhook gives an offboarded user's webhook to their successor, who may be nil. The user knows its URL, so it
// is paused unless keep is set. The successor is notified only about the first few webhooks, and this is the nth.
func (m *Model) transferWebhook(p *Integration, to *Account, keep bool, nth int) {
	if to != nil {
		m.observer.RecordMark(coverage.HookHandedOver)
		p.owner.set(m.stamp.Index, to)
	}
	if keep {
		m.endSuspensionPause(p)
		return
	}
	m.pause(p, chat.PausedByDeparture)
	if to != nil && !m.usesStopList() && nth <= m.sizes.NamedPrograms {
		command := valueIf(p.Room.readableBy(to, Now), p.Account.Name+" --new-url")
		m.expectNoticeAbout([]*Account{to}, p.Account, "the webhook "+p.Account.Name, command)
	}
}

func (m *Model) takeOverWebhook(by *Account, c chat.TakeHook) chat.Result {
	p := firstMatch(m.Hooks(Now), func(p *Integration) bool { return p.Account.UID == c.ID })
	renews := c.Hash != chat.InviteHash{}
	switch {
	case p == nil || !m.managesHook(by, p, Now):
		return errorResult(chat.NoSuchHook)
	case by.Guest(), renews && p.Room.Private && p.Room.Member(by, Now) == nil:
		return errorResult(chat.NotAllowed)
	case cmp.Or(m.TokenOwner(c.Hash, Now), p) != p:
		return errorResult(chat.BadToken)
	case p.TokenIssuer() != by && m.atHookLimit(by):
		return tooManyHooks("own-hooks=", m.sizes.OwnHooks)
	case renews:
		m.setToken(p, c.Hash)
	}
	m.applyStops()
	p.owner.set(m.stamp.Index, by)
	p.paused.set(m.stamp.Index, 0)
	m.expected.auditPrefix = valueIf(!p.Room.ownedBy(by, Now), "took over the webhook "+p.Account.Name)
	return chat.Result{UID: c.ID, Conversation: p.Room.ID}
}

// suspendedRecipients returns the names of the suspended recipients, which are reported to the sender. It is empty for a room.
func (m *Model) suspendedRecipients(v *Conversation) string {
	if !v.IsDirect() && !v.IsGroup() {
		return ""
	}
	return strings.Join(m.sortedNames(func(a *Account) bool { return a.Suspended && v.Member(a, Now) != nil }), ",")
}

// expectedBelongings returns the expected response to ListBelongings. It omits everything that depends on the time of
// the response: invites, reset links, and all device fields except the ID. It also omits the suggested successor.
func (m *Model) expectedBelongings(by *Account, q replica.ListBelongings, pos uint64) response {
	bearers := filter(m.accountsEverNamed(q.Name), func(a *Account) bool { return a.since <= pos })
	admin := by.admin.at(pos)
	if code := cmp.Or(
		valueIf(!admin && m.AccountNamed(q.Name, pos) != by, chat.NotAdmin), valueIf(len(bearers) == 0, chat.NoSuchUser),
	); code != chat.OK {
		return response{code: code}
	}
	a := bearers[len(bearers)-1]
	admins := filter(m.accounts, func(o *Account) bool {
		removed := o != a && m.isLinked(o, pos) && o.ssoIdentity.at(pos).removed
		mayAct := !o.suspended.at(pos) && !m.Unclaimed(o, pos) && !removed
		return o.admin.at(pos) && !o.IsIntegration() && mayAct
	})
	b := &chat.Belongings{UID: a.UID, Name: a.Name, Admin: a.admin.at(pos),
		LastAdmin: len(admins) == 1 && admins[0] == a,
		Suspended: a.suspended.at(pos), Deleted: !a.has(pos)}
	for _, v := range filter(m.conversations, func(v *Conversation) bool {
		return v.Active(pos) && v.Member(a, pos) != nil
	}) {
		b.Groups += valueIf(v.IsGroup(), 1)
		if v.ownedBy(a, pos) {
			b.Rooms = append(b.Rooms, m.roomOverview(v, a, pos))
			switch to := m.AccountNamed(q.To, pos); {
			case len(b.Rooms) > m.sizes.ListedBelongings:
			case !admin, to == nil, v.privateAt(pos) && to != by && v.Member(by, pos) == nil:
			case v.Member(to, pos) != nil:
				b.WithTo = append(b.WithTo, v.name.at(pos))
			default:
				b.WithoutTo = append(b.WithoutTo, v.name.at(pos))
			}
		}
	}
	for _, p := range m.tokensHeldBy(a, pos) {
		if p.Room == nil {
			b.Bots = append(b.Bots, p.Account.Name)
			b.PausedBots = append(b.PausedBots, valueIf(p.pausedAt(pos) != 0, []string{p.Account.Name})...)
		} else if m.managesHook(by, p, pos) {
			b.Hooks = append(b.Hooks, m.webhookInfo(p, pos))
		}
	}
	for _, p := range valueIf(admin, m.tokensHeldBy(nil, pos)) {
		b.OtherBots = append(b.OtherBots, p.Account.Name)
	}
	for _, d := range m.signedInDevices(a, pos) {
		b.Devices = append(b.Devices, chat.Device{ID: d.ID})
	}
	b.Reports = count(m.reports, func(r *moderationReport) bool {
		isShown := admin && r.has(pos) && !r.isAbout(by)
		return isShown && (r.by == a || r.message.Author == a.UID)
	})
	b.UserGroups = m.userGroupsOf(a, by, pos)
	for _, g := range valueIf(admin, m.UserGroups(pos)) {
		if s := g.state.at(pos); len(s.members) == 1 && s.members[0] == a {
			b.EmptiedGroups = append(b.EmptiedGroups, s.name)
		}
	}
	b.Reminders = m.roomRemindersOf(a, by, pos)
	for _, p := range valueIf(admin, m.integrations) {
		n := count(m.itemsOf(p.Account, pos), func(it *ScheduledItem) bool {
			return it.At(pos).Due != 0 && it.Kind != chat.StatusExpiry
		})
		if n > 0 && p.owner.at(pos) == a && p.Account != a {
			b.BotItems = append(b.BotItems, chat.BotItems{Bot: p.Account.Name, Items: uint64(n)})
		}
	}
	m.addRevocable(b, a, by, pos)
	m.truncateBelongings(b)
	return response{belongings: b}
}

func (m *Model) truncateBelongings(b *chat.Belongings) {
	most := m.sizes.ListedBelongings
	b.More = slices.Contains([]bool{truncate(&b.Rooms, most), truncate(&b.Bots, most), truncate(&b.PausedBots, most),
		truncate(&b.Hooks, most), truncate(&b.OtherBots, most), truncate(&b.UserGroups, most),
		truncate(&b.EmptiedGroups, most), truncate(&b.Reminders, most), truncate(&b.BotItems, most),
		truncate(&b.MemberOf, most)}, true)
}

// addRevocable adds what a revocation or a change of role would affect, as by sees it.
func (m *Model) addRevocable(b *chat.Belongings, a, by *Account, pos uint64) {
	for _, it := range m.itemsOf(a, pos) {
		t := it.At(pos)
		b.Scheduled += valueIf[uint64](t.Due != 0 && it.Kind != chat.StatusExpiry, 1)
		b.HeldItems += valueIf[uint64](t.State == chat.Held && t.label == "review", 1)
	}
	b.Passkeys = valueIf(a.has(pos), len(a.factorsAt(pos).Passkeys))
	b.Address = a.confirmedNonSSOAddress(pos)
	b.AddressDevice = a.addressConfirmedBy(pos, m.level.at(pos))
	for _, v := range filter(m.rooms, func(v *Conversation) bool {
		return v.Active(pos) && !v.IsGroup() && v.Member(a, pos) != nil
	}) {
		if !v.privateAt(pos) || v.Member(by, pos) != nil {
			b.MemberOf = append(b.MemberOf, v.name.at(pos))
		} else {
			b.OtherRooms++
		}
	}
}

func belongingsDifference(got, want *chat.Belongings) *difference {
	is := *got
	is.Invites = nil
	is.SharedInvites = nil
	is.Successor = ""
	is.AtRisk = nil
	is.ResetLinks = 0
	is.Devices = nil
	for _, d := range got.Devices {
		is.Devices = append(is.Devices, chat.Device{ID: d.ID})
	}
	return contentsDiffer(&is, want)
}
