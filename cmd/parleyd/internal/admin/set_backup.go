package admin

import (
	"context"
	"errors"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/internal/backup/backupcrypt"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/terminal/shell"
)

// checkBackupSafety rejects a change that would expose or weaken the backups, unless the operator has asked for that.
func (f *setFlags) checkBackupSafety(ctx context.Context, set chat.Set) error {
	switch {
	case set.Name == backupcrypt.Setting && set.Value != setup.Off:
		return status.CheckBackupKeys(ctx, f.data, set.Value)
	case set.Name == backupcrypt.Setting || (set.Name == chat.BackupLocationName && bucket.IsURL(set.Value)):
		return f.checkBucketHasKey(ctx, set)
	case set.Name == chat.BackupLocationName && set.Value != setup.Default && !f.sameDisk:
		return setup.CheckBackupDisk(set.Value, f.data, "--same-disk")
	}
	return nil
}

// checkBucketHasKey rejects a change after which the servers would refuse to send their backups to a bucket.
func (f *setFlags) checkBucketHasKey(ctx context.Context, set chat.Set) error {
	list, err := cli.ReadSettings(ctx, f.data)
	if err != nil {
		return err
	}
	after := map[string]string{}
	for _, s := range list {
		after[s.Name] = s.Value
	}
	after[set.Name] = set.Value
	needsKey := func(location string) bool {
		_, isAllowed := bucket.CutUnencrypted(location)
		return bucket.IsURL(location) && !isAllowed && after[backupcrypt.Setting] == setup.Off
	}
	dir := cli.DirOf(f.data)
	own, _ := setup.Recall(f.data) // the server reports a corrupt file
	location := after[chat.BackupLocationName]
	var optOut string
	switch {
	case needsKey(location):
		optOut = "run  " + dir.Command("parleyd set "+chat.BackupLocationName+" "+shell.Path(bucket.WithUnencrypted(location)))
	case set.Name == backupcrypt.Setting && needsKey(own["backups"]):
		location = own["backups"]
		optOut = "start the server with  --backups " + shell.Path(bucket.WithUnencrypted(location))
	default:
		return nil
	}
	return cli.Fail(cli.ExitNo, errors.New("the bucket would get all messages, password hashes and keys without encryption"),
		"nothing was changed. To encrypt the backups, run  "+dir.Command("parleyd backup setup "+shell.Path(location))+
			"\nTo allow unencrypted backups there, "+optOut)
}
