package chatmodel

import (
	"bytes"
	"cmp"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/coverage"
)

// Ending devices, reset links and the lists of administrators, as docs/reference/administration.md and
// docs/operating/security.md have them.

// resetLink is the link of an account. The zero value is none.
type resetLink struct {
	hash    chat.InviteHash
	by      *Account // nil: an operator
	expires int64    // cluster time
}

func (m *Model) createReset(by *Account, c chat.CreateReset) chat.Result {
	r := m.refuseLink(by, c, 30*day)
	switch a := m.Account(r.UID); {
	case r.Code != chat.OK:
	case m.isLinked(a, Now):
		return refusal(chat.CompanySignIn)
	default:
		a.reset.set(m.at.Index, resetLink{c.Hash, by, m.at.Time + c.LifeNs})
	}
	return r
}

// refuseLink is the result of making a reset link or a rescue link.
func (m *Model) refuseLink(by *Account, c chat.CreateReset, longest int64) chat.Result {
	r := m.manage(by, c.Name, func(*Account) {})
	switch a := m.Account(r.UID); {
	case r.Code != chat.OK:
	case !m.settings.passwords:
		return refusal(chat.NoPasswords)
	case a.IsProgram():
		return refusal(chat.IsBot)
	case c.Hash == chat.InviteHash{}, c.LifeNs < 1, c.LifeNs > longest, c.LifeNs > 7*day && !m.Unclaimed(a, Now):
		return refusal(chat.BadReset)
	case a.Suspended:
		return refusal(chat.Suspended)
	default:
		r.Recreated = a.recreated
	}
	return r
}

func (m *Model) useReset(e *Entry, d *Device, c chat.UseReset) chat.Result {
	a := m.Named(c.Name, Now)
	switch {
	case a == nil || !m.hasReset(a, e.Evidence.Invite):
		m.observer.Met(coverage.ResetLinkRefused)
		return refusal(chat.NoSuchReset)
	case d != nil:
		return refusal(chat.DeviceInUse)
	}
	if r := m.refuseEntry(e, a); r.Code != chat.OK {
		return r
	}
	m.observer.Met(coverage.ResetLinkUsed)
	m.metIf(m.Unclaimed(a, Now), coverage.AccountClaimed)
	if !m.hasEmailedReset(a, e.Evidence.Invite) {
		m.tellOldAddress(a)
		m.removeEmail(a)
	}
	m.newPassword(a)
	m.endAllDevices(a, "a password reset")
	return m.enter(e, nil, a, chat.Login{Label: c.Label})
}

// endResets ends the links that an account has made and, with own, the one for itself.
func (m *Model) endResets(of *Account, own bool) {
	for _, a := range m.accounts {
		if a.reset.now().by == of || (own && a == of) {
			a.reset.set(m.at.Index, resetLink{})
		}
	}
}

// devicesOf finds the account whose devices a caller may see or end at a position. The caller is nil for an operator.
func (m *Model) devicesOf(name string, by *Account, pos uint64) (*Account, chat.Code) {
	switch a := m.Named(name, pos); {
	case by != nil && (name == "" || a == by):
		return by, chat.OK
	case by != nil && !by.admin.at(pos):
		return nil, chat.NotAdmin
	default:
		return a, when(a == nil, chat.NoSuchUser)
	}
}

func (m *Model) endDevices(by *Account, from *Device, c chat.EndDevices) chat.Result {
	a, code := m.devicesOf(c.Name, by, Now)
	ender := "an operator"
	switch {
	case code != chat.OK:
		return refusal(code)
	case from == nil:
	case !c.All && c.Device == from.ID:
		return refusal(chat.Yourself)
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
			m.observer.Met(coverage.DeviceEnded)
			r.Discarded += when(!d.fenced.now(), uint64(1))
			m.endDevice(d, ender)
		}
	}
	if c.All || len(m.want.closed) > 0 {
		a.endGrants()
	}
	return r
}

func (m *Model) endAllDevices(a *Account, by string) {
	for _, d := range a.Devices {
		m.endDevice(d, by)
	}
}

// endDevice closes a device, and tells its feed who did that.
func (m *Model) endDevice(d *Device, by string) {
	m.endFeed(d, chat.DeviceClosed, by)
	d.fenced.set(m.at.Index, true) // so that closing it tells nothing more
	m.closeDevice(d, chat.DeviceClosed)
}

func (m *Model) manageRoom(c chat.ManageRoom) chat.Result {
	v := when(c.Room != 0, m.room(chat.Where{ID: c.Room}, Now))
	user := m.Named(c.Owner, Now)
	appoints := c.Owner != ""
	switch {
	case v == nil || v.IsGroup() || (appoints && v.archived.now()):
		return refusal(chat.NoSuchRoom)
	case appoints && user == nil:
		return refusal(chat.NoSuchUser)
	case appoints && v.Member(user, Now) == nil:
		return refusal(chat.NotMember)
	case v.archived.now(), appoints && v.Member(user, Now).Owner():
	case len(m.owners(v, Now)) > 0:
		return refusal(chat.NotAllowed)
	case appoints:
		m.setOwner(v.Member(user, Now), true)
	default:
		m.archive(v)
	}
	return chat.Result{}
}

// loggedIn lists the devices of an account that may read at a position, the newest login first.
func (m *Model) loggedIn(a *Account, pos uint64) []*Device {
	list := filter(a.everOpen, func(d *Device) bool { return d.MayRead(pos) })
	slices.SortFunc(list, func(x, y *Device) int {
		return cmp.Or(cmp.Compare(y.login.at(pos).date, x.login.at(pos).date), bytes.Compare(x.ID[:], y.ID[:]))
	})
	return list
}

// listRefusal says why a device does not get one of these lists.
func (m *Model) listRefusal(d *Device, query replica.Query, pos uint64) chat.Code {
	if q, ok := query.(replica.ListDevices); ok {
		_, code := m.devicesOf(q.Name, d.Account, pos)
		return code
	}
	return when(!d.Account.admin.at(pos), chat.NotAdmin)
}

// devicesDifference leaves out when each device was used: the model keeps no past of that.
func (m *Model) devicesDifference(
	from *Device, q replica.ListDevices, got *replica.DeviceList, pos uint64,
) *difference {
	m.observer.Met(coverage.DevicesListed)
	a, _ := m.devicesOf(q.Name, from.Account, pos)
	var want []chat.Device
	for i, d := range m.loggedIn(a, pos) {
		want = append(want, chat.Device{ID: d.ID, Label: d.login.at(pos).label, Since: d.login.at(pos).date,
			Current: d == from})
		if i < len(got.Devices) {
			want[i].IdleNs = got.Devices[i].IdleNs
			want[i].Online = got.Devices[i].Online
		}
	}
	return cmp.Or(differ(got.Name, a.Name, fields), listsDiffer(got.Devices, want, fields))
}

func (m *Model) accountsDifference(q replica.ListAccounts, got []chat.Account, pos uint64) *difference {
	var want []chat.Account
	for _, name := range m.names(func(a *Account) bool { return a.has(pos) && a.key >= lower(q.From) }) {
		a := m.Named(name, pos)
		want = append(want, chat.Account{Name: name, UID: a.UID, Admin: a.admin.at(pos),
			Devices: len(m.loggedIn(a, pos)), Recreated: a.recreated,
			Guest: a.guest.at(pos), Online: a.online.at(pos), Bot: a.IsProgram(), HasToken: a.program.hasToken(pos),
			Unclaimed: m.Unclaimed(a, pos), Email: a.Email(pos).Address,
			Suspended: a.suspended.at(pos), TokenHolder: a.tokenHolder(pos)})
		m.showSignIn(&want[len(want)-1], a, pos)
		m.showBot(&want[len(want)-1], a.program, pos)
		for _, f := range m.files {
			want[len(want)-1].FileBytes += when(f.has(pos) && f.ownerAt(pos) == a, f.file.Size)
		}
	}
	return listsDiffer(got, want, fields)
}

func (m *Model) roomsDifference(q replica.ListAllRooms, got []chat.RoomOverview, pos uint64) *difference {
	var want []chat.RoomOverview
	for _, v := range filter(m.conversations, func(v *Conversation) bool {
		return v.ID > q.After && v.isRoom(pos) && !v.Deleted(pos)
	}) {
		want = append(want, m.overview(v, nil, pos))
	}
	return listsDifferBy(func(x, y chat.RoomOverview) bool { return fields(&x) == fields(&y) }, got, want, fields)
}

// overview leaves one account out of the owners, unless that is nil.
func (m *Model) overview(v *Conversation, but *Account, pos uint64) chat.RoomOverview {
	r := chat.RoomOverview{ID: v.ID, Name: v.name.at(pos), Members: count(m.accounts, func(a *Account) bool {
		return v.Member(a, pos) != nil
	}),
		Private: v.privateAt(pos) || v.IsDirect(), Archived: !v.Active(pos), RetentionSec: v.retention.at(pos),
		Importing: v.Importing(pos)}
	for _, a := range m.owners(v, pos) {
		if a != but && len(r.Owners) < m.sizes.ShownOwners {
			r.Owners = append(r.Owners, a.Name)
		}
	}
	return r
}
