package chat

import "parley/core/row"

// An email address can reset the password and receives missed messages, so a thief who adds one keeps access after the
// password has changed. From feature level SafeDefaults on, the state records which device confirmed an address. A
// revocation keeps the address only if it comes from that device, or if the user chooses to keep it.

// addressDevice is the device that confirmed an account's address. The device may have signed out since.
type addressDevice struct {
	account UID
	device  DeviceID
}

// recordAddressDevice records that the calling device has proved that it can read the account's email.
func (m Mail) recordAddressDevice(x execution, a *account) {
	if m.s.level >= SafeDefaults {
		m.s.addressDevices.put(m.s, addressDevice{a.uid, x.id})
	}
}

// confirmedAddress returns the address that a user has added, and the device that confirmed it. The device is zero if
// it is unknown.
func (m Mail) confirmedAddress(a *account) (string, DeviceID) {
	e := m.Email(a.uid)
	if e.FromSSO || e.Address == "" {
		return "", DeviceID{}
	}
	known, _ := m.s.addressDevices.find(rowKey{uint64(a.uid)})
	return e.Address, known.device
}

// revokeForeignAddress cancels an account's emailed links, and removes its address unless the calling device confirmed
// it.
func (m Mail) revokeForeignAddress(x execution, a *account) {
	address, by := m.confirmedAddress(a)
	isOwn := x.by() == a.uid && by == x.id
	if address != "" && !isOwn {
		m.revokeAddress(x, a)
	} else {
		m.cancelLinks(a)
	}
}

func (v *addressDevice) columns(c *columns) {
	numberColumn(c, "account", &v.account)
	c.array("device", v.device[:])
}

func (v addressDevice) key() rowKey  { return rowKey{uint64(v.account)} }
func (v addressDevice) row() row.Row { return rowOf(addressDeviceTable, &v) }

var addressDeviceTable = &row.Table{
	Name: "email_device", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(addressDevice)),
}

var addressDeviceState = rowSetTableSince(addressDeviceTable, SafeDefaults,
	func(s *State) *rowSet[addressDevice] { return &s.addressDevices },
	validatingDecoder(func(*State, addressDevice) bool { return true }))
