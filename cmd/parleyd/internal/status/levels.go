package status

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/internal/health"
)

// This file reports the progress of an upgrade: which servers support the newest feature level, and which don't support
// the active one.

func (m *MemberView) isDown() bool           { return m.State == "down" }
func (m *MemberView) isLockedOut() bool      { return m.lockedOut }
func (m *MemberView) hasHiddenDetails() bool { return m.DetailsHidden }

// hasDetails reports whether the server's version and flags are known.
func (m *MemberView) hasDetails() bool { return !m.isDown() && !m.DetailsHidden }

func runsFloorVersion(m *MemberView) bool { return m.newestLevel == uint32(chat.FloorLevel) }
func runsNewerVersion(m *MemberView) bool { return m.newestLevel > uint32(chat.FloorLevel) }

// namesWhere returns the comma-separated names of the servers for which chosen is true.
func (v *View) namesWhere(chosen func(*MemberView) bool) string {
	var list []string
	for _, m := range v.Members {
		if chosen(&m) {
			list = append(list, m.ID)
		}
	}
	return strings.Join(list, ", ")
}

// newestLevel returns the highest feature level that this program or any server supports.
func (v *View) newestLevel() uint32 {
	level := uint32(chat.NewestLevel)
	for _, m := range v.Members {
		level = max(level, m.newestLevel)
	}
	return level
}

// MissedByUpgrade returns the names of the servers that are down, if running parleyd upgrade on server self could raise
// the feature level without them. The cluster relies on the version that they last ran, although the operator may be
// downgrading them.
func (v *View) MissedByUpgrade(self string) string {
	target := uint32(chat.NewestLevel)
	for _, m := range v.Members {
		if m.ID == self && m.hasDetails() {
			target = m.newestLevel
		}
	}
	if v.Level >= target || len(v.Older) > 0 {
		return ""
	}
	return v.namesWhere(func(m *MemberView) bool { return m.isDown() && m.ID != self })
}

// upgradeAdvice describes the next step of an upgrade, or returns "" if none is left.
func (v *View) upgradeAdvice() string {
	newest := v.newestLevel()
	old := v.namesWhere(func(m *MemberView) bool { return m.hasDetails() && m.newestLevel < newest })
	lockedOut := v.namesWhere((*MemberView).isLockedOut)
	down := v.namesWhere((*MemberView).isDown)
	switch {
	case lockedOut != "":
		return "Start the new version on " + lockedOut + ", because the older version can no longer join the cluster"
	case v.Level >= newest || v.Leader == "":
		return ""
	case v.Level < uint32(chat.FloorLevel) && v.namesWhere(runsFloorVersion) != "" && v.namesWhere(runsNewerVersion) == "":
		return fmt.Sprintf("Before you restart a server with this version, take a backup and raise the level to %d: %s",
			chat.FloorLevel, v.dir.Command("parleyd upgrade"))
	case v.namesWhere((*MemberView).hasHiddenDetails) != "":
		return fmt.Sprintf("Feature level %d requires the new version on all servers, and takes effect automatically a day later",
			newest)
	case old != "":
		return fmt.Sprintf("Still on a version without level %d: %s", newest, old)
	case down != "":
		return fmt.Sprintf("For level %d, first start the new version on %s", newest, down)
	}
	advice := fmt.Sprintf("All servers are ready for level %d, which takes effect automatically %s. This cannot be undone. To activate it now: %s",
		newest, v.AutoUpgrade.describeTime(), v.dir.Command("parleyd upgrade"))
	if !slices.ContainsFunc(v.Members, func(m MemberView) bool { return m.Backups != nil }) {
		advice += "\nBackups are off, so no server takes one before the level rises. To be able to go back, run: " +
			v.dir.Command("parleyd backup create FILE")
	}
	return advice
}

// printLevel prints the feature level and the next step of an upgrade, if there is one.
func (v *View) printLevel(w io.Writer) (err error) {
	switch advice := v.upgradeAdvice(); {
	case v.onScreen && v.Leader != "" && advice == "":
		// The feature level was already printed below the table.
	case v.isBrief():
		_, err = fmt.Fprintln(w, advice)
	default:
		_, err = fmt.Fprintln(w, strings.TrimSuffix(fmt.Sprintf("Feature level: %d. %s", v.Level, advice), ". "))
	}
	return err
}

// printFlagConflicts warns about flags that must be the same on all servers.
func (v *View) printFlagConflicts(warnings io.Writer) {
	with := v.namesWhere(func(m *MemberView) bool { return m.PaceLargeRooms })
	without := v.namesWhere(func(m *MemberView) bool {
		return !m.PaceLargeRooms && m.hasDetails()
	})
	if with != "" && without != "" {
		fmt.Fprintf(warnings,
			"warning: --pace-large-rooms is set on %s, but not on %s. Only the leader's flag applies, so pass it to all servers or none\n",
			with, without)
	}
}

// shortProblems returns the cluster's problems. For a server that its peers reject because it doesn't support the
// active feature level, the link errors are replaced by a single sentence.
func (v *View) shortProblems() []string {
	list := slices.Clone(v.Wrong)
	for _, m := range v.Members {
		if m.lockedOut {
			list = slices.DeleteFunc(list, func(text string) bool { return health.NamesAsTooOld(text, m.ID) })
			list = append(list, fmt.Sprintf("%s is locked out because its version doesn't support feature level %d. Upgrade it",
				m.ID, v.Level))
		}
	}
	return list
}
