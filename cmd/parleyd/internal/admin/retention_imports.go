package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/overview"
	"parley/realnet/operator"
)

// importedAge describes how the current retention periods apply to imported messages.
type importedAge struct {
	ByDate  bool   `json:"by_date"`
	Staying uint64 `json:"staying"` // imported messages that are kept although their original dates have expired
}

const agesByDate = "The age of imported messages is counted from their original dates"

// readImportedAge determines how retention applies to imported messages, by previewing the cluster's retention period
// and that of each room that has its own.
func readImportedAge(ctx context.Context, data string, now time.Time) (age importedAge, err error) {
	cluster, err := previewErasure(ctx, data, replica.PreviewErasure{Kind: replica.PreviewRetention})
	if err != nil || cluster.ByDate {
		return importedAge{ByDate: cluster.ByDate}, err
	}
	rooms, err := operator.ReadRooms(ctx, data)
	if err != nil {
		return age, cli.ExplainCallError(ctx, data, err)
	}
	retentions := map[string]int64{"": cluster.Seconds}
	for _, r := range rooms {
		if r.RetentionSec > 0 {
			retentions[fmt.Sprintf("%s:%d", r.Name, r.ID)] = r.RetentionSec
		}
	}
	for name, seconds := range retentions {
		p, err := previewErasure(ctx, data, replica.PreviewErasure{Kind: replica.PreviewRetention, Name: name,
			Seconds: seconds, DateMs: now.UnixMilli()})
		if err != nil && cli.RejectionCode(err) != chat.NoSuchRoom { // the room may have just been deleted
			return age, err
		}
		age.Staying += p.Imported
	}
	return age, nil
}

func (a importedAge) printNote(io cli.Stdio) {
	if a.ByDate {
		fmt.Fprintln(io.Err, agesByDate+", so a retention period erases the older ones immediately.")
	} else if a.Staying > 0 {
		fmt.Fprintln(io.Err, overview.ImportRetentionNote(a.Staying))
	}
}

// PrintImportRetentionNote prints a note on how retention applies to imported messages. It prints nothing if the query fails.
func PrintImportRetentionNote(ctx context.Context, io cli.Stdio, data string) {
	if age, err := readImportedAge(ctx, data, time.Now()); err == nil {
		age.printNote(io)
	}
}

// setImportAging implements parleyd retention --imported.
func (f *retentionFlags) setImportAging(ctx context.Context, io cli.Stdio) error {
	if f.imported != "by-date" && f.imported != "from-import" {
		return cli.Usage("--imported must be by-date or from-import, not %.40q", f.imported)
	}
	now := time.Now()
	byDate := f.imported == "by-date"
	before, err := readImportedAge(ctx, f.data, now)
	if err != nil {
		return err
	}
	var erased uint64
	// Skip the command if nothing changes. Repeating it would reset the date and could erase more without a warning.
	if byDate != before.ByDate {
		cmd := chat.AgeImports{}
		if byDate {
			cmd.DateMs = now.UnixMilli()
			erased = before.Staying
			warning := fmt.Sprintf("The age of imported messages will be counted from their original dates. According to this machine's clock, today is %s.\nThis immediately erases %s, including pinned messages and attachments. It cannot be undone.",
				now.Format(time.DateOnly), overview.Count(erased, "message"))
			if err := f.confirm(ctx, io, warning); err != nil {
				return err
			}
		}
		if _, err := submitErasure(ctx, f.data, f.historyFile, cmd); err != nil {
			return err
		}
	}
	if erased > 0 {
		printPurgeNote(io, f.data)
	}
	if f.json {
		return json.NewEncoder(io.Out).Encode(map[string]any{"v": 1, "by_date": byDate, "erased_messages": erased})
	}
	_, err = fmt.Fprintln(io.Out, cli.Either(byDate, agesByDate,
		"The age of imported messages is counted from the time of the import."))
	return err
}
