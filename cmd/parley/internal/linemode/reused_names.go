package linemode

import (
	"context"
	"strings"

	"parley/internal/terminal/cluster"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
)

// Anyone can register a deleted account's name. The code calls the new account a namesake. At a terminal, line mode
// asks for confirmation before sending or granting anything to it.

// question is a pending yes/no prompt.
type question struct {
	text string
	yes  func(*Dialogue) []Action
	no   func(*Dialogue) []Action
	// changes is set if both answers continue a command, which only Ctrl+C cancels.
	changes bool
}

// Ask prints lines and asks a question whose answer chooses how a command continues.
func (d *Dialogue) Ask(lines []string, text string, then func(d *Dialogue, yes bool) []Action) (acts []Action) {
	answer := func(yes bool) Step { return func(d *Dialogue) []Action { return then(d, yes) } }
	d.mode = atQuestion
	d.question = &question{text: text, yes: answer(true), no: answer(false), changes: true}
	for _, line := range lines {
		acts = append(acts, note{line})
	}
	return acts
}

// cancelChange abandons a command that is waiting for an answer or a 2FA code.
func (d *Dialogue) cancelChange() []Action {
	d.mode = atWork
	d.question = nil
	d.wanted = nil
	return []Action{note{"nothing was changed"}}
}

// confirmPerson calls the question's yes callback. If the account has reused a deleted account's name, it first asks
// the user to confirm.
func (d *Dialogue) confirmPerson(p cluster.Person, q question) []Action {
	if p.Namesake == 0 {
		return q.yes(d)
	}
	d.mode = atQuestion
	d.question = &q
	return []Action{note{d.paint.ReusedNameWarning(p.Name, p.Namesake)}}
}

// answerQuestion handles the response to a yes/no prompt. Only "y" or "yes" confirms, so a line that was typed ahead is
// never sent.
func (d *Dialogue) answerQuestion(line string) []Action {
	q := d.question
	d.mode = atWork
	d.question = nil
	switch strings.ToLower(strings.TrimSpace(line)) {
	case "y", "yes":
		return q.yes(d)
	case "n", "no", "":
		return q.no(d)
	}
	return append(q.no(d), note{"treated as no: " + safe.Text(line)})
}

// RunAndOffer runs a job. For as long as hasMore reports true afterwards, it offers to run the job again.
func (d *Dialogue) RunAndOffer(do cluster.Job, hasMore func() bool, ask string) []Action {
	return d.work(runJob{do, func(d *Dialogue) []Action {
		if hasMore() {
			again := func(d *Dialogue) []Action { return d.RunAndOffer(do, hasMore, ask) }
			d.mode = atQuestion
			d.question = &question{text: ask, yes: again, no: func(*Dialogue) []Action { return nil }}
		}
		return nil
	}})
}

// RunFor is like Run, for a job that grants access or permissions to a named account. In a pipe, it skips the lookup
// and the confirmation. then runs after the job has succeeded, and may be nil.
func (d *Dialogue) RunFor(
	name, ask string, warning cluster.Planner, job func(meant cluster.Person) cluster.Job, then Step,
) []Action {
	if !d.terminal {
		return d.work(runJob{job(cluster.Person{}), then})
	}
	var meant cluster.Person
	return d.work(runJob{
		func(ctx context.Context, s *cluster.Session) (_ cluster.JobResult, err error) {
			meant, err = s.Person(ctx, name)
			return cluster.JobResult{}, err
		},
		func(d *Dialogue) []Action {
			no := func(*Dialogue) []Action { return []Action{note{"nothing was changed"}} }
			run := func(d *Dialogue) []Action { return d.work(runJob{job(meant), then}) }
			yes := func(d *Dialogue) []Action { return d.Warn(warning, run) }
			return d.confirmPerson(meant, question{text: ask, yes: yes, no: no})
		},
	})
}

// writeOnce sends a message for \send, which doesn't change the current conversation. At a terminal, it first looks up
// a recipient other than the current one, to detect a reused name.
func (d *Dialogue) writeOnce(typed, text string) []Action {
	if err := problem.OfMention(typed); err != nil {
		return append(d.failure(err, ""), d.unsaid(typed, text)...)
	}
	to := d.whole(typed)
	if !d.terminal || text == "" || !format.ValidName(to) || format.SameName(to, d.to) {
		return d.write(to, text)
	}
	d.draftTo = to
	d.draft = text
	d.once = true
	return d.work(meet{to})
}
