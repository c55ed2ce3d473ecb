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

// The backups from before a restore, a failover or a rollback may go further than the point that the cluster went back
// to. They are then the only copy of the rest, so backup delete says what they contain before it deletes them.

// describeOnlyCopies describes the data that only the selected leftovers in the folders have.
func describeOnlyCopies(ctx context.Context, data string, folders []*schedule.Folder) (list []string, err error) {
	home, err := serverdir.LoadHome(data)
	if err != nil {
		return nil, err
	}
	access := accessOf(ctx)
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
		list = append(list, l.describeAbandoned(f.Leftovers)...)
		if !slices.ContainsFunc(f.Leftovers, func(l schedule.Leftover) bool { return l.Kind == schedule.LeftoverBeforeRestore }) {
			continue
		}
		for _, ancestor := range home.Ancestors {
			if text := l.describeBeyond(ancestor); text != "" {
				list = append(list, cli.OneLine(l.name()+" has "+text))
			}
		}
	}
	return list, nil
}

// describeAbandoned names the leftovers that have what a rollback has undone, whatever their kind.
func (l *backupLocation) describeAbandoned(leftovers []schedule.Leftover) (list []string) {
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

// describeBeyond describes what the location has of a former cluster after the restore's point, or returns "".
func (l *backupLocation) describeBeyond(ancestor serverdir.Ancestor) string {
	cluster := ancestor.Cluster[:8]
	index, what := l.newestOf(cluster)
	if b := l.laterSkipped(cluster, false, pointOf(max(index, ancestor.Index), time.Time{})); b != nil {
		return "the unreadable backup " + b.Name + ", which may include messages that this cluster never had"
	} else if index <= ancestor.Index {
		return ""
	}
	text := what + ", which this cluster never had and which may include messages"
	for _, b := range l.Branches() {
		if top := b.Top(); top.Server.Cluster() == cluster && top.End.Index == index {
			_ = l.withEnd(b, "", func(end *backup.Backup) error { // without the key, the text stays vague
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
