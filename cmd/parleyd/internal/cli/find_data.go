package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/realnet"
)

const (
	// ServiceData is the directory of a server that runs as a service.
	ServiceData = "/var/lib/parley"
	// ServiceBackups is the service's default folder for backups.
	ServiceBackups = "/var/backups/parley"
	// DataVariable is the environment variable that stands in for --data.
	DataVariable = "PARLEYD_DATA"
)

// FindCluster gives the directory of any server of the one cluster here, if possible of one that runs. It is empty if
// there is none.
func FindCluster() (string, error) {
	dirs, err := ServerDirs()
	if running := slices.DeleteFunc(slices.Clone(dirs), stopped); len(running) > 0 {
		dirs = running
	}
	if len(dirs) == 0 {
		return "", err
	}
	for _, dir := range dirs[1:] {
		if clusterOf(dir) != clusterOf(dirs[0]) {
			return "", &Error{ExitUsage, fmt.Errorf("%s and %s are of different clusters", dirs[0], dir),
				"say which with --data DIR"}
		}
	}
	return dirs[0], nil
}

// FindServer gives the directory of the only server here. It is empty if there is none.
func FindServer() (string, error) {
	switch dirs, err := ServerDirs(); len(dirs) {
	case 0:
		return "", err
	case 1:
		return dirs[0], nil
	default:
		return "", &Error{ExitUsage, fmt.Errorf("there are several servers here: %s", strings.Join(dirs, ", ")),
			"say which with --data DIR"}
	}
}

// FindBackupSource gives a directory to back up. All servers that run give the same backup, but stopped
// ones may differ.
func FindBackupSource() (string, error) {
	if dir, err := FindCluster(); err != nil || (dir != "" && !stopped(dir)) {
		return dir, err
	}
	return FindServer()
}

// ServerDirs lists the directories of servers in the usual places. The error says that the service's cannot be read.
func ServerDirs() (dirs []string, err error) {
	if dir := os.Getenv(DataVariable); dir != "" {
		return []string{dir}, nil
	}
	places, _ := filepath.Glob(filepath.Join("parley-data", "*")) // a good pattern
	for _, dir := range append(places, ServiceData) {
		switch _, why := realnet.LoadHome(dir); {
		case why == nil:
			dirs = append(dirs, dir)
		case dir == ServiceData && errors.Is(why, fs.ErrPermission):
			err = &Error{ExitUsage, fmt.Errorf("this user may not read %s", dir), sudoRemedy}
		}
	}
	return dirs, err
}

func stopped(dir string) bool { return !realnet.Runs(dir) }

func clusterOf(dir string) (id [16]byte) {
	if home, err := realnet.LoadHome(dir); err == nil {
		id = home.Cluster
	}
	return id
}

// ErrNoData says that no directory was given or found.
var ErrNoData = Usage("name the directory of a server with --data DIR")

// Exists reports whether dir has an entry of that name, even a broken link.
func Exists(dir, name string) bool {
	_, err := os.Lstat(filepath.Join(dir, name))
	return err == nil
}
