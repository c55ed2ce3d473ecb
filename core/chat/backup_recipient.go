package chat

import (
	"cmp"
	"fmt"
	"strings"

	"parley/core/row"
)

// The backup-recipient setting lists the public keys with which servers encrypt scheduled backups. Only operators may
// set it. An administrator could otherwise add a key to read private rooms from backups, or make all backups unusable.
//
// Continuous backup also keeps text that was erased within seconds, so it can be on only while there is a recipient.

const (
	// ContinuousBackupName names the setting that turns on continuous backup.
	ContinuousBackupName = "backup-continuous"

	backupRecipientName = "backup-recipient"
	maxBackupRecipients = 4

	// A post-quantum key is valid from level 14 on.
	postQuantumPrefix = "age1pq1"
	postQuantumDigits = 1952
)

// BackupRecipient returns the comma-separated public keys of the backup-recipient setting, or "" if it is off.
func (s *State) BackupRecipient() string { return s.backupRecipient }

// checkBackupRecipient validates the syntax of the keys but not their checksums, which the executables verify. The
// error does not quote the value, which may be a secret key.
func checkBackupRecipient(value string) error {
	if value == "off" {
		return nil
	}
	for i, key := range strings.Split(value, ",") {
		prefix := "age1"
		length := 58
		if strings.HasPrefix(key, postQuantumPrefix) {
			prefix = postQuantumPrefix
			length = postQuantumDigits
		}
		digits, ok := strings.CutPrefix(key, prefix)
		if !ok || i == maxBackupRecipients || len(digits) != length ||
			strings.Trim(digits, "023456789acdefghjklmnpqrstuvwxyz") != "" {
			return fmt.Errorf("%s takes off, or up to %d public keys of age with commas between them",
				backupRecipientName, maxBackupRecipients)
		}
	}
	return nil
}

func (s *State) setBackupRecipient(x execution, value string) Code {
	switch {
	case x.at.Level < levelBackupEncryption:
		return BadSetting
	case x.device != nil:
		return NotAllowed
	case checkBackupRecipient(value) != nil, value == "off" && s.settings.ContinuousBackup:
		return BadSetting
	case x.at.Level < LevelPostQuantumKeys && strings.Contains(value, postQuantumPrefix):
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

// The backup encryption keys are stored like any other text setting, but are not shown to unauthenticated clients.
var (
	backupRecipientText = &textSetting{
		name: backupRecipientName, level: Upkeep,
		maxBytes: (len(postQuantumPrefix) + postQuantumDigits + 1) * maxBackupRecipients,
		value:    func(s *State) *string { return &s.backupRecipient },
		table:    &row.Table{Name: "backup_recipient", Key: 1, Hot: true, Later: true, Columns: textColumns},
	}
	backupRecipientState = backupRecipientText.state().onRestore(restoresBackups)
)
