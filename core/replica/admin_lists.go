package replica

import (
	"slices"
	"time"

	"parley/core/chat"
)

// These lists change nothing, so they are answered at every level. All but one's own devices are for administrators.
type (
	// ListDevices asks for the devices of an account. An empty Name means the caller's.
	ListDevices struct{ Name string }
	// ListAccounts asks for a page of accounts, by name from From on.
	ListAccounts struct{ From string }
	// ListAllRooms asks for a page of all rooms, private and archived ones too, by id from behind After.
	ListAllRooms struct{ After chat.ConversationID }
	// ListSettings asks for the settings in force.
	ListSettings struct{}
)

type (
	// DeviceList answers ListDevices.
	DeviceList struct {
		Name    string // of the account, as it is spelt
		Devices []chat.Device
	}
	// AccountList answers ListAccounts.
	AccountList struct {
		Accounts []chat.Account
		Next     string // where the next page begins; empty: there is none
	}
	// RoomList answers ListAllRooms.
	RoomList struct {
		Rooms []chat.RoomOverview
		More  bool
	}
	// SettingList answers ListSettings.
	SettingList struct{ Settings []chat.Setting }
)

// perLine is about how many bytes a line of these lists has at most.
const perLine = (1 + chat.MaxShownOwners) * perName

func (ListDevices) level() uint8  { return chat.FirstLevel }
func (ListAccounts) level() uint8 { return chat.FirstLevel }
func (ListAllRooms) level() uint8 { return chat.FirstLevel }
func (ListSettings) level() uint8 { return chat.FirstLevel }

func (ListDevices) price(*Machine) (messages, bytes int)  { return 0, 64 * perLine }
func (ListAccounts) price(*Machine) (messages, bytes int) { return 0, maxListing * perLine }
func (ListAllRooms) price(*Machine) (messages, bytes int) { return 0, maxListing * perLine }
func (ListSettings) price(*Machine) (messages, bytes int) { return 0, 64 * perLine }

func (q ListDevices) answer(m *Machine, a asking) {
	list, code := m.devices(new(chat.DeviceID(a.call.Device)), q.Name)
	if code != chat.OK {
		m.rejectQuery(a.call, code, a.out)
		return
	}
	m.answerList(a, Reply{Devices: list})
}

func (q ListAccounts) answer(m *Machine, a asking) {
	if m.admitsAdmin(a) {
		list := m.Accounts(q.From)
		for i := range list.Accounts {
			list.Accounts[i].Queued = 0 // it tells how much somebody is written to
		}
		m.answerList(a, Reply{Accounts: list})
	}
}

func (q ListAllRooms) answer(m *Machine, a asking) {
	if m.admitsAdmin(a) {
		m.answerList(a, Reply{Rooms: m.Rooms(q.After)})
	}
}

func (ListSettings) answer(m *Machine, a asking) {
	if m.admitsAdmin(a) {
		list := m.chat.DescribeSettings()
		// this is the input log of an older program
		if known := m.levels.of(m.cfg.Raft.ID); known != 0 && known < m.knows() {
			list = slices.DeleteFunc(list, func(s chat.Setting) bool {
				return chat.LevelOf(chat.Set{Name: s.Name}) > known
			})
		}
		m.answerList(a, Reply{Settings: &SettingList{list}})
	}
}

// admitsAdmin refuses a query unless it comes from an administrator.
func (m *Machine) admitsAdmin(a asking) bool {
	admin := m.chat.Whoami(chat.DeviceID(a.call.Device)).Admin
	if !admin {
		m.rejectQuery(a.call, chat.NotAdmin, a.out)
	}
	return admin
}

func (m *Machine) answerList(a asking, r Reply) {
	m.charge(&m.turns.people[a.fetch.place], reading, costOfLines(&r))
	m.answerNow(a, r)
}

func costOfLines(r *Reply) time.Duration { return time.Duration(r.lines()) * costOfName }

// Devices is ListDevices for an operator, as of the last step.
func (m *Machine) Devices(name string) (*DeviceList, chat.Code) { return m.devices(nil, name) }

func (m *Machine) devices(asker *chat.DeviceID, name string) (*DeviceList, chat.Code) {
	owner, list, code := m.chat.Devices(asker, name, m.clusterNow(m.now))
	if code != chat.OK {
		return nil, code
	}
	return &DeviceList{owner, list}, chat.OK
}

// Accounts is ListAccounts for an operator, as of the last step.
func (m *Machine) Accounts(from string) *AccountList {
	list := m.chat.Accounts(from, maxListing+1)
	for i := range list {
		list[i].Options = m.BotOptions(list[i].UID)
	}
	if len(list) > maxListing {
		return &AccountList{list[:maxListing], list[maxListing].Name}
	}
	return &AccountList{Accounts: list}
}

// Rooms is ListAllRooms for an operator, as of the last step.
func (m *Machine) Rooms(after chat.ConversationID) *RoomList {
	list, more := m.chat.AllRooms(after, maxListing)
	return &RoomList{list, more}
}
