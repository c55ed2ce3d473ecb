package bootstrapio

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/sys/durable"
	"parley/realnet/serverdir"
)

// prepareDirectory creates the data directory for one of a new cluster's initial servers (a founder), or checks that it
// is empty.
func prepareDirectory(cfg Config) error {
	if cli.Exists(cfg.Dir, recoveryDirName) {
		_, err := serverdir.LoadHome(cfg.Dir) // its error explains how to finish the recovery
		return cmp.Or(err, serverdir.ErrExists)
	}
	if _, err := os.Lstat(filepath.Join(cfg.Dir, "store")); err == nil {
		return fmt.Errorf("%s contains a database, but no node.json: put that file back, or empty the directory", cfg.Dir)
	}
	if err := checkCanCreate(cfg); err != nil {
		return err
	}
	if err := os.MkdirAll(cfg.Dir, 0o700); err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(filepath.Clean(cfg.Dir)))
}

// checkCanCreate checks that a server can be created in the data directory, by starting to create one and aborting.
// During bootstrap, an initial server must not confirm that it is empty and then fail after the others have become
// servers.
func checkCanCreate(cfg Config) error {
	giveUp := errors.New("only a trial")
	home := serverdir.Home{Birth: cfg.Birth, ID: 1}
	err := serverdir.CreateHome(cfg.Dir, home, func(string, *serverdir.Home) error { return giveUp })
	switch {
	case errors.Is(err, giveUp):
		return nil
	case errors.Is(err, serverdir.ErrExists):
		return cli.Misconfigured(err,
			"the data directory must be empty: choose another --data, or move this one away")
	}
	return err
}

// recoveryDirName is the working directory of parleyd recover.
const recoveryDirName = ".recover"

// ContainsServer reports whether dir contains a server, a founder or the remains of either.
func ContainsServer(dir string) bool {
	exists := func(name string) bool { return cli.Exists(dir, name) }
	return slices.ContainsFunc([]string{"node.json", "store", recordFileName, recoveryDirName}, exists)
}

// MakePrivate removes group and other permissions from a directory and its direct entries, which also protects
// everything below them. Kubernetes makes a volume's files accessible to the pod's group when it mounts the volume.
func MakePrivate(dir string) error {
	entries, unread := os.ReadDir(dir)
	for _, e := range entries {
		info, gone := e.Info()
		if gone == nil && e.Type() != fs.ModeSymlink && info.Mode().Perm()&0o077 != 0 {
			// Fails for lost+found, which root owns.
			_ = os.Chmod(filepath.Join(dir, e.Name()), info.Mode().Perm()&0o700)
		}
	}
	// These nested files are rejected on load if others can access them.
	for _, pattern := range []string{recoveryDirName + "/*/node.json", "before-recover-*/node.json"} {
		names, _ := fs.Glob(os.DirFS(dir), pattern) // the patterns are valid
		for _, name := range names {
			_ = os.Chmod(filepath.Join(dir, name), 0o600) // loading the file reports a failure
		}
	}
	if err := cmp.Or(unread, os.Chmod(dir, 0o700)); err != nil {
		return cli.Misconfigured(err, "choose a --data directory that this user owns, such as a new folder inside the volume")
	}
	return nil
}
