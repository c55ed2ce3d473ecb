package verbs

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/app"
	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/exit"
	"parley/cmd/parley/internal/linemode"
	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/render"
	"parley/cmd/parley/internal/safe"
	"parley/cmd/parley/internal/textinput"
	"parley/core/chat"
)

// The list of scheduled messages and reminders, and what can be done to one of them.

// laterVerbs are the rows of the table for all that waits for its time.
var laterVerbs = append([]verb{
	{line: `\schedule TIME TEXT`, help: "send later; TIME is such as tomorrow 9:00", section: linemode.ForLater,
		typed: typedSchedule, multiline: true},
	{use: "remind [#ROOM|@NAME] TIME [TEXT…]", short: "Remind yourself or a room, once or again and again", group: groupMessages,
		arguments: []argument{argNewRoom, argText}, command: remindCommand,
		line: `\remind TIME TEXT`, help: "remind yourself, or with #ROOM first that room", section: linemode.ForLater,
		typed: typedRemind, multiline: true},
	{line: `\remind-about N TIME`, help: "remind yourself of message N", section: linemode.ForLater, typed: typedRemindAbout},
	{line: `\status-until TIME`, help: "end your status then; a new one may follow", section: linemode.ForLater, typed: typedStatusUntil},
	{use: "later", short: "Print and change your scheduled messages and reminders", group: groupMessages, command: laterCommand,
		line: `\later [ACTION ID]`, help: "the list; edit, move, send, cancel, put-off, done", section: linemode.ForLater,
		words: []string{"edit", "move", "send", "cancel", "put-off", "done"}, typed: typedLater, multiline: true},
}, laterRows()...)

// laterAction is a word behind later.
type laterAction struct {
	word, takes, short string // takes is what follows the ID
	do                 laterStep
}

// laterStep changes item to what it is afterwards, and gives the command and the state to show. rest is what follows the ID.
type laterStep func(ctx context.Context, s *cluster.Session, item *render.Scheduled, rest typedTime) (c chat.Command, state string, _ error)

var laterActions = []laterAction{
	{"edit", " TEXT…", "Change the text; the files stay", editScheduled},
	{"move", " TIME", "Give it another time; one that has failed or is held is then tried again", moveScheduled},
	{"send", "", "Send it now", manage(chat.SendScheduledNow, "sent")},
	{"cancel", "", "Delete it, so that it is never sent", manage(chat.CancelScheduled, "cancelled")},
	{"put-off", " [TIME]", "Have your reminder come again at TIME, or in an hour (snooze)", putOff},
	{"done", "", "Mark a reminder as done; a repeating one goes on", manage(chat.ReminderDone, "done")},
}

func laterRows() (rows []verb) {
	for _, action := range laterActions {
		rows = append(rows, verb{use: "later " + action.word + " ID" + action.takes, short: action.short,
			arguments: []argument{argScheduled}, command: action.command})
	}
	return rows
}

func laterCommand(a *app.App) *cobra.Command {
	var at typedTime
	cmd := &cobra.Command{
		Args: noArgs,
		Long: `Print what you have scheduled with parley send --at, parley remind and parley me --until. Nobody else sees it.
Each line begins with an ID and a state:

  scheduled   it waits for its time
  reminded    your reminder has come, and waits until you put it off or mark it as done
  failed      it could not be sent, and says why. It keeps its text and its files
  held        it became due after a backup was restored, so you decide whether it is sent

In place of an ID, last is the reminder that came last.`,
		Example: "  parley later\n  parley later move 57 friday 16:00\n  parley later put-off last 20m",
		RunE:    func(cmd *cobra.Command, _ []string) error { return runSingle(cmd.Context(), a, listScheduled(at)) },
	}
	at.zoneFlag(cmd)
	return cmd
}

func (action laterAction) command(a *app.App) *cobra.Command {
	var rest typedTime
	cmd := &cobra.Command{
		Args: args(func(_ *cobra.Command, list []string) error {
			if len(list) == 0 || !action.fits(len(list) > 1) {
				return fmt.Errorf("%d arguments", len(list))
			}
			return nil
		}),
		RunE: func(cmd *cobra.Command, list []string) (err error) {
			if rest.text, err = messageText(a, list[1:]); err != nil {
				return err
			}
			if len(list) > 1 && action.word == "put-off" && rest.text == "" {
				return noneEmpty(cmd, []string{""})
			}
			return runSingle(cmd.Context(), a, action.job(list[0], rest))
		},
	}
	if strings.Contains(action.takes, "TEXT") {
		cmd.Annotations = map[string]string{takesText: "ID"}
	}
	if strings.Contains(action.takes, "TIME") {
		cmd.Long = action.short + ".\n\n" + timeHelp
		rest.zoneFlag(cmd)
	}
	return cmd
}

// fits says whether the action works with words behind the ID, or without.
func (action laterAction) fits(hasRest bool) bool {
	return strings.Contains(action.takes, "[") || hasRest == (action.takes != "")
}

func typedLater(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	word, rest := linemode.CutWord(strings.TrimLeft(c.Rest, " "))
	id, rest := linemode.CutWord(strings.TrimLeft(rest, " "))
	i := slices.IndexFunc(laterActions, func(action laterAction) bool { return action.word == word })
	switch {
	case word == "":
		return d.Run(listScheduled(typedTime{}))
	case i < 0:
		return d.Invalid(c.Line, `it is \later alone, or with edit, move, send, cancel, put-off or done, and an ID`)
	case id == "" || !laterActions[i].fits(strings.TrimSpace(rest) != ""):
		return d.Invalid(c.Line, `it is \later `+word+" ID"+laterActions[i].takes+"; last is the reminder that came last")
	case word == "edit" && rest == "''":
		rest = ""
	}
	return d.Run(func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		r, err := laterActions[i].job(id, typedTime{text: rest})(ctx, s)
		r.Pos = 0 // so that a message that is sent now is shown when the feed brings it
		return r, err
	})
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
		items := make([]render.Scheduled, len(list))
		err = cluster.Together(len(list), func(i int) error {
			items[i] = render.Scheduled{Scheduled: list[i], Zone: zone}
			return addQuote(ctx, s, &items[i])
		})
		for _, item := range items {
			r.Add(item.Object(item.StateWord()), s.Painter().ScheduledLine(item, item.StateWord()))
		}
		if len(list) == 0 {
			r.Notes = []string{"nothing is scheduled"}
		}
		return r, err
	}
}

// addQuote reads the message that a reminder is about as it is now, with the reader's rights.
func addQuote(ctx context.Context, s *cluster.Session, item *render.Scheduled) error {
	if item.About.Name == "" {
		return nil
	}
	e, err := s.Message(ctx, event.MessageID{Conversation: item.About.ID, Seq: item.AboutSeq})
	if e.Seq != 0 {
		item.Quote = e.AsQuote()
	}
	return err
}

// job reads the item first, to show it with its text. The cluster still decides whether the command is in time.
func (action laterAction) job(id string, rest typedTime) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, err error) {
		var item render.Scheduled
		item.Zone, _ = rest.location(s) // who reads a time in it says what is wrong
		sameHistory := s.SameHistory()
		if item.Scheduled, err = findScheduled(ctx, s, id); err != nil {
			return r, err
		}
		c, state, err := action.do(ctx, s, &item, rest)
		if err != nil {
			return r, err
		}
		if err := sameHistory(); err != nil {
			return r, err
		}
		reply, err := s.Decide(ctx, c, problem.Details{Name: item.To})
		r.Lines = []cluster.JobLine{s.ScheduledLine(item, state, reply)}
		r.Pos = uint64(reply.Pos.Index)
		return r, err
	}
}

func findScheduled(ctx context.Context, s *cluster.Session, word string) (found chat.Scheduled, _ error) {
	const hint = "parley later shows the IDs"
	if word != "last" {
		id, err := strconv.ParseUint(word, 10, 63)
		if err != nil || id == 0 {
			return found, &problem.Error{Exit: exit.Usage, Text: fmt.Sprintf("%.40q is not the ID of something scheduled", word), Hint: hint}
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
		err = &problem.Error{Exit: exit.NoSuch, Code: string(chat.Gone), Text: "no reminder has come that is not done or put off", Hint: hint}
	}
	return found, err
}

func editScheduled(ctx context.Context, s *cluster.Session, item *render.Scheduled, rest typedTime) (chat.Command, string, error) {
	text := rest.text
	files := item.FileList()
	if mayBeEmpty := len(files) > 0 || item.AboutSeq != 0; text != "" || !mayBeEmpty {
		if err := textinput.CheckBody(text); err != nil {
			return nil, "", err
		}
	}
	if item.To != "" && s.CanAsk() {
		var notes []string
		text, notes = s.WithAccountNames(ctx, item.To, text, item.Body)
		noteAll(s, notes)
	}
	item.Body = event.WithFiles(text, files)
	return chat.ChangeScheduled{ID: item.ID, Parts: chat.ScheduledText, Body: item.Body, Files: cluster.Attach(chat.Send{}, files).Files},
		item.StateWord(), nil
}

func moveScheduled(ctx context.Context, s *cluster.Session, item *render.Scheduled, at typedTime) (chat.Command, string, error) {
	at.mayRepeat = item.Kind == chat.Reminder
	hasCome := item.State == chat.Reminded && item.Due == 0
	due, err := at.read(ctx, s, time.Now())
	item.State = chat.Pending
	item.Cause = ""
	item.Due = due.At.UnixMilli()
	item.Repeat = due.Every
	if hasCome && !item.Repeats() {
		return chat.ManageScheduled{ID: item.ID, Op: chat.PutOffReminder, Due: item.Due}, item.StateWord(), err
	}
	return chat.ChangeScheduled{ID: item.ID, Parts: chat.ScheduledTime, Due: item.Due, Repeat: item.Repeat}, item.StateWord(), err
}

func putOff(ctx context.Context, s *cluster.Session, item *render.Scheduled, at typedTime) (chat.Command, string, error) {
	if strings.TrimSpace(at.text) == "" {
		at.text = "in 1 hour"
	}
	due, err := at.read(ctx, s, time.Now())
	item.State = chat.Pending
	item.Cause = ""
	item.Due = due.At.UnixMilli()
	return chat.ManageScheduled{ID: item.ID, Op: chat.PutOffReminder, Due: item.Due}, item.StateWord(), err
}

// manage makes an action that needs only the ID. A reminder that has come cannot be cancelled any more, so that marks it as done.
func manage(op chat.ScheduledOp, state string) laterStep {
	return func(_ context.Context, _ *cluster.Session, item *render.Scheduled, _ typedTime) (chat.Command, string, error) {
		if op == chat.CancelScheduled && item.State == chat.Reminded && item.Due == 0 {
			return chat.ManageScheduled{ID: item.ID, Op: chat.ReminderDone}, "done", nil
		}
		if op == chat.SendScheduledNow && !item.Repeats() {
			item.Due = 0
			item.LastDue = time.Now().UnixMilli()
		}
		return chat.ManageScheduled{ID: item.ID, Op: op}, state, nil
	}
}

// scheduledIDs completes an ID, with what it stands for.
func (a completer) scheduledIDs(cmd *cobra.Command) (ids []string, _ cobra.ShellCompDirective) {
	if a.Configure(cmd.Flags()) != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	a.connected(cmd.Context(), func(ctx context.Context, s *cluster.Session) {
		list, _ := s.Scheduled(ctx)
		for _, item := range list {
			what := render.Scheduled{Scheduled: item}.What(s.Profile.Device.Account)
			ids = append(ids, fmt.Sprintf("%d\t%s: %s", item.ID, what, safe.Line(item.Body, 40)))
		}
	})
	return ids, cobra.ShellCompDirectiveNoFileComp
}
