package storage

import (
	"context"
	"errors"
	"io"
	"io/fs"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/backup/schedule"
)

// locateBackup turns a name that backup list prints into the backup's path or URL. The returned context has the
// credentials for that URL. Anything else is returned unchanged, including the name of a file in the working directory.
//
// It searches the server in --data, and then the servers in the usual places, because --data may be the target of a
// restore or a guess among several servers. A name identifies its cluster and server, so any match is the right backup.
func locateBackup(ctx context.Context, name string) (context.Context, string) {
	if !schedule.IsBackupName(name) || cli.Exists(".", name) {
		return ctx, name
	}
	access := backupAccessFrom(ctx)
	usual, _ := cli.ServerDirs() // if nothing is found, the hint leads to backup list, which explains why
	for _, data := range append([]string{access.dataDir}, usual...) {
		found, err := findScheduledBackup(ctx, io.Discard, data, name)
		if err != nil {
			continue
		}
		if bucket.IsURL(found.Path()) {
			access.credentialsDir = data
		}
		return context.WithValue(ctx, backupAccessKey{}, access), found.Path()
	}
	return ctx, name
}

// addNotFoundHint adds a hint to the error for a scheduled backup that locateBackup did not find.
func addNotFoundHint(file string, err error) error {
	if !errors.Is(err, fs.ErrNotExist) || !schedule.IsBackupName(file) {
		return err
	}
	return cli.Fail(cli.ExitNo, err,
		"no scheduled backup with that name was found either. Pass its full path; parleyd backup list shows the folder")
}
