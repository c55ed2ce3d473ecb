package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/operator"
)

type reportFlags struct {
	io   cli.Stdio
	data string
	json bool
}

// listedReport is the JSON form of a report.
type listedReport struct {
	ID           uint64 `json:"id"`
	By           string `json:"by"`
	DateMs       int64  `json:"date_ms"`
	Reason       string `json:"reason"`
	Author       string `json:"author"`
	In           string `json:"in"`
	Seq          uint64 `json:"seq"`
	Text         string `json:"text"`
	ReportedText string `json:"reported_text,omitempty"` // only if the message has changed since it was reported
}

// ReportsCommand returns the parleyd reports command.
func ReportsCommand(io cli.Stdio) *cobra.Command {
	f := &reportFlags{io: io}
	cmd := &cobra.Command{
		Use: "reports --data DIR", Short: "List or dismiss reported messages", Args: cli.NoArgs,
		Long: `List the open reports about messages, oldest first. Administrators handle reports with
parley reports, but can't see or dismiss those about their own messages. This command shows all of
them, including a report about the only administrator.

A report keeps the text that was reported, even if the author edits or deletes the message. The text
is erased when the report is closed.`,
		RunE: func(cmd *cobra.Command, _ []string) error { return f.list(cmd.Context()) },
	}
	cli.DataFlag(cmd.PersistentFlags(), &f.data, cli.RunningServer)
	cli.JSONFlag(cmd.PersistentFlags(), &f.json)
	cmd.AddCommand(&cobra.Command{
		Use: "dismiss ID --data DIR", Short: "Close a report and keep the message",
		Long: `Close a report and all other reports about the same message. The message is kept, and any earlier
text that the reports have kept is erased.`,
		Example: "  parleyd reports dismiss 412",
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := strconv.ParseUint(strings.Join(args, " "), 10, 64)
			if err != nil {
				return cli.Usage("reports dismiss requires one ID from parleyd reports")
			}
			return f.dismiss(cmd.Context(), id)
		},
	})
	return cmd
}

func (f *reportFlags) read(ctx context.Context) (reports []replica.Report, err error) {
	if f.data == "" {
		return nil, cli.ErrNoData
	}
	err = cli.AskServer(ctx, f.data, func(ctx context.Context) error {
		reports, err = operator.ReadReports(ctx, f.data)
		return err
	})
	return reports, err
}

func (f *reportFlags) list(ctx context.Context) error {
	reports, err := f.read(ctx)
	if err != nil {
		return err
	}
	listed := []listedReport{}
	var text strings.Builder
	for _, r := range reports {
		item := listedReport{ID: r.ID, By: r.By, DateMs: r.Date, Reason: r.Reason, Author: r.Author, In: r.In,
			Seq: r.Message.Seq, Text: r.Message.Body, ReportedText: r.ReportedText}
		listed = append(listed, item)
		text.WriteString(item.String())
	}
	if f.json {
		return json.NewEncoder(f.io.Out).Encode(map[string]any{"v": 1, "reports": listed})
	}
	if len(reports) == 0 {
		fmt.Fprintln(f.io.Err, "There are no open reports.")
	}
	_, err = fmt.Fprint(f.io.Out, text.String())
	return err
}

// String formats a report for a terminal. It quotes what users wrote, which escapes control characters.
func (r listedReport) String() string {
	text := fmt.Sprintf("%d: %s reported a message from %s on %s (%q, message %d)\n",
		r.ID, r.By, r.Author, time.UnixMilli(r.DateMs).Format(time.DateOnly), r.In, r.Seq)
	if r.Reason != "" {
		text += fmt.Sprintf("  reason: %q\n", r.Reason)
	}
	if reported := cmp.Or(r.ReportedText, r.Text); reported != "" {
		text += fmt.Sprintf("  text:   %q\n", reported)
	}
	switch {
	case r.Text == "":
		text += "  now:    deleted\n"
	case r.ReportedText != "":
		text += fmt.Sprintf("  now:    %q\n", r.Text)
	}
	return text
}

func (f *reportFlags) dismiss(ctx context.Context, id uint64) error {
	reports, err := f.read(ctx)
	if err != nil {
		return err
	}
	notOpen := cli.Fail(cli.ExitNo, fmt.Errorf("there is no open report %d", id),
		"to see the open reports, run parleyd reports")
	i := slices.IndexFunc(reports, func(r replica.Report) bool { return r.ID == id })
	if i < 0 {
		return notOpen
	}
	message := reports[i].Message
	did, err := cli.SubmitOperatorCommandResult(ctx, f.data, chat.DismissReport{In: chat.Where{ID: message.Conversation}, Seq: message.Seq})
	switch {
	case did.Code == chat.NoSuchReport:
		return notOpen
	case err != nil:
		return err
	case f.json:
		return json.NewEncoder(f.io.Out).Encode(map[string]any{"v": 1, "dismissed": id})
	}
	_, err = fmt.Fprintf(f.io.Out, "Dismissed report %d.\n", id)
	return err
}
