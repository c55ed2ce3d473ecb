package chat

import (
	"errors"
	"strings"

	"parley/core/row"
)

// The backup location belongs to the cluster, so that a server that joins, takes over or is restored keeps using it.
// Only operators may change it. An administrator could otherwise send the backups to a bucket of their own.

const (
	// BackupLocationName names the setting with the bucket URL or directory in which servers keep their backups.
	BackupLocationName = "backup-location"
	// OffSiteBackupName names the setting which records that the cluster has had a backup outside the servers' default
	// folders. It also covers a location that only one server's flags named.
	OffSiteBackupName = "backup-off-site"

	defaultBackupLocation = "default"
)

var (
	backupLocationSetting = &textSetting{
		name: BackupLocationName, meaning: "S3 URL or directory for each server's backups; only operators set it",
		allowed: "default, an S3 URL or an absolute path", unset: defaultBackupLocation, isForOperators: true,
		maxBytes: 1000, level: Level13, checkForm: checkBackupLocation,
		value: func(s *State) *string { return &s.backupLocation },
		table: &row.Table{Name: "backup_location", Key: 1, Hot: true, Later: true, Columns: textColumns},
	}
	offSiteBackupSetting = &textSetting{
		name:    OffSiteBackupName,
		meaning: "whether status expects a backup outside the default folders; only operators set it",
		allowed: "off or on", unset: "off", isForOperators: true,
		maxBytes: 1000, level: Level13, checkForm: checkOffSiteBackup,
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

// checkBackupLocation checks only the outline of a URL, which the executables parse. Administrators can read the
// setting, so it must not contain credentials, and the error doesn't quote it.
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

// endOffSiteBackup stops expecting an off-site backup if c, which has succeeded, is an operator's choice to have none.
func (s *State) endOffSiteBackup(x execution, c Set) {
	isChoice := c == Set{"backup-every", "off"} || c == Set{BackupLocationName, defaultBackupLocation}
	if isChoice && x.device == nil && s.ExpectsOffSiteBackup() {
		offSiteBackupSetting.set(s, x.at, "off")
	}
}
