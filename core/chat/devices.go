package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/row"
)

// Device is what an account, an administrator or an operator sees of a device that is logged in.
type Device struct {
	ID      DeviceID // nobody can act as the device without its secret
	Label   string   // what it called itself at its login
	Since   int64    // date of that login
	IdleNs  int64    // cluster time since its last use; up to an hour too long
	Online  bool     // it holds a lease
	Current bool     // it is the one that asks
}

// Devices lists the devices of the account called name, the newest login first. asker is an open device, or nil for an
// operator. An empty name means the asker's account. Fenced devices are left out: only the password lets them back in.
func (s *State) Devices(asker *DeviceID, name string, now int64) (owner string, list []Device, code Code) {
	var caller *device
	if asker != nil {
		if caller = s.devices[*asker]; caller == nil {
			return "", nil, Fenced
		}
	}
	a, code := s.deviceOwner(caller, name)
	if code != OK {
		return "", nil, code
	}
	for _, d := range a.devices {
		if !s.fenced(d) {
			list = append(list, Device{d.id, d.label, d.since, max(0, now-d.seen), d.lease.held, d == caller})
		}
	}
	slices.SortStableFunc(list, func(a, b Device) int { return cmp.Compare(b.Since, a.Since) })
	return a.name, list, OK
}

// deviceOwner finds the account whose devices a caller wants to see or end. The caller is nil for an operator.
func (s *State) deviceOwner(caller *device, name string) (*account, Code) {
	a := s.names[fold(name)]
	switch {
	case caller != nil && (name == "" || a == caller.owner):
		return caller.owner, OK
	case caller != nil && !caller.owner.admin:
		return nil, NotAdmin
	case a == nil:
		return nil, NoSuchUser
	}
	return a, OK
}

// EndDevices closes one device of an account, or all but the caller. Result.Discarded counts those that were logged in.
// A device that the account does not have is no error, so the command can be repeated. The caller ends itself with
// Logout.
type EndDevices struct {
	Name   string   // empty: the caller's own account. Only administrators and operators may name another
	Device DeviceID // unless All
	All    bool
}

func (EndDevices) info() Info {
	return Info{Kind: 19, Name: "enddevices", Level: Teams, From: FromAccounts | FromOperators, Rate: Unlimited,
		WhenDiskIsShort: true}
}

func (c EndDevices) appendTo(b []byte) []byte {
	return appendFlag(append(appendText(b, c.Name), c.Device[:]...), c.All)
}

func (EndDevices) decode(r *reader) Command {
	return EndDevices{Name: r.text(), Device: r.device(), All: r.flag()}
}

func (c EndDevices) apply(s *State, x execution) {
	a, code := s.deviceOwner(x.device, c.Name)
	if code == OK && !c.All && x.device != nil && c.Device == x.id {
		code = Yourself
	}
	x.out.Result.Code = code
	if code != OK {
		return
	}
	x.out.Result.UID = a.uid
	for _, d := range slices.Clone(a.devices) {
		if d != x.device && (c.All || d.id == c.Device) {
			x.out.Result.Discarded += bit(!s.fenced(d))
			s.endDevice(x.at, d, x.ender(a), x.out)
		}
	}
	if c.All || len(x.out.Closed) > 0 { // or a thief comes back with what the device has made
		s.endGrants(a)
	}
	if a.uid != x.by() && len(x.out.Closed) > 0 {
		x.out.Name = a.name
	}
}

func (c EndDevices) audit(out *Outcome) string {
	switch {
	case out.Name == "":
		return ""
	case c.All:
		return "ended all devices of " + out.Name
	}
	return fmt.Sprintf("ended the device %x of %s", c.Device[:4], out.Name)
}

// ender names the caller for a device of a, to follow "signed out by".
func (x execution) ender(a *account) string {
	switch {
	case x.device == nil:
		return "an operator"
	case x.caller() != a:
		return "the administrator " + x.caller().name
	case x.device.label == "":
		return "another of your devices"
	}
	return `your device "` + x.device.label + `"`
}

// endDevice closes a device and tells its feed who did that. It keeps a note, in case the device is away.
func (s *State) endDevice(at Stamp, d *device, by string, out *Outcome) {
	if !s.fenced(d) {
		out.Endings = append(out.Endings, Ending{Device: d.id, Reason: DeviceClosed, By: by})
	}
	for len(s.ended) >= s.sizes.KeptEndings || (len(s.ended) > 0 && at.Time-s.ended[0].time >= endedNs) {
		s.touchRow(endedDeviceTable, s.ended[0].key)
		s.ended = s.ended[1:]
	}
	note := endedDevice{rowKey{at.Index, uint64(len(out.Closed))}, d.owner.uid, at.Time, d.id, by}
	s.ended = append(s.ended, note)
	s.touchRow(endedDeviceTable, note.key)
	s.remove(d, out)
}

func (s *State) endAllDevices(at Stamp, a *account, by string, out *Outcome) {
	for _, d := range slices.Clone(a.devices) {
		s.endDevice(at, d, by, out)
	}
}

// endedDevice says who ended a device. Its key is the entry, and the device's place among those that the entry closed.
type endedDevice struct {
	key   rowKey
	owner UID
	time  int64
	id    DeviceID
	by    string
}

const (
	endedNs  = 7 * dayNs // for as long as the session table can tell the device from a stranger
	maxEnded = 10_000
)

// EndedBy says who ended a device, as Ending.By does. It is empty if that is not known, or a week ago.
func (s *State) EndedBy(dev DeviceID, now int64) string {
	for i := len(s.ended) - 1; i >= 0 && now-s.ended[i].time < endedNs; i-- {
		if s.ended[i].id == dev {
			return s.ended[i].by
		}
	}
	return ""
}

func compareEnded(e endedDevice, key rowKey) int { return slices.Compare(e.key[:], key[:]) }

var endedDeviceTable = &row.Table{
	Name: "ended_device", Key: 2, Hot: true, Later: true,
	Columns: append(numberColumns("entry", "place", "account", "time"),
		row.Column{Name: "device", Kind: row.Blob}, row.Column{Name: "ended_by", Kind: row.Text}),
}

var endedDeviceState = &table{
	Table: endedDeviceTable, check: checkedElsewhere, // when they are loaded
	loadRow: (*State).loadEnded, salvage: salvagedAtTeams((*State).loadEnded),
	rows: func(s *State, each func(row.Row)) {
		for i := range s.ended {
			each(s.ended[i].row())
		}
	},
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		if i, found := slices.BinarySearchFunc(s.ended, key, compareEnded); found {
			return s.ended[i].row(), true
		}
		return row.Row{}, false
	},
	forget: func(s *State, d deletion) {
		s.ended = slices.DeleteFunc(s.ended, func(e endedDevice) bool {
			if e.owner == d.account.uid {
				s.touchRow(endedDeviceTable, e.key)
			}
			return e.owner == d.account.uid
		})
	},
}

func (e *endedDevice) row() row.Row {
	r := numberRow(endedDeviceTable, e.key[0], e.key[1], uint64(e.owner), uint64(e.time))
	r.Values[4] = row.S(string(e.id[:]))
	r.Values[5] = row.S(e.by)
	return r
}

func (s *State) loadEnded(v []row.Value) error {
	e := endedDevice{key: rowKey{uint64(v[0].Int), uint64(v[1].Int)}, owner: UID(v[2].Int), time: v[3].Int,
		by: strings.Clone(v[5].Str)}
	i, found := slices.BinarySearchFunc(s.ended, e.key, compareEnded)
	if found || !s.byUID(e.owner).isLiving() || len(v[4].Str) != len(e.id) || len(e.by) > 2*maxLabel {
		return fmt.Errorf("no living account %d whose device entry %d can have ended", v[2].Int, v[0].Int)
	}
	copy(e.id[:], v[4].Str)
	s.ended = slices.Insert(s.ended, i, e)
	return nil
}
