package admin

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/terminal/overview"
	"parley/linearizability/transcribe"
)

type roomFlags struct {
	data, historyFile, confirmedName    string
	deleted, abandoned, spam, yes, json bool
}

// RoomCommand returns the parleyd room command.
func RoomCommand(io cli.Stdio) *cobra.Command {
	var f roomFlags
	room := &cobra.Command{
		Use: "room", Short: "List, manage, clean up and delete rooms", Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cli.DataFlag(room.PersistentFlags(), &f.data, cli.RunningServer)
	clean := &cobra.Command{
		Use:   "clean NAME|--abandoned --data DIR",
		Short: "Archive all rooms created by one account",
		Long: `Archive all rooms created by NAME, even if that account has been deleted. Members whom NAME invited
are removed from the rooms in which they never posted. No messages are deleted, but archiving is
hard to undo.

Groups stay open and private rooms keep their members unless you pass --spam. If a colleague is
leaving, see parleyd user offboard.

You can run this command on any running server, and it is safe to retry.`,
		Example: "  parleyd room clean eve --data DIR\n  parleyd room clean --abandoned --data DIR",
		RunE: func(cmd *cobra.Command, args []string) error {
			name := strings.Join(args, "")
			hasOneTarget := len(args) <= 1 && (name == "") == f.abandoned
			if !hasOneTarget || (f.abandoned && f.deleted) || f.data == "" {
				return cli.BadArguments(cmd)
			}
			return f.clean(cmd.Context(), io, chat.CleanRooms{Name: name, Deleted: f.deleted, Spam: f.spam})
		},
	}
	clean.Flags().BoolVar(&f.deleted, "deleted", false,
		"select the deleted accounts called NAME, even if the name has been reused")
	clean.Flags().BoolVar(&f.abandoned, "abandoned", false,
		"archive rooms that have no members and whose creator is deleted or unknown")
	clean.Flags().BoolVar(&f.spam, "spam", false, overview.SpamUsage)
	clean.Flags().BoolVar(&f.yes, "yes", false, "skip the confirmation prompt")
	clean.Flags().StringVar(&f.historyFile, "record", "", recordUsage)
	room.AddCommand(clean, f.newListCommand(io), f.newArchiveCommand(io), f.newOwnerCommand(io), f.newDeleteCommand(io))
	return room
}

// clean implements parleyd room clean. It repeats cmd until there is nothing left to archive.
func (f *roomFlags) clean(ctx context.Context, io cli.Stdio, cmd chat.CleanRooms) error {
	if err := f.confirm(ctx, io); err != nil {
		return err
	}
	if err := recordCall(ctx, f.historyFile, f.data, transcribe.Command(cmd)); err != nil {
		return err
	}
	var rooms, memberships uint64
	for {
		did, err := cli.SubmitOperatorCommandResult(ctx, f.data, cmd)
		switch {
		case did.Code == chat.NoSuchUser:
			return cli.Fail(cli.ExitNo, fmt.Errorf("no %saccount named %q was found",
				cli.Either(f.deleted, "deleted ", ""), cmd.Name),
				"check the spelling. The first message in a room shows who created it")
		case err != nil:
			return err
		case did.Seq+did.Discarded == 0:
			_, err = fmt.Fprintf(io.Out, "Archived %s and removed %s.\n",
				overview.Count(rooms, "room"), overview.Count(memberships, "membership"))
			if did.Queued > 0 {
				fmt.Fprintln(io.Err, "parleyd:", overview.SkippedNote(did.Queued))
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
