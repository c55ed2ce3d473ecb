package setup

import (
	"cmp"
	"fmt"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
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
