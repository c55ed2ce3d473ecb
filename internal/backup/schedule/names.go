package schedule

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"parley/realnet/serverdir"
)

const backupTimeLayout = "20060102T150405Z"

var backupName = regexp.MustCompile(`^(parley-([0-9a-f]{8})-n\d+-)(\d{8}T\d{6}Z)\.backup$`)

func clusterPrefix(h *serverdir.Home) string { return fmt.Sprintf("parley-%.4x-", h.Cluster) }

// Prefix returns the beginning of the names of a server's backups.
func Prefix(h *serverdir.Home) string { return clusterPrefix(h) + serverdir.NodeName(h.ID) + "-" }

// PreRollbackSuffix marks a backup that contains data which the cluster lost in a rollback. Such a backup is never
// pruned.
const PreRollbackSuffix = ".before-rollback.backup"

// IsBackupName reports whether name is that of a scheduled backup.
func IsBackupName(name string) bool { return backupName.MatchString(name) }

// TimeInName returns the time in the name of a scheduled backup, or the zero time for any other name.
func TimeInName(name string) (at time.Time) {
	if parts := backupName.FindStringSubmatch(strings.Replace(name, PreRollbackSuffix, ".backup", 1)); parts != nil {
		at, _ = time.Parse(backupTimeLayout, parts[3]) // zero on error
	}
	return at
}
