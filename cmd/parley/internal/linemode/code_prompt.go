package linemode

import (
	"context"

	"parley/core/chat"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
)

// codeWanted is the result of a sign-in attempt that needs a 2FA code. It occurs only if a user is at the terminal, so
// a script's next line is never used as a code.
type codeWanted struct {
	login    cluster.Login // includes the password
	question *cluster.CodeQuestion
	// retry is set if a user who is already signed in is reauthenticating.
	retry func(*Dialogue, cluster.Proof) []Action
}

func (codeWanted) isInput() {}

func (d *Dialogue) askCode(in codeWanted) (acts []Action) {
	d.mode = atCode
	d.wanted = &in
	for _, line := range in.question.QR {
		acts = append(acts, say{text: line})
	}
	for _, line := range in.question.Text {
		acts = append(acts, note{line})
	}
	return acts
}

func (d *Dialogue) atCode(line string) []Action {
	c := d.wanted.login
	proof, goOn := d.wanted.question.Answer(line)
	if retry := d.wanted.retry; retry != nil {
		if !goOn {
			return d.cancelChange()
		}
		d.wanted = nil
		return retry(d, proof)
	}
	d.mode = atDoor
	d.wanted = nil
	c.Proof = proof
	if !goOn {
		return []Action{note{"you are not signed in"}}
	}
	return d.work(enter{c})
}

// runWithSecondFactor runs a job that submits the password. If the cluster also requires a 2FA code, it reauthenticates
// and runs the job again.
func (d *Dialogue) runWithSecondFactor(password string, do cluster.Job) []Action {
	needsCode := false
	return d.RunAndThen(func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		r, err := do(ctx, s)
		if needsCode = problem.HasCode(err, string(chat.ProofNeeded)); needsCode {
			return cluster.JobResult{}, nil
		}
		return r, err
	}, func(d *Dialogue) []Action {
		if !needsCode {
			return nil
		}
		return d.prove(password, cluster.Proof{}, func(d *Dialogue) []Action { return d.Run(do) })
	})
}

// prove reauthenticates the device and calls then. At a terminal, it prompts for a 2FA code until one is accepted.
func (d *Dialogue) prove(password string, p cluster.Proof, then Step) []Action {
	canAsk := d.terminal
	var q *cluster.CodeQuestion
	job := runJob{
		func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
			err := s.Reauthenticate(ctx, password, p)
			if q = s.NextQuestion(ctx, cluster.Login{Proof: p}, err); q != nil && canAsk {
				return r, nil
			}
			return r, err
		},
		func(d *Dialogue) []Action {
			if q == nil {
				return then(d)
			}
			retry := func(d *Dialogue, p cluster.Proof) []Action { return d.prove(password, p, then) }
			return d.askCode(codeWanted{question: q, retry: retry})
		},
	}
	if p.Browser { // Ctrl+C cancels the wait
		return d.work(runTransfer{job})
	}
	return d.work(job)
}

// untilCtrlC returns a context that lets Ctrl+C cancel the wait for a browser sign-in instead of exiting. Any goroutine
// may call done.
func (m *shell) untilCtrlC(browser bool) (ctx context.Context, done func()) {
	if !browser {
		return m.ctx, func() {}
	}
	ctx, cancel := context.WithCancel(m.ctx)
	m.cancelTransfer = cancel
	return ctx, func() {
		cancel()
		m.tasks.post(func() { m.cancelTransfer = nil })
	}
}

// showRecovery prints the recovery codes if the sign-in enrolled an authenticator app.
func (m *shell) showRecovery(c cluster.Login) {
	if c.Enrolment != nil {
		m.tell(render.RecoveryNote)
		m.tell(c.Enrolment.Recovery...)
	}
}
