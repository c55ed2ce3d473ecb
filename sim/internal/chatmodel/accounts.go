package chatmodel

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// Account is an existing or deleted account.
type Account struct {
	UID       chat.UID
	Name      string
	Suspended bool
	Devices   []*Device // open devices, sorted by ID

	logRange
	lowerName      string // the name in lower case
	admin          versioned[bool]
	guest          versioned[bool]
	online         versioned[bool]
	inviter        versioned[*Account] // of a guest
	profile        versioned[profile]
	notifySettings versioned[chat.NotifySettings]
	preferences    versioned[*[]chat.Choice]
	sidebar        versioned[*[]chat.Section]
	// alerts holds the account's push notification alerts, oldest first, including those that have ended.
	alerts   []*Alert
	mentions []*mentionListItem // the account's mentions list

	// hasSharedMentionRows is set if a message ever mentioned this account among so many others that the mentions share
	// one database row (see Conversation.sharedMentionAccounts).
	hasSharedMentionRows bool
	resetLink            versioned[resetLink]
	allDevices           []*Device
	blocks               []*blockRelation
	passwordSetAt        uint64 // index of the entry that set the password
	epoch                uint64
	erasedAt             uint64 // index of the entry that erased the account's messages
	deletedOn            int64  // date of deletion
	// previousHolderDeletedOn is the date on which the previous account with this name was deleted, or 0 if there was
	// none.
	previousHolderDeletedOn int64
	nameReleased            bool // an administrator has allowed a new account to take this deleted account's name

	feed
	directConversations []*Conversation // direct conversations, sorted by ID
	rooms               []*Membership   // current memberships, sorted by room ID

	// suspended is the history of the Suspended field by log position. It is false once the account is deleted.
	suspended versioned[bool]
	// ownershipSuspended is set while the account is suspended, from feature level Upkeep on. It then doesn't count as
	// a room owner.
	ownershipSuspended versioned[bool]

	dailyUsage, hookUsage dailyBytes
	uploads               versioned[dailyBytes] // daily upload usage as a guest
	integration           *Integration          // nil unless this is a bot, webhook or imported integration
	// isUnclaimedImport is true for an imported account whose user has not set a password yet.
	isUnclaimedImport versioned[bool]

	// noPassword is true for an account that its user has claimed, but that has no password.
	noPassword     versioned[bool]
	ssoIdentity    versioned[ssoLink]
	tokens         []*refreshToken // oldest first
	ssoUnconfirmed versioned[bool]
	// An SSO sign-in with this email address claims the account.
	claimAddress string
	factors      versioned[*Factors] // nil without 2FA
	// temporaryCredentials holds the account's temporary sign-in secrets, such as a single-use password, indexed by
	// authentication method.
	temporaryCredentials [chat.BySinglePassword + 1]temporaryCredential

	bannedEmails []string // addresses barred from SSO when the user was offboarded

	mail accountEmailState
}

// Exists reports whether the account has not been deleted.
func (a *Account) Exists() bool { return a.until == 0 }

// Admin reports whether the account is an administrator.
func (a *Account) Admin() bool { return a.admin.now() }

// displayedName returns the name that other users see at a log position.
func (a *Account) displayedName(pos uint64) string {
	if a.IsIntegration() && a.isAuthorOnly() {
		return a.Name + " (bot)"
	}
	if a.until != 0 && a.until <= pos {
		return a.Name + " (deleted)"
	}
	return a.Name
}

// Accounts returns all accounts, including deleted ones, sorted by UID.
func (m *Model) Accounts() []*Account { return m.accounts }

// Account returns the account with a UID, or nil.
func (m *Model) Account(uid chat.UID) *Account {
	if i, found := slices.BinarySearchFunc(m.accounts, uid, func(a *Account, uid chat.UID) int {
		return cmp.Compare(a.UID, uid)
	}); found {
		return m.accounts[i]
	}
	return nil
}

// AccountNamed returns the account that has a name at a log position, or nil.
func (m *Model) AccountNamed(name string, pos uint64) *Account {
	key := lowerASCII(name)
	return firstMatch(m.accounts, func(a *Account) bool { return a.has(pos) && a.lowerName == key })
}

// accountsEverNamed returns the accounts that have or had a name, except for author-only accounts.
func (m *Model) accountsEverNamed(name string) []*Account {
	key := lowerASCII(name)
	return filter(m.accounts, func(a *Account) bool { return a.lowerName == key && !a.isAuthorOnly() })
}

// Lower is an ASCII-only strings.ToLower, which needs no Unicode tables.
func Lower(text string) string { return lowerASCII(text) }

func lowerASCII(name string) string {
	return strings.Map(func(r rune) rune {
		if 'A' <= r && r <= 'Z' {
			return r - 'A' + 'a'
		}
		return r
	}, name)
}

const (
	alphanumeric = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
	punctuation  = "._-"
)

func isValidName(name string) bool { return isValidNameUpTo(32, name) }

func isValidNameUpTo(most int, name string) bool {
	if len(name) < 1 || len(name) > most {
		return false
	}
	isWellFormed := strings.Trim(name, alphanumeric+punctuation) == "" && strings.Contains(alphanumeric, name[:1])
	return isWellFormed && lowerASCII(name) != "parley" && lowerASCII(name) != "system"
}

func (m *Model) signup(e *Entry, d *Device, c chat.Signup) chat.Result {
	invited := e.Evidence.Invite != chat.InviteHash{}
	v := m.findValidInvite(e.Evidence.Invite)
	switch {
	case m.settings.registration == "closed":
		return errorResult(chat.RegistrationClosed)
	case m.settings.registration == "invite" && !invited:
		return errorResult(chat.InviteNeeded)
	case invited && v == nil:
		m.observer.RecordMark(coverage.InviteRefused)
		return errorResult(chat.NoSuchInvite)
	case d != nil:
		return errorResult(chat.DeviceInUse)
	}
	if r := m.validateNewName(c.Name, invited); r.Code != chat.OK {
		return r
	}
	if r := m.validateSignIn(e, &Account{guest: versioned[bool]{{0, invited && v.guest}}}); r.Code != chat.OK {
		return errorResult(cmp.Or(valueIf(r.Code == chat.LinkNeeded, chat.CompanySignIn), r.Code))
	}
	a := m.addAccount(c.Name)
	m.openDevice(a, e.Device, c.Label)
	m.recordSignIn(e, m.Device(e.Device))
	if invited {
		m.observer.RecordMark(coverage.InviteUsed)
		v.uses.set(m.stamp.Index, v.uses.now()-1)
		a.admin.set(m.stamp.Index, m.consumeAdminUse(v))
		a.guest.set(m.stamp.Index, v.guest)
		if v.guest {
			m.observer.RecordMark(coverage.GuestSignedUp)
		}
	}
	m.joinDefaultRooms(a)
	m.joinInviteRooms(v, a)
	return chat.Result{UID: a.UID, Recreated: a.previousHolderDeletedOn}
}

func (m *Model) addAccount(name string) *Account {
	a := &Account{UID: chat.UID(m.stamp.Index), Name: name, lowerName: lowerASCII(name),
		logRange:      logRange{since: m.stamp.Index},
		passwordSetAt: m.stamp.Index, epoch: 1}
	for _, earlier := range m.accountsEverNamed(name) {
		a.previousHolderDeletedOn = earlier.deletedOn
	}
	m.accounts = append(m.accounts, a)
	return a
}

// passwordChanged reports whether the account's password has changed since the leader checked it.
func (m *Model) passwordChanged(e *Entry, a *Account) bool {
	return m.settings.passwords && e.Evidence.Version != a.passwordSetAt
}

func (m *Model) passwd(e *Entry, d *Device, c chat.Passwd) chat.Result {
	if d.Account.IsIntegration() {
		return errorResult(chat.IsBot)
	}
	if code := cmp.Or(valueIf(m.isLinked(d.Account, Now), chat.CompanySignIn), m.validateReauth(e, d)); code != chat.OK {
		return errorResult(code)
	}
	d.Account.requireReauthentication(d)
	if m.usesStopList() { // keep the links that only this device knows
		m.setCredential(d.Account, true)
		d.Account.resetLink.set(m.stamp.Index, resetLink{})
	} else {
		m.recordPasswordChange(d.Account)
	}
	if c.CloseOthers {
		m.closeDevices(d.Account, d, chat.DeviceClosed)
	}
	m.revokePassword(d.Account, c.Keep)
	return chat.Result{}
}

func (m *Model) recordPasswordChange(a *Account) {
	m.setCredential(a, true)
	m.revokeResetLinks(a, true)
	m.endInvitesOf(a)
}

// manageUser runs an administrator's or operator's command on another account. by is nil for an operator.
func (m *Model) manageUser(by *Account, name string, do func(*Account)) chat.Result {
	a := m.AccountNamed(name, Now)
	switch {
	case a == nil:
		return errorResult(chat.NoSuchUser)
	case a == by:
		return errorResult(chat.Yourself)
	}
	do(a)
	return chat.Result{UID: a.UID}
}

func (m *Model) setRole(a *Account, admin, guest bool) {
	wasGuest := a.guest.now()
	a.guest.set(m.stamp.Index, guest)
	if wasGuest && m.mustLink(a, Now) && m.settings.sessionMax == 0 {
		m.resetSessionAges(func(other *Account) bool { return other == a })
	}
	a.admin.set(m.stamp.Index, admin)
	if !admin {
		m.endInvitesOf(a)
		m.revokeResetLinks(a, false)
	}
}

func (m *Model) suspend(a *Account) {
	a.Suspended = true
	clear(a.temporaryCredentials[:])
	m.dropToken(a, false)
	m.cancelEmailedLinks(a)
	m.revokeResetLinks(a, true)
	m.endInvitesOf(a)
	m.closeDevices(a, nil, chat.DeviceClosed)
}

func (m *Model) resetPassword(a *Account) {
	m.notifyOldAddress(a)
	m.removeEmail(a)
	m.recordPasswordChange(a)
	m.closeDevices(a, nil, chat.DeviceClosed)
}

// deleteUser is idempotent, and leaves a newer account with the same name untouched.
func (m *Model) deleteUser(c chat.DeleteUser) chat.Result {
	a := m.AccountNamed(c.Name, Now)
	if a == nil || a.UID != c.UID {
		if firstMatch(m.accountsEverNamed(c.Name), func(a *Account) bool { return !a.Exists() }) == nil {
			return errorResult(chat.NoSuchUser)
		}
		return chat.Result{}
	}
	m.observer.RecordMark(coverage.DeletedByOperator)
	m.stamp.Date = c.Date
	m.endSharedInvites(a)
	r := m.deleteAccount(a)
	r.UID = a.UID
	return r
}

func (m *Model) deleteAccount(a *Account) chat.Result {
	m.setRole(a, false, false)
	m.closeDevices(a, nil, chat.AccountDeleted)
	m.setToken(a.integration, chat.InviteHash{})
	m.endHooks(func(p *Integration) bool { return p.TokenIssuer() == a && a.Suspended })
	m.stopIntegrationsOf(a)
	m.leaveUserGroups(a)
	a.until = m.stamp.Index
	a.deletedOn = m.stamp.Date
	for _, v := range a.directConversations {
		if partner, delivered := v.Partner(a), v.Member(a, Now).delivered; partner.Exists() && delivered < v.Last() {
			m.addEvent(partner, v, chat.UndeliverableEvent, delivered+1, v.Last())
		}
	}
	for _, member := range slices.Clone(a.rooms) {
		m.endMembership(member)
	}
	m.archiveExcessRooms(a)
	m.endItemsOf(a)
	m.removeFiles(func(f *File) bool { return f.Owner == a && f.Message == nil && !f.emoji })
	return chat.Result{Discarded: a.Waiting()}
}

// A blockRelation records that an account blocks another. It also ends when either account is deleted.
type blockRelation struct {
	logRange
	other *Account
}

func (a *Account) blockOf(other *Account, pos uint64) *blockRelation {
	return firstMatch(a.blocks, func(b *blockRelation) bool {
		return b.other == other && b.has(pos) && other.has(pos) && a.has(pos)
	})
}

// Blocks reports whether the account blocks another at a log position.
func (a *Account) Blocks(other *Account, pos uint64) bool { return a.blockOf(other, pos) != nil }

func (m *Model) block(by *Account, c chat.Block) chat.Result {
	other := m.findVisible(by, c.Name, Now)
	switch {
	case other == nil:
		return errorResult(chat.NoSuchUser)
	case other == by:
		return errorResult(chat.Yourself)
	case by.Blocks(other, Now):
	case m.settings.limitReached("max-blocked", m.LimitUsage("max-blocked", by, nil, nil)):
		return errorResult(chat.TooManyBlocked)
	default:
		by.blocks = append(by.blocks, &blockRelation{logRange{since: m.stamp.Index}, other})
	}
	return chat.Result{UID: other.UID}
}

func (m *Model) unblock(by *Account, c chat.Unblock) chat.Result {
	other := m.AccountNamed(c.Name, Now)
	switch {
	case other == nil, !by.Blocks(other, Now) && !m.canSee(by, other, Now):
		return errorResult(chat.NoSuchUser)
	case !by.Blocks(other, Now):
		return errorResult(chat.NotBlocked)
	}
	by.blockOf(other, Now).until = m.stamp.Index
	return chat.Result{UID: other.UID}
}

// invite is an invitation code with which users can sign up.
type invite struct {
	hash    chat.InviteHash
	creator *Account // the creator; nil for an operator
	admin   bool
	guest   bool
	rooms   []*Conversation   // oldest first
	expires int64             // cluster time
	uses    versioned[uint64] // remaining uses; 0 once revoked
	// isPersonal is set if the invite is known to be meant for one person, so that nobody else has its code.
	isPersonal bool
	// roomsRemovedAt has the log position at which each room was taken out of the invite.
	roomsRemovedAt map[*Conversation]uint64

	// isUnusedFoundingInvite is set on the invite that a new cluster starts with, until that invite has created an
	// account.
	isUnusedFoundingInvite versioned[bool]
}

// AddFoundingInvite adds the invite of chat.GenesisWithInvite. Call it before the first entry.
func (m *Model) AddFoundingInvite(hash chat.InviteHash) {
	v := &invite{hash: hash, expires: 7 * day}
	v.uses.set(0, 10)
	v.isUnusedFoundingInvite.set(0, true)
	m.invites = append(m.invites, v)
}

// adminUses returns how many of an invite's next uses create an administrator, at a log position and feature level.
func (m *Model) adminUses(v *invite, pos uint64) uint64 {
	if !v.isUnusedFoundingInvite.at(pos) {
		return valueIf(v.admin, v.uses.at(pos))
	}
	canSignIn := func(a *Account) bool {
		factors := a.factors.at(pos)
		return m.isLinked(a, pos) || !a.noPassword.at(pos) || (factors != nil && len(factors.Passkeys) > 0)
	}
	return valueIf[uint64](len(filter(m.administrators(pos), canSignIn)) == 0, 1)
}

// consumeAdminUse reports whether the account that the entry creates with an invite is an administrator.
func (m *Model) consumeAdminUse(v *invite) bool {
	isAdmin := m.adminUses(v, m.stamp.Index-1) > 0
	v.isUnusedFoundingInvite.set(m.stamp.Index, false)
	return isAdmin
}

// administrators returns the users who can sign in as an administrator at a log position.
func (m *Model) administrators(pos uint64) []*Account {
	return filter(m.accounts, func(a *Account) bool {
		isRemoved := m.isLinked(a, pos) && a.ssoIdentity.at(pos).removed
		mayAct := a.has(pos) && !a.suspended.at(pos) && !m.Unclaimed(a, pos) && !isRemoved
		return mayAct && a.admin.at(pos) && !a.IsIntegration()
	})
}

func (v *invite) isValidAt(pos uint64, time int64) bool {
	return v.uses.at(pos) > 0 && time < v.expires
}

// RecentInvite returns the hash of one of the two newest invites, or false if there are none. upTo returns a random
// number below n.
func (m *Model) RecentInvite(upTo func(n int) int) (chat.InviteHash, bool) {
	if len(m.invites) == 0 {
		return chat.InviteHash{}, false
	}
	return m.invites[len(m.invites)-1-upTo(min(2, len(m.invites)))].hash, true
}

func (m *Model) findValidInvite(hash chat.InviteHash) *invite {
	return firstMatch(m.invites, func(v *invite) bool { return v.hash == hash && v.isValidAt(Now, m.stamp.Time) })
}

func (m *Model) createInvite(by *Account, c chat.CreateInvite) chat.Result {
	same := m.findValidInvite(c.Hash)
	own := count(m.invites, func(v *invite) bool { return v.creator == by && v.isValidAt(Now, m.stamp.Time) })
	switch {
	case m.settings.registration == "closed":
		return errorResult(chat.RegistrationClosed)
	case c.Hash == chat.InviteHash{}, c.Uses < 1, c.Uses > 10_000, c.LifeNs < 1, c.LifeNs > 365*day, c.Admin && c.Guest,
		same != nil && same.creator != by:
		return errorResult(chat.BadInvite)
	case same != nil:
	case by != nil && m.settings.limitReached("max-invites", own):
		return errorResult(chat.TooManyOwnInvites)
	case count(m.invites, func(v *invite) bool { return v.isValidAt(Now, m.stamp.Time) }) >= m.sizes.Invites:
		return errorResult(chat.TooManyInvites)
	default:
		rooms, refused := m.resolveInviteRooms(by, c.Rooms)
		if refused.Code != chat.OK {
			return refused
		}
		v := &invite{hash: c.Hash, creator: by, admin: c.Admin, guest: c.Guest, expires: m.stamp.Time + c.LifeNs,
			isPersonal: c.Uses == 1, rooms: rooms}
		v.uses.set(m.stamp.Index, c.Uses)
		m.invites = append(m.invites, v)
	}
	return chat.Result{}
}

func (m *Model) endInvitesOf(a *Account) {
	m.endInvites(func(v *invite) bool { return v.creator == a })
}

func (m *Model) endInvites(ends func(*invite) bool) {
	for _, v := range filter(m.invites, ends) {
		v.uses.set(m.stamp.Index, 0)
	}
}
