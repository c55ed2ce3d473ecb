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
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/internal/text/when"
)

// This file implements "parley later", which lists and manages scheduled messages and reminders.

// laterVerbs are the command table's entries for scheduled messages, reminders and status expiry.
var laterVerbs = append([]verb{
	{line: `\schedule TIME TEXT`, help: "schedule a message, for example for tomorrow 9:00", section: linemode.ForLater,
		typed: handleScheduleLine, multiline: true},
	{use: "remind [#ROOM|@NAME] TIME [TEXT…]", short: "Set a one-time or recurring reminder", group: groupMessages,
		arguments: []argument{argNewRoom, argText}, command: remindCommand,
		line: `\remind TIME TEXT`, help: "remind yourself, or put #ROOM first to remind a room",
		section: linemode.ForLater,
		typed:   handleRemindLine, multiline: true,
		examples: []string{
			"parley remind in 20 minutes tea is ready",
			"parley remind me to water the plants every other friday",
			"parley remind '#ops' 'every weekday 9:45' stand-up",
			"parley remind --about '#ops' --message 12 tomorrow",
		}},
	{line: `\remind-about N TIME`, help: "remind yourself of message N", section: linemode.ForLater,
		typed: handleRemindAboutLine},
	{line: `\status-until TIME`, help: "clear your status at TIME; add text to set it too", section: linemode.ForLater,
		typed: handleStatusUntilLine},
	{use: "later", short: "Manage scheduled messages and reminders", group: groupMessages, command: laterCommand,
		line: `\later [ACTION ID]`, help: "list or change items; --rooms lists those of rooms", section: linemode.ForLater,
		words: []string{"edit", "move", "send", "cancel", "put-off", "done", "hold", "resume", "skip", "take"},
		typed: handleLaterLine, multiline: true,
		examples: []string{
			"parley later",
			"parley later move 57 friday 16:00",
			"parley later put-off last 20m",
			"parley later --rooms",
		}},
}, laterSubcommands()...)

// laterAction is a subcommand of "later" that takes an ID and at most a time or a text. "later edit" is in
// later_edit.go.
type laterAction struct {
	word, argUsage, short string // argUsage describes the arguments after the ID
	examples, aliases     []string
	do                    scheduledItemStep
}

// scheduledItemStep implements one "later" action on a scheduled message or reminder. It updates item to its state
// after the action, and returns the command to submit and the state to print.
type scheduledItemStep func(
	ctx context.Context, s *cluster.Session, item *render.ScheduledItem, at typedTime,
) (c chat.Command, state string, _ error)

var laterActions = []laterAction{
	{word: "move", argUsage: " TIME", short: "Reschedule an item, including one that failed or is held",
		examples: []string{"parley later move 57 friday 16:00"},
		do:       moveScheduled},
	{word: "send", short: "Send a scheduled item now",
		examples: []string{"parley later send 57"},
		do:       sendNow},
	{word: "cancel", short: "Cancel a scheduled item so that it is never sent",
		examples: []string{"parley later cancel 57"},
		aliases:  []string{"delete", "remove"}, do: cancelScheduled},
	{word: "put-off", argUsage: " [TIME]", short: "Snooze a reminder until TIME, or for an hour",
		examples: []string{"parley later put-off last 20m"},
		aliases:  []string{"snooze"}, do: snoozeReminder},
	{word: "done", short: "Mark a reminder as done; a recurring reminder continues",
		examples: []string{"parley later done last"},
		do:       markDone},
	{word: "resume", short: "Release an item that is held for review, keeping its schedule",
		examples: []string{"parley later resume 57"},
		do:       resumeScheduled},
	{word: "skip", short: "Skip the next occurrence of a recurring reminder",
		examples: []string{"parley later skip 57"},
		do:       skipOccurrence},
	{word: "take", argUsage: " [TEXT…]", short: "Take over a recurring reminder in a room you manage",
		examples: []string{"parley later take 57", "parley later take 57 @oncall Time for stand-up"},
		aliases:  []string{"take-over"}, do: takeOver},
}

func laterSubcommands() []verb {
	id := []argument{argScheduled}
	rows := []verb{{use: "later edit ID [TEXT…]", short: "Edit the text or attachments of a scheduled item",
		arguments: id, command: laterEditCommand,
		examples: []string{
			"parley later edit 57 see you at ten",
			"parley later edit 57 --remove-file plan.pdf --file plan.pdf",
		}}}
	for _, action := range laterActions {
		rows = append(rows, verb{use: "later " + action.word + " ID" + action.argUsage, short: action.short, arguments: id,
			command: action.command, examples: action.examples})
	}
	return append(rows, verb{use: "later hold [NAME]", short: "Hold all scheduled items for review",
		arguments: []argument{argPerson}, command: laterHoldCommand,
		examples: []string{"parley later hold", "parley later hold deploybot"}})
}

func laterCommand(a *app.App) *cobra.Command {
	var at typedTime
	var ofRooms bool
	cmd := &cobra.Command{
		Args: func(cmd *cobra.Command, list []string) error {
			if list = trimListWord(list); len(list) == 0 || (ofRooms && len(list) == 1) {
				return nil
			}
			return noArgs(cmd, list)
		},
		Long: `List the items you have scheduled with parley send --at, parley remind and
parley me --until. Only you can see them. Each line starts with an ID and one of
these states:

  scheduled   not due yet
  reminded    the reminder was delivered; snooze it or mark it as done
  failed      could not be sent for the reason shown; text and files are kept
  held        needs your review, after parley later hold or a restore

Use "last" as the ID to select the most recently delivered reminder.` + roomsHelp,
		RunE: func(cmd *cobra.Command, list []string) error {
			if ofRooms {
				return runSingle(cmd.Context(), a, listRoomReminders(trimListWord(list), at))
			}
			return runSingle(cmd.Context(), a, listScheduled(at))
		},
	}
	cmd.Flags().BoolVar(&ofRooms, "rooms", false,
		"list the recurring reminders of the rooms you manage, or of the ROOM that follows")
	at.zoneFlag(cmd)
	cmd.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if err.Error() == "unknown flag: --at" {
			return &problem.Error{Exit: exit.Usage, Text: err.Error(),
				Hint: "run parley later move ID TIME to reschedule it"}
		}
		return badFlag(cmd, err)
	})
	return cmd
}

// trimListWord drops a leading "list", which users type because other commands require it.
func trimListWord(words []string) []string {
	if len(words) > 0 && words[0] == "list" {
		return words[1:]
	}
	return words
}

func (action laterAction) command(a *app.App) *cobra.Command {
	var at typedTime
	cmd := &cobra.Command{
		Aliases: action.aliases,
		Args: args(func(_ *cobra.Command, list []string) error {
			if len(list) == 0 || !action.acceptsArgs(len(list) > 1) {
				return fmt.Errorf("%d arguments", len(list))
			}
			return nil
		}),
		RunE: func(cmd *cobra.Command, list []string) error {
			if err := rejectEmptyArgs(cmd, list); err != nil {
				return err
			}
			at.text = strings.Join(list[1:], " ")
			if !action.takesText() {
				if err := at.askHalf(cmd.Context(), a, ""); err != nil {
					return err
				}
			}
			return runSingle(cmd.Context(), a, action.do.job(list[0], at))
		},
	}
	if action.takesText() {
		cmd.Long = takeHelp
		cmd.Annotations = map[string]string{takesText: "ID"}
	} else if action.argUsage != "" {
		cmd.Long = action.short + ".\n\n" + timeHelp
		if action.word == "move" {
			cmd.Long += "\n\nA recurring reminder keeps its time zone unless you name another."
		}
		at.zoneFlag(cmd)
	}
	return cmd
}

func (action laterAction) takesText() bool { return strings.Contains(action.argUsage, "TEXT") }

// acceptsArgs reports whether the action is valid with arguments after the ID (hasRest) or without them.
func (action laterAction) acceptsArgs(hasRest bool) bool {
	return strings.Contains(action.argUsage, "[") || hasRest == (action.argUsage != "")
}

func handleLaterLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	word, rest := linemode.CutWord(strings.TrimLeft(c.Rest, " "))
	id, rest := linemode.CutWord(strings.TrimLeft(rest, " "))
	i := slices.IndexFunc(laterActions, func(action laterAction) bool {
		return action.word == word || slices.Contains(action.aliases, word)
	})
	switch {
	case word == "", word == "list" && id == "":
		return d.Run(listScheduled(typedTime{}))
	case word == "--rooms" && strings.TrimSpace(rest) == "":
		return d.Run(listRoomReminders(strings.Fields(id), typedTime{}))
	case word == "edit":
		return handleLaterEditLine(d, c, id, rest)
	case word == "hold" && strings.TrimSpace(rest) == "":
		return d.Run(holdScheduledFor(strings.Fields(id)))
	case i < 0:
		return d.Invalid(c.Line, `usage: \later alone, or with edit, move, send, cancel, put-off or done, and an ID`)
	case id == "" || !laterActions[i].acceptsArgs(strings.TrimSpace(rest) != ""):
		return d.Invalid(c.Line,
			`usage: \later `+word+" ID"+laterActions[i].argUsage+"; last means the most recently delivered reminder")
	}
	at := typedTime{text: rest}
	job := func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		r, err := laterActions[i].do.job(id, at)(ctx, s)
		// Clear the result's log position. Otherwise line mode would treat a message sent now as already reported, and
		// not print it when it arrives in the feed.
		r.Pos = 0
		return r, err
	}
	if laterActions[i].takesText() {
		return d.Run(job)
	}
	return at.confirmAmPm(d, func(d *linemode.Dialogue) []linemode.Action { return d.Run(job) })
}

func listScheduled(at typedTime) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		zone, err := at.location(s)
		if err != nil && at.zone != "" {
			return r, err
		}
		list, err := s.Scheduled(ctx)
		if err != nil {
			return r, err
		}
		items := make([]render.ScheduledItem, len(list))
		for i := range list {
			items[i] = render.ScheduledItem{Scheduled: list[i], Zone: zone}
		}
		r.Failed = cluster.RunConcurrently(len(items), func(i int) error { return addQuote(ctx, s, &items[i]) })
		for _, item := range items {
			r.Add(item.Object(item.StateWord()), s.Painter().ScheduledLine(item, item.StateWord()))
		}
		if len(list) == 0 {
			r.Notes = []string{"You have no scheduled messages or reminders."}
		}
		return r, nil
	}
}

// addQuote fetches the current text of the message that a reminder refers to, subject to the user's permissions.
func addQuote(ctx context.Context, s *cluster.Session, item *render.ScheduledItem) error {
	if item.About.Name == "" {
		return nil
	}
	e, err := s.Message(ctx, event.MessageID{Conversation: item.About.ID, Seq: item.AboutSeq})
	if e.Seq != 0 {
		item.Quote = e.AsQuote()
	}
	return err
}

// job returns a job that applies the action to a scheduled message or reminder. It fetches the item first in order to
// print its text, but the cluster still decides whether the command arrived in time.
func (step scheduledItemStep) job(id string, at typedTime) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, err error) {
		var item render.ScheduledItem
		// The error is ignored here, because an action that parses a time reports an invalid time zone itself.
		item.Zone, _ = at.location(s)
		sameHistory := s.SameHistory()
		if item.Scheduled, err = findOwnOrRoomReminder(ctx, s, id); err != nil {
			return r, err
		}
		c, state, err := step(ctx, s, &item, at)
		if err != nil {
			return r, err
		}
		if err := cmp.Or(requireAuthor(item.Scheduled, c), sameHistory()); err != nil {
			return r, err
		}
		reply, err := s.SubmitAndWait(ctx, c, problem.Details{Name: item.To})
		s.WarnNotNotified(item.To, reply.Result)
		if _, manages := c.(chat.ManageReminder); manages && err == nil { // a takeover changes the ID
			item.ID = chat.ScheduledID(reply.Result.Seq)
		}
		r.Lines = []cluster.JobLine{s.ScheduledLine(item, state, reply)}
		r.Pos = uint64(reply.Pos.Index)
		return r, err
	}
}

func findScheduled(ctx context.Context, s *cluster.Session, word string) (found chat.Scheduled, _ error) {
	const hint = "run parley later to see the IDs"
	if word != "last" {
		id, err := strconv.ParseUint(word, 10, 63)
		if err != nil || id == 0 {
			return found, &problem.Error{Exit: exit.Usage,
				Text: fmt.Sprintf("%.40q is not a scheduled item's ID", word), Hint: hint}
		}
		return s.ScheduledItem(ctx, chat.ScheduledID(id))
	}
	list, err := s.Scheduled(ctx)
	for _, item := range list {
		if item.State == chat.Reminded && item.SentSeq > found.SentSeq {
			found = item
		}
	}
	if err == nil && found.ID == 0 {
		err = &problem.Error{Exit: exit.NoSuch, Code: string(chat.Gone),
			Text: "you have no due reminders", Hint: hint}
	}
	return found, err
}

// errReminderOver rejects an action on a reminder that has already been delivered. The cluster would only report an
// unknown ID.
func errReminderOver(id chat.ScheduledID) error {
	return &problem.Error{Exit: exit.NoSuch, Code: string(chat.Gone), Text: "that reminder has already been delivered",
		Hint: fmt.Sprintf("run parley later put-off %d TIME to snooze it", id)}
}

func moveScheduled(
	ctx context.Context, s *cluster.Session, item *render.ScheduledItem, at typedTime,
) (chat.Command, string, error) {
	if item.IsOver() {
		return snoozeReminder(ctx, s, item, at)
	}
	at.mayRepeat = item.Kind == chat.Reminder
	at.previousRepeat = item.Repeat
	at.zone = cmp.Or(at.zone, item.Repeat.Zone)
	if item.Kind == chat.StatusExpiry {
		at.text = when.OfStatusEnd(at.text)
	}
	due, err := at.read(ctx, s, time.Now())
	if err != nil {
		return nil, "", err
	}
	if item.Repeats() && !due.Repeats() {
		return nil, "", badTime("this reminder is recurring, so it needs a recurring schedule",
			fmt.Sprintf("use a recurring schedule, such as %q", when.FormatRecurrence(item.Repeat)))
	}
	setDue(item, due.KeepSkips(at.text, item.Scheduled, time.Now()))
	item.Repeat = due.Every
	return chat.ChangeScheduled{ID: item.ID, Parts: chat.ScheduledTime, Due: item.Due, Repeat: item.Repeat},
		item.StateWord(), nil
}

func snoozeReminder(
	ctx context.Context, s *cluster.Session, item *render.ScheduledItem, at typedTime,
) (chat.Command, string, error) {
	at.text = cmp.Or(strings.TrimSpace(at.text), "in 1 hour")
	// Accept a recurrence here in order to reject it below with a more specific error.
	at.mayRepeat = true
	due, err := at.read(ctx, s, time.Now())
	if err != nil {
		return nil, "", err
	}
	if due.Repeats() {
		return nil, "", badTime("a reminder can only be snoozed until a single time", "for a recurring schedule, create a new reminder")
	}
	setDue(item, due)
	return chat.ManageScheduled{ID: item.ID, Op: chat.PutOffReminder, Due: item.Due}, item.StateWord(), nil
}

func setDue(item *render.ScheduledItem, due when.Time) {
	item.State = chat.Pending
	item.Cause = ""
	item.Due = due.DueMs()
}

func sendNow(_ context.Context, _ *cluster.Session, item *render.ScheduledItem, _ typedTime) (chat.Command, string, error) {
	if item.IsOver() {
		return nil, "", errReminderOver(item.ID)
	}
	if !item.Repeats() {
		item.Due = 0
		item.LastDue = time.Now().UnixMilli()
	}
	return chat.ManageScheduled{ID: item.ID, Op: chat.SendScheduledNow}, "sent", nil
}

// cancelScheduled cancels a scheduled message or reminder. A delivered reminder can no longer be cancelled, so it is
// marked as done instead.
func cancelScheduled(
	ctx context.Context, s *cluster.Session, item *render.ScheduledItem, at typedTime,
) (chat.Command, string, error) {
	if item.IsOver() {
		return markDone(ctx, s, item, at)
	}
	if item.Author != "" {
		return chat.ManageReminder{ID: item.ID, Op: chat.CancelReminder, Room: item.To}, "cancelled", nil
	}
	return chat.ManageScheduled{ID: item.ID, Op: chat.CancelScheduled}, "cancelled", nil
}

func markDone(
	_ context.Context, _ *cluster.Session, item *render.ScheduledItem, _ typedTime,
) (chat.Command, string, error) {
	return chat.ManageScheduled{ID: item.ID, Op: chat.ReminderDone}, "done", nil
}

// scheduledIDs completes the ID of a scheduled message or reminder, with a description of each.
func (a completer) scheduledIDs(cmd *cobra.Command) (ids []string, _ cobra.ShellCompDirective) {
	if a.Configure(cmd.Flags()) != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	a.withSession(cmd.Context(), func(ctx context.Context, s *cluster.Session) {
		list, _ := s.Scheduled(ctx)
		for _, item := range list {
			what := render.ScheduledItem{Scheduled: item}.What(s.Profile.Device.Account)
			ids = append(ids, fmt.Sprintf("%d\t%s: %s", item.ID, what, safe.Line(item.Body, 40)))
		}
	})
	return ids, cobra.ShellCompDirectiveNoFileComp
}
