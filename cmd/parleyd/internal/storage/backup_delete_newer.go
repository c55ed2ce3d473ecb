package storage

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/backup/backuplog"
	"parley/internal/backup/schedule"
	"parley/internal/terminal/overview"
	"parley/realnet/backup"
	"parley/realnet/serverdir"
)

// A restore, failover or rollback takes a cluster back to an earlier point. Older backups may then hold the only copy
// of the data after that point, so parleyd backup delete describes that data before it deletes them.

// describeOnlyCopies describes the data whose only copy is in the backups that are about to be deleted.
func describeOnlyCopies(ctx context.Context, data string, folders []*schedule.Folder) (list []string, err error) {
	home, err := serverdir.LoadHome(data)
	if err != nil {
		return nil, err
	}
	access := backupAccessFrom(ctx)
	access.credentialsDir = data
	ctx = context.WithValue(ctx, backupAccessKey{}, access)
	for _, f := range folders {
		if len(f.Leftovers) == 0 {
			continue
		}
		l, err := listLocation(ctx, f.Path(""), false)
		if err != nil {
			return nil, err
		}
		list = append(list, l.describeRolledBackData(f.Leftovers)...)
		if !slices.ContainsFunc(f.Leftovers, func(l schedule.Leftover) bool { return l.Kind == schedule.LeftoverBeforeRestore }) {
			continue
		}
		for _, ancestor := range home.Ancestors {
			if text := l.describeDataAfterRestore(ancestor); text != "" {
				list = append(list, cli.OneLine(l.name()+" has "+text))
			}
		}
	}
	return list, nil
}

// describeRolledBackData names the leftover backups, of any kind, that contain changes which a rollback has undone.
func (l *backupLocation) describeRolledBackData(leftovers []schedule.Leftover) (list []string) {
	for _, leftover := range leftovers {
		folder, _, _ := strings.Cut(leftover.Name, " ")
		isAbandonedLog := func(c *backuplog.Chain) bool {
			return c.IsAbandoned && c.Start != c.End.Link && c.Server.Folder() == folder
		}
		if strings.HasSuffix(leftover.Name, schedule.PreRollbackSuffix) || slices.ContainsFunc(l.Chains, isAbandonedLog) {
			list = append(list, cli.OneLine(l.path(leftover.Name)+" has changes that a rollback has undone"))
		}
	}
	return list
}

// describeDataAfterRestore describes the data that a former cluster backed up after the point from which the current
// cluster was restored. It returns "" if there is none.
func (l *backupLocation) describeDataAfterRestore(ancestor serverdir.Ancestor) string {
	cluster := ancestor.Cluster[:8]
	index, what := l.newestDataOf(cluster)
	if b := l.findLaterSkippedBackup(cluster, false, unhashedPoint(max(index, ancestor.Index), time.Time{})); b != nil {
		return "the unreadable backup " + b.Name + ", which may include messages that this cluster never had"
	} else if index <= ancestor.Index {
		return ""
	}
	text := what + ", which this cluster never had and which may include messages"
	for _, b := range l.Branches() {
		if top := b.Top(); top.Server.Cluster() == cluster && top.End.Index == index {
			_ = l.withLatestState(b, "", func(end *backup.Backup) error { // without the key, the description has no details
				n, err := end.MessagesAfter(ancestor.Index)
				if err == nil && end.Head.Index == index {
					text = cli.Either(n == 0, "", fmt.Sprintf("%s that this cluster never had, up to %v",
						overview.Count(n, "newer message"), top.End))
				}
				return err
			})
		}
	}
	return text
}

func onlyCopyError(list []string) error {
	return cli.Fail(cli.ExitNo, fmt.Errorf("these backups may be the only copy of newer data: %s", strings.Join(list, "; ")),
		"nothing was deleted. To read that data, restore it into another directory (see parleyd backup restore --help). "+
			"To delete it permanently, add --accept-loss")
}
