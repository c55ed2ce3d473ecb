package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/realnet/operator"
	"parley/realnet/serverdir"
)

const (
	// ServiceData is the data directory of a server that runs as a system service.
	ServiceData = "/var/lib/parley"
	// ServiceBackups is the service's default folder for backups.
	ServiceBackups = "/var/backups/parley"
	// DataVariable is the environment variable that provides the default for --data.
	DataVariable = "PARLEYD_DATA"
)

// FindCluster returns the data directory of any local server, preferring one that is running, or "" if there is none.
// It returns an error if the candidates belong to different clusters.
func FindCluster() (string, error) {
	dirs, err := ServerDirs()
	if running := slices.DeleteFunc(slices.Clone(dirs), isStopped); len(running) > 0 {
		dirs = running
	}
	if len(dirs) == 0 {
		return "", err
	}
	for _, dir := range dirs[1:] {
		if clusterOf(dir) != clusterOf(dirs[0]) {
			return "", &Error{ExitUsage, fmt.Errorf("%s and %s belong to different clusters", dirs[0], dir),
				"choose one with --data DIR"}
		}
	}
	return dirs[0], nil
}

// FindServer returns the data directory of the only local server, or "" if there is none. It returns an error if there
// are several.
func FindServer() (string, error) {
	switch dirs, err := ServerDirs(); len(dirs) {
	case 0:
		return "", err
	case 1:
		return dirs[0], nil
	default:
		return "", &Error{ExitUsage, fmt.Errorf("found several data directories: %s", strings.Join(dirs, ", ")),
			"choose one with --data DIR"}
	}
}

// FindBackupSource returns the data directory to back up. Any running server will do, since they all produce the same
// backup. Stopped servers may differ, so a stopped one is chosen only if it is the only local server.
func FindBackupSource() (string, error) {
	if dir, err := FindCluster(); err != nil || (dir != "" && !isStopped(dir)) {
		return dir, err
	}
	return FindServer()
}

// ServerDirs returns the directory that DataVariable names if it is set, and otherwise the server data directories in
// the default locations. If the user may not read the service's directory, it returns an error along with the others.
func ServerDirs() (dirs []string, err error) {
	if dir := os.Getenv(DataVariable); dir != "" {
		return []string{dir}, nil
	}
	places, _ := filepath.Glob(filepath.Join("parley-data", "*")) // the pattern is valid, so Glob can't fail
	for _, dir := range append(places, ServiceData) {
		switch _, why := serverdir.LoadHome(dir); {
		case why == nil:
			dirs = append(dirs, dir)
		case dir == ServiceData && errors.Is(why, fs.ErrPermission):
			err = &Error{ExitUsage, fmt.Errorf("you don't have permission to read %s", dir), sudoRemedy}
		}
	}
	return dirs, err
}

func isStopped(dir string) bool { return !operator.IsServerRunning(dir) }

func clusterOf(dir string) (id [16]byte) {
	if home, err := serverdir.LoadHome(dir); err == nil {
		id = home.Cluster
	}
	return id
}

// ErrNoData means that no data directory was specified or found.
var ErrNoData = Usage("this command requires --data DIR, the server's data directory")

// Exists reports whether dir contains an entry called name, even if it is a broken symlink.
func Exists(dir, name string) bool {
	_, err := os.Lstat(filepath.Join(dir, name))
	return err == nil
}
