package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"parley/realnet"
)

// serviceData is the directory of a server that runs as a service.
const serviceData = "/var/lib/parley"

// findsData lets commands that any running server can take do without --data, where it is clear which cluster is meant.
func findsData(root *cobra.Command, names ...string) {
	for _, c := range root.Commands() {
		if slices.Contains(names, c.Name()) {
			c.PersistentPreRunE = findData
		}
	}
}

func findData(cmd *cobra.Command, _ []string) error {
	flag := cmd.Flag("data")
	if flag == nil || flag.Changed {
		return nil
	}
	if dir := os.Getenv("PARLEYD_DATA"); dir != "" {
		return flag.Value.Set(dir)
	}
	dirs, _ := filepath.Glob(filepath.Join("parley-data", "*")) // a good pattern
	found, cluster := "", [16]byte{}
	for _, dir := range append(dirs, serviceData) {
		switch home, err := realnet.LoadHome(dir); {
		case err != nil || !realnet.Runs(dir):
		case found == "":
			found, cluster = dir, home.Cluster
		case home.Cluster != cluster:
			return &exitError{exitUsage, fmt.Errorf("%s and %s are of different clusters", found, dir), "say which with --data DIR"}
		}
	}
	return flag.Value.Set(found)
}
