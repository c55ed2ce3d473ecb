package status

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"parley/cmd/parleyd/internal/health"
	"parley/core/chat"
)

// How far an upgrade has come: which servers know the newest feature level, and which lack the level in force.

func (m *MemberView) isDown() bool      { return m.State == "down" }
func (m *MemberView) isLockedOut() bool { return m.lockedOut }
func (m *MemberView) isHidden() bool    { return m.DetailsHidden }

// tellsDetails is false for a server whose version and flags are not known.
func (m *MemberView) tellsDetails() bool { return !m.isDown() && !m.DetailsHidden }

// names lists the chosen servers, with commas.
func (v *View) names(chosen func(*MemberView) bool) string {
	var list []string
	for _, m := range v.Members {
		if chosen(&m) {
			list = append(list, m.ID)
		}
	}
	return strings.Join(list, ", ")
}

// newestLevel is the highest that this program or a server knows.
func (v *View) newestLevel() uint32 {
	level := uint32(chat.NewestLevel)
	for _, m := range v.Members {
		level = max(level, m.newestLevel)
	}
	return level
}

// MissedByUpgrade names the servers that are down, if parleyd upgrade on the server self may raise the level without
// them. The cluster goes by the version that they ran last, although the operator may be putting an older one back.
func (v *View) MissedByUpgrade(self string) string {
	target := uint32(chat.NewestLevel)
	for _, m := range v.Members {
		if m.ID == self && m.tellsDetails() {
			target = cmp.Or(m.newestLevel, uint32(chat.Upkeep))
		}
	}
	if v.Level >= target || len(v.Older) > 0 {
		return ""
	}
	return v.names(func(m *MemberView) bool { return m.isDown() && m.ID != self })
}

// LegacyConflict describes servers whose --no-legacy flags differ while that flag has an effect. Otherwise it is empty.
func (v *View) LegacyConflict() string {
	var values, described []string
	for _, m := range v.Members {
		if m.tellsDetails() && m.newestLevel >= uint32(chat.Safeguards) {
			values = append(values, m.NoLegacy)
			described = append(described, m.ID+": "+cmp.Or(m.NoLegacy, "not set"))
		}
	}
	if v.Level >= uint32(chat.Everyday) || len(slices.Compact(values)) < 2 {
		return ""
	}
	return "--no-legacy differs between servers (" + strings.Join(described, "; ") + ")"
}

// upgradeAdvice names the next step of an upgrade. It is empty if none is left.
func (v *View) upgradeAdvice() string {
	newest := v.newestLevel()
	old := v.names(func(m *MemberView) bool { return m.tellsDetails() && m.newestLevel < newest })
	lockedOut := v.names((*MemberView).isLockedOut)
	down := v.names((*MemberView).isDown)
	switch {
	case lockedOut != "":
		return "Start the new version on " + lockedOut + ": the older one cannot take part any more"
	case v.Level >= newest || v.Leader == "":
		return ""
	case v.names((*MemberView).isHidden) != "":
		return fmt.Sprintf("Level %d needs the new version on all servers, and then parleyd upgrade", newest)
	case old != "":
		return fmt.Sprintf("Still on a version without level %d: %s", newest, old)
	case down != "":
		return fmt.Sprintf("For level %d, first start the new version on %s", newest, down)
	}
	return fmt.Sprintf("All servers are ready for level %d. This last step cannot be undone: %s",
		newest, v.dir.Command("parleyd upgrade"))
}

// printLevel gives a terminal the level and the next step. A pipe gets the lines that scripts know.
func (v *View) printLevel(w io.Writer) (err error) {
	switch {
	case v.onScreen && v.Leader != "" && v.upgradeAdvice() == "": // printMargin has said it
	case v.onScreen:
		text := fmt.Sprintf("feature level %d is in force. %s", v.Level, v.upgradeAdvice())
		_, err = fmt.Fprintln(w, strings.TrimSuffix(text, ". "))
	case len(v.Older) > 0:
		_, err = fmt.Fprintf(w, "older version, or not heard yet: %s. New features wait until all run the new one\n",
			strings.Join(v.Older, ", "))
	case v.Leader != "" && v.Level < uint32(chat.NewestLevel):
		_, err = fmt.Fprintf(w, "feature level %d is in force. Level %d waits for parleyd upgrade, "+
			"once all servers run a version that knows it\n", v.Level, chat.NewestLevel)
	}
	return err
}

// printUpgradeNotes is for standard error. The next step is only a remark, unless a server is locked out.
func (v *View) printUpgradeNotes(warnings, remarks io.Writer) {
	switch advice := v.upgradeAdvice(); {
	case advice == "" || v.onScreen:
	case v.names((*MemberView).isLockedOut) != "":
		fmt.Fprintln(warnings, advice)
	default:
		fmt.Fprintln(remarks, advice)
	}
	if conflict := v.LegacyConflict(); conflict != "" {
		fmt.Fprintln(warnings, "warning:", conflict)
	}
	with := v.names(func(m *MemberView) bool { return m.PaceLargeRooms })
	without := v.names(func(m *MemberView) bool {
		return !m.PaceLargeRooms && m.newestLevel >= uint32(chat.Continuity)
	})
	if with != "" && without != "" {
		fmt.Fprintf(warnings, "warning: --pace-large-rooms is set on %s, but not on %s. "+
			"Only the leader's flag counts, so give it to all or none\n", with, without)
	}
}

// shortProblems is Wrong, with one sentence for a server that is locked out in place of one for each of its links.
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
