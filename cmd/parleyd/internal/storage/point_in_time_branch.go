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

// After a restore, a location can hold the backups of several related clusters. The latest point is in the one that is
// in use, so it needs no --branch if the others were replaced or were only tests.

// candidate is a branch that may be the one in use.
type candidate struct {
	backuplog.Branch
	lineage       backup.Lineage
	isUnconfirmed bool
	hasOwnData    bool // it is unconfirmed, and has messages that the cluster before it doesn't
}

// branchInUse returns the ID of the only branch that is neither replaced nor a test, or "" if there is no such branch.
func (l *backupLocation) branchInUse(branches []backuplog.Branch, scratch string, remarks io.Writer) string {
	var candidates []candidate
	for _, b := range branches {
		c, err := l.examine(b, scratch)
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

func (l *backupLocation) examine(b backuplog.Branch, scratch string) (candidate, error) {
	c := candidate{Branch: b, lineage: l.lineages[b.Top().Server.Cluster()]}
	if len(c.lineage) < 2 {
		return c, nil
	}
	parent := c.lineage[len(c.lineage)-2]
	parentEnd, _ := l.newestOf(parent.Cluster[:8])
	err := l.withEnd(b, scratch, func(end *backup.Backup) (err error) {
		if c.isUnconfirmed, err = end.IsUnconfirmed(); err != nil || !c.isUnconfirmed {
			return err
		}
		messages, err := end.MessagesAfter(min(parent.Index, parentEnd))
		c.hasOwnData = messages > 0
		return err
	})
	return c, err
}

// whyNotInUse returns "" if c may be in use. Operators can forget to confirm a restore, so an unconfirmed cluster is
// ruled out only if nothing is lost with it or the original went on running.
func (l *backupLocation) whyNotInUse(c candidate, all []candidate) string {
	isReplaced := slices.ContainsFunc(all, func(other candidate) bool {
		return !other.isUnconfirmed && other.lineage.DescendsFrom(c.lineage)
	})
	hasRelative := slices.ContainsFunc(all, func(other candidate) bool {
		return c.lineage.DescendsFrom(other.lineage) || (!other.isUnconfirmed && c.lineage.IsRelatedTo(other.lineage))
	})
	if isReplaced {
		return "a restored cluster was confirmed as its replacement"
	} else if c.isUnconfirmed && hasRelative && (!c.hasOwnData || l.isOutlived(c.lineage)) {
		return "it is an unconfirmed restore"
	}
	return ""
}

// isOutlived reports whether the cluster that another one was restored from went on changing afterwards.
func (l *backupLocation) isOutlived(lineage backup.Lineage) bool {
	if len(lineage) < 2 {
		return false
	}
	const rounding = 1000 // of a full backup's date, in milliseconds
	restoredAt := int64(lineage[len(lineage)-1].Epoch)
	parent := lineage[len(lineage)-2].Cluster[:8]
	return slices.ContainsFunc(l.Chains, func(c *backuplog.Chain) bool {
		return c.Server.Cluster() == parent && c.End.Date > restoredAt+rounding
	})
}

// checkOnlyCluster fails if the location also has a cluster that the keys can't open, other than an ancestor of the
// one that they can. The operator may have brought the wrong key.
func (l *backupLocation) checkOnlyCluster(used string) error {
	for _, b := range slices.Backward(l.skipped) {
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
