package linemode

import (
	"maps"
	"slices"
	"time"

	"parley/cmd/parley/internal/app"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/render"
	"parley/internal/onpanic"
	"parley/realnet/client"
)

// outage decides what people at a terminal are told of the connection. A client that knows one server, and
// is sent on by it, is without any for a moment: that is told only if it lasts.
type outage struct {
	told bool     // a server was lost
	held []string // told if there is no server soon
}

// outageLasts is how long that moment may be.
const outageLasts = 500 * time.Millisecond

// heard gives what to say now. wait: ask lasts in a moment.
func (o *outage) heard(n client.Note, text string) (say []string, wait bool) {
	switch {
	case n.Kind == client.ServerBack && !o.told:
		o.held = nil
		return nil, false
	case n.Kind == client.ServerBack:
		*o = outage{}
	case !o.told && len(n.Trying) == 0:
		o.held = append(o.held, text)
		return nil, len(o.held) == 1
	default:
		o.told = true
	}
	return []string{text}, false
}

// lasts gives what was held back, if there is no server yet.
func (o *outage) lasts() []string {
	say := o.held
	o.told = o.told || len(say) > 0
	o.held = nil
	return say
}

// learnNames asks what the servers are called: people know n1, not 127.0.0.1:2056.
func (m *shell) learnNames() {
	m.news = m.Link.Events()
	m.askNames(m.Link)
}

func (m *shell) askNames(link app.Link) {
	go func() {
		defer onpanic.CleanUp()
		names := map[string]string{}
		for _, s := range link.Status(m.ctx) {
			if s.Err == nil {
				names[s.Address] = format.Node(s.Node)
			}
		}
		m.tasks.post(func() { maps.Copy(m.nodes, names) })
	}()
}

func (m *shell) called(server string) string {
	if name := m.nodes[server]; name != "" {
		return name
	}
	return server
}

// heard is news of the connection.
func (m *shell) heard(n client.Note) {
	if m.TellScheduled(n) || m.TellOutdated(n) {
		return
	}
	if n.Kind == client.WentBack {
		m.WentBack()
	}
	if n.Kind == client.Restored || n.Kind == client.WentBack {
		m.restored()
	}
	n.Server = m.called(n.Server)
	n.Trying = slices.Clone(n.Trying)
	for i, server := range n.Trying {
		n.Trying[i] = m.called(server)
	}
	object := render.ConnectionObject(n)
	if n.Kept > 0 && m.Link != nil { // the client also counts marks of what was read
		n.Kept = min(n.Kept, len(m.Unanswered()))
	}
	if m.screen != nil { // it counts them as they change
		n.Kept = 0
	}
	text := render.ConnectionLine(n)
	if hint := m.noteKeys(n); hint != "" && m.dialogue.terminal {
		text += "; " + hint
	}
	switch {
	case n.Kind == client.FeedRefused:
		m.FeedRefused(n)
	case m.screen != nil:
		m.screen.heard(n, text)
	case !m.dialogue.terminal && !m.Settings.JSON && text != "":
		m.App.Note("%s", text) // a dialogue in a pipe has no lines of its own to stand on
	case m.Settings.JSON && object != nil:
		_ = render.PrintJSON(m.Stdout, object)
	case !m.Settings.JSON && text != "" && m.dialogue.me != "":
		say, wait := m.outage.heard(n, text)
		m.tell(say...)
		if wait {
			time.AfterFunc(outageLasts, func() { m.tasks.post(func() { m.tell(m.outage.lasts()...) }) })
		}
	}
}
