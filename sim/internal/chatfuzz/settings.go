package chatfuzz

import (
	"fmt"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// This file has the moves that change settings and limits. settingValues lists the settings that affect background
// jobs.

// harmlessSettings has a row for each setting that cannot make other commands fail: its name, and valid and invalid
// values.
var harmlessSettings = [][]string{
	{"min-password", "0", "12", "128", "129"},
	{"backup-every", "off", "90s", "6h", "366d", "soon"},
	{"backup-keep", "1", "30", "0"},
	{"backup-recipient", "age1" + strings.Repeat("q", 58), "off", "age1"},
	{"backup-continuous", "on", "on", "off"},
	{"backup-location", "/mnt/backups", "default", "relative"},
	{"backup-off-site", "on", "on", "off"},
	{"page-accounts", "2", "1000"},
	{"edit", "always", "day"},
	{"link-previews", "on", "off"},
	{"add-emoji", "members", "admins"},
	{"guest-daily-files", "15B", "off", "0B"},
	{"team-name", "", "Acme", "a\nb"},
	{"contact", "", "ask in #help"},
	{"call-url", "", "https://meet.example.com/{id}", "http://meet.example.com/{id}"},
	{"auth", "open"},
	{"no-such-setting", "1"},
}

func (s *swarm) changeHarmlessSetting() {
	row := pick(s.fuzzer, harmlessSettings...)
	s.sendAdminCommand(s.user, chat.Set{Name: row[0], Value: pick(s.fuzzer, row[1:]...)})
}

// changeAllHarmlessSettings gives each of these settings one of its values, and reads them back.
func (s *swarm) changeAllHarmlessSettings() {
	for _, row := range harmlessSettings {
		s.commitAsOperator(chat.Set{Name: row[0], Value: pick(s.fuzzer, row[1:]...)})
	}
	s.queryAs(s.administrator(), replica.ListSettings{})
}

// switchLoginPolicy makes sign-ins exclusive while the user has several devices, which fences them all.
func (s *swarm) switchLoginPolicy(name string) {
	s.addDevice()
	s.commitAsOperator(chat.Set{Name: "login-policy", Value: "exclusive"})
	s.login(name, s.oneIn(2))
}

// shortenIdleLimit makes devices expire sooner than their last use is recorded, and lets time pass.
func (s *swarm) shortenIdleLimit() {
	s.commitAsOperator(chat.Set{Name: "session-idle", Value: "1h"})
	s.cluster.AdvanceTime(pick[time.Duration](s.fuzzer, 59, 61) * time.Minute)
	s.queryAs(s.user, replica.ListDevices{})
	s.relaxSignInPolicy()
}

// roomLimits are the limits on creating, joining and filling rooms.
var roomLimits = []string{"max-rooms", "max-created", "max-joined", "max-added", "max-added-person", "max-added-room",
	"max-members", "cluster-rooms", "cluster-memberships"}

// lowerLimit sets a limit to what the episode's user has used of it, or one more. Most limits apply only with a send
// rate.
func (s *swarm) lowerLimit() {
	s.commitRound()
	limit := pick(s.fuzzer, roomLimits...)
	if a, b := s.account(s.user), s.account(s.otherUser); a != nil && b != nil {
		s.commitAsOperator(chat.Set{Name: "send-rate", Value: "1000"})
		used := s.model.LimitUsage(limit, a, b, s.room) + s.randIntn(2)
		s.commitAsOperator(chat.Set{Name: limit, Value: fmt.Sprint(max(1, used))})
	}
}

// resetLimits raises the limits that earlier commands have lowered.
func (s *swarm) resetLimits() {
	for _, limit := range roomLimits {
		if len(s.model.Setting(limit)) < len("500") {
			s.commitAsOperator(chat.Set{Name: limit, Value: "1000"})
		}
	}
}

// toggleWarning posts or resolves a warning for the administrators, as a server's health checks do.
func (s *swarm) toggleWarning() {
	s.commitAsOperator(chat.Warn{Topic: pick(s.fuzzer, "disk", "backup", "clock"),
		Text: pick(s.fuzzer, "", s.uniqueText(), s.uniqueText()), Date: int64(s.nextSerial())})
}
