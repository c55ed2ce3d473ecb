package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/departure"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/shell"
	"parley/linearizability/transcribe"
	"parley/realnet/operator"
	"parley/realnet/wire"
)

// Each erasing command first asks the cluster for a preview of what would be erased, and shows it. The preview includes
// the ID of the room or account, so the command can't erase a different one that takes over the name while the operator
// reads the prompt.

const confirmUsage = "confirm by repeating the `NAME` instead of being prompted"

func (f *roomFlags) newDeleteCommand(io cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "delete ROOM --data DIR",
		Short: "Delete a room and erase its messages and files",
		Long: `Delete a room. This removes all members, erases the room's messages and files, and frees its name.
It cannot be undone. The command shows how much will be erased and asks you to retype the name. In a
script, pass the name with --confirm.

Write ROOM as ops or '#ops'. For an archived room, add the ID that parleyd room list shows, as in
ops:12. You can run this command on any running server.`,
		Example: "  parleyd room delete ops --data DIR\n  parleyd room delete ops:12 --confirm ops --data DIR",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 || args[0] == "" || f.data == "" {
				return cli.BadArguments(cmd)
			}
			return f.delete(cmd.Context(), io, args[0])
		},
	}
	cmd.Flags().StringVar(&f.confirmedName, "confirm", "", confirmUsage)
	cli.JSONFlag(cmd.Flags(), &f.json)
	cmd.Flags().StringVar(&f.historyFile, "record", "", recordUsage)
	return cmd
}

func (f *roomFlags) delete(ctx context.Context, io cli.Stdio, name string) error {
	p, err := previewRoom(ctx, f.data, replica.PreviewErasure{Kind: replica.PreviewRoom, Name: name})
	if cli.RejectionCode(err) == chat.NotAllowed {
		return cli.Fail(cli.ExitNo, errors.New(chat.General+" cannot be deleted, because new accounts join it"),
			"to erase its old messages: parleyd retention general DAYS")
	} else if err != nil {
		return err
	}
	isName := func(typed string) bool {
		return strings.EqualFold(normalizeRoomArg(typed), p.Name) ||
			strings.EqualFold(normalizeRoomArg(typed), fmt.Sprintf("%s:%d", p.Name, p.Room))
	}
	if err := confirmName(
		ctx, io, overview.RoomWarning(p), strings.TrimPrefix(p.Name, "#"), f.confirmedName, isName,
	); err != nil {
		return err
	}
	did, err := submitErasure(ctx, f.data, f.historyFile, chat.DeleteRoom{Room: p.Room, Name: p.Name})
	if did.Code == chat.NotConfirmed {
		return cli.Fail(cli.ExitNo, fmt.Errorf("%s was renamed in the meantime; nothing was changed", p.Name),
			listRoomsRemedy)
	} else if err != nil {
		return err
	}
	// Users may have posted since the preview, but a retried command reports zero messages, so take the larger count.
	p.Messages = max(p.Messages, did.Discarded)
	printPurgeNote(io, f.data)
	if f.json {
		return json.NewEncoder(io.Out).Encode(map[string]any{"v": 1, "room": p.Name, "id": p.Room,
			"erased": overview.PreviewOf(p)})
	}
	_, err = fmt.Fprintf(io.Out, "Deleted %s, including %s.\n", p.Name, overview.ErasureCounts(p))
	return err
}

// erase implements parleyd user delete --erase.
func (f *userFlags) erase(ctx context.Context, name string) error {
	p, err := previewErasure(ctx, f.data,
		replica.PreviewErasure{Kind: replica.PreviewAccount, Name: strings.ToValidUTF8(name, "?"), Deleted: f.deleted})
	if cli.RejectionCode(err) == chat.NoSuchUser {
		return cli.Fail(cli.ExitNo, fmt.Errorf("no %saccount named %.40q was found; it may already have been erased",
			cli.Either(f.deleted, "deleted ", ""), name),
			cli.Either(f.deleted, "", "pass --deleted to select an earlier account with that name; ")+
				"to see the current accounts, run parleyd user list")
	} else if err != nil {
		return err
	}
	if !p.Deleted {
		// The error is ignored, because the lookup only adds a note.
		if account, _ := f.find(ctx, p.Name); account.Recreated != 0 {
			f.warnOfReusedName(p.Name, account.Recreated)
		}
	}
	if !f.deleted {
		f.printNotes(f.consequenceNotes(ctx, f.belongingsOrNil(ctx, p.Name), departure.Erasure))
	}
	hasNamesake, err := f.hasDeletedNamesake(ctx, p)
	if err != nil {
		return err
	}
	confirmation := p.Name
	// Require the ID too if the name alone could mean another account. A script that ran twice would otherwise erase an
	// earlier account, and a request from a former user would erase the new one.
	if f.deleted || hasNamesake {
		confirmation = fmt.Sprintf("%s:%d", p.Name, p.UID)
	}
	isName := func(typed string) bool { return strings.EqualFold(typed, confirmation) }
	if err := confirmName(ctx, f.io, overview.AccountWarning(p), confirmation, f.confirmedName, isName); err != nil {
		return err
	}
	cmd := chat.EraseUser{Name: p.Name, UID: p.UID}
	if err := recordCall(ctx, f.historyFile, f.data, transcribe.Command(cmd)); err != nil {
		return err
	}
	_, stopped, err := changeAccess(ctx, f.data, p.Name, cmd)
	if err != nil {
		return err
	}
	printPurgeNote(f.io, f.data)
	const state = "has been deleted, and their messages have been erased."
	if p.Deleted {
		return f.printChange(p.Name, state, departure.RevocationEffects{})
	}
	return f.finishDeletion(ctx, stopped, p.Name, state)
}

// hasDeletedNamesake reports whether p is a current account that shares its name with a deleted one that has not been
// erased. If so, it says how to select the deleted one.
func (f *userFlags) hasDeletedNamesake(ctx context.Context, p chat.Preview) (bool, error) {
	if p.Deleted {
		return false, nil
	}
	_, err := previewErasure(ctx, f.data, replica.PreviewErasure{Kind: replica.PreviewAccount, Name: p.Name, Deleted: true})
	if cli.RejectionCode(err) == chat.NoSuchUser {
		return false, nil
	} else if err != nil {
		return false, err
	}
	f.printNotes([]string{"this selects the current account " + p.Name + ". To erase the deleted one, pass --deleted"})
	return true, nil
}

// confirmName prints warning and requires the operator to repeat the name, either at a prompt or with --confirm
// (given). It returns an error if the name doesn't match.
func confirmName(ctx context.Context, io cli.Stdio, warning, name, given string, isName func(string) bool) error {
	fmt.Fprintln(io.Err, warning)
	remedy := "to skip the prompt, pass --confirm " + shell.Word(name)
	switch _, typed := cli.TerminalOf(io); {
	case given != "" && isName(given):
		return nil
	case given != "":
		return cli.Fail(cli.ExitUsage,
			fmt.Errorf("--confirm %.40q doesn't match the name; nothing was changed", given), remedy)
	case !typed:
		return cli.Fail(cli.ExitUsage,
			errors.New("cannot ask for confirmation because standard input is not a terminal; nothing was changed"), remedy)
	}
	answer, err := cli.PromptLine(ctx, io, "Type "+name+" to confirm: ", false)
	if err == nil && !isName(strings.TrimSpace(answer)) {
		err = errors.New("the name doesn't match; nothing was changed")
	}
	return err
}

func previewErasure(ctx context.Context, data string, q replica.PreviewErasure) (p chat.Preview, err error) {
	err = cli.AskServer(ctx, data, func(ctx context.Context) error {
		answer, err := operator.PreviewErasure(ctx, data, q)
		if err == nil {
			p = *answer
		}
		return err
	})
	return p, err
}

const listRoomsRemedy = "to see all rooms, run parleyd room list"

// previewRoom asks the cluster what an erasure would remove from the room that the operator named. If the argument
// includes an ID, the cluster ignores the name, so this function checks that both match to catch a mistyped ID.
func previewRoom(ctx context.Context, data string, q replica.PreviewErasure) (chat.Preview, error) {
	q.Name = normalizeRoomArg(q.Name)
	p, err := previewErasure(ctx, data, q)
	named := chat.ParseWhere(q.Name)
	if wrongID := err == nil && named.ID != 0 && !strings.EqualFold(named.Name, p.Name); !wrongID &&
		cli.RejectionCode(err) != chat.NoSuchRoom {
		return p, err
	}
	rooms, _ := operator.ReadRooms(ctx, data) // used only to improve the hint
	if r, ok := overview.FindRoom(rooms, q.Name); ok && r.Archived {
		return p, cli.Fail(cli.ExitNo,
			fmt.Errorf("%s, so its name alone is ambiguous", whyInactive(r)),
			"add its ID, as in "+shell.Word(overview.RoomName(r))+"; "+listRoomsRemedy)
	}
	return p, cli.Fail(cli.ExitNo, fmt.Errorf("no room named %.40q exists", q.Name), listRoomsRemedy)
}

// normalizeRoomArg converts a room argument to the cluster's spelling. The # is optional, because it starts a comment
// in a shell.
func normalizeRoomArg(typed string) string {
	return wire.NormalizeRoomName("#" + strings.TrimPrefix(strings.ToValidUTF8(typed, "?"), "#"))
}

// submitErasure records and submits an erasing command that the operator has confirmed.
func submitErasure(ctx context.Context, data, record string, cmd chat.Command) (chat.Result, error) {
	if err := recordCall(ctx, record, data, transcribe.Command(cmd)); err != nil {
		return chat.Result{}, err
	}
	did, err := cli.SubmitOperatorCommandResult(ctx, data, cmd)
	if did.Code == chat.NoSuchRoom {
		return did, errors.New("the room was deleted in the meantime")
	}
	return did, err
}

func printPurgeNote(io cli.Stdio, data string) {
	fmt.Fprintf(io.Err,
		"The servers will erase the data within ten minutes, but backups keep it until they are pruned. To check the progress: %s\n",
		cli.DirOf(data).Command("parleyd status"))
}
