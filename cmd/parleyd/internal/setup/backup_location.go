package setup

import (
	"cmp"
	"fmt"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/backup/localdisk"
	"parley/internal/backup/objstore/bucket"
)

// ParseBackupLocation returns the canonical form of a bucket URL or a directory, for the setting backup-location.
func ParseBackupLocation(text string) (location string, err error) {
	switch {
	case text == Off || text == Default || text == "":
		return "", cli.Fail(cli.ExitUsage, fmt.Errorf("%q is not a backup location", text),
			"pass an S3 URL or a directory. To return to each server's default folder:  parleyd set backup-location default")
	case bucket.IsURL(text):
		var at bucket.Location
		at, err = bucket.Parse(text)
		location = at.String()
	default:
		location, err = Absolute(text)
	}
	if err := cmp.Or(err, chat.Set{Name: chat.BackupLocationName, Value: location}.Check()); err != nil {
		return "", cli.Usage("%v", err)
	}
	return location, nil
}

// SameDiskUsage describes the flag that makes CheckBackupDisk unnecessary.
const SameDiskUsage = "accept a backup directory on the data disk, which never counts as off-site"

// CheckBackupDisk rejects a directory on the disk of the server in data, which is often the mount point of a disk that
// isn't mounted. flag is the command's flag that accepts it.
func CheckBackupDisk(location, data, flag string) error {
	if bucket.IsURL(location) || !localdisk.OnServersDisk(location, data) {
		return nil
	}
	return cli.Fail(cli.ExitNo, fmt.Errorf("%s is on the same disk as the data, so the backups would be lost with it", location),
		"mount the backup disk first, or use a bucket. To use this directory anyway, add "+flag)
}
