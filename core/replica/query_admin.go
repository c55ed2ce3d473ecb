package replica

import (
	"time"

	"parley/core/chat"
)

// These queries change nothing, so they are available at every feature level. Only administrators may use them, except
// that any user may list their own devices.
type (
	// ListDevices asks for the devices of an account. An empty Name means the caller's.
	ListDevices struct{ Name string }
	// ListAccounts asks for a page of accounts, sorted by name and starting at From.
	ListAccounts struct{ From string }
	// ListAllRooms asks for a page of all rooms, including private and archived ones, with IDs greater than After.
	ListAllRooms struct{ After chat.ConversationID }
	// ListSettings asks for the cluster's current settings.
	ListSettings struct{}
)

type (
	// DeviceList is the response to ListDevices.
	DeviceList struct {
		Name    string // the account's name, in its stored spelling
		Devices []chat.Device
	}
	// AccountList is the response to ListAccounts.
	AccountList struct {
		Accounts []chat.Account
		// Next is the account name to pass as ListAccounts.From to get the next page. It is empty on the last page.
		Next string
	}
	// RoomList is the response to ListAllRooms.
	RoomList struct {
		Rooms []chat.RoomOverview
		More  bool
	}
	// SettingList is the response to ListSettings.
	SettingList struct{ Settings []chat.Setting }
)

// listItemBytes is the approximate maximum size of one item in a list response.
const listItemBytes = (1 + chat.MaxShownOwners) * perName

func (ListDevices) price(*Machine) (messages, bytes int)  { return 0, 64 * listItemBytes }
func (ListAccounts) price(*Machine) (messages, bytes int) { return 0, maxListItems * listItemBytes }
func (ListAllRooms) price(*Machine) (messages, bytes int) { return 0, maxListItems * listItemBytes }
func (ListSettings) price(*Machine) (messages, bytes int) { return 0, 64 * listItemBytes }

func (q ListDevices) answer(m *Machine, a asking) {
	list, code := m.devices(new(chat.DeviceID(a.call.Device)), q.Name)
	if code != chat.OK {
		m.rejectQuery(a.call, code, a.out)
		return
	}
	m.respondWithList(a, Reply{Devices: list})
}

func (q ListAccounts) answer(m *Machine, a asking) {
	if m.requireAdmin(a) {
		list := m.Accounts(q.From)
		for i := range list.Accounts {
			// Hide the length of the user's event queue, which would reveal how many messages the user receives.
			list.Accounts[i].Queued = 0
		}
		m.respondWithList(a, Reply{Accounts: list})
	}
}

func (q ListAllRooms) answer(m *Machine, a asking) {
	if m.requireAdmin(a) {
		m.respondWithList(a, Reply{Rooms: m.Rooms(q.After)})
	}
}

func (ListSettings) answer(m *Machine, a asking) {
	if m.requireAdmin(a) {
		m.respondWithList(a, Reply{Settings: &SettingList{m.chat.DescribeSettings()}})
	}
}

// requireAdmin reports whether the caller is an administrator, and rejects the query if not.
func (m *Machine) requireAdmin(a asking) bool {
	admin := m.chat.Whoami(chat.DeviceID(a.call.Device)).Admin
	if !admin {
		m.rejectQuery(a.call, chat.NotAdmin, a.out)
	}
	return admin
}

func (m *Machine) respondWithList(a asking, r Reply) {
	m.shares.chargeRead(m, a.fetch.place, costOfListItems(&r))
	m.respondNow(a, r)
}

func costOfListItems(r *Reply) time.Duration { return time.Duration(r.listItems()) * costOfName }

// Devices returns an account's devices for an operator, without a permission check. It reflects the state after the
// last Step.
func (m *Machine) Devices(name string) (*DeviceList, chat.Code) { return m.devices(nil, name) }

func (m *Machine) devices(asker *chat.DeviceID, name string) (*DeviceList, chat.Code) {
	owner, list, code := m.chat.Devices(asker, name, m.clusterNow(m.now))
	if code != chat.OK {
		return nil, code
	}
	return &DeviceList{owner, list}, chat.OK
}

// Accounts returns a page of accounts for an operator, sorted by name and starting at the name from. It reflects the
// state after the last Step.
func (m *Machine) Accounts(from string) *AccountList {
	most := m.chat.Sizes().ListedItems
	list := m.chat.Admin().Accounts(from, most+1)
	if len(list) > most {
		return &AccountList{list[:most], list[most].Name}
	}
	return &AccountList{Accounts: list}
}

// Rooms returns a page of all rooms for an operator, starting after the given ID. It reflects the state after the last
// Step.
func (m *Machine) Rooms(after chat.ConversationID) *RoomList {
	list, more := m.chat.Rooms().Overviews(after, m.chat.Sizes().ListedItems)
	return &RoomList{list, more}
}

// ListInvites asks for all open invites, and is restricted to administrators. It changes nothing, so it is available at
// every feature level.
type ListInvites struct{}

// InviteList is the response to ListInvites.
type InviteList struct {
	Open     []chat.OpenInvite
	Personal []chat.OpenInvite // the emailed invitations to imported accounts
}

func (ListInvites) price(*Machine) (messages, bytes int) { return 0, chat.MaxInvites * perMessage }

func (ListInvites) answer(m *Machine, a asking) {
	if !m.requireAdmin(a) {
		return
	}
	list := m.InviteList()
	m.shares.chargeRead(m, a.fetch.place, time.Duration(len(list.Open)+len(list.Personal))*costOfName)
	m.respondNow(a, Reply{Invites: &list})
}

// Invites returns the open invites as of the last Step.
func (m *Machine) Invites() []chat.OpenInvite { return m.chat.Invites().ListOpen(m.clusterNow(m.now)) }

// InviteList returns the open invites and the emailed personal invites as of the last Step.
func (m *Machine) InviteList() InviteList {
	return InviteList{m.Invites(), m.chat.Mail().PersonalInvites(m.clusterNow(m.now))}
}
