package storage

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/pflag"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/internal/backup/schedule"
	"parley/realnet/serverdir"
)

// InitialSetup holds the flags with which parleyd init does the work of parleyd backup setup.
type InitialSetup struct {
	setup backupSetup
	flags *pflag.FlagSet
}

// AddFlags adds the flags to the init command.
func (i *InitialSetup) AddFlags(flags *pflag.FlagSet) {
	i.flags = flags
	flags.StringVar(&i.setup.location, "backup-setup", "",
		"set up encrypted, continuous backup to `LOCATION`, as parleyd backup setup does")
	flags.StringVar(&i.setup.credentialsFile, "backup-credentials", "",
		"with --backup-setup: read the bucket's access key from `FILE`")
	flags.StringVar(&i.setup.recipient, "backup-recipient", "",
		"with --backup-setup: encrypt for these age public `KEYS` instead of generating a key")
	i.setup.sameDiskFlag = "--backup-same-disk"
	flags.BoolVar(&i.setup.allowsSameDisk, "backup-same-disk", false, "with --backup-setup: "+setup.SameDiskUsage)
}

// IsRequested reports whether --backup-setup was passed.
func (i *InitialSetup) IsRequested() bool { return i.flags.Changed("backup-setup") }

// Around calls create, which makes a server in data. With --backup-setup, it first tests the location and hands over the
// secret key, and leaves nothing behind if any step fails.
func (i *InitialSetup) Around(ctx context.Context, io cli.Stdio, data string, create func() error) (err error) {
	if err := i.check(); err != nil {
		return err
	} else if !i.IsRequested() || cli.Exists(data, "node.json") { // create reports or keeps an existing server
		return create()
	}
	s := &i.setup
	s.io = io
	s.data = data
	if s.location, err = setup.ParseBackupLocation(s.location); err != nil {
		return err
	}
	err = s.checkLocation(ctx)
	createServer := func(context.Context) error { return s.createServer(create) }
	for _, step := range []func(context.Context) error{s.chooseKey, createServer, s.saveCredentials, s.requestSetup} {
		if err == nil {
			err = step(ctx)
		}
	}
	if err != nil {
		return s.rollBack(ctx, err)
	}
	fmt.Fprintf(io.Err, "\nOnce it runs, the server backs up each change to %s. To test the backup and your key then, run:\n  %s\n",
		s.location, DataDir(data).Command("parleyd backup verify --at latest --identity -")+" < "+keyFileName)
	s.printRestoreCommand()
	return nil
}

func (i *InitialSetup) check() error {
	changed := i.flags.Changed
	switch {
	case !i.IsRequested() && (changed("backup-credentials") || changed("backup-recipient") || changed("backup-same-disk")):
		return cli.Usage("--backup-credentials, --backup-recipient and --backup-same-disk need --backup-setup")
	case !i.IsRequested():
		return nil
	case changed("backups"):
		return cli.Usage("--backups would override --backup-setup, so pass only one of them")
	case changed("cluster"):
		return cli.Usage("--backup-setup is for the first server. On this one, run parleyd backup setup once it is running")
	case i.setup.recipient == "" && (changed("serve") || changed("token-file")):
		return cli.Usage("with --serve or --token-file, a new secret key would end up in a log. " +
			"Create a key with age-keygen, and pass its public key as --backup-recipient")
	}
	return nil
}

// createServer calls create, and arranges for a failure to remove what it has added to the data directory.
func (s *backupSetup) createServer(create func() error) error {
	before, absent := os.ReadDir(s.data)
	isOld := map[string]bool{}
	for _, e := range before {
		isOld[e.Name()] = true
	}
	if absent != nil && !errors.Is(absent, os.ErrNotExist) {
		return cli.ExplainDataError(s.data, absent)
	}
	created := create()
	if errors.Is(created, serverdir.ErrExists) { // the files belong to someone else
		return created
	}
	s.undoOnFailure(func(context.Context) error {
		if absent != nil {
			return os.RemoveAll(s.data)
		}
		now, err := os.ReadDir(s.data)
		for _, e := range now {
			if !isOld[e.Name()] {
				err = errors.Join(err, os.RemoveAll(filepath.Join(s.data, e.Name())))
			}
		}
		return err
	})
	return created
}

func (s *backupSetup) requestSetup(context.Context) (err error) {
	if s.home, err = serverdir.LoadHome(s.data); err != nil {
		return err
	}
	return schedule.RequestSetup(s.data, s.location, s.recipient)
}
