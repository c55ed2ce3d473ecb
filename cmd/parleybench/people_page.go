package main

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/go-json-experiment/json"

	"parley/core/chat"
	"parley/internal/pagerules"
)

// A page sends on its socket what realnet/web/page does, at its intervals. It draws nothing, does not read the
// directory when it is opened, and makes no HTTP requests for a newer version of itself.
const (
	ackAfter      = 7 * time.Second // or up to twice that: connection.js
	ackEvents     = 32
	markAfter     = 400 * time.Millisecond
	refreshEvery  = 25 * time.Second // people.js: who of those in sight is online
	roleEvery     = 30 * time.Second // main.js
	recountWithin = 10 * time.Second // waiting.js: after a return
	exactUnread   = 50               // unread.js
	peopleShown   = 20
)

// page is one person's open page. people_connection.go keeps its socket.
type page struct {
	*person
	cookie *http.Cookie
	shown  int // the place among its teams of the room that it shows

	mu sync.Mutex
	connection
	returning bool // it has had a feed since it was opened
	seen      map[chat.ConversationID]uint64
	lastCall  uint64
	commands  []string // the first is open, as in outbox.js
	dseq      uint64   // of the first
	marking   bool
	n, acked  uint64 // the last event, and the last one that was acknowledged
}

func newPage(d *workday, i int) *page {
	// the signup has 1
	p := &page{shown: i / visibleEvery % len(roomSizes), seen: map[chat.ConversationID]uint64{}, dseq: 2}
	p.person = newPerson(d, i, p)
	return p
}

// signing keeps its connections, because signing up is not measured.
var signing = &http.Client{Transport: &http.Transport{TLSClientConfig: anyKey, MaxConnsPerHost: 64,
	MaxIdleConnsPerHost: 64, IdleConnTimeout: time.Second}}

func (p *page) signUp(ctx context.Context) error {
	answer, body, err := p.post(ctx, p.day.origins[p.home], fmt.Sprintf(`{"signup":{"name":%q}}`, p.name))
	if err != nil {
		return err
	}
	var reply struct {
		Result struct {
			UID chat.UID `json:"uid"`
		} `json:"result"`
	}
	if json.Unmarshal(body, &reply) != nil || reply.Result.UID == 0 || len(answer.Cookies()) == 0 {
		return fmt.Errorf("sign up %s: %s: %s", p.name, answer.Status, body)
	}
	p.uid = reply.Result.UID
	p.cookie = answer.Cookies()[0]
	return nil
}

func (p *page) header(origin string) http.Header {
	header := http.Header{"Origin": {origin}}
	if p.cookie != nil {
		header.Set("Cookie", p.cookie.Name+"="+p.cookie.Value)
	}
	return header
}

func (p *page) post(ctx context.Context, origin, body string) (*http.Response, []byte, error) {
	request, err := http.NewRequestWithContext(ctx, "POST", origin+"/api/session", strings.NewReader(body))
	if err != nil {
		return nil, nil, err
	}
	request.Header = p.header(origin)
	answer, err := signing.Do(request)
	if err != nil {
		return nil, nil, err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	return answer, text, err
}

func (p *page) dial(ctx context.Context, origin string) (*pageSocket, error) {
	// a cookie begins with the device's id
	return dialSocket(ctx, fmt.Sprintf("%s/api/socket?device=%.32s", origin, p.cookie.Value), p.header(origin))
}

// repeatCalls sends what a visible page sends by itself, until ctx ends.
func (p *page) repeatCalls(ctx context.Context) {
	repeat := func(every time.Duration, do func()) {
		var again func()
		again = func() {
			if ctx.Err() == nil {
				p.locked(do)
				time.AfterFunc(every, again)
			}
		}
		time.AfterFunc(rand.N(every), again)
	}
	repeat(roleEvery, func() { p.call(`"whoami":{}`) })
	repeat(refreshEvery, func() {
		var names []string
		for _, other := range p.teams[p.shown].members[:min(len(p.teams[p.shown].members), peopleShown)] {
			names = append(names, other.name)
		}
		p.call(`"listPeople":{"only":%q}`, strings.Join(names, ","))
	})
}

// identify is the first call on a socket. Its answer lets the page ask for its feed.
func (p *page) identify() {
	p.callThen(`"whoami":{}`, func(r reply) {
		if r.code() != "" {
			p.step(pagerules.Frame{Ended: true})
			return
		}
		p.send(`{"attaches":[{"sub":1,"fromCursor":true,"index":%d,"rooms":true,"reads":true,"live":true,"level":%d}]}`,
			r.number(`"index":`), chat.NewestLevel)
	})
}

func (p *page) attached(after uint64) {
	p.n = after
	p.acked = after
	if p.visible {
		p.send(`{"screen":{"conversations":[%d]}}`, p.teams[p.shown].id)
	} else {
		p.send(`{"screen":{"conversations":[]}}`)
	}
	if p.returning { // opening a page is not measured
		p.catchUp()
	}
	p.returning = true
	p.sendCommand()
}

// catchUp asks what the listeners of the page's events online, listed and reconnected ask.
func (p *page) catchUp() {
	p.call(`"listChoices":{}`)
	p.call(`"showNotify":{}`)
	p.callThen(`"listConversations":{"groups":true}`, func(reply) {
		p.call(`"listErased":{}`)
		p.call(`"listMessages":{"kind":"LIST_KIND_FOLLOWED_THREADS","limit":100}`)
		yield := p.rules.Yield() // afterRush in connection.js
		time.AfterFunc(yield/2+rand.N(yield+1), func() { p.scroll(p.teams[p.shown], 0) })
		time.AfterFunc(yield/2+rand.N(yield+1)+rand.N(recountWithin), func() { p.locked(func() { p.fetchUnread(0) }) })
	})
}

// fetchUnread asks for the unread messages of one room after the other. People read only the room that is in sight.
func (p *page) fetchUnread(kind int) {
	if kind == len(p.teams) {
		return
	}
	id := p.teams[kind].id
	limit := exactUnread
	if p.seen[id] == 0 || (p.visible && kind == p.shown) {
		p.fetchUnread(kind + 1)
		return
	}
	if p.seen[id] > pastMessages+exactUnread {
		limit = 1
	}
	query := fmt.Sprintf(`"history":{"conversation":%d,"after":%d,"limit":%d,"withoutReplies":true}`,
		id, pastMessages, limit)
	p.callThen(query, func(reply) { p.fetchUnread(kind + 1) })
}

func (p *page) takePushes(pushes jsonText) {
	settled := p.n == p.acked
	for event := range pushes.each(`"event":{`) {
		p.n = event.number(`"n":`)
		// a new socket begins at the last acknowledgement that was decided
		if m, ok := skimMessage(event); ok && m.seq > p.seen[m.conversation] {
			p.show(m)
		}
	}
	if p.n-p.acked >= ackEvents {
		p.acknowledge()
	} else if settled && p.n > p.acked {
		time.AfterFunc(ackAfter+rand.N(ackAfter), func() { p.locked(p.acknowledge) })
	}
}

func (p *page) acknowledge() {
	if p.isOnline() && p.n > p.acked {
		p.acked = p.n
		p.send(`{"acks":[{"sub":1,"n":%d,"marks":[]}]}`, p.n)
	}
}

func (p *page) show(m message) {
	p.seen[m.conversation] = m.seq
	p.day.delivered(p.person, m.body)
	mayMarkRead := p.visible && !p.day.o.messagesOnly && !p.marking
	if !mayMarkRead || m.conversation != p.teams[p.shown].id || m.author == p.uid {
		return
	}
	p.marking = true
	time.AfterFunc(markAfter, func() {
		p.locked(func() {
			p.marking = false
			p.command(`"markRead":{"in":{"id":%d},"seq":%d}`, m.conversation, p.seen[m.conversation])
		})
	})
}

// These four are habits.

func (p *page) write(in *team, body string) {
	p.locked(func() {
		p.command(`"send":{"to":%q,"toUid":%d,"body":%q}`,
			in.name, in.id, base64.StdEncoding.EncodeToString([]byte(body)))
	})
}

func (p *page) react(in *team, _ time.Duration) {
	p.locked(func() {
		p.command(`"react":{"in":{"id":%d},"seq":%d,"emoji":"👍"}`, in.id, max(p.seen[in.id], pastMessages))
	})
}

func (p *page) typeIn(in *team, _ time.Duration) {
	p.locked(func() { p.call(`"typing":{"in":{"id":%d}}`, in.id) })
}

func (p *page) scroll(in *team, _ time.Duration) { p.locked(func() { p.call("%s", historyOf(in)) }) }

func historyOf(t *team) string {
	return fmt.Sprintf(`"history":{"conversation":%d,"latest":true,"limit":%d,"withoutReplies":true}`,
		t.id, pastMessages)
}

func (p *page) locked(do func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	do()
}

// The rest needs the lock.

func (p *page) command(format string, args ...any) {
	if p.commands = append(p.commands, fmt.Sprintf(format, args...)); len(p.commands) == 1 {
		p.sendCommand()
	}
}

func (p *page) sendCommand() {
	if len(p.commands) == 0 || p.commanding || !p.isOnline() {
		return
	}
	p.commanding = true
	p.callThen(fmt.Sprintf(`"dseq":%d,"through":%d,%s`, p.dseq, p.dseq-1, p.commands[0]), func(r reply) {
		p.commanding = false
		if class := r.class(); class != "CLASS_APPLIED" && class != "CLASS_REJECTED" {
			time.AfterFunc(100*time.Millisecond, func() { p.locked(p.sendCommand) })
			return
		}
		p.commands = p.commands[1:]
		p.dseq++
		p.sendCommand()
	})
}

func (p *page) call(format string, args ...any) { p.callThen(fmt.Sprintf(format, args...), nil) }

func (p *page) send(format string, args ...any) {
	if p.ws != nil {
		p.ws.write(textFrame, fmt.Appendf(nil, format, args...))
	}
}
