package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/realnet"
)

const (
	serviceData    = "/var/lib/parley" // the directory of a server that runs as a service
	serviceBackups = "/var/backups/parley"
	dataVariable   = "PARLEYD_DATA"
)

// findsData lets commands do without --data, where it is clear what is meant. Those that make, run or give up a directory
// (init, join, serve, restore, recover, condemn) never guess. status has rules of its own: see statusFlags.whom.
func findsData(root *cobra.Command) {
	for path, find := range map[string]func() (string, error){
		"invite": findCluster, "members": findCluster, "lead": findCluster, "set": findCluster, "user": findCluster, "room": findCluster,
		"upgrade": findCluster, "domain": findCluster, "files": findCluster, "backup create": findSource, "backup schedule": findServer,
		"import":          findCluster,
		"confirm-restore": findCluster, "retention": findCluster, "bot": findCluster, "verify": findServer, "health": findServer, "log inspect": findServer,
		"export": findCluster,
	} {
		c, _, _ := root.Find(strings.Fields(path)) // a test runs each
		c.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
			flag := cmd.Flag("data")
			if flag == nil || flag.Changed {
				return nil
			}
			dir, err := find()
			if err != nil {
				return err
			}
			return flag.Value.Set(dir)
		}
	}
}

// findCluster gives the directory of any server of the one cluster here, if possible of one that runs. It is empty if there is none.
func findCluster() (string, error) {
	dirs, err := serverDirs()
	if running := slices.DeleteFunc(slices.Clone(dirs), stopped); len(running) > 0 {
		dirs = running
	}
	if len(dirs) == 0 {
		return "", err
	}
	for _, dir := range dirs[1:] {
		if clusterOf(dir) != clusterOf(dirs[0]) {
			return "", &exitError{exitUsage, fmt.Errorf("%s and %s are of different clusters", dirs[0], dir), "say which with --data DIR"}
		}
	}
	return dirs[0], nil
}

// findServer gives the directory of the only server here. It is empty if there is none.
func findServer() (string, error) {
	switch dirs, err := serverDirs(); len(dirs) {
	case 0:
		return "", err
	case 1:
		return dirs[0], nil
	default:
		return "", &exitError{exitUsage, fmt.Errorf("there are several servers here: %s", strings.Join(dirs, ", ")), "say which with --data DIR"}
	}
}

// findSource gives a directory to back up. All servers that run give the same backup, but stopped ones may differ.
func findSource() (string, error) {
	if dir, err := findCluster(); err != nil || dir != "" && !stopped(dir) {
		return dir, err
	}
	return findServer()
}

// serverDirs lists the directories of servers in the usual places. The error says that the service's cannot be read.
func serverDirs() (dirs []string, err error) {
	if dir := os.Getenv(dataVariable); dir != "" {
		return []string{dir}, nil
	}
	places, _ := filepath.Glob(filepath.Join("parley-data", "*")) // a good pattern
	for _, dir := range append(places, serviceData) {
		switch _, why := realnet.LoadHome(dir); {
		case why == nil:
			dirs = append(dirs, dir)
		case dir == serviceData && errors.Is(why, fs.ErrPermission):
			err = &exitError{exitUsage, fmt.Errorf("this user may not read %s", dir), sudoRemedy}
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
