package chatmodel

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	"parley/core/chat"
)

// The time limits of sessions, by core/chat/rules/sign-in.md.

// period reads a setting as workloads write it: off, or in minutes or days.
func period(text string) int64 {
	n, _ := strconv.ParseInt(text[:len(text)-1], 10, 64)
	return n * cmp.Or(when(text[len(text)-1] == 'd', day), int64(time.Minute))
}

func (m *Model) limitsAges() bool { return m.settings.sessionMax != 0 || m.Provider().Issuer != "" }

// seenEvery is how often a device's last use is noted.
func (m *Model) seenEvery() int64 { return min(hour, cmp.Or(m.settings.sessionIdle/4, hour)) }

func (m *Model) openDevices(yield func(*Device) bool) {
	for _, a := range m.accounts {
		for _, d := range a.Devices {
			if !yield(d) {
				return
			}
		}
	}
}

// beginAges follows a new limit. Devices whose age is not known count it from now.
func (m *Model) beginAges() {
	for d := range m.openDevices {
		if !d.hasAge && m.limitsAges() {
			d.hasAge = true
			d.signedIn = m.at.Time
		}
	}
}

// restartAges counts the ages of some accounts' devices from now, so that a shorter default limit does
// not end them at once.
func (m *Model) restartAges(of func(*Account) bool) {
	for d := range m.openDevices {
		if of(d.Account) {
			d.hasAge = true
			d.signedIn = m.at.Time
		}
	}
}

// setSessionIdle lets no device end early because its last use was noted less exactly.
func (m *Model) setSessionIdle(idle int64) {
	was := m.seenEvery()
	m.settings.sessionIdle = idle
	for d := range m.openDevices {
		d.seen = min(m.at.Time, d.seen+when(m.seenEvery() < was, was))
	}
}

func (m *Model) isTooOld(d *Device, now int64) bool {
	a := d.Account
	idle := m.settings.sessionIdle
	most := cmp.Or(m.settings.sessionMax, when(m.isLinked(a, Now) || m.mustLink(a, Now), 30*day))
	if m.isLinked(a, Now) && !a.HasRefreshToken() {
		most = min(most, day)
	}
	signedInTooLong := most != 0 && now >= d.signedIn+most
	idleTooLong := idle != 0 && now >= d.seen+idle+m.seenEvery()
	return !a.IsProgram() && (signedInTooLong || idleTooLong)
}

// OverdueSession names an open device that had reached a time limit by a cluster time, or nothing.
func (m *Model) OverdueSession(by int64) string {
	for d := range m.openDevices {
		if m.Level() >= chat.Upkeep && m.isTooOld(d, by) {
			return fmt.Sprint("a device stays open beyond the time limit for sessions\nit is ", m.deviceText(d.ID))
		}
	}
	return ""
}
