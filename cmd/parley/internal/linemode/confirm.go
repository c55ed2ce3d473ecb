package linemode

import (
	"context"

	"parley/internal/terminal/cluster"
)

// Irreversible operations are described before they run. At a terminal the user is then asked to confirm, while a
// script must pass the same flag as for the one-shot command.

// RunPlan runs an irreversible operation after showing its warning and getting the user's confirmation.
func (d *Dialogue) RunPlan(planner cluster.Planner, given cluster.Consent) []Action {
	return d.confirmPlan(planner, given, func(d *Dialogue, p cluster.Plan) []Action { return d.Run(p.Do) })
}

// RunPlanAndLeave is like RunPlan, for deleting a room. On success, the room stops being the current conversation.
func (d *Dialogue) RunPlanAndLeave(planner cluster.Planner, given cluster.Consent) []Action {
	return d.confirmPlan(planner, given, func(d *Dialogue, p cluster.Plan) []Action {
		return d.RunAndLeave(p.Do, p.Name)
	})
}

// Confirm shows the planner's warning, if any, and calls yes once the user has confirmed or has passed --yes.
func (d *Dialogue) Confirm(planner cluster.Planner, given cluster.Consent, yes func(*Dialogue) []Action) []Action {
	return d.confirmPlan(planner, given, func(d *Dialogue, _ cluster.Plan) []Action { return yes(d) })
}

// Warn is like Confirm, but in a pipe it calls yes immediately.
func (d *Dialogue) Warn(planner cluster.Planner, yes func(*Dialogue) []Action) []Action {
	if !d.terminal {
		return yes(d)
	}
	return d.Confirm(planner, cluster.Consent{}, yes)
}

// Prepare is like Warn, for a planner that also completes the command. It runs in a pipe too, but asks nothing there.
func (d *Dialogue) Prepare(planner cluster.Planner, yes func(*Dialogue) []Action) []Action {
	if d.terminal {
		return d.Confirm(planner, cluster.Consent{}, yes)
	}
	return d.work(runJob{func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		_, err := planner(ctx, s)
		return cluster.JobResult{}, err
	}, yes})
}

// DeleteAndErase handles \delete --erase. The planner only supplies the warning, and the deletion follows the password
// prompt.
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

// confirmation is an irreversible operation that is waiting for the user to confirm it.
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

// AskFirst postpones the actions that a command has just returned until the user has confirmed the planner's warning.
// If the command rejected its line or is asking its own question, the actions are returned unchanged.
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
		// Planner.Make wraps p.Do so that it fails if the cluster was restored while the prompt was open.
		return d.work(runJob{p.Do, func(d *Dialogue) []Action {
			d.mode = busy
			return work
		}})
	})
}
