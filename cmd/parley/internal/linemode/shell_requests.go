package linemode

import (
	"cmp"
	"context"
	"errors"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/profile"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/realnet/client"
)

// This file performs the sends and queries that the dialogue requests.

// post sends a message asynchronously.
func (m *shell) post(l pendingSend, r client.Request) {
	if m.screen != nil {
		m.screen.post(l, r)
		return
	}
	r.Timeout = m.Timeout
	device := m.Profile.Device // the response may arrive after sign-out
	r.Done = func(o client.Outcome) {
		m.tasks.post(func() {
			m.keepIfEnded(device, l, o)
			m.answered(l, o)
		})
	}
	m.Link.Start(r)
	after := slowAfter
	if m.dialogue.terminal {
		after = slowAfterAtTerminal
	}
	if !m.script {
		time.AfterFunc(m.Settings.Scaled(after), func() { m.tasks.post(func() { m.step(sendSlow{l.id}) }) })
	}
}

func (m *shell) answered(l pendingSend, o client.Outcome) {
	err := problem.OfOutcome(o, problem.Details{Name: l.to})
	if err == nil {
		m.Warn("the message was sent, but its receipt could not be saved", m.Profile.KeepReceipt(l.command(), o.Reply))
	}
	wasRefused := (o.Err == nil && err != nil) || problem.HasCode(err, "E_VOIDED")
	for i := 0; wasRefused && m.Link != nil && i < len(l.files); i++ {
		m.Link.Start(client.Request{Command: chat.DropFile{File: l.files[i].ID}})
	}
	m.step(sendDone{l.id, o.Reply, err})
	if o.Reply.Result.UnreachedCount > 0 && !m.Settings.JSON {
		m.tell(render.NotNotifiedNote(render.NameIn(l.to, &o.Reply), o.Reply.Result))
	}
	var p *problem.Error
	if errors.As(err, &p) && m.dialogue.me != "" {
		// The feed also reports the end of the session, but possibly much later.
		switch p.Code {
		case "E_FENCED":
			m.feedFailed(&client.FeedEndedError{Why: replica.Fenced})
		case "E_NO_SESSION":
			m.feedFailed(&client.FeedEndedError{Why: replica.NoSession})
		}
	}
}

// lookUp runs the query for a read-only command (\list, \history, \outbox or \status), and returns the lines to print.
func (m *shell) lookUp(ctx context.Context, a Action) input {
	var acts []Action
	add := func(text string, object any) { acts = append(acts, say{text: text, object: object}) }
	var told *past
	var err error
	switch a := a.(type) {
	case showNames:
		err = m.Names(ctx, replica.List{Prefix: a.prefix}, 0, func(name string) error {
			add(safe.Text(name), render.AccountJSON{V: 1, T: "account", Name: name})
			return nil
		})
		if err == nil && len(acts) == 0 && m.dialogue.terminal {
			acts = append(acts, note{render.NoNames(a.prefix)})
		}
	case showPast:
		var list []event.Event
		var begins string
		if list, begins, err = m.History(
			ctx, replica.History{With: a.with, Latest: true}, a.limit,
		); begins != "" {
			acts = append(acts, note{begins})
		}
		if err == nil && (len(list) > 0 || begins == "") {
			told = &past{a.with, list}
		}
	case showOutbox:
		for _, line := range m.Link.Pending() {
			add(render.OutboxLine(line), render.PendingObject(line, "pending"))
		}
		var unsent []profile.UnsentMessage
		unsent, err = m.Profile.Unsent(m.Profile.Device.UID)
		for _, u := range unsent {
			line := cluster.UnsentLine(u, "unsent")
			add(line.Text, line.Object)
		}
		if err == nil && len(acts) == 0 && m.dialogue.terminal {
			acts = append(acts, note{"The outbox is empty."})
		}
	case showStatus:
		for _, s := range m.Link.Status(ctx) {
			add(render.StatusLine(&s), render.StatusObject(&s))
		}
	}
	return workDone{acts, told, err}
}

// who looks up the named recipient and, if recall is set, the latest messages. It uses a short timeout, because the
// user is waiting and the message itself can wait in the outbox.
func (m *shell) who(ctx context.Context, name string, recall bool) met {
	ctx, cancel := context.WithTimeout(ctx, m.Settings.Scaled(slowAfter))
	defer cancel()
	q := replica.History{With: name, Latest: true, WithoutReplies: true, Limit: 5}
	reply, err := m.Ask(ctx, q)
	out := met{name: name, err: m.ExplainClosed(ctx, name, err)}
	switch {
	case err != nil:
		if p := problem.From(err); p.Code == "E_NO_SUCH_USER" && !chat.IsGroup(name) {
			var others []string
			_ = m.Names(ctx, replica.List{Prefix: name[:1]}, cluster.NamesPageSize, func(other string) error {
				others = append(others, other)
				return nil
			})
			out.like = problem.Similar(name, others)
		}
		return out
	case reply.Thread == nil:
		return out
	case recall:
		out.past = m.PageEvents(reply)
		m.AddQuotes(ctx, out.past)
	}
	if m.StdoutIsTerminal() {
		out.notes = m.UnclaimedNotes(ctx, name)
	}
	if chat.IsGroup(name) { // a group DM has no ID or name until its first message
		out.uid = chat.UID(reply.Thread.Conversation)
		out.name = cmp.Or(reply.Thread.Room, name)
		return out
	}
	p := m.Partner(reply.Thread)
	out.uid = p.UID
	out.name = p.Name
	out.namesake = p.Namesake
	return out
}
