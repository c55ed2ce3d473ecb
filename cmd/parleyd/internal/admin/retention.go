package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/overview"
	"parley/realnet/operator"
)

type retentionFlags struct {
	data, historyFile, imported string
	yes, allRooms, json         bool
}

// RetentionCommand returns the parleyd retention command.
func RetentionCommand(io cli.Stdio) *cobra.Command {
	var f retentionFlags
	cmd := &cobra.Command{
		Use:   "retention [ROOM] [DAYS|off|cluster] --data DIR",
		Short: "Show or set how long messages and files are kept",
		Long: `Show or set the retention period of the cluster or of one room. Pass DAYS (1 to 36500) to erase
older messages and files automatically, or off to keep everything. The cluster's period applies to
direct messages, groups, and rooms that don't have their own. Pass cluster to make a room use the
cluster's period again.

Before setting or shortening a period, the command shows how much will be erased and asks for
confirmation. In a script, pass --yes. For the cluster's period, also pass --all-rooms, so that a
missing ROOM can't erase the history of every room.

By default, the age of an imported message is counted from the time of the import. Pass --imported
by-date to use the original dates instead. This choice applies to all retention periods and to
future imports. It also asks for confirmation.

Write ROOM as ops or '#ops'. You can run this command on any running server, and it is safe to
retry.`,
		Example: "  parleyd retention 365 --data DIR\n  parleyd retention random 30 --data DIR\n  parleyd retention decisions off --data DIR",
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(args) > 2 || slices.Contains(args, "") || f.data == "":
				return cli.BadArguments(cmd)
			case cmd.Flags().Changed("imported") && len(args) > 0:
				return cli.Usage("--imported applies to all retention periods, so pass it in a separate command")
			case cmd.Flags().Changed("imported"):
				return f.setImportAging(cmd.Context(), io)
			case len(args) == 2 && f.allRooms:
				return cli.Usage("--all-rooms cannot be combined with a room")
			case len(args) == 2:
				return f.change(cmd.Context(), io, args[0], args[1])
			case len(args) == 1 && isRetentionValue(args[0]):
				return f.change(cmd.Context(), io, "", args[0])
			case f.yes:
				// --yes without a value probably comes from a broken script, which would mistake exit code 0 for
				// success.
				return cli.Usage("--yes requires a retention period; expected: parleyd %s", cmd.Use)
			case len(args) == 1:
				return f.showRoom(cmd.Context(), io, args[0])
			}
			return f.show(cmd.Context(), io)
		},
	}
	cli.DataFlag(cmd.Flags(), &f.data, cli.RunningServer)
	cmd.Flags().BoolVar(&f.yes, "yes", false, "skip the confirmation prompt")
	cmd.Flags().BoolVar(&f.allRooms, "all-rooms", false, "with --yes: confirm that the period is for the whole cluster")
	cmd.Flags().StringVar(&f.imported, "imported", "",
		"`HOW` to count the age of imported messages: by-date or from-import")
	cli.JSONFlag(cmd.Flags(), &f.json)
	cmd.Flags().StringVar(&f.historyFile, "record", "", recordUsage)
	return cmd
}

// isRetentionValue reports whether a lone argument is a retention period rather than a room name. A room with such a
// name must be written with its #.
func isRetentionValue(arg string) bool {
	return strings.ContainsAny(arg[:1], "0123456789+-") || strings.EqualFold(arg, setup.Off) ||
		strings.EqualFold(arg, "cluster")
}

// clusterRetention returns the cluster's retention period. It gets it by previewing "no retention", which is cheap
// because it reads no messages.
func (f *retentionFlags) clusterRetention(ctx context.Context) (seconds int64, err error) {
	p, err := previewErasure(ctx, f.data, replica.PreviewErasure{Kind: replica.PreviewRetention})
	return p.Seconds, err
}

func (f *retentionFlags) show(ctx context.Context, io cli.Stdio) error {
	seconds, err := f.clusterRetention(ctx)
	if err != nil {
		return err
	}
	all, err := operator.ReadRooms(ctx, f.data)
	if err != nil {
		return cli.ExplainCallError(ctx, f.data, err)
	}
	rooms := []map[string]any{}
	lines := []string{overview.RetentionMessage("", seconds)}
	for _, r := range all {
		if r.RetentionSec != 0 {
			rooms = append(rooms, map[string]any{"room": r.Name, "id": r.ID, "retention_sec": r.RetentionSec})
			lines = append(lines, overview.RetentionMessage(overview.RoomName(r), r.RetentionSec))
		}
	}
	age, err := readImportedAge(ctx, f.data, time.Now())
	if err != nil {
		return err
	}
	if f.json {
		object := map[string]any{"v": 1, "retention_sec": seconds, "rooms": rooms}
		if age.ByDate || age.Staying > 0 {
			object["imported"] = age
		}
		return json.NewEncoder(io.Out).Encode(object)
	}
	defer age.printNote(io)
	_, err = fmt.Fprintln(io.Out, strings.Join(lines, "\n"))
	return err
}

func (f *retentionFlags) showRoom(ctx context.Context, io cli.Stdio, room string) error {
	p, clusterSec, err := f.preview(ctx, room, chat.KeepForever)
	if exit, ok := errors.AsType[*cli.Error](err); ok && exit.Hint == listRoomsRemedy {
		// A word such as "forever" is read as a room.
		exit.Hint = "to set a period, pass a number of days, or off to keep everything; " + listRoomsRemedy
	}
	if err != nil {
		return err
	}
	return f.print(io, p, p.Seconds, clusterSec)
}

// preview reports what a retention period would erase in room, or in the whole cluster if room is "". It also returns
// the cluster's current period.
func (f *retentionFlags) preview(
	ctx context.Context, room string, seconds int64,
) (p chat.Preview, clusterSec int64, err error) {
	q := replica.PreviewErasure{Kind: replica.PreviewRetention, Name: room, Seconds: seconds,
		DateMs: time.Now().UnixMilli(), Pins: true}
	if room == "" {
		p, err = previewErasure(ctx, f.data, q)
		return p, p.Seconds, err
	}
	if p, err = previewRoom(ctx, f.data, q); err == nil {
		clusterSec, err = f.clusterRetention(ctx)
	}
	return p, clusterSec, err
}

func (f *retentionFlags) change(ctx context.Context, io cli.Stdio, room, value string) error {
	seconds, err := overview.ParseRetention(value, room != "")
	if err != nil {
		return cli.Fail(cli.ExitUsage, err, "nothing was changed. For examples, run parleyd retention --help")
	}
	erasesEverywhere := room == "" && !strings.EqualFold(value, setup.Off)
	if erasesEverywhere && f.yes && !f.allRooms {
		return cli.Fail(cli.ExitUsage, errors.New("no room was named, so this period would apply to the whole cluster"),
			"nothing was changed. Name a room, or add --all-rooms")
	}
	p, clusterSec, err := f.preview(ctx, room, seconds)
	if err != nil {
		return err
	}
	warning := overview.RetentionWarning(p, seconds, clusterSec)
	if warning == "" {
		defer importedAge{Staying: p.Imported}.printNote(io)
	}
	if err := f.confirm(ctx, io, warning); err != nil {
		return err
	}
	if _, err := submitErasure(
		ctx, f.data, f.historyFile, chat.SetRetention{Cluster: room == "", Room: p.Room, Seconds: seconds},
	); err != nil {
		return err
	}
	if p.Messages > 0 {
		printPurgeNote(io, f.data)
	}
	return f.print(io, p, seconds, clusterSec)
}

// confirm prints warning and asks for confirmation. It does nothing if warning is empty.
func (f *retentionFlags) confirm(ctx context.Context, io cli.Stdio, warning string) error {
	if warning == "" {
		return nil
	}
	_, _ = fmt.Fprintln(io.Err, warning)
	if f.yes {
		return nil
	}
	if _, typed := cli.TerminalOf(io); !typed {
		return cli.Fail(cli.ExitUsage,
			errors.New("cannot ask for confirmation because standard input is not a terminal; nothing was changed"),
			"add --yes to confirm")
	}
	answer, err := cli.PromptLine(ctx, io, "Type yes to continue: ", false)
	if err == nil && !strings.EqualFold(strings.TrimSpace(answer), "yes") {
		err = errors.New("nothing was changed")
	}
	return err
}

// print shows the retention period of the room or cluster that an erasure preview describes.
func (f *retentionFlags) print(io cli.Stdio, p chat.Preview, seconds, clusterSec int64) error {
	shown := map[string]any{"v": 1, "retention_sec": seconds, "erased": overview.PreviewOf(p)}
	text := overview.RetentionMessage(p.Name, seconds)
	if p.Room != 0 {
		shown["room"] = p.Name
		shown["id"] = p.Room
		shown["cluster_retention_sec"] = clusterSec
		if seconds == 0 {
			text += ", which is " + overview.Retention(clusterSec)
		}
	}
	if f.json {
		return json.NewEncoder(io.Out).Encode(shown)
	}
	_, err := fmt.Fprintln(io.Out, text)
	return err
}
