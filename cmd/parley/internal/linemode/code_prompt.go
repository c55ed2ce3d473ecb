package linemode

import (
	"context"

	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/render"
)

// codeWanted is the result of a sign-in attempt that needs a 2FA code. It occurs only if a user is at the terminal, so
// a script's next line is never used as a code.
type codeWanted struct {
	login    cluster.Login // includes the password
	question *cluster.CodeQuestion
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
	d.mode = atDoor
	d.wanted = nil
	c.Proof = proof
	if !goOn {
		return []Action{note{"not logged in"}}
	}
	return d.work(enter{c})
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
