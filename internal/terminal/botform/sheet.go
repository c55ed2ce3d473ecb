package botform

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"parley/core/chat"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/profile"
	"parley/internal/terminal/safe"
)

// Terminal is how a client asks its user. A nil *Terminal means that there is no user to ask.
type Terminal struct {
	// Ask blocks until the user has answered. If they leave the prompt, it returns what they had typed and ErrPaused.
	Ask func(context.Context, Question) (string, error)
	// Edits is set if the user can edit Question.Initial in place.
	Edits bool
	// FullScreen is set if each question replaces the previous one, and an answer can have several lines.
	FullScreen bool
	// Resume is the command that continues a form, without the form's ID.
	Resume string
}

// Question is a prompt with the lines that precede it. All but Initial are safe for a terminal.
type Question struct {
	Lines     []string
	Prompt    string
	Initial   string
	Multiline bool
}

// ErrPaused means that the user has left a prompt without answering it.
var ErrPaused = errors.New("the prompt was cancelled")

// sheet is the fields of a form or message, with the user's answers.
type sheet struct {
	session  *cluster.Session
	terminal *Terminal
	id       uint64 // the key of answers in the profile
	fields   []field
	answers  profile.Answers
	// pending holds the lines to print before the next prompt.
	pending []string
}

// load replaces the fields. If they belong to another form or message than before, it also reads their saved answers.
func (sh *sheet) load(id uint64, date int64, list []chat.FormField) {
	sh.fields = fieldsOf(list)
	if id == sh.id {
		return
	}
	all, err := sh.session.Profile.SavedAnswers()
	sh.session.Warn("your earlier answers are not available", err)
	sh.id = id
	sh.answers = profile.Answers{Date: date, Fields: map[string]profile.Answer{}}
	if all[id].Date == date {
		maps.Copy(sh.answers.Fields, all[id].Fields)
	}
}

func (sh *sheet) save() {
	sh.session.Warn("your answers could not be saved", sh.session.Profile.SaveAnswers(sh.id, sh.answers))
}

func (sh *sheet) value(f *field) []string {
	if a, isAnswered := sh.answers.Fields[f.key]; isAnswered {
		return a.Value
	}
	return f.input.Initial
}

func (sh *sheet) set(f *field, value []string) {
	value = slices.DeleteFunc(slices.Clone(value), func(item string) bool { return item == "" })
	sh.answers.Fields[f.key] = profile.Answer{Label: f.Button.Label, Value: value}
}

// keep is like set, but also saves the answer. Invalid UTF-8 is saved with replacement characters.
func (sh *sheet) keep(f *field, value []string) {
	sh.set(f, value)
	sh.save()
}

func (sh *sheet) values() chat.EncodedValues {
	values := make(chat.Values, len(sh.fields))
	for i := range sh.fields {
		values[i] = sh.value(&sh.fields[i])
	}
	return values.Encode()
}

// find returns the only control that has this number, label, action ID or block ID.
func (sh *sheet) find(name string) (*field, error) {
	var found []*field
	for i := range sh.fields {
		f := &sh.fields[i]
		if f.number == 0 || name == "" {
			continue
		}
		if strconv.Itoa(f.number) == name {
			return f, nil
		}
		if strings.EqualFold(f.Button.Label, name) || f.Button.ActionID == name || f.Button.BlockID == name {
			found = append(found, f)
		}
	}
	if len(found) != 1 {
		return nil, &problem.Error{Exit: exit.NoSuch, Code: string(chat.NoSuchButton),
			Text: fmt.Sprintf("%.100q names %d fields instead of one", name, len(found)), Hint: "use the field's number"}
	}
	return found[0], nil
}

// setFromScript sets a field to the given answers. It checks nothing, so that a wrong answer doesn't lose the others.
func (sh *sheet) setFromScript(f *field, answers []string) {
	var value []string
	for _, text := range answers {
		value = append(value, f.parse(text, true)...)
	}
	sh.set(f, value)
}

func badValue(f *field, reason string) *problem.Error {
	p := problem.Refusal(0, string(chat.BadValue), problem.Details{}).Local()
	p.Text = f.Button.Label + ": " + reason
	return p
}

func (sh *sheet) say(lines ...string) { sh.pending = append(sh.pending, lines...) }

func (sh *sheet) ask(ctx context.Context, q Question) (string, error) {
	q.Lines = slices.Concat(q.Lines, sh.pending)
	sh.pending = nil
	return sh.terminal.Ask(ctx, q)
}

// askField asks for a field until its value is valid, and passes each new value to store. heading precedes every prompt.
func (sh *sheet) askField(ctx context.Context, f *field, heading []string, store func(*field, []string)) error {
	for isFirst := true; ; isFirst = false {
		if isFirst || sh.terminal.FullScreen {
			sh.pending = slices.Concat(f.optionLines(), indented(f.Hint), indented(f.input.Placeholder), sh.pending)
		}
		if err := sh.readField(ctx, f, heading, store); err != nil {
			return err
		}
		err := f.CheckValue(sh.value(f))
		if err == nil {
			return nil
		}
		sh.say(errorLine(f, err.Error()))
	}
}

// readField reads one answer. An empty line keeps the current value, unless the user has erased that value in place.
func (sh *sheet) readField(ctx context.Context, f *field, heading []string, store func(*field, []string)) error {
	q := Question{Lines: heading, Prompt: f.prompt(sh.value(f)), Multiline: f.input.Kind == chat.MultilineInput}
	readsLines := q.Multiline && !sh.terminal.FullScreen
	current := strings.Join(sh.value(f), "")
	// The line editor obeys colours, with which a bot could hide a part of its initial value.
	isInPlace := sh.terminal.Edits && f.input.Kind.IsTyped() && !readsLines && !strings.Contains(current, "\x1b")
	if isInPlace {
		q.Initial = current
		q.Prompt = f.prompt(nil)
	}
	if readsLines {
		sh.say("  End with a line that contains only a dot.")
	}
	text, err := sh.ask(ctx, q)
	switch {
	case err != nil && (text == "" || !f.input.Kind.IsTyped()):
		return err
	case isInPlace:
		store(f, []string{text})
		return err
	case text == "" || (readsLines && text == "."):
		return nil
	case text == "-":
		store(f, nil)
		return nil
	}
	store(f, f.parse(text, false))
	for readsLines {
		line, err := sh.ask(ctx, Question{Prompt: "> "})
		if err != nil || line == "." {
			return err
		}
		text += "\n" + line
		store(f, []string{text})
	}
	return nil
}

func errorLine(f *field, reason string) string { return "! " + f.label() + ": " + safe.Text(reason) }

func indented(text string) []string {
	if text == "" {
		return nil
	}
	return []string{"  " + safe.Text(text)}
}
