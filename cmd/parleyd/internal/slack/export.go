package slack

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/storage"
	"parley/core/chat"
	"parley/internal/slack/exporter"
	"parley/internal/terminal/shell"
	"parley/realnet/operator"
	"parley/realnet/progress"
	"parley/realnet/serverdir"
)

// exportCommand is one run of parleyd export. docs/admin/export.md describes the output.
type exportCommand struct {
	file, data, scratch string
	private, asJSON     bool
	emails              bool

	result         exportResult
	skippedPrivate int // number of private conversations omitted
}

// exportResult is what --json prints.
type exportResult struct {
	V        int    `json:"v"`
	File     string `json:"file"`
	Position uint64 `json:"position"`
	exporter.Summary
}

// ExportCommand returns parleyd export.
func ExportCommand(io cli.Stdio) *cobra.Command {
	var e exportCommand
	cmd := &cobra.Command{
		Use:   "export FILE",
		Short: "Export users, rooms, messages and files in Slack's format",
		Long: `Export a consistent snapshot as a zip file in Slack's export format, for use with parleyd import
slack or another chat system's importer. It contains the accounts and the public rooms, with their
threads, reactions, pins and files. Pass --private to include private rooms, groups and direct
messages. Passwords, tokens, and erased or deleted content are never exported.

The export is recorded in the audit log before it starts, so the server in DIR must be running and
able to reach a majority. Users can keep chatting during the export. An existing FILE is never
overwritten. Pass - to write to standard output.

If an attachment cannot be fetched and is not already known to be lost, the command skips it,
reports it and exits with 1.`,
		Example: "  parleyd export team.zip\n  parleyd export everything.zip --private",
		Args:    cli.OneFile,
		RunE: func(cmd *cobra.Command, args []string) error {
			e.file = args[0]
			return e.run(cmd.Context(), io)
		},
	}
	cli.DataFlag(cmd.Flags(), &e.data, cli.RunningServer)
	cmd.Flags().BoolVar(&e.private, "private", false, "include private rooms, groups and direct messages")
	cmd.Flags().BoolVar(&e.emails, "emails", false, "include users' email addresses")
	cli.JSONFlag(cmd.Flags(), &e.asJSON).Usage = "print the summary as a JSON object"
	storage.ScratchFlag(cmd, &e.scratch, "twice", "next to FILE")
	return cmd
}

func (e *exportCommand) run(ctx context.Context, io cli.Stdio) error {
	if e.data == "" {
		return cli.ErrNoData
	}
	beside, err := e.checkTarget(io)
	if err != nil {
		return err
	}
	// Reading the settings fails immediately if there is no server or no majority, whereas a snapshot would wait.
	if _, err := cli.ReadSettings(ctx, e.data); err != nil {
		return err
	}
	cli.OutliveBrokenPipes() // dying from SIGPIPE would leave a copy of all data behind
	err = storage.InScratch(ctx, "choose another path for the export", []string{beside}, func(own string) error {
		draft := filepath.Join(own, "export.zip")
		err := storage.InScratch(ctx, storage.ScratchRemedy, []string{cmp.Or(e.scratch, own)},
			func(scratch string) error { return e.write(ctx, draft, scratch) })
		if err != nil {
			return e.explainError(err, beside)
		}
		return e.publish(ctx, io, draft)
	})
	if err != nil {
		return err
	}
	return e.report(io)
}

// checkTarget fails early if the output can't be written, and returns the directory for the temporary zip.
func (e *exportCommand) checkTarget(io cli.Stdio) (string, error) {
	if e.file != "-" {
		if _, err := os.Lstat(e.file); err == nil {
			return "", e.existsError()
		}
		return storage.FolderFor(e.file)
	}
	if e.asJSON {
		return "", cli.Usage("--json cannot be used when the export is written to standard output")
	}
	if cli.OnScreen(io) {
		return "", cli.Fail(cli.ExitUsage, errors.New("cannot write an export to a terminal"),
			"specify a file or redirect the output. With ssh, leave out -t")
	}
	return storage.TempDir(e.scratch), nil
}

func (e *exportCommand) existsError() error {
	return cli.Misconfigured(fmt.Errorf("%s already exists", e.file), "exports are never overwritten, so choose another name")
}

// write takes a snapshot, records the export in the audit log and writes the zip to draft.
func (e *exportCommand) write(ctx context.Context, draft, scratch string) error {
	rows, err := takeExportRows(ctx, e.data, scratch)
	if err != nil {
		return err
	}
	defer rows.close()

	from, messages, leftOut := rows.source(ctx, e.private)
	if e.emails {
		describe := from.Account
		from.Account = func(uid chat.UID) exporter.Account {
			a := describe(uid)
			a.Email = rows.state.Mail().Email(uid).Address
			return a
		}
	}
	from.Fetch = func(f chat.File, to io.Writer) (string, error) { return e.fetch(ctx, f, to) }
	if err := cli.SubmitOperatorCommand(
		ctx, e.data, chat.RecordExport{Private: e.private, Conversations: uint64(len(from.Conversations))},
	); err != nil {
		return err
	}
	e.result = exportResult{V: 1, File: e.file, Position: rows.position}
	e.skippedPrivate = leftOut
	defer progress.From(ctx).Start("writing the export", messages, progress.Percent)()
	return storage.WriteSynced(draft, func(w io.Writer) (err error) {
		e.result.Summary, err = exporter.Write(ctx, w, scratch, from)
		return err
	})
}

// fetch downloads an attachment through the server, which falls back to its peers or the bucket. An attachment that is
// erased during the export is reported as missing.
func (e *exportCommand) fetch(ctx context.Context, f chat.File, to io.Writer) (missing string, _ error) {
	r, err := operator.DownloadFile(ctx, e.data, f)
	if err == nil {
		defer r.Close()
		buffer := bufio.NewWriterSize(to, 64<<10)
		_, err = io.Copy(buffer, r)
		if unwritten := buffer.Flush(); unwritten != nil { // Flush returns the first write error
			return "", unwritten
		}
	}
	if err == nil || ctx.Err() != nil {
		return "", ctx.Err()
	}
	if refused, is := errors.AsType[*operator.RejectedError](err); is && exporter.MissingReason(refused.Code) != "" {
		return exporter.MissingReason(refused.Code), nil
	}
	// The server is unavailable, so every download would fail.
	if _, gone := cli.ReadSettings(ctx, e.data); gone != nil {
		return "", gone
	}
	return cli.OneLine(err.Error()), nil
}

func (e *exportCommand) explainError(err error, beside string) error {
	if errors.As(err, new(*cli.Error)) {
		return err
	}
	if serverdir.DiskFull(err) {
		return cli.Fail(cli.ExitDisk, fmt.Errorf("not enough space for the export in %s: %w",
			cli.Either(e.scratch == "", beside, beside+" or "+e.scratch), err),
			"the export needs space for the attachments, and temporary space of about "+
				cli.Size(storage.RoomForCopies(e.data, 2)).Rounded()+"; "+storage.ScratchRemedy)
	}
	return fmt.Errorf("no export was written: %w", err)
}

func (e *exportCommand) publish(ctx context.Context, io cli.Stdio, draft string) error {
	if e.file != "-" {
		err := storage.Publish(draft, e.file)
		if errors.Is(err, fs.ErrExist) {
			return e.existsError()
		}
		return err
	}
	f, err := os.Open(draft)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := storage.CopyUntil(ctx, io.Out, f); err != nil {
		return cli.Fail(cli.ExitNo, fmt.Errorf("cannot write the export to standard output: %w", err),
			"delete the incomplete output, fix the error and try again")
	}
	return nil
}

// report prints the summary. It returns an error if attachments are missing that aren't known to be lost.
func (e *exportCommand) report(io cli.Stdio) error {
	switch {
	case e.asJSON:
		if err := json.NewEncoder(io.Out).Encode(e.result); err != nil {
			return err
		}
	case e.file == "-":
		fmt.Fprintf(io.Err, "Exported %v to standard output.\n", e.result.Summary)
	default:
		fmt.Fprintf(io.Out, "Exported %v to %s.\n", e.result.Summary, shell.Path(e.file))
	}
	if e.skippedPrivate > 0 {
		fmt.Fprintf(io.Err, "Skipped %d private %s. Pass --private to include private rooms and DMs.\n",
			e.skippedPrivate, cli.Either(e.skippedPrivate == 1, "conversation", "conversations"))
	}
	for _, f := range e.result.Missing {
		fmt.Fprintln(io.Err, f)
	}
	if n := e.result.Unexpected(); n > 0 {
		return cli.Fail(cli.ExitNo, fmt.Errorf("the export was written, but is missing %s", cli.CountOfFiles(int64(n))),
			"everything else is included. Start the servers that are down, and export again. To see which servers have each file, run parleyd files")
	}
	return nil
}
