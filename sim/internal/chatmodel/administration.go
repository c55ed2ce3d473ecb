package chatmodel

import (
	"bytes"
	"cmp"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/coverage"
)

// This file models signing out devices, reset links and administrators' lists, as specified in
// docs/reference/administration.md and docs/operating/security.md.

// resetLink is an account's password reset link. The zero value means no link.
type resetLink struct {
	hash    chat.InviteHash
	by      *Account // the creator; nil for an operator
	expires int64    // cluster time
}

func (m *Model) createReset(by *Account, c chat.CreateReset) chat.Result {
	r := m.validateResetLink(by, c, 30*day)
	switch a := m.Account(r.UID); {
	case r.Code != chat.OK:
	case m.isLinked(a, Now):
		return errorResult(chat.CompanySignIn)
	default:
		a.resetLink.set(m.stamp.Index, resetLink{c.Hash, by, m.stamp.Time + c.LifeNs})
	}
	return r
}

// validateResetLink validates the creation of a reset link or rescue link, and returns the command's result.
func (m *Model) validateResetLink(by *Account, c chat.CreateReset, longest int64) chat.Result {
	r := m.manageUser(by, c.Name, func(*Account) {})
	switch a := m.Account(r.UID); {
	case r.Code != chat.OK:
	case !m.settings.passwords:
		return errorResult(chat.NoPasswords)
	case a.IsIntegration():
		return errorResult(chat.IsBot)
	case c.Hash == chat.InviteHash{}, c.LifeNs < 1, c.LifeNs > longest, c.LifeNs > 7*day && !m.Unclaimed(a, Now):
		return errorResult(chat.BadReset)
	case a.Suspended:
		return errorResult(chat.Suspended)
	default:
		r.Recreated = a.previousHolderDeletedOn
	}
	return r
}

func (m *Model) useReset(e *Entry, d *Device, c chat.UseReset) chat.Result {
	a := m.AccountNamed(c.Name, Now)
	switch {
	case a == nil || !m.hasReset(a, e.Evidence.Invite):
		m.observer.RecordMark(coverage.ResetLinkRefused)
		return errorResult(chat.NoSuchReset)
	case d != nil:
		return errorResult(chat.DeviceInUse)
	}
	if r := m.validateSignIn(e, a); r.Code != chat.OK {
		return r
	}
	m.observer.RecordMark(coverage.ResetLinkUsed)
	m.markIf(m.Unclaimed(a, Now), coverage.AccountClaimed)
	if m.hasEmailedReset(a, e.Evidence.Invite) {
		m.recordAddressDevice(a)
	} else {
		m.notifyOldAddress(a)
		m.removeEmail(a)
	}
	m.recordPasswordChange(a)
	m.endAllDevices(a, "a password reset")
	m.revokePasskeys(a, 0)
	return m.admitDevice(e, nil, a, chat.Login{Label: c.Label})
}

// revokeResetLinks revokes the reset links that an account created. If own is set, it also revokes the link for that account.
func (m *Model) revokeResetLinks(of *Account, own bool) {
	for _, a := range m.accounts {
		if a.resetLink.now().by == of || (own && a == of) {
			a.resetLink.set(m.stamp.Index, resetLink{})
		}
	}
}

// targetAccount returns the named account if the caller may list or sign out its devices at a log position. by is nil
// for an operator.
func (m *Model) targetAccount(name string, by *Account, pos uint64) (*Account, chat.Code) {
	switch a := m.AccountNamed(name, pos); {
	case by != nil && (name == "" || a == by):
		return by, chat.OK
	case by != nil && !by.admin.at(pos):
		return nil, chat.NotAdmin
	default:
		return a, valueIf(a == nil, chat.NoSuchUser)
	}
}

func (m *Model) endDevices(by *Account, from *Device, c chat.EndDevices) chat.Result {
	a, code := m.targetAccount(c.Name, by, Now)
	ender := "an operator"
	switch {
	case code != chat.OK:
		return errorResult(code)
	case from == nil:
	case !c.All && c.Device == from.ID:
		return errorResult(chat.Yourself)
	case a != by:
		ender = "the administrator " + by.Name
	case from.login.now().label == "":
		ender = "another of your devices"
	default:
		ender = `your device "` + from.login.now().label + `"`
	}
	r := chat.Result{UID: a.UID}
	for _, d := range a.Devices {
		if d != from && (c.All || d.ID == c.Device) {
			m.observer.RecordMark(coverage.DeviceEnded)
			r.Discarded += valueIf(!d.fenced.now(), uint64(1))
			m.endDevice(d, ender)
		}
	}
	if c.All || len(m.expected.closedDevices) > 0 {
		for _, stop := range m.expected.pendingStops {
			if d := m.Device(stop.Device); stop.Kind == chat.DeviceCredential && d != nil {
				r.Discarded += valueIf(!d.fenced.now(), uint64(1))
				m.endDevice(d, ender)
			}
		}
		a.revokeTemporaryCredentials()
		m.revoke(a, c.Keep)
	}
	return r
}

func (m *Model) endAllDevices(a *Account, by string) {
	for _, d := range a.Devices {
		m.endDevice(d, by)
	}
}

// endDevice closes a device, and tells its feed who closed it.
func (m *Model) endDevice(d *Device, by string) {
	m.endFeed(d, chat.DeviceClosed, by)
	// Mark the device as fenced, so that closeDevice doesn't end its event feed a second time.
	d.fenced.set(m.stamp.Index, true)
	m.closeDevice(d, chat.DeviceClosed)
}

func (m *Model) manageRoom(c chat.ManageRoom) chat.Result {
	v := valueIf(c.Room != 0, m.findRoom(chat.Where{ID: c.Room}, Now))
	user := m.AccountNamed(c.Owner, Now)
	appoints := c.Owner != ""
	mayReclaim := v != nil && appoints && m.mayReclaim(v)
	switch {
	case mayReclaim && len(v.Members) == 0:
		return m.reclaimRoom(v, user)
	case mayReclaim && v.ownedBy(user, Now):
	case v == nil || v.IsGroup() || (appoints && v.archived.now()):
		return errorResult(chat.NoSuchRoom)
	case appoints && user == nil:
		return errorResult(chat.NoSuchUser)
	case appoints && v.Member(user, Now) == nil:
		return errorResult(chat.NotMember)
	case v.archived.now(), appoints && v.Member(user, Now).Owner():
	case len(m.roomOwners(v, Now)) > 0:
		return errorResult(chat.NotAllowed)
	case appoints:
		m.setOwner(v.Member(user, Now), true)
	default:
		m.archive(v)
	}
	return chat.Result{}
}

// mayReclaim reports whether an operator may give the room an owner after its last member has left.
func (m *Model) mayReclaim(v *Conversation) bool {
	isOrdinary := !v.IsGroup() && !v.Importing(Now) && v.key.now() != warningRoom
	return v.Private && isOrdinary
}

// reclaimRoom makes a user the owner of an emptied private room, with all its history. owner may be nil.
func (m *Model) reclaimRoom(v *Conversation, owner *Account) chat.Result {
	if owner == nil {
		return errorResult(chat.NoSuchUser)
	}
	m.observer.RecordMark(coverage.EmptyRoomReclaimed)
	if notice, _ := m.unarchive(v); notice != "" {
		v.configuredAt = m.stamp.Index
	}
	m.addMember(v, owner, nil)
	member := v.Member(owner, Now)
	member.owner.set(m.stamp.Index, true)
	member.firstReadableSeq = 1
	return chat.Result{}
}

// signedInDevices returns the account's unfenced devices at a log position, most recent login first.
func (m *Model) signedInDevices(a *Account, pos uint64) []*Device {
	list := filter(a.allDevices, func(d *Device) bool { return d.has(pos) && !d.fenced.at(pos) })
	slices.SortFunc(list, func(x, y *Device) int {
		return cmp.Or(cmp.Compare(y.login.at(pos).date, x.login.at(pos).date), bytes.Compare(x.ID[:], y.ID[:]))
	})
	return list
}

// validateListQuery returns the error for a device or administrator list query, or chat.OK.
func (m *Model) validateListQuery(d *Device, query replica.Query, pos uint64) chat.Code {
	if q, ok := query.(replica.ListDevices); ok {
		_, code := m.targetAccount(q.Name, d.Account, pos)
		return code
	}
	return valueIf(!d.Account.admin.at(pos), chat.NotAdmin)
}

// devicesDifference compares a device list. It ignores idle times and presence, because the model keeps no history of
// them.
func (m *Model) devicesDifference(
	from *Device, q replica.ListDevices, got *replica.DeviceList, pos uint64,
) *difference {
	m.observer.RecordMark(coverage.DevicesListed)
	a, _ := m.targetAccount(q.Name, from.Account, pos)
	var want []chat.Device
	for i, d := range m.signedInDevices(a, pos) {
		want = append(want, chat.Device{ID: d.ID, Label: d.login.at(pos).label, Since: d.login.at(pos).date,
			Current: d == from})
		if i < len(got.Devices) {
			want[i].IdleNs = got.Devices[i].IdleNs
			want[i].Online = got.Devices[i].Online
		}
	}
	return cmp.Or(valueDifference(got.Name, a.Name, formatFields).inField("Name"),
		listsDiffer(got.Devices, want, formatFields))
}

func (m *Model) accountsDifference(q replica.ListAccounts, got *replica.AccountList, pos uint64) *difference {
	var want []chat.Account
	names := m.sortedNames(func(a *Account) bool { return a.has(pos) && a.lowerName >= lowerASCII(q.From) })
	next := ""
	if most := m.sizes.ListedItems; len(names) > most {
		next = names[most]
		names = names[:most]
	}
	for _, name := range names {
		a := m.AccountNamed(name, pos)
		want = append(want, chat.Account{Name: name, UID: a.UID, Admin: a.admin.at(pos),
			Devices: len(m.signedInDevices(a, pos)), Recreated: a.previousHolderDeletedOn,
			Guest: a.guest.at(pos), Online: a.online.at(pos), Bot: a.IsIntegration(),
			HasToken:  a.integration.hasToken(pos),
			Unclaimed: m.Unclaimed(a, pos), Email: a.Email(pos).Address,
			Suspended: a.suspended.at(pos), TokenHolder: a.tokenHolder(pos), Paused: a.integration.pausedAt(pos)})
		m.addSignInDetails(&want[len(want)-1], a, pos)
		m.addBotDetails(&want[len(want)-1], a.integration, pos)
		for _, f := range m.files {
			want[len(want)-1].FileBytes += valueIf(f.has(pos) && f.ownerAt(pos) == a, f.file.Size)
		}
	}
	return cmp.Or(listsDiffer(got.Accounts, want, formatFields),
		valueDifference(got.Next, next, formatFields).inField("Next"))
}

func (m *Model) roomsDifference(q replica.ListAllRooms, got *replica.RoomList, pos uint64) *difference {
	var want []chat.RoomOverview
	for _, v := range filter(m.conversations, func(v *Conversation) bool {
		return v.ID > q.After && v.isRoom(pos) && !v.Deleted(pos)
	}) {
		want = append(want, m.roomOverview(v, nil, pos))
	}
	more := truncate(&want, m.sizes.ListedItems)
	same := func(x, y chat.RoomOverview) bool { return formatFields(&x) == formatFields(&y) }
	return cmp.Or(listsDifferBy(same, got.Rooms, want, formatFields), valueDifference(got.More, more, describeMore))
}

// roomOverview returns a room's summary for administrators. Its list of owners omits the account but, which may be nil.
func (m *Model) roomOverview(v *Conversation, but *Account, pos uint64) chat.RoomOverview {
	r := chat.RoomOverview{ID: v.ID, Name: v.name.at(pos), Members: count(m.accounts, func(a *Account) bool {
		return v.Member(a, pos) != nil
	}),
		Private: v.privateAt(pos) || v.IsDirect(), Archived: !v.Active(pos), RetentionSec: v.retention.at(pos),
		Importing: v.Importing(pos)}
	for _, a := range m.roomOwners(v, pos) {
		if a != but && len(r.Owners) < m.sizes.ShownOwners {
			r.Owners = append(r.Owners, a.Name)
		}
	}
	return r
}
