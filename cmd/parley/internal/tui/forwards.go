package tui

// A forward is a link to a message in this cluster, on a line of its own. The UI fetches the linked message (the
// original) with the reader's own permissions and draws it in place of the link. For an inline link, the original
// appears below the text. The web app's chat/own_links.js and chat/linked.js follow the same rules.

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/render"
	"parley/internal/text/markup"
)

const (
	maxOriginals = 3 // linked messages shown below one message
	// forwardDepth is how many levels of linked messages are shown, so a forward of a forward is included.
	forwardDepth   = 2
	originalsBatch = 16
	// originalsPoll is how often linked messages are refetched from rooms that the user hasn't joined, which send no
	// events.
	originalsPoll = 15 * time.Second
	originalBar   = "┃ "
)

// linkedMessageCache caches the messages that are shown in place of links (the originals of forwards). Drawing adds the
// ones it needs, and loadOriginals fetches them.
type linkedMessageCache struct {
	site      *clusterAddress // nil until fetched
	siteStale bool
	originals map[event.MessageID]*linkedMessage
	fetching  bool // one request runs at a time
	polledAt  time.Time
}

// linkedMessage is a cached copy of a message that a link refers to.
type linkedMessage struct {
	event.Event      // zero if inaccessible or not yet fetched
	fetched     bool // a server has responded
	// needsFetch is set if the message must be fetched again. While it is set, a response in flight is ignored.
	needsFetch bool
	drawn      bool // drawn since the last redrawOriginals
}

// clusterAddress holds what is needed to recognise links to messages in this cluster.
type clusterAddress struct {
	// id is the cluster ID that links to messages carry a prefix of. See client.Client.OriginID.
	id         string
	webAppURLs []string // as reported by the servers
}

func (b clusterBackend) site() (s clusterAddress, err error) {
	s.id, err = b.Session.Link.OriginID(b.ctx)
	if err != nil {
		return s, err
	}
	for _, server := range b.Session.Link.Status(b.ctx) {
		s.webAppURLs = append(s.webAppURLs, server.Page, server.Policy.SignInPage)
	}
	return s, nil
}

func (b clusterBackend) originals(ids []event.MessageID) ([]event.Event, error) {
	list := make([]event.Event, len(ids))
	err := cluster.RunConcurrently(len(ids), func(i int) (err error) {
		list[i], err = b.Session.Message(b.ctx, ids[i])
		return err
	})
	b.Session.AddQuotes(b.ctx, list) // also adds the authors' display names
	return list, err
}

// messageLink matches a link to a message. Its groups are the origin, a prefix of the cluster ID, the conversation ID
// and the sequence number.
var messageLink = regexp.MustCompile(
	`^((?i:https?)://[^/?#]+)/?(?:\?account=\d+|\?cluster=(\w+))?#/c/([1-9]\d{0,14})(?:/t(?:/\d+)?)?/([1-9]\d{0,14})$`)

var loopbackName = regexp.MustCompile(`/(localhost|\[::1\])(:|$)`)

func originOf(address string) string {
	return loopbackName.ReplaceAllString(strings.TrimSuffix(strings.ToLower(address), "/"), "/127.0.0.1$2")
}

// messageAt returns the message that a URL refers to, if it belongs to this cluster.
func (s *clusterAddress) messageAt(url string) (id event.MessageID, ok bool) {
	const markDigits = 8
	parts := messageLink.FindStringSubmatch(url)
	if parts == nil {
		return id, false
	}
	conversation, _ := strconv.ParseUint(parts[3], 10, 64)
	seq, _ := strconv.ParseUint(parts[4], 10, 64)
	id = event.MessageID{Conversation: chat.ConversationID(conversation), Seq: seq}
	if mark := parts[2]; mark != "" {
		return id, len(mark) == markDigits && strings.HasPrefix(s.id, mark)
	}
	return id, slices.ContainsFunc(s.webAppURLs, func(page string) bool { return originOf(page) == originOf(parts[1]) })
}

// messageReference is a link to a message, found in the text of another message.
type messageReference struct {
	to      event.MessageID
	forward string // the link's text, if it is alone on its line
}

func mayLinkToMessage(e *event.Event) bool { return !e.Notice && strings.Contains(e.Body, "#/c/") }

// referencesIn returns the distinct messages that a text links to.
func (s *clusterAddress) referencesIn(text string) (list []messageReference) {
	for _, line := range markup.Parse(text) {
		spans := slices.DeleteFunc(line.Spans, func(span markup.Span) bool {
			return strings.TrimSpace(span.Text) == ""
		})
		for _, span := range spans {
			id, ok := s.messageAt(span.Target)
			if !ok {
				continue
			}
			if !slices.ContainsFunc(list, func(r messageReference) bool { return r.to == id }) {
				list = append(list, messageReference{to: id})
			}
			if line.Kind == markup.Text && span.Kind == markup.Link && len(spans) == 1 {
				list[slices.IndexFunc(list, func(r messageReference) bool { return r.to == id })].forward = span.Text
			}
		}
	}
	return list[:min(len(list), maxOriginals)]
}

// references returns the messages that an event's text links to. It returns nil until this cluster's ID and web
// addresses have been fetched.
func (f *linkedMessageCache) references(e *event.Event) []messageReference {
	if f.site == nil || !mayLinkToMessage(e) {
		return nil
	}
	return f.site.referencesIn(e.Body)
}

// bodyWithOriginals renders a message's body followed by the messages that it links to, recursively up to depth.
func (m *model) bodyWithOriginals(e *event.Event, width, depth int) string {
	if depth == 0 || !mayLinkToMessage(e) {
		return m.body(e)
	}
	f := &m.forwards
	if f.originals == nil { // initialise on the first link
		f.originals = map[event.MessageID]*linkedMessage{}
		f.siteStale = true
	}
	own := *e
	var below []string
	for _, r := range f.references(e) {
		if f.originals[r.to] == nil {
			f.originals[r.to] = &linkedMessage{needsFetch: true}
		}
		o := f.originals[r.to]
		o.drawn = true
		if r.forward == "" && o.Seq == 0 {
			continue
		}
		own.Body = withoutLine(own.Body, r.forward)
		inner := width - m.ruler.width(originalBar)
		for _, line := range m.ruler.wrap(m.drawOriginal(o, r.forward != "", inner, depth), inner) {
			below = append(below, accent(originalBar)+line)
		}
	}
	own.Edited = own.Edited && own.Body != "" // an empty edited body would look deleted
	if text := m.body(&own); text != "" {
		below = slices.Insert(below, 0, text)
	}
	return strings.Join(below, "\n")
}

func withoutLine(text, line string) string {
	isIt := func(other string) bool { return line != "" && strings.TrimSpace(other) == line }
	return strings.Join(slices.DeleteFunc(strings.Split(text, "\n"), isIt), "\n")
}

func (m *model) drawOriginal(o *linkedMessage, isForward bool, width, depth int) string {
	switch {
	case !o.fetched:
		return faint("Forwarded: loading…")
	case o.Seq == 0:
		return faint("Forwarded: this message is private or was erased.")
	}
	lead := ""
	if isForward {
		lead = faint("Forwarded: ")
	}
	at := m.timeOf(o.Date)
	origin := fmt.Sprintf(" %s · %s, %s", describeLocation(&o.Event), m.day(at), at.Format("15:04"))
	shown := o.Event
	vote := ""
	// A reaction to the linking message would not count, so a pointer to the poll replaces its line on how to vote.
	if poll, isPoll := chat.ParsePoll(o.Body); isPoll {
		shown.Body = withoutLine(o.Body, strings.TrimSpace(poll.Instructions))
		vote = "\n" + faint(fmt.Sprintf("Vote in the original poll: message %d %s.", o.Seq, describeLocation(&o.Event)))
	}
	return lead + withAttribute(boldOn, m.paint.Author(&o.Event)) + faint(origin) + "\n" +
		m.bodyWithOriginals(&shown, width, depth-1) + vote
}

func describeLocation(e *event.Event) string {
	where := "to " + oneLine(e.Peer())
	switch {
	case strings.HasPrefix(e.Peer(), "#"):
		where = "in " + oneLine(e.Peer())
	case !e.InRoom() && !e.Own():
		where = "to you"
	}
	if e.Root() != 0 {
		return where + ", in a thread"
	}
	return where
}

// redrawOriginals invalidates the rendering of all messages that link to other messages. Linked messages that are not
// drawn again are then evicted from the cache.
func (m *model) redrawOriginals() {
	for _, o := range m.forwards.originals {
		o.drawn = false
	}
	for _, p := range m.panes() {
		for _, msg := range p.messages {
			if mayLinkToMessage(&msg.Event) {
				msg.rows = nil
			}
		}
	}
}

// loadOriginals evicts the linked messages that are no longer drawn, and fetches stale ones. Call it after laying out
// the panes.
func (m *model) loadOriginals() {
	f := &m.forwards
	maps.DeleteFunc(f.originals, func(_ event.MessageID, o *linkedMessage) bool { return !o.drawn })
	if f.fetching {
		return
	}
	if f.siteStale {
		m.loadSite()
		return
	}
	var ids []event.MessageID
	var asked []*linkedMessage
	for id, o := range f.originals {
		if o.needsFetch && len(ids) < originalsBatch {
			o.needsFetch = false
			ids = append(ids, id)
			asked = append(asked, o)
		}
	}
	if len(ids) == 0 {
		return
	}
	f.fetching = true
	queryAsync(m, func() ([]event.Event, error) { return m.backend.originals(ids) }, func(list []event.Event, err error) {
		f.fetching = false
		for i, o := range asked {
			if err == nil && !o.needsFetch {
				o.Event = list[i]
				o.fetched = true
			}
		}
		m.redrawOriginals()
	})
}

func (m *model) loadSite() {
	f := &m.forwards
	f.siteStale = false
	f.fetching = true
	queryAsync(m, m.backend.site, func(s clusterAddress, err error) {
		f.fetching = false
		if err == nil {
			f.site = &s
			m.redrawOriginals()
		}
	})
}

// followOriginals updates the cache of linked messages from backend events, so that no forwarded text stays visible
// after an edit, an erasure or a loss of access.
func (m *model) followOriginals(msg tea.Msg) {
	f := &m.forwards
	if f.originals == nil {
		return
	}
	all := func(event.MessageID, *linkedMessage) bool { return true }
	switch msg := msg.(type) {
	case tick:
		if time.Time(msg).Sub(f.polledAt) >= originalsPoll {
			f.polledAt = time.Time(msg)
			f.siteStale = f.siteStale || f.site == nil
			m.invalidateOriginals(true, func(id event.MessageID, o *linkedMessage) bool {
				c := m.list.byID(id.Conversation)
				return !o.fetched || (o.Seq != 0 && (c == nil || !c.Member))
			})
		}
	case linemode.Attached:
		f.siteStale = true
		m.invalidateOriginals(true, all)
	case linemode.ClusterRestored:
		m.redrawOriginals()
		m.forwards = linkedMessageCache{}
	case linemode.FeedUpdate:
		for _, e := range msg.Events {
			m.applyToOriginals(e)
		}
		for _, push := range msg.Live {
			if push.Erased {
				m.invalidateOriginals(false, all)
			}
		}
	}
}

func (m *model) applyToOriginals(e event.Event) {
	isIn := func(id event.MessageID, _ *linkedMessage) bool { return id.Conversation == e.Conversation }
	switch {
	case e.Former:
	case e.Kind == event.KindEdit:
		m.invalidateOriginals(true, func(id event.MessageID, o *linkedMessage) bool {
			isIt := isIn(id, o) && id.Seq == e.Seq
			if isIt && o.Seq != 0 {
				o.Follow(&e)
			}
			return isIt
		})
	case e.Kind == event.KindMembership, e.Kind == event.KindSkipped:
		m.invalidateOriginals(false, isIn)
	case e.Notice: // the room may have been renamed or hidden its history
		m.invalidateOriginals(true, isIn)
	}
}

// invalidateOriginals marks the matching linked messages for refetching. If keep is set, their text stays visible until
// the response arrives.
func (m *model) invalidateOriginals(keep bool, isStale func(event.MessageID, *linkedMessage) bool) {
	changed := false
	for id, o := range m.forwards.originals {
		if !isStale(id, o) {
			continue
		}
		if !keep {
			*o = linkedMessage{}
		}
		o.needsFetch = true
		changed = true
	}
	if changed {
		m.redrawOriginals()
	}
}

// originalsOf returns the linked (forwarded) messages that are shown below a message, recursively up to depth.
func (m *model) originalsOf(e *event.Event, depth int) (list []event.Event) {
	for _, r := range m.forwards.references(e) {
		if o := m.forwards.originals[r.to]; depth > 0 && o != nil && o.Seq != 0 {
			list = append(list, o.Event)
			list = append(list, m.originalsOf(&o.Event, depth-1)...)
		}
	}
	return list
}

// originalItems returns list items for going to the messages that a message forwards, and for opening their attachments
// and links.
func (m *model) originalItems(e *event.Event) (items []item) {
	for _, o := range m.originalsOf(e, forwardDepth) {
		label := "message from " + oneLine(o.Author()) + " " + describeLocation(&o)
		items = append(items, item{left: label, choose: func() { m.openMessage(o, false) }})
		for _, f := range o.Files {
			items = append(items,
				item{left: "↓ " + render.FileName(f), right: render.FileSize(f), choose: func() { m.openFile(f) }})
		}
		for _, l := range linksOf(&o) {
			items = append(items, item{left: l.shown, choose: func() { m.openLink(l) }})
		}
	}
	return items
}

// filesToSave returns one list item for the message, and one for each message that it forwards, if they have
// attachments.
func (m *model) filesToSave(e *event.Event) (items []item) {
	if hasFiles(e) {
		own := *e
		items = append(items, item{left: "files in this message", choose: func() { m.saveFiles(own) }})
	}
	for _, o := range m.originalsOf(e, forwardDepth) {
		in := o.Peer()
		if !strings.HasPrefix(in, "#") {
			in = "@" + in
		}
		if hasFiles(&o) {
			label := "files from " + oneLine(o.Author()) + " " + describeLocation(&o)
			items = append(items, item{left: label, choose: func() {
				m.runCommand(fmt.Sprintf(`\download %s %d`, in, o.Seq))
			}})
		}
	}
	return items
}

func (m *model) showsFiles() bool {
	return m.selection() != nil && len(m.filesToSave(m.selection())) > 0
}
func (m *model) saveShownFiles() { m.runOrChoose("Save", m.filesToSave(m.selection())) }
