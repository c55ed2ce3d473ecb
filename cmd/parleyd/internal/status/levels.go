package status

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/health"
)

// This file reports the progress of an upgrade: which servers support the newest feature level, and which don't support
// the active one.

func (m *MemberView) isDown() bool      { return m.State == "down" }
func (m *MemberView) isLockedOut() bool { return m.lockedOut }
func (m *MemberView) isHidden() bool    { return m.DetailsHidden }

// hasDetails reports whether the server's version and flags are known.
func (m *MemberView) hasDetails() bool { return !m.isDown() && !m.DetailsHidden }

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
			target = cmp.Or(m.newestLevel, uint32(chat.Upkeep))
		}
	}
	if v.Level >= target || len(v.Older) > 0 {
		return ""
	}
	return v.namesWhere(func(m *MemberView) bool { return m.isDown() && m.ID != self })
}

// LegacyConflict describes how the servers' --no-legacy flags differ. It returns "" if they agree or the flag no longer
// has an effect.
func (v *View) LegacyConflict() string {
	var values, described []string
	for _, m := range v.Members {
		if m.hasDetails() && m.newestLevel >= uint32(chat.Safeguards) {
			values = append(values, m.NoLegacy)
			described = append(described, m.ID+": "+cmp.Or(m.NoLegacy, "not set"))
		}
	}
	if v.Level >= uint32(chat.Everyday) || len(slices.Compact(values)) < 2 {
		return ""
	}
	return "--no-legacy differs between servers (" + strings.Join(described, "; ") + ")"
}

// upgradeAdvice describes the next step of an upgrade, or returns "" if none is left.
func (v *View) upgradeAdvice() string {
	newest := v.newestLevel()
	old := v.namesWhere(func(m *MemberView) bool { return m.hasDetails() && m.newestLevel < newest })
	lockedOut := v.namesWhere((*MemberView).isLockedOut)
	down := v.namesWhere((*MemberView).isDown)
	switch {
	case lockedOut != "":
		return "Start the new version on " + lockedOut + ": the older one cannot take part any more"
	case v.Level >= newest || v.Leader == "":
		return ""
	case v.namesWhere((*MemberView).isHidden) != "":
		return fmt.Sprintf("Level %d needs the new version on all servers, and takes effect automatically a day later",
			newest)
	case old != "":
		return fmt.Sprintf("Still on a version without level %d: %s", newest, old)
	case down != "":
		return fmt.Sprintf("For level %d, first start the new version on %s", newest, down)
	}
	return fmt.Sprintf("All servers are ready for level %d, which takes effect automatically %s. "+
		"This last step cannot be undone. To take it now: %s", newest, v.AutoUpgrade.when(), v.dir.Command("parleyd upgrade"))
}

// printLevel prints the feature level. At a terminal it adds the next upgrade step, whereas piped output keeps the
// lines that scripts expect.
func (v *View) printLevel(w io.Writer) (err error) {
	switch {
	case v.onScreen && v.Leader != "" && v.upgradeAdvice() == "":
		// The feature level was already printed below the table, and there is no advice to add.
	case v.isBrief():
		_, err = fmt.Fprintln(w, v.upgradeAdvice())
	case v.onScreen:
		text := fmt.Sprintf("Feature level: %d. %s", v.Level, v.upgradeAdvice())
		_, err = fmt.Fprintln(w, strings.TrimSuffix(text, ". "))
	case len(v.Older) > 0:
		_, err = fmt.Fprintf(w, "older version, or not heard yet: %s. New features wait until all run the new one\n",
			strings.Join(v.Older, ", "))
	case v.Leader != "" && v.Level < uint32(chat.NewestLevel):
		_, err = fmt.Fprintf(w, "feature level %d is in force. Level %d waits for parleyd upgrade, "+
			"or takes effect automatically %s\n", v.Level, chat.NewestLevel, v.AutoUpgrade.when())
	}
	return err
}

// printUpgradeNotes prints upgrade advice and flag conflicts for standard error. The next step goes to remarks, unless
// a server is locked out.
func (v *View) printUpgradeNotes(warnings, remarks io.Writer) {
	switch advice := v.upgradeAdvice(); {
	case advice == "" || v.onScreen:
	case v.namesWhere((*MemberView).isLockedOut) != "":
		fmt.Fprintln(warnings, advice)
	default:
		fmt.Fprintln(remarks, advice)
	}
	if conflict := v.LegacyConflict(); conflict != "" {
		fmt.Fprintln(warnings, "warning:", conflict)
	}
	with := v.namesWhere(func(m *MemberView) bool { return m.PaceLargeRooms })
	without := v.namesWhere(func(m *MemberView) bool {
		return !m.PaceLargeRooms && m.newestLevel >= uint32(chat.Continuity)
	})
	if with != "" && without != "" {
		cli.Printf(warnings, "warning: --pace-large-rooms is set on %s, but not on %s. "+
			"Only the leader's flag counts, so give it to all or none\n", with, without)
	}
}

// shortProblems returns the cluster's problems. For a server that its peers reject because it doesn't support the
// active feature level, the link errors are replaced by a single sentence.
func (v *View) shortProblems() []string {
	list := slices.Clone(v.Wrong)
	for _, m := range v.Members {
		if m.lockedOut {
			list = slices.DeleteFunc(list, func(text string) bool { return health.NamesAsTooOld(text, m.ID) })
			list = append(list, fmt.Sprintf("%s is locked out: its version does not know feature level %d",
				m.ID, v.Level))
		}
	}
	return list
}
