package chat

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// Device describes a signed-in device to its owner, an administrator or an operator.
type Device struct {
	ID      DeviceID // not sensitive: acting as the device requires its secret
	Label   string   // the name that the device gave at sign-in
	Since   int64    // date of the sign-in
	IdleNs  int64    // cluster time since the last use; overestimated by up to an hour
	Online  bool     // the device holds a lease
	Current bool     // this is the requesting device
}

// Devices lists the devices of the named account, most recent sign-in first. asker is a signed-in device, or nil for an
// operator. An empty name means the asker's account. Devices that were locked out when another took over the account
// are omitted, because they need the password to continue.
func (s *State) Devices(asker *DeviceID, name string, now int64) (owner string, list []Device, code Code) {
	var caller *device
	if asker != nil {
		if caller = s.devices[*asker]; caller == nil {
			return "", nil, Fenced
		}
	}
	a, code := s.findDeviceOwner(caller, name)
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

// findDeviceOwner resolves the account whose devices the caller wants to list or sign out, and checks permission.
// caller is nil for an operator.
func (s *State) findDeviceOwner(caller *device, name string) (*account, Code) {
	a := s.names[chars.Fold(name)]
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

// EndDevices signs out one device of an account, or all except the caller. Result.Discarded counts those that had not
// already been locked out by a takeover, and from feature level 14 on also the devices that were signed in from them.
// An unknown device is not an error, so the command is idempotent. A device signs itself out with Logout.
type EndDevices struct {
	// Name is empty for the caller's own account. Only administrators and operators may name another account.
	Name   string
	Device DeviceID // ignored if All is set
	All    bool
	Keep   Keep
}

func (c EndDevices) info() Info {
	return Info{Kind: 19, Name: "enddevices", Level: c.Keep.level(Teams), From: FromAccounts | FromOperators,
		Rate: Unlimited, WhenDiskIsShort: true}
}

func (c EndDevices) fields(v *codec.Visitor) Command {
	v.Text(&c.Name)
	v.Array(c.Device[:])
	v.Flag(&c.All)
	c.Keep.fields(v)
	return c
}

func (c EndDevices) apply(s *State, x execution) {
	a, code := s.findDeviceOwner(x.device, c.Name)
	if code == OK && !c.All && x.device != nil && c.Device == x.id {
		code = Yourself
	}
	x.out.Result.Code = code
	if code != OK {
		return
	}
	x.out.Result.UID = a.uid
	r := s.revocations.planIfNeeded(c.revocation(s, a, x.device)) // plan before the sign-out deletes the devices' records
	for _, d := range slices.Clone(a.devices) {
		if d != x.device && (c.All || d.id == c.Device) {
			x.out.Result.Discarded += bit(!s.fenced(d))
			s.endDevice(x.at, d, x.describeSignOutActor(a), x.out)
		}
	}
	revokes := len(x.out.Closed) > 0 || (c.All && s.level >= levelRevocation)
	if a.uid != x.callerUID() && revokes {
		x.out.Name = a.name
	}
	// Also revoke pending device approvals and single-use passwords, or an attacker could sign in again with one that
	// the signed-out device created.
	if c.All || len(x.out.Closed) > 0 {
		s.auth.revokeSignInGrants(a)
		s.revocations.executeRevocation(x, r)
	}
}

// revocation returns which devices the command treats as compromised. For a bot that is all of them, because they share
// one token.
func (c EndDevices) revocation(s *State, a *account, caller *device) revocation {
	r := distrustOthers(OnSignOut, a, caller, c.Keep)
	if d := s.devices[c.Device]; !c.All && !a.program && d != nil && d.owner == a {
		r.distrustedDevices = []DeviceID{c.Device}
	}
	return r
}

func (c EndDevices) audit(out *Outcome) string {
	switch {
	case out.Name == "":
		return ""
	case c.All:
		return "ended all devices of " + out.Name + c.Keep.auditSuffix()
	}
	return fmt.Sprintf("ended the device %x of %s", c.Device[:4], out.Name) + c.Keep.auditSuffix()
}

// describeSignOutActor names the caller for a device of account a, as in "signed out by an operator".
func (x execution) describeSignOutActor(a *account) string {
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

// endDevice signs out a device and closes its event feed, telling it who signed it out (by). It also keeps a tombstone
// with that information, in case the device is offline.
func (s *State) endDevice(at Stamp, d *device, by string, out *Outcome) {
	if !s.fenced(d) {
		out.Endings = append(out.Endings, Ending{Device: d.id, Reason: DeviceClosed, By: by})
	}
	for len(s.ended) >= s.sizes.KeptEndings || (len(s.ended) > 0 && at.Time-s.ended[0].signOutTime >= endedDeviceTTLNs) {
		s.touchRow(endedDeviceTable, s.ended[0].key)
		s.ended = s.ended[1:]
	}
	note := endedDevice{rowKey{at.Index, uint64(len(out.Closed))}, d.owner.uid, at.Time, d.id, by}
	s.ended = append(s.ended, note)
	s.touchRow(endedDeviceTable, note.key)
	s.remove(d, out)
}

func (s *State) signOutAllDevices(at Stamp, a *account, by string, out *Outcome) {
	for _, d := range slices.Clone(a.devices) {
		s.endDevice(at, d, by, out)
	}
}

// signOutOtherDevices signs out all devices but the caller when an account gets a stronger authentication method. It does
// nothing below feature level 13.
func (s *State) signOutOtherDevices(x execution, a *account, by string) {
	for _, d := range slices.Clone(a.devices) {
		if d.id != x.id && s.level >= levelRevocation {
			s.endDevice(x.at, d, by, x.out)
		}
	}
}

// endedDevice is a tombstone that records who signed out a device. Its key is the log index and the device's position
// among those that the entry signed out.
type endedDevice struct {
	key         rowKey
	owner       UID
	signOutTime int64
	id          DeviceID
	signedOutBy string
}

const (
	endedDeviceTTLNs = 7 * dayNs // as long as the session table remembers a closed device
	maxEndedDevices  = 10_000
)

// SignedOutBy returns who signed out a device, like Ending.By. It returns "" if that is unknown or happened a week or more
// ago.
func (s *State) SignedOutBy(dev DeviceID, now int64) string {
	for i := len(s.ended) - 1; i >= 0 && now-s.ended[i].signOutTime < endedDeviceTTLNs; i-- {
		if s.ended[i].id == dev {
			return s.ended[i].signedOutBy
		}
	}
	return ""
}

func compareEndedDevice(e endedDevice, key rowKey) int { return slices.Compare(e.key[:], key[:]) }

var endedDeviceTable = &row.Table{
	Name: "ended_device", Key: 2, Hot: true, Later: true,
	Columns: columnsOf(new(endedDevice)),
}

func (e *endedDevice) columns(c *columnVisitor) {
	c.number("entry", &e.key[0])
	c.number("place", &e.key[1])
	c.number("account", &e.owner)
	c.number("time", &e.signOutTime)
	c.array("device", e.id[:])
	c.text("ended_by", &e.signedOutBy)
}

var endedDeviceState = &table{
	// Rows are validated on load, so the consistency check skips this table.
	Table: endedDeviceTable, check: checkedElsewhere,
	loadRow: (*State).loadEndedDevice, level: Teams,
	rows: func(s *State, each func(row.Row)) {
		for i := range s.ended {
			each(s.ended[i].row())
		}
	},
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		if i, found := slices.BinarySearchFunc(s.ended, key, compareEndedDevice); found {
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
	restore: restoresDevices,
}

func (e *endedDevice) row() row.Row { return rowOf(endedDeviceTable, e) }

func (s *State) loadEndedDevice(v []row.Value) error {
	var e endedDevice
	idFits := readRow(v, &e)
	i, found := slices.BinarySearchFunc(s.ended, e.key, compareEndedDevice)
	if found || !s.byUID(e.owner).isLiving() || !idFits || len(e.signedOutBy) > 2*maxLabel {
		return fmt.Errorf("no living account %d whose device entry %d can have ended", e.owner, e.key[0])
	}
	s.ended = slices.Insert(s.ended, i, e)
	return nil
}
