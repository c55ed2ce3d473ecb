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

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/storage"
	"parley/core/chat"
	"parley/core/row"
	"parley/internal/backup/backupfiles"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/shell"
	"parley/realnet"
	"parley/realnet/backup"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// roomRestore is one run of parleyd room restore. It reads the room with the export code and writes it with the import
// commands.
type roomRestore struct {
	io                                   cli.Stdio
	data, from, name, scratch            string
	owners, excludedMembers, fileSources []string
	yes, withMembers                     bool

	backupRows, liveRows *exportRows
	room                 chat.ExportedConversation
	review               storage.RoomReview
	laterChanges         storage.RoomFindings
	access               restoredAccess
	files                backupfiles.Sources
	cluster              *realnet.Import
}

// RestoreRoomCommand returns parleyd room restore. Its parent command must define --data.
func RestoreRoomCommand(io cli.Stdio) *cobra.Command {
	r := &roomRestore{io: io}
	cmd := &cobra.Command{
		Use: "restore ROOM --from BACKUP --data DIR", Short: "Restore one deleted room from a backup",
		Long: `Restore a deleted room from a backup into the running cluster, including its threads, reactions,
pins and files. Nothing else is rolled back. By default, the restored room is private and its only
members are the owners that you specify.

Pass --with-members to restore the room's visibility, members and owners as well; --owner is then
optional. The command lists the members and asks for confirmation. Members can read only what they
could read before, and suspended or deleted accounts are skipped. Bots can keep using the room's
old IDs, and later Slack imports add to the restored room.

With continuous backup, pass --at with the index that parleyd backup history shows for the deletion.
BACKUP is then the directory or URL of the backups, and defaults to that of the server.

Like a full restore, the command compares the room with its last state before the deletion, in the
running cluster and in the later backups. Members who were removed stay out, and text that was deleted
or edited is left out unless you pass --erasures undo. The command says what no backup shows. Account
erasures and retention periods always apply.

The restore is recorded in the audit log. If it is interrupted, run the command again to resume.`,
		Example: "  parleyd room restore plans --from monday.backup --owner ada\n" +
			"  parleyd room restore plans --from monday.backup --with-members\n" +
			"  parleyd room restore plans --from /var/backups/parley --at 4711 --identity key.txt --with-members",
		RunE: func(cmd *cobra.Command, args []string) error {
			r.data = cmd.Flag("data").Value.String()
			hasSource := r.from != "" || cmd.Flags().Changed("at")
			getsOwners := len(r.owners) > 0 || r.withMembers
			if len(args) != 1 || r.data == "" || !hasSource || !getsOwners {
				return cli.Usage("this command requires a room, --from BACKUP, and either --owner NAME or --with-members")
			}
			if len(r.excludedMembers) > 0 && !r.withMembers {
				return cli.Usage("--without needs --with-members")
			}
			return r.run(cmd.Context(), args[0])
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&r.from, "from", "",
		"the `BACKUP` to read: a file, a name from parleyd backup list, an S3 URL, or - for standard input")
	flags.StringSliceVar(&r.owners, "owner", nil, "make the account `NAME` an owner of the room (repeatable)")
	flags.BoolVar(&r.withMembers, "with-members", false, "also restore the room's members, owners and visibility")
	flags.StringSliceVar(&r.excludedMembers, "without", nil, "with --with-members: skip the member `NAME` (repeatable)")
	flags.StringVar(&r.name, "as", "", "restore the room under a different `NAME`")
	flags.StringArrayVar(&r.fileSources, "files", nil,
		"also look for attachments in `SOURCE`: a backup or a directory of scheduled backups (repeatable)")
	flags.BoolVar(&r.yes, "yes", false, "skip the confirmation prompt")
	storage.ScratchFlag(cmd, &r.scratch, "four times", "the system's temporary directory")
	r.review.AddFlags(cmd)
	storage.PointInTimeFlags(cmd)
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

	var owners []chat.UID
	for _, name := range r.owners {
		i := slices.IndexFunc(site.Living, func(a chat.Account) bool { return chat.Key(a.Name) == chat.Key(name) })
		if i < 0 || site.Living[i].Guest || site.Living[i].Bot || site.Living[i].Suspended {
			return cli.Fail(cli.ExitNo, fmt.Errorf("%q cannot own the room: no active member has that name", name),
				"to see all accounts, run parleyd user list")
		}
		owners = append(owners, site.Living[i].UID)
	}
	cli.OutliveBrokenPipes() // dying from SIGPIPE would leave a copy of all data behind
	return storage.WithBackup(ctx, r.from, r.scratch, r.fileSources, func(
		b *backup.Backup, files backupfiles.Sources,
	) error {
		return storage.InScratch(ctx, storage.ScratchRemedy, []string{storage.TempDir(r.scratch)},
			func(scratch string) (err error) {
				if r.liveRows, err = takeExportRows(ctx, r.data, scratch); err != nil {
					return err
				}
				defer r.liveRows.close()
				if r.backupRows, err = loadRows(
					ctx, filepath.Join(scratch, "backup"), r.liveRows.home, b.Snapshot, b.Load,
				); err != nil {
					return err
				}
				defer r.backupRows.close()
				r.files = files
				if !r.isSameCluster(&b.Head) {
					return cli.Fail(cli.ExitNo,
						errors.New("the backup belongs to another cluster, or predates a restore of this one"),
						"use a backup of this cluster")
				}
				if err := r.findDeletedRoom(room); err != nil {
					return err
				}
				if err := r.applyLaterChanges(ctx, b); err != nil {
					return err
				}
				return r.restore(ctx, &b.Head, owners)
			})
	})
}

// applyLaterChanges applies to the backup's rows the revocations and erasures that happened in the room between the
// backup and its deletion.
func (r *roomRestore) applyLaterChanges(ctx context.Context, b *backup.Backup) (err error) {
	live := r.liveRows
	r.review.Data = r.data
	r.review.Lineage = append(slices.Clone(live.home.Ancestors),
		serverdir.Ancestor{Cluster: live.cluster, Epoch: live.home.Epoch, Index: live.position})
	// The live database shows nothing about the room's messages, because the deletion has erased them.
	r.review.Live = chat.History{State: live.state, Index: live.position, Time: live.time,
		Rows: func(func(row.Row) error) error { return nil }}
	if r.laterChanges, err = r.review.Run(ctx, b, r.from, r.scratch, r.room.ID); err != nil {
		return err
	}
	if err := r.backupRows.amend(ctx, r.laterChanges.Commands); err != nil {
		return err
	}
	all := r.backupRows.state.Exportable().Conversations
	r.room = all[slices.IndexFunc(all, func(c chat.ExportedConversation) bool { return c.ID == r.room.ID })]
	return nil
}

// isSameCluster reports whether the backup's accounts are this cluster's. Comparing cluster IDs isn't enough, because a
// full restore assigns a new ID.
func (r *roomRestore) isSameCluster(head *backup.Head) bool {
	return head.Cluster == r.liveRows.cluster ||
		(head.Epoch < r.liveRows.home.Epoch &&
			!slices.ContainsFunc(r.backupRows.state.Exportable().Accounts, func(a chat.ExportedAccount) bool {
				name, _ := r.liveRows.state.Name(a.UID)
				return name != a.Name
			}))
}

func withRoomPrefix(name string) string { return "#" + strings.TrimPrefix(name, "#") }

// findDeletedRoom sets r.room to the room that had this name in the backup or when it was deleted. Only deleted rooms
// can be restored, so that the command can't be used to read existing ones.
func (r *roomRestore) findDeletedRoom(name string) error {
	wanted := chat.ParseWhere(withRoomPrefix(name))
	left := r.liveRows.state.Exportable().Conversations
	key := chat.Key(wire.NormalizeRoomName(wanted.Name))
	var found []string
	problem := cli.Fail(cli.ExitNo, fmt.Errorf("the backup doesn't contain the room %q", wanted.Name),
		"use a backup from before the room was deleted")
	for _, c := range r.backupRows.state.Exportable().Conversations {
		switch last := r.liveRows.state.RoomName(c.ID); {
		case !chat.IsRoom(c.Name), last == "", chat.Key(c.Name) != key && chat.Key(last) != key,
			wanted.ID != 0 && wanted.ID != c.ID:
		case slices.ContainsFunc(left, func(other chat.ExportedConversation) bool { return other.ID == c.ID }):
			problem = cli.Fail(cli.ExitNo, fmt.Errorf("%s has not been deleted", c.Name),
				"only deleted rooms can be restored. To see the current rooms, run parleyd room list")
		default:
			found = append(found, fmt.Sprint(c.Name[1:], ":", c.ID))
			r.room = c
		}
	}
	switch len(found) {
	case 0:
		return problem
	case 1:
		return nil
	}
	return cli.Fail(cli.ExitNo, fmt.Errorf("the backup has several deleted rooms called %q", wanted.Name),
		"specify one of "+strings.Join(found, ", "))
}

// backupSourcePrefix starts the import source key of a restored room that later Slack imports don't extend.
const backupSourcePrefix = "backup "

func (r *roomRestore) restore(ctx context.Context, head *backup.Head, owners []chat.UID) (err error) {
	site := r.liveRows.state.Imports().ImportSite()
	taken := head.Taken.UTC().Format("2006-01-02 15:04 UTC")
	c := roomCopy{roomRestore: r, backupIndex: uint64(head.Index), pendingReplies: map[uint64]uint64{}}
	begin := chat.BeginImport{
		Source: fmt.Sprintf("%s%d %d", backupSourcePrefix, head.Index, r.room.ID),
		Name:   wire.NormalizeRoomName(withRoomPrefix(cmp.Or(r.name, r.room.Name))),
	}
	if c.dest = c.findEarlierCopy(&site, begin.Source); c.dest.Done {
		fmt.Fprintf(r.io.Out, "%s has already been restored from this backup.\n", c.dest.Name)
		if r.withMembers {
			fmt.Fprintln(r.io.Out,
				"Its members and visibility are unchanged. To restore those too, delete the room and restore it again.")
		}
		return nil
	}
	if r.access, err = r.chooseAccess(site.Living, owners); err != nil {
		return err
	}
	begin.Private = !r.access.public
	if err := c.checkRestorable(&site, begin); err != nil {
		return err
	}
	whoReads := strings.Join(r.owners, " and ") + " will be able to read the whole history"
	forWhom := strings.Join(r.owners, ", ")
	if r.withMembers {
		whoReads = r.access.describe(&r.room, r.laterChanges.Access)
		forWhom = strings.Join(append([]string{"its members, as a " + r.access.kind() + " room"}, r.owners...),
			", and ")
	}
	details := c.planContinuation(&site) + r.describeHooks(begin.Name) + r.access.describePosting(begin.Name)
	warning := fmt.Sprintf("This restores %s as it was on %s.\n%s%s.\n%s%s", r.room.Name, taken, r.describeText(),
		r.describeRetention(begin.Name), details, whoReads)
	if err := confirm(ctx, r.io, warning, r.yes); err != nil {
		return err
	}
	record := chat.SanitizeLine(fmt.Sprintf("the backup of %s, for %s", taken, forWhom), chat.MaxTopic)
	if err := c.write(ctx, begin, record); err != nil {
		return err
	}
	return c.report(begin.Name)
}

// findEarlierCopy returns the conversation that an earlier run created for this room from this backup, or the zero
// value.
func (c *roomCopy) findEarlierCopy(site *chat.ImportSite, source string) chat.ImportedConversation {
	copies := c.liveRows.state.Imports().RestoredCopies(c.room.ID)
	for _, to := range site.Conversations {
		if to.Source == source ||
			slices.Contains(copies, chat.RestoredRoom{ID: to.ID, Former: c.room.ID, Backup: c.backupIndex}) {
			return to
		}
	}
	return chat.ImportedConversation{}
}

func (c *roomCopy) checkRestorable(site *chat.ImportSite, begin chat.BeginImport) error {
	isWanted := func(name string) bool { return chat.Key(name) == chat.Key(begin.Name) }
	switch members := int64(len(c.access.members)); {
	case !chat.ValidRoomName(begin.Name), slices.ContainsFunc(append(site.RoomNames, chat.General), isWanted):
		return cli.Fail(cli.ExitNo, fmt.Errorf("the name %q is taken or invalid", begin.Name),
			"choose another with --as NAME")
	case c.dest.ID != 0 && c.dest.Public == begin.Private:
		return cli.Fail(cli.ExitNo,
			fmt.Errorf("an interrupted restore of this room was started %s --with-members",
				cli.Either(c.dest.Public, "with", "without")),
			fmt.Sprintf("pass the same flags again, or delete the partial room first: parleyd room delete %s:%d",
				c.dest.Name[1:], c.dest.ID))
	case site.MaxMembers > 0 && members > site.MaxMembers:
		return cli.Fail(cli.ExitNo, fmt.Errorf("the room would have %d members, and max-members is %d",
			members, site.MaxMembers),
			fmt.Sprintf("to raise the limit, run parleyd set max-members %d", members))
	}
	return nil
}

// planContinuation decides whether later Slack imports will extend the restored room, and sets c.continuesImport. It
// returns a line for the operator if the room was imported but won't be extended.
func (c *roomCopy) planContinuation(site *chat.ImportSite) string {
	source := c.backupRows.state.Imports().Origin(c.room.ID, 0).Source
	switch i := slices.IndexFunc(site.Conversations, func(other chat.ImportedConversation) bool {
		return other.Source == source
	}); {
	case source == "" || strings.HasPrefix(source, backupSourcePrefix):
	case i >= 0:
		return fmt.Sprintf("Later Slack imports will add to %s, not to this copy.\n", site.Conversations[i].Name)

	default:
		c.continuesImport = true
	}
	return ""
}

func (c *roomCopy) report(name string) error {
	r := c.roomRestore
	whose := "owned by " + strings.Join(c.owners, " and ") + ", who can invite the other members"
	if r.withMembers {
		whose = "with " + overview.Count(len(r.access.members), "member")
	}
	fmt.Fprintf(r.io.Out, "Restored %s with %s, as a %s room %s.\n",
		name, overview.Count(r.room.Last-c.skippedMessages, "message"), r.access.kind(), whose)
	fmt.Fprintln(r.io.Out, r.describeRetention(name))
	fmt.Fprint(r.io.Out, r.describeHooks(name), r.access.describePosting(name))
	if n := c.skippedMessages + 1 - r.room.First; n > 0 {
		fmt.Fprintf(r.io.Out, "Skipped %s older than the retention period.\n", overview.Count(n, "message"))
	}
	if len(c.missingFiles) == 0 {
		return nil
	}
	return cli.Fail(cli.ExitNo, fmt.Errorf("the room was restored, but is missing %s: %q",
		cli.CountOfFiles(int64(len(c.missingFiles))), c.missingFiles),
		"if another backup has the files, delete the room and restore it again with --files SOURCE")
}

// describeText returns the lines about text that was erased after the backup.
func (r *roomRestore) describeText() (lines string) {
	for _, line := range r.laterChanges.Text {
		lines += line + "\n"
	}
	return lines
}

// describeHooks returns a line about the webhooks that the room had in the backup, or "" if it had none.
func (r *roomRestore) describeHooks(room string) string {
	names := r.backupRows.state.Imports().HookNames(r.room.ID)
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("These webhooks are not restored, and their URLs no longer work: %s. "+
		"To create one again, a room owner runs:  parley hook create %s NAME\n", strings.Join(names, ", "), shell.Path(room))
}

// ownRetentionSec returns the room's retention setting in the backup, encoded as in chat.SetRetention. The cluster
// dropped that setting when the room was deleted.
func (r *roomRestore) ownRetentionSec() int64 {
	rooms, _ := r.backupRows.state.Rooms().Overviews(r.room.ID-1, 1)
	return rooms[0].RetentionSec
}

// describeRetention describes the retention period that applies to the restored room.
func (r *roomRestore) describeRetention(name string) string {
	own := r.ownRetentionSec()
	cluster := overview.Retention(r.liveRows.state.Erasure().RetentionSec())
	if own == 0 {
		return fmt.Sprintf("%s uses the cluster's current retention period (%s)", name, cluster)
	}
	return fmt.Sprintf("%s keeps its own retention period from the backup (%s). To use the cluster's (%s), run parleyd retention '%[1]s' cluster",
		name, overview.Retention(own), cluster)
}

// restoreCallTimeout limits each call to the cluster, and is long enough to wait for elections.
const restoreCallTimeout = 2 * time.Minute
