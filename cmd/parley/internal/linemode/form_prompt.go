package linemode

import (
	"context"

	"parley/internal/terminal/botform"
	"parley/internal/terminal/cluster"
)

// A job that fills in a form or a menu blocks on its own goroutine while the dialogue prompts for the answer.

// RunAsking is like Run, for a job that may ask for fields. The terminal is nil if no user is present.
func (d *Dialogue) RunAsking(job func(*botform.Terminal) cluster.Job) []Action {
	return d.work(runAsking(job))
}

type (
	runAsking func(*botform.Terminal) cluster.Job
	// fieldWanted is a job's question.
	fieldWanted struct {
		botform.Question
		answers chan<- fieldAnswer // has room for the answer
	}
	// fieldAnswer passes the user's answer to the job.
	fieldAnswer struct {
		to   chan<- fieldAnswer
		text string
		err  error
	}
)

func (runAsking) isAct()     {}
func (fieldWanted) isInput() {}
func (fieldAnswer) isAct()   {}

// formTerminal returns the terminal through which a job asks, or nil.
func (m *shell) formTerminal() *botform.Terminal {
	if !m.dialogue.terminal && !m.hasPerson() {
		return nil
	}
	t := &botform.Terminal{Edits: m.dialogue.terminal, FullScreen: m.screen != nil, Resume: `\form`}
	t.Ask = func(ctx context.Context, q botform.Question) (string, error) {
		answers := make(chan fieldAnswer, 1)
		m.tasks.post(func() { m.step(fieldWanted{q, answers}) })
		select {
		case a := <-answers:
			return a.text, a.err
		case <-ctx.Done():
			return "", ctx.Err()
		}
	}
	return t
}

func (d *Dialogue) askField(in fieldWanted) (acts []Action) {
	d.mode = atField
	d.field = &in
	for _, line := range in.Lines {
		acts = append(acts, say{text: line})
	}
	return acts
}

func (d *Dialogue) answerField(text string, err error) []Action {
	to := d.field.answers
	d.field = nil
	return d.work(fieldAnswer{to, text, err})
}

// fieldPaused is the input for a prompt that the user has left, with what they had typed.
type fieldPaused struct{ text string }

func (fieldPaused) isInput() {}

// PauseForm leaves the prompt for a form's field, and keeps the text that was typed there.
func (s *Screen) PauseForm(text string) {
	m := s.shell
	m.tasks.post(func() {
		if m.dialogue.mode == atField {
			m.asked = false
			m.step(fieldPaused{text})
		}
	})
}
