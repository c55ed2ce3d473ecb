package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/internal/backup/backuplog"
	"parley/internal/backup/localdisk"
	"parley/internal/backup/objstore"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/backup/schedule"
	"parley/internal/terminal/shell"
)

// checkLocation obtains the credentials or creates the directory, and tests the location. inUse has the URLs of the
// buckets that the server's saved credentials may be meant for.
func (s *backupSetup) checkLocation(ctx context.Context, inUse ...string) error {
	if err := setup.CheckBackupDisk(s.location, s.data, s.sameDiskFlag); err != nil && !s.allowsSameDisk {
		return err
	}
	store, err := s.openLocation(ctx, inUse)
	if err != nil {
		return err
	}
	entries, err := store.List(ctx, "")
	s.wasLocationEmpty = len(entries) == 0
	var notRemoved error
	if err == nil {
		notRemoved, err = objstore.Probe(ctx, store)
	}
	if err != nil {
		return cli.Fail(cli.ExitNo, err, cli.Either(s.credentials == nil && bucket.IsCredentialsError(err.Error()),
			"to replace this server's access key, pass --credentials FILE", ""))
	}
	fmt.Fprintf(s.io.Err, "Checked that this server can write, list and read in %s.\n", s.location)
	if notRemoved != nil {
		fmt.Fprintf(s.io.Err, "warning: old backups cannot be pruned there: %v\n", notRemoved)
	}
	if store.Traits().Directory != "" && localdisk.OnServersDisk(s.location, s.data) {
		fmt.Fprintln(s.io.Err, "warning: that directory is on the server's own disk, so the backups would be lost with it")
	}
	return nil
}

func (s *backupSetup) openLocation(ctx context.Context, inUse []string) (objstore.Store, error) {
	at, err := bucket.Parse(s.location)
	if err != nil {
		return objstore.Dir(s.location), s.makeDirectory()
	}
	if s.credentials, err = s.newCredentials(ctx, at, inUse); err != nil {
		return nil, err
	}
	return bucket.Open(at, *cmp.Or(s.credentials, new(bucket.CredentialsOf(s.data)))).Store(), nil
}

// makeDirectory creates the backup directory but not its parent, because a missing parent may mean that a disk isn't
// mounted.
func (s *backupSetup) makeDirectory() error {
	switch err := os.Mkdir(s.location, 0o700); {
	case errors.Is(err, fs.ErrExist):
		return nil
	case err != nil:
		return cli.Fail(cli.ExitNo, err, "mount the disk, and create "+shell.Path(s.location)+" for the server's user")
	}
	s.undoOnFailure(func(context.Context) error { return os.RemoveAll(s.location) })
	return nil
}

// newCredentials returns nil if the server's saved credentials are the ones to use.
func (s *backupSetup) newCredentials(ctx context.Context, at bucket.Location, inUse []string) (*bucket.Credentials, error) {
	isElsewhere := func(url string) bool {
		other, err := bucket.Parse(url)
		return err == nil && !other.SameService(at)
	}
	isSaved, isNamed := bucket.HasSavedCredentials(s.data, at)
	_, isTyped := cli.TerminalOf(s.io)
	switch {
	case s.credentialsFile != "":
		return readAccessKey(s.io, s.credentialsFile, at)
	case bucket.HasEnvCredentials():
		return new(bucket.CredentialsOf("")), nil
	case isNamed || (isSaved && !slices.ContainsFunc(inUse, isElsewhere)):
		return nil, nil
	case !isTyped:
		return nil, cli.Misconfigured(errNoAccessKey, accessKeyRemedyPrefix+"pass the key in a file: see --help")
	}
	return promptAccessKey(ctx, s.io)
}

func (s *backupSetup) saveCredentials(context.Context) error {
	if s.credentials == nil {
		return nil
	}
	at, _ := bucket.Parse(s.location) // only a bucket has credentials
	undo, err := s.credentials.SaveFor(at, s.data)
	if err != nil {
		return fmt.Errorf("save the access key: %w", err)
	}
	s.undoOnFailure(func(context.Context) error { return undo() })
	return nil
}

// removeNewBackups deletes the backups that were written to a previously empty location during a failed setup. The
// settings must have been restored first.
func (s *backupSetup) removeNewBackups(ctx context.Context) error {
	if s.plan.Dir == s.location {
		return nil
	}
	if err := poll(ctx, time.Minute, func() bool {
		plan, err := schedule.LoadPlan(DataDir(s.data), nil)
		return err == nil && plan.Dir != s.location
	}); err != nil {
		return errors.New("the server still uses the new location")
	}
	if !s.wasLocationEmpty { // parleyd status reports any new backup as a leftover
		return nil
	}
	s.awaitLastUpload(ctx)
	if err := removeBackupFiles(ctx, bucket.OpenStore(s.location, s.data), ""); err != nil {
		fmt.Fprintf(s.io.Err, "warning: encrypted files may remain in %s: %v\n", s.location, err)
	}
	if err := schedule.ForgetFormerFolder(s.data, s.location); err != nil {
		return err
	}
	s.awaitStatusWithoutLocation(ctx)
	return nil
}

// cleanupTimeout limits each wait for the server while a location is emptied.
const cleanupTimeout = 10 * time.Second

// awaitLastUpload waits for the segment that the server uploads when continuous backup is turned off again.
func (s *backupSetup) awaitLastUpload(ctx context.Context) {
	if s.settings[chat.ContinuousBackupName] != setup.Off {
		return
	}
	server := backuplog.ServerOf(schedule.Prefix(s.home))
	// A location that rejects uploads may still allow the cleanup.
	_ = poll(ctx, cleanupTimeout, func() bool { return backuplog.HasFinished(s.data, server) })
}

// awaitStatusWithoutLocation gives the server time to withdraw a warning about the backups that were just deleted.
func (s *backupSetup) awaitStatusWithoutLocation(ctx context.Context) {
	folder, _, _ := strings.Cut(s.location, "?")
	namesFolder := func(note string) bool { return strings.Contains(note, folder) }
	_ = poll(ctx, cleanupTimeout, func() bool { // a timeout only leaves a stale warning
		return !slices.ContainsFunc(status.AskLocal(ctx, s.data).GetLeftoverBackups(), namesFolder)
	})
}

// removeBackupFiles deletes Parley's files in a folder. It leaves those that another program has added to the root.
func removeBackupFiles(ctx context.Context, store objstore.Store, folder string) error {
	entries, err := store.List(ctx, folder)
	for _, e := range entries {
		name := path.Join(folder, e.Name)
		if !strings.HasPrefix(strings.TrimPrefix(name, "."), "parley-") || err != nil {
			continue
		}
		if e.Folder {
			err = removeBackupFiles(ctx, store, name)
		}
		err = cmp.Or(err, store.Remove(ctx, name))
	}
	return err
}
