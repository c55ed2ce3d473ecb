package admin

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/internal/overview"
	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/linearizability/transcribe"
)

type roomFlags struct {
	data, record, confirmed             string
	deleted, abandoned, spam, yes, json bool
}

// RoomCommand returns parleyd room.
func RoomCommand(io cli.Stdio) *cobra.Command {
	var f roomFlags
	room := &cobra.Command{
		Use: "room", Short: "List, manage, clean up and delete rooms", Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cli.DataFlag(room.PersistentFlags(), &f.data, cli.RunningServer)
	clean := &cobra.Command{
		Use:   "clean NAME|--abandoned --data DIR",
		Short: "Archive all rooms that one account has created",
		Long: "clean archives all rooms that NAME has created, also after that account is deleted. It takes out those whom NAME\n" +
			"has invited and who have written nothing there. No message is removed, but archiving is hard to undo.\n" +
			"From feature level 8 on, groups stay open and private rooms keep their members, unless you add --spam.\n" +
			"For a colleague who leaves, see parleyd user offboard.\n\n" +
			"It works on any server that runs, can be repeated, and needs feature level 7.",
		Example: "  parleyd room clean eve --data DIR\n  parleyd room clean --abandoned --data DIR",
		RunE: func(cmd *cobra.Command, args []string) error {
			name := strings.Join(args, "")
			hasOneTarget := len(args) <= 1 && (name == "") == f.abandoned
			if !hasOneTarget || (f.abandoned && f.deleted) || f.data == "" {
				return cli.Usage("it is parleyd room %s", cmd.Use)
			}
			return f.clean(cmd.Context(), io, chat.CleanRooms{Name: name, Deleted: f.deleted, Spam: f.spam})
		},
	}
	clean.Flags().BoolVar(&f.deleted, "deleted", false, "mean the deleted accounts called NAME, though somebody has taken the name again")
	clean.Flags().BoolVar(&f.abandoned, "abandoned", false, "archive the rooms without members whose creator is deleted or not known")
	clean.Flags().BoolVar(&f.spam, "spam", false, overview.SpamUsage)
	clean.Flags().BoolVar(&f.yes, "yes", false, "do not ask")
	clean.Flags().StringVar(&f.record, "record", "", recordUsage)
	room.AddCommand(clean, f.newList(io), f.newArchive(io), f.newOwner(io), f.newDelete(io))
	return room
}

// clean repeats the command until it has nothing left to do.
func (f *roomFlags) clean(ctx context.Context, io cli.Stdio, cmd chat.CleanRooms) error {
	if err := f.confirm(ctx, io); err != nil {
		return err
	}
	if err := recordCall(ctx, f.record, f.data, transcribe.Command(cmd)); err != nil {
		return err
	}
	var rooms, memberships uint64
	for {
		did, err := cli.OperateFor(ctx, f.data, cmd)
		switch {
		case did.Code == chat.NoSuchUser:
			return cli.Fail(cli.ExitNo, fmt.Errorf("no %saccount has had the name %q", cli.Either(f.deleted, "deleted ", ""), cmd.Name),
				"the first message of a room names its creator")
		case err != nil:
			return err
		case did.Seq+did.Discarded == 0:
			_, err = fmt.Fprintf(io.Out, "rooms archived: %d, memberships ended: %d\n", rooms, memberships)
			if did.Queued > 0 {
				fmt.Fprintln(io.Err, "parleyd:", overview.SparedNote(did.Queued))
			}
			return err
		}
		rooms += did.Seq
		memberships += did.Discarded
	}
}

func (f *roomFlags) confirm(ctx context.Context, io cli.Stdio) error {
	return confirmYes(ctx, io, f.yes, "archiving rooms", "Archiving")
}
