package status

import (
	"fmt"
	"strings"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/replica"
)

// This file reports when the cluster will raise its feature level automatically.

// autoUpgradeView is the schedule of an automatic upgrade.
type autoUpgradeView struct {
	Level  uint32 `json:"level"`
	AtMs   int64  `json:"at_ms"`   // Unix milliseconds on this machine's clock; the present if it is due
	LeftMs int64  `json:"left_ms"` // 0 if it is due
	// PostponedBy lists the servers that wait longer than the default, because of --upgrade-after.
	PostponedBy []string `json:"postponed_by,omitempty"`
	// AwaitsBackups lists the servers whose backup before the upgrade is in progress or has failed.
	AwaitsBackups []string `json:"awaits_backups,omitempty"`
}

// findAutoUpgrade schedules the upgrade for when the last server's waiting period ends. There is no schedule unless all
// servers respond and support the same new level.
func (v *View) findAutoUpgrade(now time.Time) {
	u := &autoUpgradeView{Level: v.newestLevel()}
	for _, m := range v.Members {
		if m.upgradeStatus == nil || m.newestLevel != u.Level {
			return
		}
		left := m.upgradeStatus.GetLeftMs()
		u.LeftMs = max(u.LeftMs, left)
		if left > 0 && m.upgradeStatus.GetAfterMs() > replica.DefaultRaiseAfter.Milliseconds() {
			u.PostponedBy = append(u.PostponedBy, m.ID)
		}
		if m.upgradeStatus.GetBackingUp() || m.upgradeStatus.GetBackupError() != "" {
			u.AwaitsBackups = append(u.AwaitsBackups, m.ID)
		}
	}
	u.AtMs = now.UnixMilli() + u.LeftMs
	v.AutoUpgrade = u
}

// describeTime completes the sentence "The level takes effect automatically". u may be nil.
func (u *autoUpgradeView) describeTime() string {
	switch {
	case u == nil:
		return "a day after all servers run a version that supports it"
	case u.LeftMs == 0 && len(u.AwaitsBackups) > 0:
		return "after a successful backup on " + strings.Join(u.AwaitsBackups, ", ")
	case u.LeftMs == 0:
		return "in a moment"
	}
	details := "in " + cli.FormatDuration(roundWait(time.Duration(u.LeftMs)*time.Millisecond))
	if len(u.PostponedBy) > 0 {
		details += ", postponed by --upgrade-after on " + strings.Join(u.PostponedBy, ", ")
	}
	return fmt.Sprintf("at %s (%s)", time.UnixMilli(u.AtMs).Format("2006-01-02 15:04 MST"), details)
}

// roundWait rounds d to whole days, hours or minutes, depending on its length.
func roundWait(d time.Duration) time.Duration {
	const day = 24 * time.Hour
	switch {
	case d >= 2*day:
		return d.Round(day)
	case d >= 2*time.Hour:
		return d.Round(time.Hour)
	}
	return max(d.Round(time.Minute), time.Minute)
}

// upgradeProblem describes a failed backup that delays the automatic upgrade, or returns "".
func (m *MemberView) upgradeProblem() string {
	why := m.upgradeStatus.GetBackupError()
	if why == "" {
		return ""
	}
	return fmt.Sprintf("the upgrade to feature level %d is delayed until %s can take a backup: %s",
		m.newestLevel, m.ID, cli.OneLine(why))
}
