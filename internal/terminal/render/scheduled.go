package render

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/session"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
	"parley/internal/text/when"
)

// ScheduledItem formats a scheduled message, a reminder or a status expiry. Unless noted, its methods return text that is
// safe for a terminal.
type ScheduledItem struct {
	chat.Scheduled
	Zone  *time.Location // the zone in which times are shown
	Quote *event.Quote   // the message that a reminder refers to; nil if not fetched

	// HidesNumbers omits the sequence number of the message that a reminder refers to, because the UI shows the message
	// itself.
	HidesNumbers bool
}

// ScheduledOf returns the scheduled message or reminder that a Schedule command creates. files lists its attachments.
func ScheduledOf(c chat.Schedule, id chat.ScheduledID, zone *time.Location, files []event.File) ScheduledItem {
	item := chat.Scheduled{ID: id, Kind: c.Kind, State: chat.Pending, Due: c.Due, Repeat: c.Repeat,
		To: c.To, Body: c.Body,
		ReplyTo: c.ReplyTo, Placement: c.Placement, About: c.About, AboutSeq: c.AboutSeq}
	s := ScheduledItem{Scheduled: item, Zone: zone}
	s.SetFiles(files)
	return s
}

// SetFiles replaces the scheduled message's attachments.
func (s *ScheduledItem) SetFiles(files []event.File) {
	s.Files = nil
	if len(files) > 0 {
		s.Files = &chat.Attachments{}
	}
	for _, f := range files {
		s.Files.List = append(s.Files.List,
			chat.File{ID: f.ID, Name: f.Name, Size: f.Size, Type: f.Type, Sum: f.Key().Sum,
				Width: f.Width, Height: f.Height})
	}
}

// FileList returns the scheduled message's attachments.
func (s ScheduledItem) FileList() []event.File {
	if s.Files == nil {
		return nil
	}
	return event.FilesOf(s.Files.List...)
}

// Text returns the body without its attachment lines. The result is not escaped for a terminal.
func (s ScheduledItem) Text() string {
	text, _ := event.CutFiles(s.Body, s.FileList())
	return text
}

// Repeats reports whether this is a recurring reminder.
func (s ScheduledItem) Repeats() bool { return s.Repeat != chat.Repeat{} }

// IsOwnReminder reports whether this is a reminder for its own author.
func (s ScheduledItem) IsOwnReminder() bool { return s.Kind == chat.Reminder && s.To == "" }

// IsOver reports whether this is a reminder that has fired and won't fire again unless it is snoozed.
func (s ScheduledItem) IsOver() bool { return s.State == chat.Reminded && s.Due == 0 }

// IsStuck reports whether the scheduled message or reminder failed or was held back, and needs its author's action.
func (s ScheduledItem) IsStuck() bool { return s.State == chat.Failed || s.State == chat.Held }

// IsInReview reports whether the scheduled message or reminder was held for review after access to the account was
// revoked.
func (s ScheduledItem) IsInReview() bool { return s.State == chat.Held && s.Label == chat.ReviewLabel }

// When formats the next due time or, if there is none, the last one.
func (s ScheduledItem) When() string {
	t := when.Time{At: time.UnixMilli(cmp.Or(s.Due, s.LastDue)).In(s.Zone)}
	if s.Due != 0 {
		t.Every = s.Repeat
	}
	return safe.Text(t.String())
}

// What describes what was scheduled and for whom, such as "message to bob".
func (s ScheduledItem) What(me string) string {
	to := safe.Text(format.WithoutMe(s.To, me))
	switch {
	case s.Kind == chat.StatusExpiry:
		return "end of your status"
	case s.AboutSeq != 0 && s.About.Name == "":
		return "reminder about a message that you cannot read any more"
	case s.AboutSeq != 0 && s.HidesNumbers:
		return "reminder about a message in " + safe.Text(format.Address(format.WithoutMe(s.About.Name, me)))
	case s.AboutSeq != 0:
		return fmt.Sprintf("reminder about message %d in %s",
			s.AboutSeq, safe.Text(format.Address(format.WithoutMe(s.About.Name, me))))
	case s.IsOwnReminder():
		return "reminder"
	case s.Author != "":
		return "reminder for " + to + " by " + safe.Text(s.Author)
	case s.Kind == chat.Reminder:
		return "reminder for " + to
	case s.Placement != chat.InConversation:
		return fmt.Sprintf("reply to %s in thread %d", to, s.ReplyTo)
	}
	return "message to " + to
}

// Why explains why a scheduled message or reminder was not sent. It returns "" unless it failed or was held back.
func (s ScheduledItem) Why() string {
	switch {
	case s.IsInReview():
		return "someone else may have had access to the account, so resume or cancel it"
	case s.State == chat.Held:
		return "the cluster was restored from a backup, so it may have been sent or cancelled before"
	case s.State != chat.Failed:
		return ""
	case s.Author != "":
		return "it has stopped, so take it over or cancel it"
	case s.Cause == "E_SUSPENDED":
		return "your account could not post at that time"
	case s.Cause == chat.NoSuchFile:
		return "one of its attachments is missing"
	}
	d := problem.Details{Name: s.To, Label: s.Label, Seq: s.ReplyTo}
	return safe.Text(problem.Refusal(session.Rejected, string(s.Cause), d).Text)
}

var (
	scheduledKinds = map[chat.ScheduledKind]string{chat.ScheduledMessage: "message", chat.Reminder: "reminder",
		chat.StatusExpiry: "status"}
	scheduledStates = map[chat.ScheduledState]string{
		chat.Pending: "scheduled", chat.Failed: "failed", chat.Held: "held", chat.Reminded: "reminded",
		chat.SentLate: "sent late",
	}
)

// StateWord returns the name of the scheduling state, such as "held", as used in text and JSON.
func (s ScheduledItem) StateWord() string { return cmp.Or(scheduledStates[s.State], "unknown") }

// ScheduledLine formats all details of a scheduled message or reminder, including its full text.
func (p Painter) ScheduledLine(s ScheduledItem, state string) string {
	line := fmt.Sprintf("%d  %s  %s  %s", s.ID, state, s.When(), s.What(p.Me))
	if s.Quote != nil {
		line += " (" + p.quote(s.Quote) + ")"
	}
	if why := s.Why(); why != "" && state == s.StateWord() {
		line += " (not sent: " + why + ")"
	}
	if s.Body != "" {
		line += ": " + p.Body(s.Body, s.FileList())
	}
	return line
}

// Brief returns a short confirmation of a change to a scheduled message or reminder, for a UI that shows the details
// elsewhere.
func (s ScheduledItem) Brief(state string) string {
	switch {
	case state != s.StateWord():
		return strings.ToUpper(state[:1]) + state[1:] + "."
	case s.IsStuck():
		return "Changed, and still not sent."
	}
	return "Scheduled: " + s.When()
}

// ScheduledJSON is the JSON object for a scheduled message or reminder that "parley later" lists or changes.
type ScheduledJSON struct {
	V     int              `json:"v"`
	T     string           `json:"t"` // always "scheduled"
	ID    chat.ScheduledID `json:"id"`
	Kind  string           `json:"kind"`
	State string           `json:"state"`
	Pos   uint64           `json:"pos,omitempty"` // log position of a change

	Due     string      `json:"due,omitempty"`
	LastDue string      `json:"last_due,omitempty"`
	Repeat  *repeatJSON `json:"repeat,omitempty"`

	Conv   string       `json:"conv,omitempty"`
	Author string       `json:"author,omitempty"` // set for a room's reminder
	Reply  uint64       `json:"reply,omitempty"`
	Thread uint64       `json:"thread,omitempty"`
	Also   bool         `json:"also,omitempty"`
	Body   string       `json:"body"`
	Files  []event.File `json:"files,omitempty"`
	Seq    uint64       `json:"seq,omitempty"` // the message created by parley later send

	About    string       `json:"about,omitempty"`
	AboutSeq uint64       `json:"about_seq,omitempty"`
	Quote    *event.Quote `json:"quote,omitempty"`

	Code string `json:"code,omitempty"`
	Why  string `json:"why,omitempty"`

	Brief string `json:"-"` // short confirmation for the terminal UI
}

type repeatJSON struct {
	Time     string   `json:"time"`
	Zone     string   `json:"zone"`
	Days     []string `json:"days,omitempty"`
	MonthDay int      `json:"month_day,omitempty"`

	EveryWeeks  uint8      `json:"every_weeks,omitempty"`
	EveryMonths uint8      `json:"every_months,omitempty"`
	Month       time.Month `json:"month,omitempty"` // set for a yearly repeat
}

// Object returns the JSON object for the scheduled message or reminder, with the given state.
func (s ScheduledItem) Object(state string) ScheduledJSON {
	o := ScheduledJSON{V: 1, T: "scheduled", ID: s.ID, Kind: cmp.Or(scheduledKinds[s.Kind], "unknown"),
		State: state, Reply: s.ReplyTo, Author: s.Author,
		Also: s.Placement == chat.InBoth, Body: s.Body, Files: s.FileList(), AboutSeq: s.AboutSeq, Quote: s.Quote}
	if state == s.StateWord() {
		o.Code = string(s.Cause)
		o.Why = s.Why()
	}
	if s.Due != 0 {
		o.Due = TimeJSON(s.Due)
	}
	if s.LastDue != 0 {
		o.LastDue = TimeJSON(s.LastDue)
	}
	if r := s.Repeat; s.Repeats() {
		o.Repeat = &repeatJSON{Time: format.TimeOfDay(r.Minute), Zone: r.Zone, Days: when.FormatDays(r.Days),
			MonthDay: r.MonthDay, Month: when.MonthOf(r)}
		if r.MonthDay == 0 {
			o.Repeat.EveryWeeks = r.Interval
		} else {
			o.Repeat.EveryMonths = r.Interval
		}
	}
	if s.To != "" {
		o.Conv = format.Address(s.To)
	}
	if s.About.Name != "" {
		o.About = format.Address(s.About.Name)
	}
	if s.Placement != chat.InConversation {
		o.Thread = s.ReplyTo
	}
	return o
}

// describeSchedule describes a Schedule command the way that a user would type it, and returns the details for error
// messages about it.
func describeSchedule(c chat.Schedule) (string, problem.Details) {
	at := time.UnixMilli(c.Due).In(format.Now().Location()).Format(time.RFC3339)
	switch {
	case c.Kind == chat.StatusExpiry:
		return "me --until " + at, problem.Details{}
	case c.AboutSeq != 0:
		text := fmt.Sprintf("remind --about %s --message %d %s", c.About.Name, c.AboutSeq, at)
		return text, problem.Details{Name: c.About.Name, Seq: c.AboutSeq}
	case c.Repeat != chat.Repeat{}:
		return strings.TrimSpace("remind "+c.To) + " " + when.FormatRecurrence(c.Repeat), problem.Details{Name: c.To}
	case c.Kind == chat.Reminder:
		return strings.TrimSpace("remind "+c.To) + " " + at, problem.Details{Name: c.To}
	}
	text, d := describeCommand(chat.Send{To: c.To, ReplyTo: c.ReplyTo, Placement: c.Placement})
	return text + " --at " + at, d
}

var scheduledOps = map[chat.ScheduledOp]string{
	chat.CancelScheduled: "cancel", chat.SendScheduledNow: "send", chat.PutOffReminder: "put-off",
	chat.ReminderDone: "done",
}

var reminderOps = map[chat.ReminderOp]string{
	chat.SkipReminder: "skip", chat.CancelReminder: "cancel", chat.TakeOverReminder: "take",
}

// BodyOf returns the user's text in an outbox command, or "" if the command has none.
func BodyOf(cmd chat.Command) string {
	switch c := cmd.(type) {
	case chat.Send:
		return c.Body
	case chat.Schedule:
		return c.Body
	case chat.ChangeScheduled:
		return c.Body
	case chat.ManageReminder:
		return c.Body
	}
	return ""
}
