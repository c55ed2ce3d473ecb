package linemode

import (
	"context"

	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/render"
)

// codeWanted answers enter in place of enterDone, if a code can help and a person is there to type it. The next line of
// a script is never taken for a code.
type codeWanted struct {
	login    cluster.Login // with its password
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

// untilCtrlC lets Ctrl+C end the wait for a browser, and not the program. Any goroutine may call done.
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

// showRecovery prints the recovery codes, if a login has added an app.
func (m *shell) showRecovery(c cluster.Login) {
	if c.Enrolment != nil {
		m.tell(render.RecoveryNote)
		m.tell(c.Enrolment.Recovery...)
	}
}
