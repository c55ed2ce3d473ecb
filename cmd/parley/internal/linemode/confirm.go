package linemode

import (
	"context"

	"parley/cmd/parley/internal/cluster"
)

// What cannot be undone is described first. A terminal then asks; a pipe needs the flag that a single command needs.

// RunPlan does the job of a plan once that is confirmed.
func (d *Dialogue) RunPlan(planner cluster.Planner, given cluster.Consent) []Action {
	return d.confirmPlan(planner, given, func(d *Dialogue, p cluster.Plan) []Action { return d.Run(p.Do) })
}

// RunPlanAndLeave is RunPlan for the end of a room. If it succeeds, plain lines stop going there.
func (d *Dialogue) RunPlanAndLeave(planner cluster.Planner, given cluster.Consent) []Action {
	return d.confirmPlan(planner, given, func(d *Dialogue, p cluster.Plan) []Action {
		return d.RunAndLeave(p.Do, p.Name)
	})
}

// Warn calls yes. At a terminal it first shows the plan's warning, if there is one, and asks whether to go on.
func (d *Dialogue) Warn(planner cluster.Planner, yes func(*Dialogue) []Action) []Action {
	if !d.terminal {
		return yes(d)
	}
	return d.confirmPlan(planner, cluster.Consent{}, func(d *Dialogue, _ cluster.Plan) []Action { return yes(d) })
}

// DeleteAndErase is \delete --erase. The plan only describes it.
func (d *Dialogue) DeleteAndErase(planner cluster.Planner, given cluster.Consent) []Action {
	return d.confirmPlan(planner, given, func(d *Dialogue, _ cluster.Plan) []Action {
		d.erases = true
		return d.withPassword(atSecret)
	})
}

func (d *Dialogue) confirmPlan(
	planner cluster.Planner, given cluster.Consent, yes func(*Dialogue, cluster.Plan) []Action,
) []Action {
	var p cluster.Plan
	return d.work(runJob{
		func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, err error) {
			if p, err = planner.Make(ctx, s); p.Object != nil && len(p.Warning) > 0 {
				r.Add(p.Object, "")
			}
			r.Notes = p.Warning
			return r, err
		},
		func(d *Dialogue) []Action {
			switch ask, err := p.Check(given, d.terminal); {
			case err != nil:
				return d.Refuse(err)
			case !ask:
				return yes(d, p)
			}
			d.mode = atPlan
			d.confirming = &confirmation{p, yes}
			return nil
		},
	})
}

// confirmation is a plan that waits for its answer.
type confirmation struct {
	plan cluster.Plan
	yes  func(*Dialogue, cluster.Plan) []Action
}

func (d *Dialogue) answerPlan(line string) []Action {
	c := d.confirming
	d.mode = atWork
	d.confirming = nil
	if err := c.plan.Answer(line); err != nil {
		return d.Refuse(err)
	}
	return c.yes(d, c.plan)
}

// AskFirst holds back the work that a verb has just asked for, until the plan is confirmed. The plan needs no job. A
// verb that has refused its line, or has a question of its own, is left alone.
func (d *Dialogue) AskFirst(planner cluster.Planner, work []Action) []Action {
	if d.mode != busy {
		return work
	}
	withJob := func(ctx context.Context, s *cluster.Session) (cluster.Plan, error) {
		p, err := planner(ctx, s)
		p.Do = func(context.Context, *cluster.Session) (cluster.JobResult, error) { return cluster.JobResult{}, nil }
		return p, err
	}
	return d.confirmPlan(withJob, cluster.Consent{}, func(d *Dialogue, p cluster.Plan) []Action {
		return d.work(runJob{p.Do, func(d *Dialogue) []Action { // p.Do fails after a restore
			d.mode = busy
			return work
		}})
	})
}
