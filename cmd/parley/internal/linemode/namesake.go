package linemode

import (
	"context"
	"strings"

	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/safe"
)

// A deleted account's name can be taken by a stranger. At a terminal, line mode asks before such a
// namesake gets anything.

// question waits for y or n.
type question struct {
	text string
	yes  func(*Dialogue) []Action
	no   func(*Dialogue) []Action
}

// confirmPerson goes on with q.yes, but asks first if p is a namesake.
func (d *Dialogue) confirmPerson(p cluster.Person, q question) []Action {
	if p.Namesake == 0 {
		return q.yes(d)
	}
	d.mode = atQuestion
	d.question = &q
	return []Action{note{d.paint.Recreated(p.Name, p.Namesake)}}
}

// answerQuestion takes the answer. Only y agrees, so a line that was typed ahead goes nowhere.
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
	return append(q.no(d), note{"taken as no: " + safe.Text(line)})
}

// RunAndOffer runs a job. For as long as hasMore reports true afterwards, it offers to run the job again.
func (d *Dialogue) RunAndOffer(do cluster.Job, hasMore func() bool, ask string) []Action {
	return d.work(runJob{do, func(d *Dialogue) []Action {
		if hasMore() {
			again := func(d *Dialogue) []Action { return d.RunAndOffer(do, hasMore, ask) }
			d.mode = atQuestion
			d.question = &question{ask, again, func(*Dialogue) []Action { return nil }}
		}
		return nil
	}})
}

// RunFor is Run for a job that gives the account with a name access or rights. In a pipe nobody is looked up or asked.
func (d *Dialogue) RunFor(
	name, ask string, warning cluster.Planner, job func(meant cluster.Person) cluster.Job,
) []Action {
	if !d.terminal {
		return d.Run(job(cluster.Person{}))
	}
	var meant cluster.Person
	return d.work(runJob{
		func(ctx context.Context, s *cluster.Session) (_ cluster.JobResult, err error) {
			meant, err = s.Person(ctx, name)
			return cluster.JobResult{}, err
		},
		func(d *Dialogue) []Action {
			no := func(*Dialogue) []Action { return []Action{note{"nothing was changed"}} }
			run := func(d *Dialogue) []Action { return d.Run(job(meant)) }
			return d.confirmPerson(meant, question{ask, func(d *Dialogue) []Action { return d.Warn(warning, run) }, no})
		},
	})
}

// writeOnce is write for \send, which leaves the prompt as it is. Somebody other than who stands there is
// looked up first.
func (d *Dialogue) writeOnce(to, text string) []Action {
	if !d.terminal || text == "" || !format.ValidName(to) || format.SameName(to, d.to) {
		return d.write(to, text)
	}
	d.draftTo = to
	d.draft = text
	d.once = true
	return d.work(meet{to})
}
