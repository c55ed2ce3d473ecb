package chat

import (
	"cmp"
	"slices"
	"strings"
)

// A restore can use neither a backup key or location that was replaced, nor its replacement, which may be an attacker's.
// It therefore sets UnconfirmedRecipient. Servers then take no backups and report that as a problem, until an operator
// sets backup-recipient.

func (c *historyComparison) compareBackups() {
	was := c.restored
	later := c.later
	keysOf := func(s *State) []string { return slices.Sorted(strings.SplitSeq(s.backupRecipient, ",")) }
	// If encryption was only turned off, the backup's key is the stricter choice.
	hasNewKey := later.backupRecipient != "" && !slices.Equal(keysOf(was), keysOf(later))
	hasMoved := later.backupLocation != was.backupLocation && (later.backupLocation != "" || !c.hasDiverged)
	if was.backupRecipient == UnconfirmedRecipient || (!hasNewKey && !hasMoved) {
		return
	}
	change := saferSetting("backups wait for an operator, because their key or location was changed after the backup")
	choose := func(purpose, name, value string) {
		change.Remedies = append(change.Remedies, remedy(purpose, "parleyd set %s %s", name, value))
	}
	if hasMoved {
		choose("If the later location is yours, first run", BackupLocationName, cmp.Or(later.backupLocation, defaultBackupLocation))
	}
	if hasNewKey && later.backupRecipient != UnconfirmedRecipient {
		choose("If the later key is yours, resume with", backupRecipientName, later.backupRecipient)
	}
	if was.backupRecipient != "" {
		choose("To resume with the backup's key", backupRecipientName, was.backupRecipient)
	} else {
		choose("To resume without encryption, with backup-continuous off", backupRecipientName, "off")
	}
	notice := "The servers were restored from a backup, and " + change.Text + "."
	for _, r := range change.Remedies {
		notice += " " + r.Purpose + ": `" + strings.Join(r.Command, " ") + "`."
	}
	c.note(change, RestrictRestore{Op: restrictBackups, Text: notice})
}

// suspendBackups makes backups wait, and tells the administrators.
func suspendBackups(s *State, at Stamp, notice string) {
	backupRecipientText.set(s, at, UnconfirmedRecipient)
	if notice != "" && validText(notice) {
		s.schedules.queueNotice(s.successorOrAdmins(nil), strings.Clone(notice))
	}
}
