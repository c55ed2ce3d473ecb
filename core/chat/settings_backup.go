package chat

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"parley/core/row"
)

// The backup location is a cluster-wide setting, so that a server that joins, takes over or is restored keeps using it.
// Only operators may change it, because an administrator could otherwise send the backups to a bucket of their own.

const (
	// BackupLocationName names the setting with the bucket URL or directory in which servers keep their backups.
	BackupLocationName = "backup-location"
	// OffSiteBackupName names the setting which records that backups have been stored outside the servers' default
	// folders, so that status expects them there. It is also set if only one server's flags named such a location.
	OffSiteBackupName = "backup-off-site"

	defaultBackupLocation = "default"
)

var (
	backupLocationSetting = &textSetting{
		name: BackupLocationName, meaning: "S3 URL or directory for each server's backups; only operators set it",
		allowed: "default, an S3 URL or an absolute path", defaultText: defaultBackupLocation, isForOperators: true,
		maxBytes: 1000, level: Level13, checkFormat: checkBackupLocation,
		value: func(s *State) *string { return &s.backupLocation },
		table: &row.Table{Name: "backup_location", Key: 1, Hot: true, Later: true, Columns: textColumns},
	}
	offSiteBackupSetting = &textSetting{
		name:    OffSiteBackupName,
		meaning: "whether status expects a backup outside the default folders; only operators set it",
		allowed: "off or on", defaultText: "off", isForOperators: true,
		maxBytes: 1000, level: Level13, checkFormat: checkOffSiteBackup,
		value: func(s *State) *string { return &s.offSiteBackup },
		table: &row.Table{Name: "backup_off_site", Key: 1, Hot: true, Later: true, Columns: textColumns},
	}

	backupLocationState = backupLocationSetting.state().onRestore(restoresBackups)
	offSiteBackupState  = offSiteBackupSetting.state().onRestore(restoresSettings)
)

// BackupLocation returns the value of the setting backup-location, or "" if each server uses its default folder.
func (s *State) BackupLocation() string { return s.backupLocation }

// ExpectsOffSiteBackup reports whether the setting backup-off-site is on.
func (s *State) ExpectsOffSiteBackup() bool { return s.offSiteBackup != "" }

// checkBackupLocation does only a rough syntax check, because the executables parse the URL. Administrators can read
// the setting, so it must not contain credentials, and the error doesn't quote it.
func checkBackupLocation(location string) error {
	isURL := strings.HasPrefix(location, "https://") || strings.HasPrefix(location, "http://")
	isDirectory := strings.HasPrefix(location, "/") || (len(location) > 2 && location[1:3] == `:\`)
	if location == defaultBackupLocation || isDirectory || (isURL && !strings.Contains(location, "@")) {
		return nil
	}
	return errors.New(BackupLocationName + " must be default, an S3 URL without credentials or an absolute path")
}

func checkOffSiteBackup(value string) error {
	if value != "off" && value != "on" {
		return errors.New(OffSiteBackupName + " must be off or on")
	}
	return nil
}

// stopExpectingOffSiteBackup turns off the setting backup-off-site after an operator has turned backups off or moved
// them back to the default location. The command c must have succeeded.
func (s *State) stopExpectingOffSiteBackup(x execution, c Set) {
	isChoice := c == Set{"backup-every", "off"} || c == Set{BackupLocationName, defaultBackupLocation}
	if isChoice && x.device == nil && s.ExpectsOffSiteBackup() {
		offSiteBackupSetting.set(s, x.at, "off")
	}
}

// The backup-recipient setting lists the public keys with which servers encrypt scheduled backups. Only operators may
// set it. An administrator could otherwise add a key to read private rooms from backups, or make all backups unusable.
//
// Continuous backup also keeps text that was erased within seconds, so it can be on only while there is a recipient.

const (
	// ContinuousBackupName names the setting that turns on continuous backup.
	ContinuousBackupName = "backup-continuous"

	backupRecipientName = "backup-recipient"
	maxBackupRecipients = 4

	// The prefix and length of an age post-quantum public key, which is accepted from feature level 14 on.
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

// WithoutBackupChange replaces a client's change of backup-every or backup-keep with a command that Apply rejects with
// NotAllowed. Together, those settings would let a stolen administrator account delete every backup within seconds. The
// leader does this before it proposes the command, because the rules of a released feature level cannot change.
func WithoutBackupChange(cmd Command) (_ Command, changed bool) {
	if c, ok := cmd.(Set); ok && (c.Name == "backup-every" || c.Name == "backup-keep") {
		return Set{Name: ContinuousBackupName, Value: "off"}, true
	}
	return cmd, false
}
