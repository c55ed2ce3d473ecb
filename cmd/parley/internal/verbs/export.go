package verbs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/internal/slack/exporter"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/localfile"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
	"parley/realnet/client"
	"parley/realnet/progress"
)

func exportCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		Long: `Export everything you can read as a zip file in Slack's export format, for use
with other chat systems and export viewers. The export contains public rooms and
your private rooms, DMs and group DMs, with their threads, reactions, pins and
attachments.

FILE is readable only by you and appears once it is complete. An existing file
is never overwritten. Pass - to write to standard output, and check for exit
code 0 to be sure that the export is complete.

Lost attachments are reported, and only their names are exported. If an
attachment is temporarily unavailable on all servers, the export is saved
without it and the exit code is 1.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			switch file := list[0]; {
			case file == "":
				return problem.Usage("FILE must be a path, or - for standard input")
			case file == "-" && a.Settings.JSON:
				return problem.Usage("exporting to standard output cannot be combined with --json")
			case file == "-" && a.StdoutIsTerminal():
				return &problem.Error{Exit: exit.Usage, Text: "refusing to write a zip file to the terminal",
					Hint: "name a file, or redirect the output"}
			}
			return runSingle(withProgress(cmd.Context(), a), a, exportTo(list[0]))
		},
	}
}

// exportJSON is the JSON output of "parley export".
type exportJSON struct {
	V    int    `json:"v"`
	T    string `json:"t"` // always "export"
	File string `json:"file"`
	exporter.Summary
}

func exportTo(file string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, err error) {
		var sum exporter.Summary
		if file == "-" {
			sum, err = writeExport(ctx, s, s.Stdout, os.TempDir())
			r.Notes = []string{fmt.Sprint("exported ", sum)}
		} else {
			sum, err = saveExport(ctx, s, file)
			r.Add(exportJSON{1, "export", file, sum}, fmt.Sprintf("Exported %v to %s.", sum, safe.Text(file)))
		}
		switch {
		case errors.Is(err, fs.ErrExist):
			return r, &problem.Error{Exit: exit.NameTaken, Text: fmt.Sprintf("%q already exists", file),
				Hint: "remove it, or choose another name"}
		case errors.As(err, new(*problem.Error)):
			return r, err
		case err != nil && ctx.Err() != nil:
			return r, s.Stopped(ctx)
		case err != nil:
			return r, writeError(file, err)
		}
		for _, f := range sum.Missing {
			r.Notes = append(r.Notes, safe.Text(f.String()))
		}
		if n := sum.Unexpected(); n > 0 {
			r.Failed = &problem.Error{Exit: exit.No,
				Text: fmt.Sprintf("the export was saved, but is missing %s", format.Count(n, "attachment")),
				Hint: "everything else was exported; try again later for a complete export"}
		}
		return r, nil
	}
}

func saveExport(ctx context.Context, s *cluster.Session, file string) (sum exporter.Summary, _ error) {
	if _, err := os.Lstat(file); err == nil {
		return sum, fs.ErrExist
	}
	dir, name := filepath.Split(file)
	draft, err := localfile.NewPrivateTempFile(cmp.Or(dir, "."))
	if err != nil {
		return sum, err
	}
	defer draft.Close()
	if sum, err = writeExport(ctx, s, draft, cmp.Or(dir, ".")); err != nil {
		return sum, err
	}
	return sum, draft.SaveAs(name)
}

func writeExport(
	ctx context.Context, s *cluster.Session, out io.Writer, scratch string,
) (sum exporter.Summary, _ error) {
	r := newExportReader(ctx, s)
	from, messages, err := r.buildSource()
	if err != nil {
		return sum, err
	}
	from.Fetch = func(f chat.File, to io.Writer) (string, error) { return fetchForExport(ctx, s, f, to) }
	defer progress.From(ctx).Start("writing the export", messages, progress.Percent)()
	if sum, err = exporter.Write(ctx, out, scratch, from); err != nil {
		return sum, err
	}
	// After a restore, sequence numbers and IDs may refer to different things.
	if r.checkNotRestored() != nil {
		return sum, &problem.Error{Exit: exit.NotApplied,
			Text: "the cluster was restored from a backup during the export", Hint: "run the command again"}
	}
	return sum, nil
}

// fetchForExport downloads an attachment. If the attachment is unavailable but the cluster still responds, it returns
// the reason instead of an error, so that the export continues.
func fetchForExport(ctx context.Context, s *cluster.Session, f chat.File, to io.Writer) (missing string, _ error) {
	_, err := s.Link.Download(ctx, client.Download{File: f.Key(), To: to, Size: f.Size})
	if err == nil || ctx.Err() != nil || errors.As(err, new(*fs.PathError)) {
		return "", err
	}
	if refused, is := errors.AsType[*client.FileError](err); is && exporter.MissingReason(chat.Code(refused.Code)) != "" {
		return exporter.MissingReason(chat.Code(refused.Code)), nil
	}
	if _, gone := s.Identity(ctx); gone != nil {
		return "", gone
	}
	return problem.From(problem.OfTransfer(err, f.Name)).Text, nil
}
