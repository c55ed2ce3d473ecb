package verbs

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/internal/terminal/app"
	"parley/internal/terminal/botform"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
)

func privateCommand(a *app.App) *cobra.Command {
	var dismiss string
	cmd := &cobra.Command{
		Args: args(cobra.MaximumNArgs(1)),
		Long: `List what only you can see: bots' private replies, open forms, and notices about
clicks and commands that failed. They expire after a day. Each has an ID such as
p12, which parley click and parley form accept.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			if cmd.Flags().Changed("dismiss") {
				return runSingle(cmd.Context(), a, dismissPrivate(dismiss))
			}
			return runSingle(cmd.Context(), a, listPrivate(format.Bare(strings.Join(list, ""))))
		},
	}
	cmd.Flags().StringVar(&dismiss, "dismiss", "", "remove the item with this `ID`")
	return cmd
}

func handlePrivateLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	switch words := strings.Fields(c.Rest); {
	case len(words) == 0:
		return d.Run(listPrivate(""))
	case len(words) == 2 && strings.TrimPrefix(words[0], "--") == "dismiss":
		return d.Run(dismissPrivate(words[1]))
	}
	return d.Invalid(c.Line, `\private, or \private dismiss ID`)
}

func parsePrivateRef(word string) (uint64, error) {
	if id := event.ParsePrivateRef(word); id != 0 {
		return id, nil
	}
	p := problem.Usage("%.100q is not an ID such as p12", word)
	p.Hint = "run parley private to see the IDs"
	return 0, p
}

// privateIn returns the private items of the named conversation, or all of them if name is empty.
func privateIn(ctx context.Context, s *cluster.Session, name string) ([]event.Private, error) {
	items, err := s.PrivateToShow(ctx)
	if len(items) == 0 || name == "" {
		return items, err
	}
	c, err := s.Summary(ctx, name)
	return slices.DeleteFunc(items, func(p event.Private) bool { return c.ID == 0 || p.Conversation != c.ID }), err
}

func listPrivate(name string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		items, err := privateIn(ctx, s, name)
		for _, item := range items {
			r.Add(render.PrivateObject(&item), s.Painter().PrivateHistoryLine(&item))
		}
		if len(items) == 0 {
			r.Notes = []string{"You have no private replies or forms."}
		}
		s.MarkSeen(ctx, items...)
		return r, err
	}
}

func dismissPrivate(ref string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		id, err := parsePrivateRef(ref)
		if err != nil {
			return cluster.JobResult{}, err
		}
		reply, err := s.SubmitAndWait(ctx, chat.MarkPrivate{ID: id, Dismiss: true}, problem.Details{})
		object := render.ReceiptJSON{V: 1, T: "receipt", State: "dismissed", Pos: uint64(reply.Pos.Index)}
		return cluster.CommittedResult(reply, object, "Dismissed "+event.PrivateRef(id)+"."), err
	}
}

// printUnseenPrivate prints the replies and notices that no device has marked as seen, and marks them unless peek is set.
func printUnseenPrivate(ctx context.Context, s *cluster.Session, name string, peek bool) error {
	items, err := privateIn(ctx, s, name)
	s.Warn("private replies could not be read", err)
	for _, item := range items {
		if item.Seen || item.Kind == chat.PrivateForm {
			continue
		}
		if err := s.Show(render.PrivateObject(&item), s.Painter().PrivateLine(&item)); err != nil {
			return err
		}
		if !peek {
			s.MarkSeen(ctx, item)
		}
	}
	return nil
}

// printWithPrivate is like printMessages, but at a terminal it adds the private items that belong among the messages.
func printWithPrivate(ctx context.Context, s *cluster.Session, p render.Painter, list []event.Event, isLatest bool) error {
	if !p.HumanReadable || len(list) == 0 || s.Settings.Stale {
		return printMessages(s, p, list)
	}
	items, err := s.PrivateToShow(ctx)
	s.Warn("private replies could not be read", err)
	for i, e := range list {
		if err := printMessages(s, p, list[i:i+1]); err != nil {
			return err
		}
		for _, item := range items {
			isHere := item.Conversation == e.Conversation && (p.Thread == 0 || item.Thread == p.Thread)
			isBeforeNext := (i+1 < len(list) && item.After < list[i+1].Seq) || (i+1 == len(list) && isLatest)
			if isHere && (item.After == e.Seq || (item.After > e.Seq && isBeforeNext)) {
				if err := s.Print("%s", p.PrivateHistoryLine(&item)); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func formCommand(a *app.App) *cobra.Command {
	var script botform.Script
	cmd := &cobra.Command{
		Args: args(cobra.MaximumNArgs(1)),
		Long: `Fill in a form that a bot has opened for you. Without an ID, it is your newest
form. You are asked for each field in turn, and can then change your answers or
submit them. Enter keeps a field's value, and - clears it. Answers are saved in
the profile until the bot accepts them, so you can press Ctrl+C and continue
later.

Without a terminal, the command prints the form. To answer it, pass --set for
each field, and --submit. FIELD is a number, label or ID, and VALUE is a text or
an option's label or value. If the bot rejects a field, the exit code is 65.`,
		RunE: func(cmd *cobra.Command, list []string) (err error) {
			var id uint64
			if len(list) > 0 {
				if id, err = parsePrivateRef(list[0]); err != nil {
					return err
				}
			}
			acts := len(script.Set) > 0 || script.Submit || script.Press != "" || script.Discard
			if t := promptTerminal(a); t != nil && !acts {
				return runSingle(cmd.Context(), a, botform.Fill(t, id))
			}
			return runSingle(cmd.Context(), a, withSubmitHint(script, id))
		},
	}
	cmd.Flags().StringArrayVar(&script.Set, "set", nil, "set a field, as `FIELD=VALUE` (repeatable)")
	cmd.Flags().BoolVar(&script.Submit, "submit", false, "submit the form and wait for the bot's answer")
	cmd.Flags().StringVar(&script.Press, "press", "", "click this `BUTTON` of the form, or send this field's value")
	cmd.Flags().BoolVar(&script.Yes, "yes", false, "confirm --press if the bot asks")
	cmd.Flags().BoolVar(&script.Discard, "discard", false, "close the form and delete your answers")
	cmd.MarkFlagsMutuallyExclusive("submit", "press", "discard")
	return cmd
}

// withSubmitHint runs a script, and says so if that has sent nothing.
func withSubmitHint(script botform.Script, id uint64) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		r, err := script.Job(id)(ctx, s)
		if !script.Submit && script.Press == "" && !script.Discard && r.Failed == nil {
			r.Notes = append(r.Notes, "The form was not submitted. Pass --set FIELD=VALUE for each field, and --submit.")
		}
		return r, err
	}
}

func handleFormLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	word := strings.TrimSpace(c.Rest)
	id := event.ParsePrivateRef(word)
	if id == 0 && word != "" {
		return d.Invalid(c.Line, `\form, or \form ID with an ID that \private lists`)
	}
	return d.RunAsking(func(t *botform.Terminal) cluster.Job {
		if t != nil {
			return botform.Fill(t, id)
		}
		return func(context.Context, *cluster.Session) (cluster.JobResult, error) {
			p := problem.Usage("cannot ask for a form's fields without a terminal")
			p.Hint = "run parley form --set FIELD=VALUE --submit"
			return cluster.JobResult{}, p
		}
	})
}

// promptTerminal returns the terminal through which a one-shot command asks for fields, or nil in a script.
func promptTerminal(a *app.App) *botform.Terminal {
	if !a.CanAsk() {
		return nil
	}
	return &botform.Terminal{Resume: a.Complete("parley form"), Ask: func(ctx context.Context, q botform.Question) (string, error) {
		for _, line := range q.Lines {
			fmt.Fprintln(a.Stderr, line)
		}
		return a.PromptVerbatim(ctx, q.Prompt)
	}}
}

// addWaitFlag adds --wait to a command that sends a click or a slash command. The returned function runs its job.
func addWaitFlag(cmd *cobra.Command, a *app.App) func(cluster.Job) error {
	var wait time.Duration
	cmd.Flags().DurationVar(&wait, "wait", 0, "wait up to `DURATION` for a private reply or form (default 3s at a terminal)")
	return func(send cluster.Job) error {
		if !cmd.Flags().Changed("wait") && a.CanAsk() {
			wait = botform.Patience
		}
		return runSingle(cmd.Context(), a, func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
			r, err := send(ctx, s)
			if err != nil || wait <= 0 {
				return r, err
			}
			for _, line := range r.Lines {
				s.ShowLine(line)
			}
			return awaitResponse(ctx, s, wait)
		})
	}
}

// awaitResponse prints the bot's private response to the last interaction. At a terminal, it fills in a form. A failure
// to wait is only a warning, because the interaction was sent.
func awaitResponse(ctx context.Context, s *cluster.Session, within time.Duration) (r cluster.JobResult, _ error) {
	sent := s.LastInteraction.Load()
	isResponse := func(p chat.PrivateItem) bool {
		isLaterReply := p.Kind == chat.PrivateReply && p.BotName == sent.Label && p.Version > sent.Cursor
		return p.Trigger == sent.Cursor || isLaterReply
	}
	var items []event.Private
	_, err := botform.Await(ctx, s, within, func(list []chat.PrivateItem) bool { return slices.ContainsFunc(list, isResponse) })
	if err == nil {
		items, err = s.PrivateToShow(ctx)
	}
	if ctx.Err() == nil {
		s.Warn("the bot's response could not be read", err)
	}
	var form uint64
	for _, item := range items {
		if !isResponse(item.PrivateItem) {
			continue
		}
		if item.Kind == chat.PrivateForm && s.CanAsk() {
			form = item.ID
			continue
		}
		s.ShowDone(render.PrivateObject(&item), s.Painter().PrivateLine(&item))
		s.MarkSeen(ctx, item)
	}
	if form != 0 {
		return botform.Fill(promptTerminal(s.App), form)(ctx, s)
	}
	return r, nil
}
