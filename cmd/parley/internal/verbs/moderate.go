package verbs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
)

// This file implements message removal, reports and the audit log.

func removeCommand(a *app.App) *cobra.Command {
	var given cluster.Consent
	cmd := &cobra.Command{
		Args: args(cobra.ExactArgs(2)),
		Long: `Remove anyone's message from a room, regardless of its age. You must be a room
owner, or an administrator who can read the message. The text, attachments and
reactions are erased, and the room shows who removed the message.

This cannot be undone, so at a terminal the command shows the message and asks
for confirmation. With --quiet, --json or a pipe, there is no prompt if you pass
a message number. Passing "last" always requires confirmation or --yes, because
it could select a message that has only just arrived.

For messages in DMs and group DMs, use parley report.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			m, err := parseMessage(list)
			if err != nil {
				return err
			}
			return runPlan(cmd.Context(), a, planRemoval(m), given)
		},
	}
	cmd.Flags().BoolVar(&given.Yes, "yes", false, "skip the confirmation prompt")
	return cmd
}

func handleRemoveMessageLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	const how = `\remove-message N; use . as N for the latest message`
	words, given := cutConsent(c.Rest)
	switch m, _, ok := parseTypedMessage(d, words, 0); {
	case m.name == "":
		return d.Invalid(c.Line, noConversationHint)
	case len(words) == 0:
		return d.Run(listNumberedMessages(d, how))
	case !ok, len(words) == 1 && strings.ContainsAny(words[0][:1], "#@"):
		return d.Invalid(c.Line, how)
	case m.seq == cluster.LastMessage && d.HasPendingSends():
		return d.Refuse(errLastMessagePending)
	default:
		return d.RunPlan(planRemoval(m), given)
	}
}

func planRemoval(m messageRef) cluster.Planner {
	return func(ctx context.Context, s *cluster.Session) (_ cluster.Plan, err error) {
		if err := s.CheckAddress(ctx, m.name); err != nil {
			return cluster.Plan{}, err
		}
		var e event.Event
		// Deleted messages count too, so that a second run doesn't remove another message.
		if m.seq == cluster.LastMessage {
			e, err = s.LastOf(ctx, m.name, m.root, "to remove", func(*event.Event) bool { return true })
		} else {
			e, err = s.MessageToAnswer(ctx, m.name, m.seq)
		}
		if err != nil {
			return cluster.Plan{}, err
		}
		p, err := planRemoveEvent(s, &e, s.WholeName(m.name))
		// Always confirm "last", which could select a message that has only just arrived.
		p.Scripted = m.seq != cluster.LastMessage
		return p, err
	}
}

// planRemoveEvent returns the confirmation prompt and the job for a moderator's removal of a message from the named
// conversation.
func planRemoveEvent(s *cluster.Session, e *event.Event, name string) (cluster.Plan, error) {
	d := problem.Details{Name: name, Seq: e.Seq, Removes: true}
	if e.Unsent() {
		p := problem.Refusal(session.Rejected, string(chat.Unsent), d)
		p.Text = fmt.Sprintf("message %d has already been %s", e.Seq, render.RemovalReason(e.AsQuote()))
		p.Hint = ""
		return cluster.Plan{}, p
	}
	do := func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		reply, err := s.SubmitAndWait(ctx, chat.RemoveMessage{In: chat.Where{ID: e.Conversation}, Seq: e.Seq}, d)
		if err == nil {
			s.DropReplaced(ctx, reply, *e, "", s.Profile.Device.Account)
		}
		return messageResult(s, reply, "removed", name, e.Seq, "Removed message %d in %s."), err
	}
	return cluster.Plan{Question: "Remove it?", Scripted: true, Do: do, Warning: []string{
		fmt.Sprintf(`Message %d of %s in %s: "%s"`,
			e.Seq, safe.Text(e.Author()), s.Painter().Address(name), safe.Line(e.Body, 200)),
		"Removing it erases its text, attachments and reactions for everyone. It cannot be undone.",
	}}, nil
}

// messageResult builds the result of a command that acted on a message. text is a format string for its number and
// conversation.
func messageResult(s *cluster.Session, reply replica.Reply, state, name string, seq uint64, text string) cluster.JobResult {
	receipt := render.ReceiptJSON{V: 1, T: "receipt", State: state, Pos: uint64(reply.Pos.Index),
		Conv: format.Address(name), Seq: seq}
	return cluster.CommittedResult(reply, receipt, fmt.Sprintf(text, seq, s.Painter().Address(name)))
}

func reportCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.MinimumNArgs(2)),
		Long: `Report someone else's message, including a DM. Administrators see the message,
your name and your reason, and can remove the message. They cannot see the rest
of the conversation. Use "last" as NUMBER for the latest message you received in
the conversation.

The author is not notified and cannot see the report, even as an administrator.
The reported text stays with the report until that is closed, even if the author
edits or deletes the message.`,
		Annotations: map[string]string{takesText: "CONV NUMBER"},
		RunE: func(cmd *cobra.Command, list []string) error {
			m, err := parseMessage(list)
			if err != nil {
				return err
			}
			return runSingle(cmd.Context(), a, reportMessage(m, strings.Join(list[2:], " ")))
		},
	}
}

func handleReportLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	const how = `\report N REASON; use . as N for the latest message from someone else`
	words := strings.Fields(c.Rest)
	n := 1
	if name, _ := cutConversation(words); name != "" {
		n = 2
	}
	switch m, _, ok := parseTypedMessage(d, words[:min(n, len(words))], 0); {
	case m.name == "":
		return d.Invalid(c.Line, noConversationHint)
	case len(words) == 0:
		return d.Run(listNumberedMessages(d, how))
	case !ok, len(words) < n:
		return d.Invalid(c.Line, how)
	default:
		return d.Run(reportMessage(m, strings.Join(words[n:], " ")))
	}
}

func reportMessage(m messageRef, reason string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		name := s.WholeName(m.name)
		cmd := chat.ReportMessage{In: chat.ParseWhere(name), Seq: m.seq, Reason: reason}
		if err := s.CheckAddress(ctx, name); err != nil {
			return r, err
		}
		if m.seq == cluster.LastMessage {
			sameHistory := s.SameHistory()
			e, err := s.LastOf(ctx, name, m.root, "from others", func(e *event.Event) bool {
				return !e.Own() && !e.Unsent()
			})
			if err = cmp.Or(err, sameHistory()); err != nil {
				return r, err
			}
			cmd.In.ID = e.Conversation
			cmd.Seq = e.Seq
		}
		reply, err := s.SubmitAndWait(ctx, cmd, problem.Details{Name: name, Seq: cmd.Seq})
		if err != nil {
			switch p := problem.From(err); chat.Code(p.Code) {
			case chat.Yourself:
				p.Text = "you cannot report your own message"
				p.Hint = "to delete it, see parley unsend --help"
			case chat.TooLarge, chat.BadText:
				p.Text = fmt.Sprintf("the reason must be a single line of at most %d bytes", chat.MaxReason)
				p.Hint = "shorten it, or leave it out"
			}
		}
		r = messageResult(s, reply, "reported", name, cmd.Seq, "Reported message %d in %s.")
		r.Notes = []string{"Every administrator except the message's author can now read it."}
		if reply.Result.Label == chat.OperatorsOnlyLabel {
			r.Notes = []string{"No administrator can see this report, because there is none besides the message's author. " +
				"Ask the server operator to review it with parleyd reports."}
		}
		return r, err
	}
}

// reportJSON is the JSON output for one user's report of a message.
type reportJSON struct {
	V       int    `json:"v"`
	T       string `json:"t"`
	ID      uint64 `json:"id"`
	By      string `json:"by"`
	At      string `json:"at"`
	Reason  string `json:"reason"`
	Message any    `json:"message"`

	EditedSince bool `json:"edited_since,omitempty"` // the message was edited after the report
	// ReportedText is the text that was reported, if the message has changed since.
	ReportedText string `json:"reported_text,omitempty"`
}

func reportsCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: noArgs,
		Long: `List open reports, oldest first, with their IDs and the text of each message. If a
message has changed, the reported text is shown too. Removing a message or
dismissing a report closes all reports on that message.

Reports about your own messages are visible only to other administrators, and to
operators with parleyd reports.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return runSingle(cmd.Context(), a,
				listReports(a.Complete("Run parley reports remove ID to remove a reported message, or parley reports dismiss ID to keep it.")))
		},
	}
}

func resolveReportCommand(remove bool) func(*app.App) *cobra.Command {
	return func(a *app.App) *cobra.Command {
		var given cluster.Consent
		cmd := &cobra.Command{
			Args: args(cobra.ExactArgs(1)),
			RunE: func(cmd *cobra.Command, list []string) error {
				id, err := strconv.ParseUint(list[0], 10, 63)
				if err != nil {
					return &problem.Error{Exit: exit.Usage, Text: fmt.Sprintf("%q is not a report ID", list[0]),
						Hint: "to see report IDs, run parley reports"}
				}
				return runPlan(cmd.Context(), a, planResolveReport(id, remove), given)
			},
		}
		if remove {
			cmd.Flags().BoolVar(&given.Yes, "yes", false, "skip the confirmation prompt")
		}
		return cmd
	}
}

func handleReportsLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	const how = `type \reports remove ID to remove a reported message, or \reports dismiss ID to keep it`
	words, given := cutConsent(c.Rest)
	if len(words) == 0 {
		return d.Run(listReports(how))
	}
	id, err := strconv.ParseUint(words[len(words)-1], 10, 63)
	if err != nil || len(words) != 2 || (words[0] != "remove" && words[0] != "dismiss") {
		return d.Invalid(c.Line, how)
	}
	return d.RunPlan(planResolveReport(id, words[0] == "remove"), given)
}

func reportsAfter(ctx context.Context, s *cluster.Session, id uint64) (*replica.ReportList, error) {
	reply, err := s.Query(ctx, replica.ListReports{After: id}, problem.Details{})
	return requireList(reply.Reports, err)
}

func listReports(how string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		for page := (&replica.ReportList{}); len(r.Lines) == 0 || page.Next != 0; {
			var err error
			if page, err = reportsAfter(ctx, s, page.Next); err != nil {
				return r, err
			}
			for _, one := range page.Reports {
				addReport(&r, s, one)
			}
			if len(r.Lines) == 0 {
				return cluster.JobResult{Notes: []string{"There are no open reports."}}, nil
			}
		}
		if !s.Settings.JSON {
			r.Notes = []string{how}
		}
		return r, nil
	}
}

const editedSinceReport = "It was edited after this report, and the reported text is erased."

func reportedText(r replica.Report) string {
	return "It has changed since. The reported text was: " + safe.Line(r.ReportedText, len(r.ReportedText)+1)
}

func isEditedSinceReport(r replica.Report) bool {
	return r.Message.Edited > r.ID && !r.Message.Unsent()
}

func addReport(r *cluster.JobResult, s *cluster.Session, one replica.Report) {
	e := s.HitEvent(one.Hit, replica.Pos{})
	e.DropMention()
	text := fmt.Sprintf("Report %d from %s at %s", one.ID, safe.Text(one.By), format.Clock(one.Date))
	if one.Reason != "" {
		text += ": " + safe.Line(one.Reason, chat.MaxReason)
	}
	body := s.Painter().Body(e.Body, e.Files)
	if e.Unsent() {
		body = "(" + render.RemovalReason(e.AsQuote()) + ")"
	}
	place := safe.Text(one.In)
	if e.Date != 0 { // the date is erased with the message
		place += " at " + format.Clock(e.Date)
	}
	text += fmt.Sprintf("\n  %s wrote in %s (message %d): %s", safe.Text(one.Author), place, e.Seq, body)
	switch {
	case one.ReportedText != "":
		text += "\n  " + reportedText(one)
	case isEditedSinceReport(one):
		text += "\n  " + editedSinceReport
	case one.Message.Edited != 0 && !e.Unsent():
		text += "\n  It was last edited before this report."
	}
	r.Add(reportJSON{1, "report", one.ID, one.By, render.TimeJSON(one.Date), one.Reason, render.EventObject(&e),
		isEditedSinceReport(one), one.ReportedText}, text)
}

// planResolveReport plans either the removal of a reported message or the dismissal of its reports.
func planResolveReport(id uint64, remove bool) cluster.Planner {
	return func(ctx context.Context, s *cluster.Session) (cluster.Plan, error) {
		page, err := reportsAfter(ctx, s, max(id, 1)-1)
		if err != nil {
			return cluster.Plan{}, err
		}
		i := slices.IndexFunc(page.Reports, func(r replica.Report) bool { return r.ID == id })
		if i < 0 {
			return cluster.Plan{}, problem.Refusal(session.Rejected, string(chat.NoSuchReport), problem.Details{})
		}
		e := s.HitEvent(page.Reports[i].Hit, replica.Pos{})
		name := page.Reports[i].In
		if remove {
			p, err := planRemoveEvent(s, &e, name)
			if err != nil {
				problem.From(err).Hint = fmt.Sprintf("parley reports dismiss %d closes the report", id)
			} else if page.Reports[i].ReportedText != "" {
				p.Warning = slices.Insert(p.Warning, 1, reportedText(page.Reports[i]))
			} else if isEditedSinceReport(page.Reports[i]) {
				p.Warning = slices.Insert(p.Warning, 1, editedSinceReport)
			}
			return p, err
		}
		return cluster.Plan{Do: func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
			reply, err := s.SubmitAndWait(ctx, chat.DismissReport{In: chat.Where{ID: e.Conversation}, Seq: e.Seq},
				problem.Details{})
			return messageResult(s, reply, "dismissed", name, e.Seq, "Dismissed the reports on message %d in %s."), err
		}}, nil
	}
}

// actionJSON is the JSON output for an audit log entry.
type actionJSON struct {
	V        int    `json:"v"`
	T        string `json:"t"`
	Pos      uint64 `json:"pos"`
	At       string `json:"at"`
	By       string `json:"by,omitempty"`
	Operator bool   `json:"operator,omitempty"` // set instead of By for an operator's action
	Kind     string `json:"kind"`
	Text     string `json:"text"`
}

// defaultActionLimit is the default number of audit log entries listed.
const defaultActionLimit = 50

func actionsCommand(a *app.App) *cobra.Command {
	cmd := withLimit(defaultActionLimit, &cobra.Command{
		Args: args(cobra.NoArgs),
		Long: `Show the audit log of administrator and operator actions, newest first. Each
entry records who did what and when. The log never contains message text and is
not affected by erasure.`,
	}, func(cmd *cobra.Command, _ []string, limit int) error {
		return runSingle(cmd.Context(), a, listActions(limit, a.Complete("parley actions --limit 0")))
	})
	cmd.Flags().Lookup("limit").Usage = "show at most `N` entries (0 for no limit)"
	return cmd
}

func handleActionsLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	limit := defaultActionLimit
	word := strings.TrimSpace(c.Rest)
	if word != "" {
		var err error
		if limit, err = strconv.Atoi(word); err != nil || limit < 0 {
			return d.Invalid(c.Line, `\actions 100 shows the last 100, \actions 0 all`)
		}
	}
	return d.Run(listActions(limit, `\actions 0`))
}

// listActions returns a job that lists the latest limit audit log entries, or all if limit is 0. all is the command to
// suggest for listing every entry.
func listActions(limit int, all string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		actions, more, err := fetchActions(ctx, s, limit)
		var rows [][]string
		for _, a := range actions {
			r.Add(actionJSON{1, "action", a.Index, render.TimeJSON(a.Date), a.By, a.By == "", a.Kind, a.Text}, "")
			by := cmp.Or(safe.Text(a.By), "an operator") // unambiguous: account names have no spaces
			rows = append(rows, []string{time.UnixMilli(a.Date).Format("2006-01-02 15:04"), by, safe.Text(a.Text)})
		}
		if err != nil {
			return r, err
		}
		for i, line := range overview.Table(rows) {
			r.Lines[i].Text = line
		}
		switch {
		case len(actions) == 0:
			r.Notes = []string{"The audit log is empty."}
		case more:
			r.Notes = []string{"to see older entries, run " + all}
		}
		return r, nil
	}
}

// fetchActions fetches up to limit audit log entries and reports whether there are more. On error, it also returns the
// entries fetched so far.
func fetchActions(ctx context.Context, s *cluster.Session, limit int) (list []chat.Action, more bool, _ error) {
	var q replica.ListActions
	for {
		q.Limit = max(limit-len(list), 0)
		reply, err := s.Query(ctx, q, problem.Details{})
		page, err := requireList(reply.Actions, err)
		if err != nil {
			return list, false, err
		}
		list = append(list, page.Actions...)
		more = page.Next != 0
		if !more || len(list) == limit {
			return list, more, nil
		}
		q.Before = page.Next
	}
}
