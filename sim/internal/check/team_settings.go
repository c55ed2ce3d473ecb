package check

import (
	"strings"

	"parley/core/chat"
	"parley/sim/internal/describe"
	"parley/sim/plan"
)

const ofTeamSettings = "team-settings"

const teamSettingChanged plan.Mark = "setting of a team changed"

func teamSettingsChecker() Checker {
	return Checker{
		Name:   ofTeamSettings,
		Demand: "every server uses the minimum password length and backup schedule that were set at cluster creation or in the log",
		Marks:  []plan.Mark{teamSettingChanged},
		Begin: func(k *Checks) Hooks {
			t := &teamSettingsCheck{k: k, want: teamSettingValuesOf(k.w.Plan().Settings())}
			return Hooks{Applied: t.applied, Settled: t.settled}
		},
	}
}

type teamSettingValues struct{ minPassword, backupEverySec, backupKeep int }

func teamSettingValuesOf(s chat.Settings) teamSettingValues {
	return teamSettingValues{s.MinPassword, s.BackupEverySec, s.BackupKeep}
}

type teamSettingsCheck struct {
	k    *Checks
	want teamSettingValues
}

func (t *teamSettingsCheck) applied(a AppliedCommand) {
	set, ok := unwrapOperatorCommand(a.Command).(chat.Set)
	if !ok {
		return
	}
	var field *int
	var allowed map[string]int // the valid values among those that the workload uses
	switch set.Name {
	case "min-password":
		field = &t.want.minPassword
		allowed = map[string]int{"0": 0, "12": 12, "128": 128}
	case "backup-every":
		field = &t.want.backupEverySec
		allowed = map[string]int{"off": 0, "90s": 90, "6h": 21_600}
	case "backup-keep":
		field = &t.want.backupKeep
		allowed = map[string]int{"1": 1, "30": 30}
	}
	t.k.Looked(ofTeamSettings)
	value, good := allowed[set.Value]
	switch code := a.Outcome.Result.Code; {
	case field == nil:
	case code == chat.OK && a.Command == set && strings.HasPrefix(set.Name, "backup-"):
		t.k.fail(ofTeamSettings, "entry %d sets %s for a device, but only operators may do that", a.Entry.Index, set.Name)
	case code == chat.OK && !good, code == chat.BadSetting && good:
		t.k.fail(ofTeamSettings, "entry %d, which sets %s to %s, has the wrong result %q",
			a.Entry.Index, set.Name, set.Value, code)
	case code == chat.OK:
		*field = value
		t.k.mark(teamSettingChanged)
	}
	if got := teamSettingValuesOf(t.k.Ledger.Chat.Settings()); got != t.want {
		t.k.fail(ofTeamSettings, "the settings are wrong after entry %d\n%s",
			a.Entry.Index, describe.Mismatch(got, t.want))
	}
}

// settled checks the servers' final settings, which they may have loaded from their disks or from snapshots.
func (t *teamSettingsCheck) settled() {
	for _, s := range t.k.w.Members() {
		if s.Machine == nil || s.Machine.Settings() == (chat.Settings{}) {
			continue
		}
		t.k.Looked(ofTeamSettings)
		if got := teamSettingValuesOf(s.Machine.Settings()); got != t.want {
			t.k.fail(ofTeamSettings, "%s has the wrong settings at the end of the run\n%s",
				s.Name, describe.Mismatch(got, t.want))
		}
	}
}
