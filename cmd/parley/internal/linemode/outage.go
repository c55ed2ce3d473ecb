package linemode

import (
	"maps"
	"slices"
	"strings"
	"time"

	"parley/core/replica"
	"parley/internal/sys/onpanic"
	"parley/internal/terminal/app"
	"parley/internal/terminal/format"
	"parley/internal/terminal/render"
	"parley/realnet/client"
)

// outage debounces connection notices at a terminal. A client that knows only one server is briefly disconnected when
// that server redirects it, so a disconnection is reported only if it persists.
type outage struct {
	told       bool     // the loss of a server was reported
	held       []string // notices to print unless a server connects soon
	isChecking bool     // confirmReconnection is waiting for a response
}

// outageGracePeriod is how long a disconnection can last before it is reported.
const outageGracePeriod = 500 * time.Millisecond

// heard returns the notices to print now. If wait is true, the caller must call flush after outageGracePeriod.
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

// flush returns the delayed notices, if there is still no server.
func (o *outage) flush() []string {
	say := o.held
	o.told = o.told || len(say) > 0
	o.held = nil
	return say
}

// confirmReconnection sends a query if the feed resumes after a reported outage. The client reports that a server is
// back only when a request succeeds, and an idle user sends none.
func (m *shell) confirmReconnection() {
	if !m.outage.told || m.outage.isChecking {
		return
	}
	m.outage.isChecking = true
	link := m.Link
	go func() {
		defer onpanic.CleanUp()
		_, _ = link.Ask(m.ctx, replica.Whoami{}, false) // heard reports the outcome
		m.tasks.post(func() { m.outage.isChecking = false })
	}()
}

// learnNames subscribes to connection events and fetches the servers' names, so that notices say n1 instead of
// 127.0.0.1:2056.
func (m *shell) learnNames() {
	m.news = m.Link.Events()
	m.reconnections.SetConnected(false)
	m.askNames(m.Link)
}

// noteConnected records that the feed is attached. It first handles the connection events from before that moment.
func (m *shell) noteConnected() {
	for len(m.news) > 0 {
		m.heard(<-m.news)
	}
	m.reconnections.SetConnected(true)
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

func (m *shell) serverName(server string) string {
	if name := m.nodes[server]; name != "" {
		return name
	}
	return server
}

// heard handles a connection event from the client, such as a lost server or a restore, and tells the user about it.
func (m *shell) heard(n client.Note) {
	if m.reconnections.IsFirstAttempt(n) || m.ReportScheduled(n) || m.WarnOutdated(n) {
		return
	}
	if n.Kind == client.WentBack {
		m.HandleRollback()
	}
	if n.Kind == client.Restored || n.Kind == client.WentBack {
		m.restored()
	}
	n.Server = m.serverName(n.Server)
	n.Trying = slices.Clone(n.Trying)
	for i, server := range n.Trying {
		n.Trying[i] = m.serverName(server)
	}
	object := render.ConnectionObject(n)
	// The client's count of pending commands includes read marker updates, which the user doesn't need to know about.
	if n.Kept > 0 && m.Link != nil {
		n.Kept = min(n.Kept, len(m.Unanswered()))
	}
	if m.screen != nil { // the terminal UI keeps its own live count
		n.Kept = 0
	}
	text := render.ConnectionLine(n)
	if hint := m.noteKeys(n); hint != "" && m.dialogue.terminal {
		text = strings.TrimSuffix(text, ".") + "; " + hint
	}
	switch {
	case n.Kind == client.FeedRefused:
		m.FeedRefused(n)
	case m.screen != nil:
		m.screen.heard(n, text)
	case !m.dialogue.terminal && !m.Settings.JSON && text != "":
		m.App.Note("%s", text) // keep notices out of piped output
	case m.Settings.JSON && object != nil:
		_ = render.PrintJSON(m.Stdout, object)
	case !m.Settings.JSON && text != "" && m.dialogue.me != "":
		say, wait := m.outage.heard(n, text)
		m.tell(say...)
		if wait {
			time.AfterFunc(outageGracePeriod, func() { m.tasks.post(func() { m.tell(m.outage.flush()...) }) })
		}
	}
}
