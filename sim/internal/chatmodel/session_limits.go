package chatmodel

import (
	"cmp"
	"fmt"
	"strconv"
	"time"
)

// This file models session time limits, as specified in docs/internals/rules/sign-in.md.

// parsePeriod parses a duration setting in the forms that workloads use: "off", minutes or days.
func parsePeriod(text string) int64 {
	n, _ := strconv.ParseInt(text[:len(text)-1], 10, 64)
	return n * cmp.Or(valueIf(text[len(text)-1] == 'd', day), int64(time.Minute))
}

func (m *Model) hasSessionAgeLimit() bool {
	return m.settings.sessionMax != 0 || m.Provider().Issuer != ""
}

// lastUsedInterval returns how often a device's last use is recorded.
func (m *Model) lastUsedInterval() int64 { return min(hour, cmp.Or(m.settings.sessionIdle/4, hour)) }

func (m *Model) openDevices(yield func(*Device) bool) {
	for _, a := range m.accounts {
		for _, d := range a.Devices {
			if !yield(d) {
				return
			}
		}
	}
}

// startSessionAges runs when a session time limit is set. Devices with an unknown sign-in time count as having signed
// in now.
func (m *Model) startSessionAges() {
	for d := range m.openDevices {
		if !d.hasSignInTime && m.hasSessionAgeLimit() {
			d.hasSignInTime = true
			d.signedIn = m.stamp.Time
		}
	}
}

// resetSessionAges resets the session age of the matching accounts' devices, so that a shorter default limit doesn't expire
// them immediately.
func (m *Model) resetSessionAges(of func(*Account) bool) {
	for d := range m.openDevices {
		if of(d.Account) {
			d.hasSignInTime = true
			d.signedIn = m.stamp.Time
		}
	}
}

// setSessionIdle sets the idle limit. It adjusts last-use times that were recorded at a coarser interval, so that no
// device expires early.
func (m *Model) setSessionIdle(idle int64) {
	was := m.lastUsedInterval()
	m.settings.sessionIdle = idle
	for d := range m.openDevices {
		d.lastUsed = min(m.stamp.Time, d.lastUsed+valueIf(m.lastUsedInterval() < was, was))
	}
}

func (m *Model) isTooOld(d *Device, now int64) bool {
	a := d.Account
	idle := m.settings.sessionIdle
	most := cmp.Or(m.settings.sessionMax, valueIf(m.isLinked(a, Now) || m.mustLink(a, Now), 30*day))
	if m.isLinked(a, Now) && !a.HasRefreshToken() {
		most = min(most, day)
	}
	signedInTooLong := most != 0 && now >= d.signedIn+most
	idleTooLong := idle != 0 && now >= d.lastUsed+idle+m.lastUsedInterval()
	return !a.IsIntegration() && (signedInTooLong || idleTooLong)
}

// OverdueSession describes an open device that had reached a time limit by a cluster time, or returns "".
func (m *Model) OverdueSession(by int64) string {
	for d := range m.openDevices {
		if m.isTooOld(d, by) {
			return fmt.Sprint("a device is still open after the session time limit\nit is ", m.deviceText(d.ID))
		}
	}
	return ""
}
