package chat

import (
	"cmp"
	"fmt"
	"strings"

	"parley/core/row"
)

// The setting backup-recipient has the public keys for which servers encrypt their scheduled backups. Only operators
// set it: with a key of her own, an administrator could read private rooms in the backups, or make all backups useless.

const (
	backupRecipientName = "backup-recipient"
	maxBackupRecipients = 4
)

// BackupRecipient returns the public keys of the setting backup-recipient, with commas. It is empty while
// the setting is off.
func (s *State) BackupRecipient() string { return s.backupRecipient }

// checkBackupRecipient checks only the form of the keys, and leaves their checksums to the programs. Its error does not
// repeat the value, which may be a secret key.
func checkBackupRecipient(value string) error {
	if value == "off" {
		return nil
	}
	for i, key := range strings.Split(value, ",") {
		digits, ok := strings.CutPrefix(key, "age1")
		if !ok || i == maxBackupRecipients || len(digits) != 58 ||
			strings.Trim(digits, "023456789acdefghjklmnpqrstuvwxyz") != "" {
			return fmt.Errorf("%s takes off, or up to %d public keys of age with commas between them",
				backupRecipientName, maxBackupRecipients)
		}
	}
	return nil
}

func (s *State) setBackupRecipient(x execution, value string) Code {
	switch {
	case x.at.Level < Upkeep:
		return BadSetting
	case x.device != nil:
		return NotAllowed
	case checkBackupRecipient(value) != nil:
		return BadSetting
	case value == "off":
		value = ""
	}
	return backupRecipientText.set(s, x.at, value)
}

func (s *State) describeBackupRecipient() Setting {
	return Setting{backupRecipientName, cmp.Or(s.backupRecipient, "off"),
		fmt.Sprintf("off or up to %d keys", maxBackupRecipients),
		"public keys of age for which scheduled backups are encrypted; only operators set it"}
}

// The keys are stored as a textSetting is, but strangers do not see them.
var (
	backupRecipientText = &textSetting{
		name: backupRecipientName, maxBytes: 63 * maxBackupRecipients, level: Upkeep,
		value: func(s *State) *string { return &s.backupRecipient },
		table: &row.Table{Name: "backup_recipient", Key: 1, Hot: true, Later: true, Columns: textColumns},
	}
	backupRecipientState = backupRecipientText.state()
)
