package chatmodel

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// Durations in cluster time.
const (
	hour = int64(time.Hour)
	day  = 24 * hour
)

// Device is an open or closed device.
type Device struct {
	ID      chat.DeviceID
	Account *Account

	logRange
	login  versioned[loginInfo]
	fenced versioned[bool]
	// cursor is the last feed event that this device has acknowledged. It is used only under the "multi" login policy.
	cursor      versioned[uint64]
	feedEndings []version[chat.Ending]
	lastUsed    int64 // cluster time of last use, accurate to an hour
	leased      bool
	leaseEnd    int64

	lastAuth      authentication
	hasSignInTime bool // the servers know when the device signed in
	signedIn      int64

	subscription versioned[*Subscription]

	// token is set if this is not a real device, but represents a bot that reads with that token.
	token chat.InviteHash
}

// loginInfo holds the device fields that the last login set.
type loginInfo struct {
	epoch uint64
	label string
	date  int64
}

// Label returns the device's label from its last login.
func (d *Device) Label() string { return d.login.now().label }

// Device returns the open device with an ID, or nil.
func (m *Model) Device(id chat.DeviceID) *Device {
	if d := m.devices[id]; d != nil && d.until == 0 {
		return d
	}
	return nil
}

// MayRead reports whether the device is open and not fenced at a log position. If it represents a bot's token, the
// token must be valid and the bot neither suspended nor paused. d may be nil.
func (d *Device) MayRead(pos uint64) bool {
	if d != nil && d.token != (chat.InviteHash{}) {
		p := d.Account.integration
		return p.token.at(pos) == d.token && !d.Account.suspended.at(pos) && p.pausedAt(pos) == 0
	}
	return d != nil && d.has(pos) && !d.fenced.at(pos) && d.Account.integration.pausedAt(pos) == 0
}

// errorCodeAt returns the error for an open device that may not read.
func (d *Device) errorCodeAt(pos uint64) string {
	return string(cmp.Or(valueIf(!d.fenced.at(pos) && d.Account.integration.pausedAt(pos) != 0, chat.Paused), chat.Fenced))
}

// cursorOf returns the last event that a device has acknowledged. Under the "exclusive" login policy, all devices share
// the account's cursor.
func (m *Model) cursorOf(d *Device, pos uint64) uint64 {
	if m.settings.multiLogin.at(pos) {
		return d.cursor.at(pos)
	}
	return d.Account.cursor.at(pos)
}

func (m *Model) login(e *Entry, d *Device, c chat.Login) chat.Result {
	a := m.AccountNamed(c.Name, Now)
	switch {
	case a == nil:
		return m.rejectUnknownName(e)
	case d != nil && d.Account != a:
		return errorResult(chat.DeviceInUse)
	case m.passwordChanged(e, a):
		return errorResult(chat.Retry)
	case a.Suspended:
		m.observer.RecordMark(coverage.LoginSuspended)
		return errorResult(chat.Suspended)
	case a.integration.pausedAt(Now) != 0:
		return m.checkNotPaused(a.integration, "login")
	}
	return m.signInWithProof(e, d, a, c)
}

func (m *Model) signInWithProof(e *Entry, d *Device, a *Account, c chat.Login) chat.Result {
	if r := m.validateSignIn(e, a); r.Code != chat.OK {
		return r
	}
	return m.admitDevice(e, d, a, c)
}

// admitDevice opens or renews a device that has authenticated, unless the account's other devices prevent it.
func (m *Model) admitDevice(e *Entry, d *Device, a *Account, c chat.Login) chat.Result {
	m.markIf(a.IsIntegration(), coverage.BotLoggedIn)
	full := d == nil && len(a.Devices) >= m.settings.maxDevices
	if full {
		m.observer.RecordMark(coverage.DeviceLimitMet)
	}
	if m.settings.multiLogin.now() {
		if full && !m.replaceUnusedDevice(a) && !m.replaceIdlestDevice(a, c) {
			return errorResult(chat.TooManyDevices)
		}
	} else {
		if holder := a.leaseHolder(); holder != nil && holder != d && !c.Takeover {
			return chat.Result{Code: chat.LoggedInElsewhere, Label: holder.login.now().label,
				Since: holder.login.now().date}
		}
		m.fenceOtherDevices(a, d, c.Label)
		if full {
			m.closeDevice(slices.MinFunc(a.Devices, func(x, y *Device) int {
				return cmp.Compare(x.login.now().epoch, y.login.now().epoch)
			}), 0)
		}
	}
	if d == nil {
		m.openDevice(a, e.Device, c.Label)
	} else {
		d.login.set(m.stamp.Index, loginInfo{a.epoch, c.Label, m.stamp.Date})
		d.fenced.set(m.stamp.Index, false)
	}
	m.recordSignIn(e, m.Device(e.Device))
	return chat.Result{UID: a.UID, Epoch: a.epoch, Cursor: a.cursor.now(), Queued: a.Waiting()}
}

// replaceUnusedDevice closes the least recently used device if it has been idle for 30 days, and reports whether it did.
func (m *Model) replaceUnusedDevice(a *Account) bool {
	d := slices.MinFunc(a.Devices, func(x, y *Device) int { return cmp.Compare(x.lastUsed, y.lastUsed) })
	if m.stamp.Time-d.lastUsed < 30*day {
		return false
	}
	m.observer.RecordMark(coverage.UnusedDeviceReplaced)
	m.closeDevice(d, chat.DeviceClosed)
	return true
}

func (a *Account) leaseHolder() *Device {
	return firstMatch(a.Devices, func(d *Device) bool { return d.leased })
}

// fenceOtherDevices ends the event feeds and leases of all the account's devices except the one given, which may be
// nil.
func (m *Model) fenceOtherDevices(a *Account, but *Device, by string) {
	a.epoch++
	for _, d := range a.Devices {
		if d != but {
			m.endFeed(d, chat.TakenOver, by)
			d.fenced.set(m.stamp.Index, true)
			d.leased = false
		}
	}
}

func (m *Model) endFeed(d *Device, why chat.EndReason, by string) {
	if !d.fenced.now() {
		end := chat.Ending{Device: d.ID, Reason: why, By: by}
		m.expected.feedEndings = append(m.expected.feedEndings, end)
		d.feedEndings = append(d.feedEndings, version[chat.Ending]{m.stamp.Index, end})
	}
}

func (m *Model) openDevice(a *Account, id chat.DeviceID, label string) {
	d := &Device{ID: id, Account: a, logRange: logRange{since: m.stamp.Index}, lastUsed: m.stamp.Time}
	d.login.set(m.stamp.Index, loginInfo{a.epoch, label, m.stamp.Date})
	d.cursor.set(m.stamp.Index, a.cursor.now())
	m.devices[id] = d
	a.Devices = append(a.Devices, d)
	a.allDevices = append(a.allDevices, d)
	slices.SortFunc(a.Devices, func(x, y *Device) int { return bytes.Compare(x.ID[:], y.ID[:]) })
}

func (m *Model) closeDevice(d *Device, why chat.EndReason) {
	m.endFeed(d, why, "")
	d.until = m.stamp.Index
	d.leased = false
	d.Account.Devices = filter(d.Account.Devices, func(other *Device) bool { return other != d })
	m.expected.closedDevices = append(m.expected.closedDevices, d.ID)
	m.dropAcknowledged(d.Account)
}

// closeDevices signs out all the account's devices except the one given, which may be nil.
func (m *Model) closeDevices(a *Account, but *Device, why chat.EndReason) {
	for _, d := range a.Devices {
		if d != but {
			m.closeDevice(d, why)
		}
	}
}

// renewLease extends a device's lease and records its use.
func (m *Model) renewLease(d *Device) {
	d.leaseEnd = m.stamp.Time + m.settings.lease
	if m.stamp.Time-d.lastUsed >= m.lastUsedInterval() {
		d.lastUsed = m.stamp.Time
	}
}

func (m *Model) expireLeases(c chat.Expire) {
	for _, l := range c.Leases {
		if d := m.Device(l.Device); d != nil && d.login.now().epoch == l.Epoch && d.leased && d.leaseEnd <= m.stamp.Time {
			d.leased = false
			m.expected.expiredLeases = append(m.expected.expiredLeases, d.ID)
		}
	}
}

func (m *Model) closeIdleDevices(c chat.CloseIdle) {
	for _, id := range c.Devices {
		if d := m.Device(id); d != nil && m.stamp.Time-d.lastUsed >= 90*day+hour {
			m.observer.RecordMark(coverage.IdleDeviceClosed)
			m.closeDevice(d, chat.DeviceClosed)
		} else if d != nil && m.isTooOld(d, m.stamp.Time) {
			m.observer.RecordMark(coverage.SessionTooOld)
			m.endDevice(d, "the time limit for sessions")
		}
	}
}

// setLoginPolicy changes the login policy. Switching to "multi" closes fenced devices, so that they can't resume without the
// password. Switching to "exclusive" fences all devices of an account that has several.
func (m *Model) setLoginPolicy(multi bool) {
	if multi == m.settings.multiLogin.now() {
		return
	}
	m.settings.multiLogin.set(m.stamp.Index, multi)
	for _, a := range m.accounts {
		if !multi && len(a.Devices) > 1 {
			m.fenceOtherDevices(a, nil, "a change of the login policy")
		}
		for _, d := range a.Devices {
			if multi && d.fenced.now() {
				m.closeDevice(d, 0)
			} else if multi {
				d.cursor.set(m.stamp.Index, a.cursor.now())
			}
		}
	}
}
