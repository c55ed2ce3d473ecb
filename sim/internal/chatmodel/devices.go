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

	span
	login  versioned[login]
	fenced versioned[bool]
	// cursor is the last feed event that this device has acknowledged. It is used only under the "multi" login policy.
	cursor   versioned[uint64]
	endings  []version[chat.Ending]
	lastUsed int64 // cluster time of last use, accurate to an hour
	leased   bool
	leaseEnd int64

	proof    proof
	hasAge   bool // the servers know when the device signed in
	signedIn int64

	subscription versioned[*Subscription]

	// token is set if this is not a real device, but represents a bot that reads with that token.
	token chat.InviteHash
}

// login holds the device fields that the last login set.
type login struct {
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
		p := d.Account.program
		return p.token.at(pos) == d.token && !d.Account.suspended.at(pos) && p.pausedAt(pos) == 0
	}
	return d != nil && d.has(pos) && !d.fenced.at(pos) && d.Account.program.pausedAt(pos) == 0
}

// refusalAt returns the error for an open device that may not read.
func (d *Device) refusalAt(pos uint64) string {
	return string(cmp.Or(when(!d.fenced.at(pos) && d.Account.program.pausedAt(pos) != 0, chat.Paused), chat.Fenced))
}

// cursorOf returns the last event that a device has acknowledged. Under the "exclusive" login policy, all devices share
// the account's cursor.
func (m *Model) cursorOf(d *Device, pos uint64) uint64 {
	if m.settings.multi.at(pos) {
		return d.cursor.at(pos)
	}
	return d.Account.cursor.at(pos)
}

func (m *Model) login(e *Entry, d *Device, c chat.Login) chat.Result {
	a := m.Named(c.Name, Now)
	switch {
	case a == nil:
		return m.rejectUnknownName(e)
	case d != nil && d.Account != a:
		return refusal(chat.DeviceInUse)
	case m.passwordChanged(e, a):
		return refusal(chat.Retry)
	case a.Suspended:
		m.observer.RecordMark(coverage.LoginSuspended)
		return refusal(chat.Suspended)
	case a.program.pausedAt(Now) != 0:
		return m.refusePaused(a.program, "login")
	}
	return m.signInWithProof(e, d, a, c)
}

func (m *Model) signInWithProof(e *Entry, d *Device, a *Account, c chat.Login) chat.Result {
	if r := m.refuseSignIn(e, a); r.Code != chat.OK {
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
	if m.settings.multi.now() {
		if full && !m.replaceUnusedDevice(a) && !m.replaceIdlestDevice(a, c) {
			return refusal(chat.TooManyDevices)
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
		d.login.set(m.at.Index, login{a.epoch, c.Label, m.at.Date})
		d.fenced.set(m.at.Index, false)
	}
	m.recordSignIn(e, m.Device(e.Device))
	return chat.Result{UID: a.UID, Epoch: a.epoch, Cursor: a.cursor.now(), Queued: a.Waiting()}
}

// replaceUnusedDevice closes the least recently used device if it has been idle for 30 days, and reports whether it did.
func (m *Model) replaceUnusedDevice(a *Account) bool {
	d := slices.MinFunc(a.Devices, func(x, y *Device) int { return cmp.Compare(x.lastUsed, y.lastUsed) })
	if m.at.Time-d.lastUsed < 30*day {
		return false
	}
	m.observer.RecordMark(coverage.UnusedDeviceReplaced)
	m.closeDevice(d, chat.DeviceClosed)
	return true
}

func (a *Account) leaseHolder() *Device {
	return first(a.Devices, func(d *Device) bool { return d.leased })
}

// fenceOtherDevices ends the event feeds and leases of all the account's devices except the one given, which may be
// nil.
func (m *Model) fenceOtherDevices(a *Account, but *Device, by string) {
	a.epoch++
	for _, d := range a.Devices {
		if d != but {
			m.endFeed(d, chat.TakenOver, by)
			d.fenced.set(m.at.Index, true)
			d.leased = false
		}
	}
}

func (m *Model) endFeed(d *Device, why chat.EndReason, by string) {
	if !d.fenced.now() {
		end := chat.Ending{Device: d.ID, Reason: why, By: by}
		m.want.endings = append(m.want.endings, end)
		d.endings = append(d.endings, version[chat.Ending]{m.at.Index, end})
	}
}

func (m *Model) openDevice(a *Account, id chat.DeviceID, label string) {
	d := &Device{ID: id, Account: a, span: span{since: m.at.Index}, lastUsed: m.at.Time}
	d.login.set(m.at.Index, login{a.epoch, label, m.at.Date})
	d.cursor.set(m.at.Index, a.cursor.now())
	m.devices[id] = d
	a.Devices = append(a.Devices, d)
	a.allDevices = append(a.allDevices, d)
	slices.SortFunc(a.Devices, func(x, y *Device) int { return bytes.Compare(x.ID[:], y.ID[:]) })
}

func (m *Model) closeDevice(d *Device, why chat.EndReason) {
	m.endFeed(d, why, "")
	d.until = m.at.Index
	d.leased = false
	d.Account.Devices = filter(d.Account.Devices, func(other *Device) bool { return other != d })
	m.want.closed = append(m.want.closed, d.ID)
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
	d.leaseEnd = m.at.Time + m.settings.lease
	if m.at.Time-d.lastUsed >= m.lastUsedInterval() {
		d.lastUsed = m.at.Time
	}
}

func (m *Model) expireLeases(c chat.Expire) {
	for _, l := range c.Leases {
		if d := m.Device(l.Device); d != nil && d.login.now().epoch == l.Epoch && d.leased && d.leaseEnd <= m.at.Time {
			d.leased = false
			m.want.lapsed = append(m.want.lapsed, d.ID)
		}
	}
}

func (m *Model) closeIdleDevices(c chat.CloseIdle) {
	for _, id := range c.Devices {
		if d := m.Device(id); d != nil && m.at.Time-d.lastUsed >= 90*day+hour {
			m.observer.RecordMark(coverage.IdleDeviceClosed)
			m.closeDevice(d, chat.DeviceClosed)
		} else if d != nil && m.isTooOld(d, m.at.Time) {
			m.observer.RecordMark(coverage.SessionTooOld)
			m.endDevice(d, "the time limit for sessions")
		}
	}
}

// setLoginPolicy changes the login policy. Switching to "multi" closes fenced devices, so that they can't resume without the
// password. Switching to "exclusive" fences all devices of an account that has several.
func (m *Model) setLoginPolicy(multi bool) {
	if multi == m.settings.multi.now() {
		return
	}
	m.settings.multi.set(m.at.Index, multi)
	for _, a := range m.accounts {
		if !multi && len(a.Devices) > 1 {
			m.fenceOtherDevices(a, nil, "a change of the login policy")
		}
		for _, d := range a.Devices {
			if multi && d.fenced.now() {
				m.closeDevice(d, 0)
			} else if multi {
				d.cursor.set(m.at.Index, a.cursor.now())
			}
		}
	}
}
