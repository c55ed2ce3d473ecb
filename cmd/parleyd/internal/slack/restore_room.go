package slack

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/internal/backupfiles"
	"parley/cmd/internal/overview"
	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/storage"
	"parley/core/chat"
	"parley/realnet"
	"parley/realnet/backup"
	"parley/realnet/wire"
)

// roomRestore is one run of parleyd room restore. It reads the room as an export does, and writes it as an import does.
type roomRestore struct {
	io                        cli.Stdio
	data, from, name, scratch string
	owners, places            []string
	yes                       bool

	then, now *exportRows // the backup's, and the cluster's
	room      chat.ExportedConversation
	files     backupfiles.Sources
	cluster   *realnet.Import
}

// RestoreRoomCommand returns parleyd room restore. Its parent has --data.
func RestoreRoomCommand(io cli.Stdio) *cobra.Command {
	r := &roomRestore{io: io}
	cmd := &cobra.Command{
		Use: "restore ROOM --from BACKUP --owner NAME --data DIR", Short: "Bring one deleted room back from a backup",
		Long: "restore copies a deleted room from a backup into the running cluster, with its threads, reactions, pins and files.\n" +
			"Nothing else is set back. The room returns as a private one. Its only members are the owners that you name.\n\n" +
			"Texts that were taken back, removed or edited since the backup may return. Erased accounts and retention still apply.\n" +
			"It goes into the record of actions, goes on if you repeat it, and needs feature level 8.",
		Example: "  parleyd room restore plans --from monday.backup --owner ada",
		RunE: func(cmd *cobra.Command, args []string) error {
			if r.data = cmd.Flag("data").Value.String(); len(args) != 1 || r.data == "" || r.from == "" || len(r.owners) == 0 {
				return cli.Usage("it is parleyd room %s", cmd.Use)
			}
			return r.run(cmd.Context(), args[0])
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&r.from, "from", "", "the `BACKUP`: a file, its URL in a bucket, or - for standard input")
	flags.StringSliceVar(&r.owners, "owner", nil, "`NAME` of an account that is to own the room; may be repeated")
	flags.StringVar(&r.name, "as", "", "give the room this `NAME` instead of its own")
	flags.StringArrayVar(&r.places, "files", nil, "also look for files in `SOURCE`: a backup, or a folder of scheduled backups; may be repeated")
	flags.BoolVar(&r.yes, "yes", false, "do not ask")
	storage.ScratchFlag(cmd, &r.scratch, "in the directory for temporary files")
	storage.IdentityFlag(cmd, io)
	return cmd
}

func (r *roomRestore) run(ctx context.Context, room string) error {
	cluster, site, err := (&importFlags{data: r.data}).connect(ctx)
	if err != nil {
		return err
	}
	defer cluster.Close()
	r.cluster = cluster
	if site.Level < chat.Upkeep {
		return cli.Fail(cli.ExitNo, fmt.Errorf("restoring a room needs feature level %d, and the cluster has %d", chat.Upkeep, site.Level),
			"once all servers run this version: parleyd upgrade")
	}
	var owners []chat.UID
	for _, name := range r.owners {
		i := slices.IndexFunc(site.Living, func(a chat.Account) bool { return chat.Key(a.Name) == chat.Key(name) })
		if i < 0 || site.Living[i].Guest || site.Living[i].Bot || site.Living[i].Suspended {
			return cli.Fail(cli.ExitNo, fmt.Errorf("%q cannot own the room: no active member has that name", name), "parleyd user list shows all names")
		}
		owners = append(owners, site.Living[i].UID)
	}
	cli.OutliveBrokenPipes() // an end here would leave a copy of all data behind
	return storage.WithBackup(ctx, r.io, r.from, r.scratch, r.places, func(b *backup.Backup, files backupfiles.Sources) error {
		return storage.InScratch(ctx, storage.ScratchRemedy, []string{storage.TempDir(r.scratch)}, func(scratch string) (err error) {
			if r.now, err = takeExportRows(ctx, r.data, scratch); err != nil {
				return err
			}
			defer r.now.close()
			if r.then, err = loadRows(ctx, filepath.Join(scratch, "backup"), r.now.home, b.Snapshot, b.Load); err != nil {
				return err
			}
			defer r.then.close()
			r.files = files
			if !r.isOurs(&b.Head) {
				return cli.Fail(cli.ExitNo, errors.New("the backup is of another cluster, or of a history that a restore has ended"), "give a backup of this cluster")
			}
			if err := r.find(room); err != nil {
				return err
			}
			return r.restore(ctx, &b.Head, owners)
		})
	})
}

// isOurs says that the backup's accounts are the cluster's. A restore of the whole cluster has given it another id.
func (r *roomRestore) isOurs(head *backup.Head) bool {
	return head.Cluster == r.now.cluster || head.Epoch < r.now.home.Epoch && !slices.ContainsFunc(r.then.state.Exportable().Accounts, func(a chat.ExportedAccount) bool {
		name, _ := r.now.state.Name(a.UID)
		return name != a.Name
	})
}

func withHash(name string) string { return "#" + strings.TrimPrefix(name, "#") }

// find takes the name that the room had in the backup, or at its deletion. Only a deleted room returns: this is no way into the others.
func (r *roomRestore) find(name string) error {
	wanted, left := chat.ParseWhere(withHash(name)), r.now.state.Exportable().Conversations
	key, found := chat.Key(wire.NormalRoomName(wanted.Name)), []string(nil)
	problem := cli.Fail(cli.ExitNo, fmt.Errorf("the backup has no room %q", wanted.Name), "give a backup from before the room was deleted")
	for _, c := range r.then.state.Exportable().Conversations {
		switch last := r.now.state.RoomName(c.ID); {
		case !chat.IsRoom(c.Name), last == "", chat.Key(c.Name) != key && chat.Key(last) != key, wanted.ID != 0 && wanted.ID != c.ID:
		case slices.ContainsFunc(left, func(other chat.ExportedConversation) bool { return other.ID == c.ID }):
			problem = cli.Fail(cli.ExitNo, fmt.Errorf("the backup's %s is not deleted", c.Name), "parleyd room list shows it")
		default:
			r.room, found = c, append(found, fmt.Sprint(c.Name[1:], ":", c.ID))
		}
	}
	switch len(found) {
	case 0:
		return problem
	case 1:
		return nil
	}
	return cli.Fail(cli.ExitNo, fmt.Errorf("the backup has several deleted rooms called %q", wanted.Name), "name one of "+strings.Join(found, ", "))
}

func (r *roomRestore) restore(ctx context.Context, head *backup.Head, owners []chat.UID) error {
	site, taken := r.now.state.ImportSite(), head.Taken.UTC().Format("2006-01-02 15:04 UTC")
	begin := chat.BeginImport{Source: fmt.Sprintf("backup %d %d", head.Index, r.room.ID), Name: wire.NormalRoomName(withHash(cmp.Or(r.name, r.room.Name))), Private: true}
	c := roomCopy{roomRestore: r, replies: map[uint64]uint64{}}
	if i := slices.IndexFunc(site.Conversations, func(c chat.ImportedConversation) bool { return c.Source == begin.Source }); i >= 0 {
		c.to = site.Conversations[i]
	}
	switch {
	case c.to.Done:
		fmt.Fprintf(r.io.Out, "%s is restored from this backup already\n", c.to.Name)
		return nil
	case !chat.ValidRoomName(begin.Name), slices.ContainsFunc(append(site.RoomNames, chat.General), func(name string) bool { return chat.Key(name) == chat.Key(begin.Name) }):
		return cli.Fail(cli.ExitNo, fmt.Errorf("the name %q is taken, or not allowed", begin.Name), "choose another with --as NAME")
	}
	warning := fmt.Sprintf("%s returns as it was on %s. Texts and files that were taken back, removed or edited since then may return.\n%s.\n%s will read all of it",
		r.room.Name, taken, r.describeRetention(begin.Name), strings.Join(r.owners, " and "))
	if err := confirm(ctx, r.io, warning, r.yes); err != nil {
		return err
	}
	record := chat.CleanLine(fmt.Sprintf("the backup of %s, for %s", taken, strings.Join(r.owners, ", ")), chat.MaxTopic)
	if err := c.write(ctx, begin, record, owners); err != nil {
		return (&importFlags{data: r.data}).explain(ctx, err)
	}
	fmt.Fprintf(r.io.Out, "restored %s with %s, as a private room of %s, who can invite the others\n",
		begin.Name, overview.Count(r.room.Last-c.skipped, "message"), strings.Join(r.owners, " and "))
	fmt.Fprintln(r.io.Out, r.describeRetention(begin.Name))
	if n := c.skipped + 1 - r.room.First; n > 0 {
		fmt.Fprintf(r.io.Out, "left out %s older than the retention\n", overview.Count(n, "message"))
	}
	if len(c.missing) == 0 {
		return nil
	}
	return cli.Fail(cli.ExitNo, fmt.Errorf("the room is back, but has only the names of %s: %q", cli.CountOfFiles(int64(len(c.missing))), c.missing),
		"if they are elsewhere, delete the room, and restore it again with --files SOURCE")
}

// ownRetentionSec is the room's setting in the backup, as in chat.SetRetention. The cluster has forgotten it with the room.
func (r *roomRestore) ownRetentionSec() int64 {
	rooms, _ := r.then.state.AllRooms(r.room.ID-1, 1)
	return rooms[0].RetentionSec
}

// describeRetention says which retention holds for the restored room.
func (r *roomRestore) describeRetention(name string) string {
	own, cluster := r.ownRetentionSec(), overview.Retention(r.now.state.RetentionSec())
	if own == 0 {
		return fmt.Sprintf("%s follows the cluster's present retention (%s)", name, cluster)
	}
	return fmt.Sprintf("%s has its own retention from the backup (%s), instead of the cluster's (%s). To follow the cluster: parleyd retention '%[1]s' cluster",
		name, overview.Retention(own), cluster)
}

// restoreCallTime is how long a call may wait for elections.
const restoreCallTime = 2 * time.Minute
