package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/terminal/overview"
	"parley/linearizability/transcribe"
	"parley/realnet/operator"
)

func (f *roomFlags) newListCommand(io cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use: "list --data DIR", Short: "List all rooms and their owners, including private and archived rooms",
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			rooms, err := f.read(cmd.Context())
			if err != nil {
				return err
			}
			var lines strings.Builder
			for i, line := range overview.RoomLines(rooms) {
				rooms[i].Owners = append([]string{}, rooms[i].Owners...) // encode as [] instead of null
				fmt.Fprintln(&lines, line)
			}
			if f.json {
				return json.NewEncoder(io.Out).Encode(map[string]any{"v": 1,
					"rooms": append([]chat.RoomOverview{}, rooms...)})
			}
			_, err = fmt.Fprint(io.Out, lines.String())
			return err
		},
	}
	cli.JSONFlag(cmd.Flags(), &f.json)
	return cmd
}

func (f *roomFlags) newArchiveCommand(io cli.Stdio) *cobra.Command {
	cmd := f.newManageCommand(io, "archive ROOM", "ops",
		"Archive a room that has no owner; only an administrator can undo this")
	cmd.Flags().BoolVar(&f.yes, "yes", false, "skip the confirmation prompt")
	return cmd
}

func (f *roomFlags) newOwnerCommand(io cli.Stdio) *cobra.Command {
	cmd := f.newManageCommand(io, "owner ROOM NAME", "ops ada", "Make a member the owner of a room that has no owner")
	cmd.Long += `

This also recovers a private room that its last member has left. NAME joins it as its owner and can
read its whole history. Write the room as parleyd room list shows it, such as contracts:12.`
	return cmd
}

func (f *roomFlags) newManageCommand(io cli.Stdio, use, exampleArgs, short string) *cobra.Command {
	cmd := &cobra.Command{
		Use: use + " --data DIR", Short: short,
		Long: short +
			".\n\nWrite ROOM as ops or '#ops'. You can run this command on any running server, and it is safe to\n" +
			"retry.",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != strings.Count(use, " ") || slices.Contains(args, "") {
				return cli.BadArguments(cmd)
			}
			return f.setOwnerOrArchive(cmd.Context(), io, normalizeRoomArg(args[0]), strings.Join(args[1:], ""))
		},
	}
	cmd.Example = example("room", cmd, exampleArgs)
	cmd.Flags().StringVar(&f.historyFile, "record", "", recordUsage)
	return cmd
}

func (f *roomFlags) read(ctx context.Context) ([]chat.RoomOverview, error) {
	if f.data == "" {
		return nil, cli.ErrNoData
	}
	rooms, err := operator.ReadRooms(ctx, f.data)
	return rooms, cli.ExplainCallError(ctx, f.data, err)
}

func (f *roomFlags) find(ctx context.Context, name string) (chat.RoomOverview, error) {
	rooms, err := f.read(ctx)
	if err != nil {
		return chat.RoomOverview{}, err
	}
	if r, ok := overview.FindRoom(rooms, name); ok {
		return r, nil
	}
	return chat.RoomOverview{}, cli.Fail(cli.ExitNo, fmt.Errorf("no room named %.40q exists", name), listRoomsRemedy)
}

// whyInactive describes a room that is not active. The cluster counts a room as archived until its import has finished.
func whyInactive(r chat.RoomOverview) string {
	return r.Name + cli.Either(r.Importing, " is still being imported", " is archived")
}

// setOwnerOrArchive makes owner the owner of a room, or archives the room if owner is empty.
func (f *roomFlags) setOwnerOrArchive(ctx context.Context, io cli.Stdio, name, owner string) error {
	room, err := f.find(ctx, name)
	// Archiving a room during its import would succeed, but finishing the import would undo it.
	if room.Importing {
		return cli.Fail(cli.ExitNo, errors.New(whyInactive(room)),
			"try again when the import has finished")
	}
	if err == nil && owner == "" && len(room.Owners) == 0 && !room.Archived {
		err = f.confirm(ctx, io)
	}
	if err != nil {
		return err
	}
	isEmptied := room.Private && room.Members == 0
	cmd := chat.ManageRoom{Room: room.ID, Owner: owner}
	if err := recordCall(ctx, f.historyFile, f.data, transcribe.Command(cmd)); err != nil {
		return err
	}
	switch did, err := cli.SubmitOperatorCommandResult(ctx, f.data, cmd); {
	case did.Code == chat.NotAllowed:
		return cli.Fail(cli.ExitNo, fmt.Errorf("%s has an owner, so only its owners can manage it", room.Name),
			"to see the owners, run parleyd room list")
	case did.Code == chat.NotMember:
		return cli.Fail(cli.ExitNo, fmt.Errorf("%s is not a member of %s", owner, room.Name),
			"choose a member, or have a member invite "+owner)
	case did.Code == chat.NoSuchRoom:
		return fmt.Errorf("%s is archived", room.Name)
	case err != nil:
		return err
	}
	if isEmptied && owner != "" {
		defer fmt.Fprintf(io.Err, "%s can now read the whole history of %s.\n", owner, room.Name)
	}
	_, err = fmt.Fprintln(io.Out, cli.Either(owner == "", "Archived "+room.Name+".", owner+" is now an owner of "+room.Name+"."))
	return err
}
