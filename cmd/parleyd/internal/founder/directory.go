package founder

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/durable"
	"parley/realnet"
)

// prepare makes a founder's directory, or checks that it is empty.
func prepare(cfg Config) error {
	if cli.Exists(cfg.Dir, recoveryName) {
		_, err := realnet.LoadHome(cfg.Dir) // it says how to finish the recovery
		return cmp.Or(err, realnet.ErrExists)
	}
	if _, err := os.Lstat(filepath.Join(cfg.Dir, "store")); err == nil {
		return fmt.Errorf("%s has a store, but no node.json: put that file back, or empty the directory", cfg.Dir)
	}
	if err := checkCanCreate(cfg); err != nil {
		return err
	}
	if err := os.MkdirAll(cfg.Dir, 0o700); err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(filepath.Clean(cfg.Dir)))
}

// checkCanCreate begins to make a server and gives up, which leaves nothing behind. A founder must not confirm that
// it is empty, and then fail when the others have already become servers.
func checkCanCreate(cfg Config) error {
	giveUp := errors.New("only a trial")
	home := realnet.Home{Birth: cfg.Birth, ID: 1}
	err := realnet.CreateHome(cfg.Dir, home, func(string, *realnet.Home) error { return giveUp })
	switch {
	case errors.Is(err, giveUp):
		return nil
	case errors.Is(err, realnet.ErrExists):
		return cli.Misconfigured(err,
			"a founder needs an empty directory: choose another --data, or move this one away")
	}
	return err
}

// recoveryName is the folder in which parleyd recover works.
const recoveryName = ".recover"

// HoldsServer reports whether dir has a server, a founder, or what is left of one.
func HoldsServer(dir string) bool {
	exists := func(name string) bool { return cli.Exists(dir, name) }
	return slices.ContainsFunc([]string{"node.json", "store", recordName, recoveryName}, exists)
}

// MakePrivate closes a directory and its entries to others, and with that all that is below them.
// Kubernetes opens a volume's files to the pod's group when it mounts it.
func MakePrivate(dir string) error {
	entries, unread := os.ReadDir(dir)
	for _, e := range entries {
		info, gone := e.Info()
		if gone == nil && e.Type() != fs.ModeSymlink && info.Mode().Perm()&0o077 != 0 {
			_ = os.Chmod(filepath.Join(dir, e.Name()), info.Mode().Perm()&0o700) // lost+found is root's
		}
	}
	// they are refused if they are open
	for _, pattern := range []string{recoveryName + "/*/node.json", "before-recover-*/node.json"} {
		names, _ := fs.Glob(os.DirFS(dir), pattern) // a good pattern
		for _, name := range names {
			_ = os.Chmod(filepath.Join(dir, name), 0o600) // who reads it reports that
		}
	}
	if err := cmp.Or(unread, os.Chmod(dir, 0o700)); err != nil {
		return cli.Misconfigured(err, "name a --data that belongs to this user, such as a new folder inside the volume")
	}
	return nil
}
