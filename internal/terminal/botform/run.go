package botform

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
)

// Fill returns the job that asks the user for each field of a form, and submits it. An id of 0 means the newest form.
func Fill(t *Terminal, id uint64) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		f, err := open(ctx, s, t, id)
		if err != nil {
			return failed(r, err), nil
		}
		in := interview{form: f, asked: map[askedKey]bool{}}
		in.noteChanges(chat.PrivateItem{})
		for !in.isDiscarded && f.item.State != chat.FormAccepted && err == nil {
			err = in.step(ctx)
		}
		switch {
		case errors.Is(err, ErrPaused), errors.Is(err, context.Canceled):
			r.Notes = []string{fmt.Sprintf("Your answers are saved. To continue: %s %s", t.Resume, event.PrivateRef(f.item.ID))}
			return failed(r, ctx.Err()), nil
		case err != nil:
			return failed(r, err), nil
		case in.isDiscarded:
			return f.result("discarded"), nil
		}
		return f.result("accepted"), nil
	}
}

// failed adds an error to a result, with the answers to a form that has gone.
func failed(r cluster.JobResult, err error) cluster.JobResult {
	if gone, isGone := errors.AsType[*closedError](err); isGone {
		r.Notes = append(r.Notes, gone.answers...)
	}
	r.Failed = err
	return r
}

// interview is a form that a user is filling in.
type interview struct {
	*form
	asked       map[askedKey]bool
	isDiscarded bool
}

type askedKey struct {
	form  uint64
	field string
}

// step asks for the next field that is new or was rejected. If there is none, it asks what to do with the form.
func (in *interview) step(ctx context.Context) error {
	var text []string // the paragraphs since the previous field
	for i := range in.fields {
		f := &in.fields[i]
		text = append(text, in.textLines(f)...)
		if !f.keepsValue() {
			continue
		}
		if !in.asked[askedKey{in.item.ID, f.key}] {
			return in.use(ctx, f, text)
		}
		text = nil
	}
	return in.review(ctx)
}

// heading returns the lines that a full-screen terminal must repeat for every prompt.
func (in *interview) heading() []string {
	if in.terminal.FullScreen {
		return []string{in.title()}
	}
	return nil
}

// use asks for a field's value, and tells the bot if it wants to know about a change or a click.
func (in *interview) use(ctx context.Context, f *field, text []string) error {
	before := in.value(f)
	in.asked[askedKey{in.item.ID, f.key}] = true
	if f.input.Kind.Known() {
		heading := slices.Concat(in.heading(), in.pending, text)
		in.pending = nil
		if f.Error != "" {
			in.say(errorLine(f, f.Error))
		}
		if err := in.askField(ctx, f, heading, in.keep); err != nil {
			return err
		}
	}
	isUnchanged := slices.Equal(before, in.value(f)) && f.input.Kind.Known()
	if !f.Sends || isUnchanged {
		return nil
	}
	if c := f.Button.Confirm; c != (chat.Confirmation{}) {
		plan := cluster.Plan{Question: safe.Line(cmp.Or(c.Title, "Are you sure?")+" "+c.Text, 400)}
		answer, err := in.ask(ctx, Question{Lines: in.heading(), Prompt: plan.Prompt()})
		if isConfirmed := err == nil && plan.Answer(answer) == nil; !isConfirmed {
			in.keep(f, before)
			return err
		}
	}
	return in.sendAndReport(ctx, f)
}

func (in *interview) review(ctx context.Context) error {
	prompt := "Type a number to change or press it, or discard: "
	if in.content.Submit != "" {
		prompt = fmt.Sprintf("Type y for %s, a number to change it, or discard: ", safe.Text(in.content.Submit))
	}
	in.pending = slices.Concat(in.summary(), in.pending)
	answer, err := in.ask(ctx, Question{Lines: in.heading(), Prompt: prompt})
	answer = strings.ToLower(strings.TrimSpace(answer))
	switch f, _ := in.find(answer); {
	case err != nil:
		return err
	case (answer == "y" || answer == "yes") && in.content.Submit != "":
		return in.sendAndReport(ctx, nil)
	case answer == "discard":
		was := in.item
		hasNext, err := in.discard(ctx)
		in.isDiscarded = !hasNext
		in.noteChanges(was)
		return err
	case f != nil && !f.isUnavailable():
		return in.use(ctx, f, nil)
	}
	return nil
}

// sendAndReport is like send, but turns a rejection that the user can correct into lines for the next prompt.
func (in *interview) sendAndReport(ctx context.Context, clicked *field) error {
	was := in.item
	err := in.send(ctx, clicked)
	if problem.HasCode(err, string(chat.MessageChanged), string(chat.TooLarge)) {
		in.say("! " + safe.Text(problem.From(err).Text))
		err = in.refresh(ctx)
	}
	if isBadValue := problem.HasCode(err, string(chat.BadValue)); isBadValue || clicked == nil {
		for i := range in.fields {
			if f := &in.fields[i]; f.Error != "" {
				delete(in.asked, askedKey{in.item.ID, f.key})
			}
		}
		if isBadValue {
			return nil
		}
	}
	in.noteChanges(was)
	return err
}

// noteChanges announces another form, and an error about the whole form.
func (in *interview) noteChanges(was chat.PrivateItem) {
	if in.item.ID != was.ID && !in.terminal.FullScreen {
		in.say(in.title())
	}
	if in.item.Text != "" {
		in.say("! " + safe.Text(in.item.Text))
	}
}

// Script is what a script does with a form. With no field set, it only prints the form.
type Script struct {
	Set     []string // each is FIELD=VALUE
	Submit  bool
	Press   string // the control to click
	Yes     bool   // confirms that click
	Discard bool
}

// Job returns the job that applies the script to a form. An id of 0 means the only open form.
func (sc Script) Job(id uint64) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		f, err := open(ctx, s, nil, id)
		if err != nil {
			return failed(cluster.JobResult{}, err), nil
		}
		if sc.Discard {
			r := f.result("discarded")
			_, err := f.discard(ctx)
			return r, err
		}
		if err = sc.setFields(f); err == nil {
			err = sc.send(ctx, f)
		}
		if f.item.State == chat.FormAccepted {
			return f.result("accepted"), nil
		}
		return failed(f.result("open"), err), nil
	}
}

func (sc Script) setFields(f *form) error {
	answers := map[*field][]string{}
	for _, pair := range sc.Set {
		name, text, isPair := strings.Cut(pair, "=")
		field, err := f.find(name)
		switch {
		case !isPair:
			return problem.Usage("--set %.100q is not of the form FIELD=VALUE", pair)
		case err != nil:
			return err
		case !field.input.Kind.Known():
			return badValue(field, "it takes no value")
		}
		answers[field] = append(answers[field], text)
	}
	for field, list := range answers {
		f.setFromScript(field, list)
	}
	if len(answers) > 0 {
		f.save()
	}
	return nil
}

func (sc Script) send(ctx context.Context, f *form) error {
	if sc.Press != "" {
		field, err := f.find(sc.Press)
		if err != nil {
			return err
		}
		if c := field.Button.Confirm; c != (chat.Confirmation{}) && !sc.Yes {
			return &problem.Error{Exit: exit.Usage, Text: "the bot asks: " + c.Title + " " + c.Text, Hint: "to confirm, add --yes"}
		}
		return f.send(ctx, field)
	}
	if !sc.Submit {
		return nil
	}
	submitted := f.item.ID
	if err := f.send(ctx, nil); err != nil || f.item.ID != submitted {
		return err
	}
	if i := slices.IndexFunc(f.fields, func(field field) bool { return field.Error != "" }); i >= 0 && f.item.State == chat.FormOpen {
		return badValue(&f.fields[i], f.fields[i].Error)
	}
	if f.item.Text != "" {
		return &problem.Error{Exit: exit.Refused, Text: f.item.Text}
	}
	return nil
}

// formJSON is a form, or what has become of it.
type formJSON struct {
	V      int         `json:"v"`
	T      string      `json:"t"`     // always "form"
	State  string      `json:"state"` // open, accepted or discarded
	ID     string      `json:"id"`
	Bot    string      `json:"bot"`
	Title  string      `json:"title"`
	Error  string      `json:"error,omitempty"`
	Fields []fieldJSON `json:"fields,omitempty"`
}

type fieldJSON struct {
	*event.Button          // nil for a paragraph
	Text          string   `json:"text,omitempty"`
	ID            string   `json:"id,omitempty"`
	Hint          string   `json:"hint,omitempty"`
	Required      bool     `json:"required,omitempty"`
	Value         []string `json:"value,omitempty"`
	Error         string   `json:"error,omitempty"`
}

func (f *form) result(state string) (r cluster.JobResult) {
	object := formJSON{V: 1, T: "form", State: state, ID: event.PrivateRef(f.item.ID), Bot: f.item.BotName,
		Title: f.content.Title, Error: f.item.Text}
	if state != "open" {
		r.Add(object, f.title()+" was "+state+".")
		return r
	}
	for i := range f.fields {
		field := &f.fields[i]
		one := fieldJSON{Text: field.Text, ID: field.Button.ActionID, Hint: field.Hint, Required: field.Required,
			Value: f.value(field), Error: field.Error}
		if field.number != 0 {
			one.Button = new(event.ButtonOf(field.number, field.Button))
		}
		object.Fields = append(object.Fields, one)
	}
	r.Add(object, strings.Join(append([]string{f.title()}, f.summary()...), "\n"))
	return r
}
