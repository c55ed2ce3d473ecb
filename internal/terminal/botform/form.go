package botform

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/profile"
	"parley/internal/terminal/safe"
)

const (
	pollInterval = 100 * time.Millisecond
	// Patience is how long a bot may take to open a form, as in Slack.
	Patience = 3 * time.Second
	// updatePatience is how long to wait for an update after a click in a form. It is short because many bots send none.
	updatePatience = 1500 * time.Millisecond
)

// Await polls the private items until isDone accepts them, or for at most the given time. It returns the last list.
func Await(
	ctx context.Context, s *cluster.Session, within time.Duration, isDone func([]chat.PrivateItem) bool,
) ([]chat.PrivateItem, error) {
	for end := time.Now().Add(within); ; {
		items, err := s.PrivateItems(ctx)
		if err != nil || isDone(items) || time.Now().After(end) {
			return items, err
		}
		select {
		case <-time.After(pollInterval):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// form follows the top of one stack of forms.
type form struct {
	sheet
	item    chat.PrivateItem // its State is FormAccepted once the whole stack is done
	content chat.Form
}

// openForms returns the open forms of one stack, or of all stacks if trigger is 0, from the bottom up.
func openForms(items []chat.PrivateItem, trigger uint64) []chat.PrivateItem {
	return slices.DeleteFunc(slices.Clone(items), func(p chat.PrivateItem) bool {
		return p.Kind != chat.PrivateForm || p.State == chat.FormAccepted || (trigger != 0 && p.Trigger != trigger)
	})
}

// open finds the stack that contains a form. If id is 0, a user gets the newest stack and a script the only one.
func open(ctx context.Context, s *cluster.Session, t *Terminal, id uint64) (*form, error) {
	items, err := s.PrivateItems(ctx)
	if err != nil {
		return nil, err
	}
	f := &form{sheet: sheet{session: s, terminal: t}}
	forms := openForms(items, 0)
	i := slices.IndexFunc(forms, func(p chat.PrivateItem) bool { return p.ID == id })
	switch {
	case id != 0 && i < 0:
		all, _ := s.Profile.SavedAnswers() // the error below matters more
		f.answers = all[id]
		return nil, f.goneError()
	case id != 0:
		f.item = forms[i]
	case len(forms) == 0:
		return nil, &problem.Error{Exit: exit.NoSuch, Code: string(chat.ItemGone), Text: "you have no open form"}
	case t == nil && len(openForms(forms, forms[0].Trigger)) < len(forms):
		return nil, &problem.Error{Exit: exit.Usage, Text: "several forms are open",
			Hint: "run parley private to list them, and pass the ID of one"}
	default:
		f.item = forms[len(forms)-1]
	}
	return f, f.refresh(ctx)
}

// refresh loads the form on top of the stack, after waiting for the bot's answer to any submission. The servers reopen
// a form whose bot hasn't answered within about a minute.
func (f *form) refresh(ctx context.Context) error {
	isSubmitted := func(p chat.PrivateItem) bool { return p.State == chat.FormSubmitted }
	isSettled := func(items []chat.PrivateItem) bool {
		return !slices.ContainsFunc(openForms(items, f.item.Trigger), isSubmitted)
	}
	items, err := Await(ctx, f.session, 2*chat.InteractionLifeMs*time.Millisecond, isSettled)
	if err != nil {
		return err
	}
	if !isSettled(items) {
		return problem.Refusal(0, string(chat.FormBusy), problem.Details{}).Local()
	}
	i := slices.IndexFunc(items, func(p chat.PrivateItem) bool { return p.ID == f.item.ID && p.Date == f.item.Date })
	if i < 0 {
		return f.goneError()
	}
	for _, p := range items {
		if p.Trigger == f.item.Trigger && p.State == chat.FormAccepted {
			f.forget(p.ID)
		}
	}
	f.item = items[i]
	f.moveToTop(items)
	return nil
}

// moveToTop loads the form on top of the stack, and reports whether there is one.
func (f *form) moveToTop(items []chat.PrivateItem) bool {
	stack := openForms(items, f.item.Trigger)
	if len(stack) > 0 {
		f.item = stack[len(stack)-1]
		f.content = f.item.Form.Decode()
		f.load(f.item.ID, f.item.Date, f.content.Fields)
	}
	return len(stack) > 0
}

func (f *form) forget(id uint64) {
	f.session.Warn("your saved answers could not be deleted", f.session.Profile.SaveAnswers(id, profile.Answers{}))
}

// goneError repeats the answers, which the user can't otherwise reach.
func (f *form) goneError() error {
	f.fields = nil
	return &closedError{problem.Refusal(0, string(chat.ItemGone), problem.Details{}).Local(), f.orphanLines()}
}

// closedError means that a form is no longer open. answers holds the lines that repeat what the user had entered.
type closedError struct {
	cause   *problem.Error
	answers []string
}

func (e *closedError) Error() string { return e.cause.Text }
func (e *closedError) Unwrap() error { return e.cause }

// send submits the form, or clicks the control f if it is not nil. It then loads the bot's response.
func (f *form) send(ctx context.Context, clicked *field) error {
	was := f.item
	c := chat.Interact{Item: was.ID, Version: was.Version, Submit: clicked == nil, Values: f.values()}
	if clicked != nil {
		c.Button = uint64(clicked.index)
		if !clicked.keepsValue() {
			delete(f.answers.Fields, clicked.key)
			f.save()
		}
	}
	reply, err := f.session.Interact(ctx, c, time.Now(), problem.Details{})
	switch {
	case reply.Code == string(chat.BadValue) && reply.Result.Seq < uint64(len(f.fields)):
		f.fields[reply.Result.Seq].Error = reply.Result.Label
		return badValue(&f.fields[reply.Result.Seq], reply.Result.Label)
	case reply.Code == string(chat.ItemGone):
		return f.goneError()
	case reply.Code == string(chat.MessageChanged):
		p := problem.From(err)
		p.Text = "nothing was sent, because the bot has changed the form"
		p.Hint = "check the form and try again"
		return p
	case err != nil:
		return err
	case clicked != nil:
		// A failure to wait is reported by refresh.
		_, _ = Await(ctx, f.session, f.session.Settings.Scaled(updatePatience), func(items []chat.PrivateItem) bool {
			stack := openForms(items, was.Trigger)
			return len(stack) == 0 || stack[len(stack)-1].Version != was.Version
		})
	}
	if err = f.refresh(ctx); err != nil && clicked == nil && problem.From(err).Exit == exit.NotApplied {
		return &problem.Error{Exit: exit.Unknown, Class: "unknown", Hint: "run parley private to see whether it is still open",
			Text: "the form was submitted, but the bot's answer could not be read: " + problem.From(err).Text}
	}
	return err
}

// discard closes the form on top and deletes its answers. It reports whether there is another form below.
func (f *form) discard(ctx context.Context) (hasNext bool, _ error) {
	if _, err := f.session.SubmitAndWait(ctx, chat.MarkPrivate{ID: f.item.ID, Dismiss: true}, problem.Details{}); err != nil {
		return false, err
	}
	f.forget(f.item.ID)
	items, err := f.session.PrivateItems(ctx)
	return f.moveToTop(items), err
}

func (f *form) title() string {
	return fmt.Sprintf("%s (form %s from %s)",
		safe.Text(f.content.Title), event.PrivateRef(f.item.ID), safe.Text(f.item.BotName))
}

// summary lists the form's text, and its numbered controls with their values.
func (f *form) summary() (lines []string) {
	for i := range f.fields {
		field := &f.fields[i]
		lines = append(lines, f.textLines(field)...)
		switch prefix := fmt.Sprintf("%4d  ", field.number); {
		case field.number == 0:
		case field.isUnavailable():
			lines = append(lines, prefix+field.label()+" (not available)")
		case field.keepsValue():
			lines = append(lines, prefix+field.label()+": "+field.describe(f.value(field)))
		default:
			lines = append(lines, strings.TrimRight(prefix+"["+field.label()+"] "+safe.Text(field.Button.URL), " "))
		}
	}
	return append(lines, f.orphanLines()...)
}

// textLines indents the bot's text, so that it can't pose as a prompt or an error.
func (f *form) textLines(field *field) []string {
	if field.Text == "" {
		return nil
	}
	return []string{"    " + strings.TrimPrefix(f.session.Painter().Text(field.Text), safe.Continuation)}
}

// orphanLines lists the answers to fields that no longer exist.
func (f *form) orphanLines() (lines []string) {
	for _, key := range slices.Sorted(maps.Keys(f.answers.Fields)) {
		a := f.answers.Fields[key]
		if len(a.Value) > 0 && !slices.ContainsFunc(f.fields, func(other field) bool { return other.key == key }) {
			lines = append(lines, "Your earlier answer to "+safe.Text(a.Label+": "+strings.Join(a.Value, ", ")))
		}
	}
	return lines
}
