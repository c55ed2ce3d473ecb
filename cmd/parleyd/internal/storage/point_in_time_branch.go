package storage

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/backup/backuplog"
	"parley/realnet/backup"
	"parley/realnet/serverdir"
)

// After a restore, a location can hold the backups of several related clusters. This file finds the cluster that is in
// use, so that --at latest needs no --branch if the other clusters were replaced or were only test restores.

// branchCandidate is a branch that may be the one in use.
type branchCandidate struct {
	backuplog.Branch
	lineage                 backup.Lineage
	isUnconfirmed           bool
	hasMessagesSinceRestore bool // it is an unconfirmed restore with messages that its parent cluster lacks
}

// branchInUse returns the ID of the only branch that is neither replaced nor a test, or "" if there is no such branch.
func (l *backupLocation) branchInUse(branches []backuplog.Branch, scratch string, remarks io.Writer) string {
	var candidates []branchCandidate
	for _, b := range branches {
		c, err := l.inspectBranch(b, scratch)
		if err != nil { // the operator has to choose
			return ""
		}
		candidates = append(candidates, c)
	}
	var left []string
	var skipped string
	for _, c := range candidates {
		if why := l.whyNotInUse(c, candidates); why != "" {
			skipped += fmt.Sprintf("Skipped branch %s (%s), because %s.\n", c.Top().ID, describeBranch(c.Branch), why)
		} else {
			left = append(left, c.Top().ID)
		}
	}
	if len(left) != 1 {
		return ""
	}
	fmt.Fprint(remarks, skipped)
	return left[0]
}

func (l *backupLocation) inspectBranch(b backuplog.Branch, scratch string) (branchCandidate, error) {
	c := branchCandidate{Branch: b, lineage: l.lineages[b.Top().Server.Cluster()]}
	if len(c.lineage) < 2 {
		return c, nil
	}
	parent := c.lineage[len(c.lineage)-2]
	parentEnd, _ := l.newestDataOf(parent.Cluster[:8])
	err := l.withLatestState(b, scratch, func(end *backup.Backup) (err error) {
		if c.isUnconfirmed, err = end.IsUnconfirmed(); err != nil || !c.isUnconfirmed {
			return err
		}
		messages, err := end.MessagesAfter(min(parent.Index, parentEnd))
		c.hasMessagesSinceRestore = messages > 0
		return err
	})
	return c, err
}

// whyNotInUse returns the reason why branch c can't be the one in use, or "". Operators can forget to confirm a
// restore, so an unconfirmed cluster is ruled out only if it has no messages of its own or the original cluster kept
// running.
func (l *backupLocation) whyNotInUse(c branchCandidate, all []branchCandidate) string {
	isReplaced := slices.ContainsFunc(all, func(other branchCandidate) bool {
		return !other.isUnconfirmed && other.lineage.DescendsFrom(c.lineage)
	})
	hasRelative := slices.ContainsFunc(all, func(other branchCandidate) bool {
		return c.lineage.DescendsFrom(other.lineage) || (!other.isUnconfirmed && c.lineage.IsRelatedTo(other.lineage))
	})
	if isReplaced {
		return "a restored cluster was confirmed as its replacement"
	} else if c.isUnconfirmed && hasRelative && (!c.hasMessagesSinceRestore || l.didParentKeepRunning(c.lineage)) {
		return "it is an unconfirmed restore"
	}
	return ""
}

// didParentKeepRunning reports whether the cluster from which another one was restored kept changing after that restore.
func (l *backupLocation) didParentKeepRunning(lineage backup.Lineage) bool {
	if len(lineage) < 2 {
		return false
	}
	const rounding = 1000 // a full backup's date is rounded down to this many milliseconds
	restoredAt := int64(lineage[len(lineage)-1].Epoch)
	parent := lineage[len(lineage)-2].Cluster[:8]
	return slices.ContainsFunc(l.Chains, func(c *backuplog.Chain) bool {
		return c.Server.Cluster() == parent && c.End.Date > restoredAt+rounding
	})
}

// checkOnlyCluster fails if the location has backups of a cluster that the keys can't decrypt, because the operator may
// have passed the wrong key. It ignores ancestors of the cluster that they can decrypt.
func (l *backupLocation) checkOnlyCluster(used string) error {
	for _, b := range slices.Backward(l.skippedBackups) {
		other := b.Server.Cluster()
		_, isReadable := l.lineages[other]
		isAncestor := func(a serverdir.Ancestor) bool { return strings.HasPrefix(a.Cluster, other) }
		if !isReadable && !slices.ContainsFunc(l.lineages[used], isAncestor) {
			return cli.Fail(cli.ExitUsage,
				fmt.Errorf("%s holds several clusters, and %s cannot be read: %w", l.name(), b.Name, b.err),
				"nothing was changed. Pass that cluster's key with --identity, or add one of these:"+
					l.listBranches(l.readableBranches()))
		}
	}
	return nil
}

// readableBranches returns the branches of the clusters that have a readable full backup.
func (l *backupLocation) readableBranches() []backuplog.Branch {
	return slices.DeleteFunc(l.Branches(), func(b backuplog.Branch) bool {
		_, isReadable := l.lineages[b.Top().Server.Cluster()]
		return !isReadable
	})
}
