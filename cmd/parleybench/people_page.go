package main

import (
	"context"
	"encoding/base64"
	"encoding/json/v2"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"time"

	"parley/core/chat"
	"parley/internal/sys/bounded"
	"parley/internal/testing/webfailover"
)

// A page simulates one browser tab. It sends the same WebSocket frames as realnet/web/page, at the intervals below. It
// renders nothing, doesn't load the user directory on opening, and doesn't poll for a newer version of the app.
const (
	ackAfter                = 7 * time.Second // plus up to as much jitter; see connection.js
	ackEvents               = 32
	markReadDelay           = 400 * time.Millisecond
	presenceRefreshInterval = 25 * time.Second // people.js: which of the displayed users are online
	whoamiInterval          = 30 * time.Second // main.js
	unreadRecountWindow     = 10 * time.Second // waiting.js: after reconnecting
	maxExactUnread          = 50               // unread.js
	peopleShown             = 20
)

// browserTab is one user's browser tab. people_connection.go manages its socket.
type browserTab struct {
	*person
	cookie    *http.Cookie
	shownRoom int // index in rooms of the room on screen

	mu sync.Mutex
	connection
	hadFeed               bool // has had a feed since it was opened
	lastSeqByConversation map[chat.ConversationID]uint64
	lastCall              uint64
	commands              []string // queue; only the first is in flight, as in outbox.js
	dseq                  uint64   // device sequence number of the first command
	markReadPending       bool
	lastEvent, acked      uint64 // the last event received, and the last acknowledged
}

func newPage(d *workday, i int) *browserTab {
	// The sign-up uses device sequence number 1.
	p := &browserTab{shownRoom: i / visibleEvery % len(roomSizes),
		lastSeqByConversation: map[chat.ConversationID]uint64{}, dseq: 2}
	p.person = newPerson(d, i, p)
	return p
}

// signupClient reuses connections, because signing up isn't measured.
var signupClient = &http.Client{Transport: &http.Transport{TLSClientConfig: anyKey, MaxConnsPerHost: 64,
	MaxIdleConnsPerHost: 64, IdleConnTimeout: time.Second}}

func (p *browserTab) signUp(ctx context.Context) error {
	answer, body, err := p.post(ctx, p.day.origins[p.homeServer], fmt.Sprintf(`{"signup":{"name":%q}}`, p.name))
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

func (p *browserTab) header(origin string) http.Header {
	header := http.Header{"Origin": {origin}}
	if p.cookie != nil {
		header.Set("Cookie", p.cookie.Name+"="+p.cookie.Value)
	}
	return header
}

func (p *browserTab) post(ctx context.Context, origin, body string) (*http.Response, []byte, error) {
	request, err := http.NewRequestWithContext(ctx, "POST", origin+"/api/session", strings.NewReader(body))
	if err != nil {
		return nil, nil, err
	}
	request.Header = p.header(origin)
	answer, err := signupClient.Do(request)
	if err != nil {
		return nil, nil, err
	}
	defer answer.Body.Close()
	text, err := bounded.ReadAll(answer.Body, bounded.Journal)
	return answer, text, err
}

func (p *browserTab) dial(ctx context.Context, origin string) (*pageSocket, error) {
	// The cookie's value starts with the device ID.
	return dialSocket(ctx, fmt.Sprintf("%s/api/socket?device=%.32s", origin, p.cookie.Value), p.header(origin))
}

// startPeriodicCalls schedules the calls that a visible tab makes periodically, until ctx is done.
func (p *browserTab) startPeriodicCalls(ctx context.Context) {
	repeat := func(every time.Duration, do func()) {
		var again func()
		again = func() {
			if ctx.Err() == nil {
				p.withLock(do)
				time.AfterFunc(every, again)
			}
		}
		time.AfterFunc(rand.N(every), again)
	}
	repeat(whoamiInterval, func() { p.call(`"whoami":{}`) })
	repeat(presenceRefreshInterval, func() {
		var names []string
		for _, other := range p.rooms[p.shownRoom].members[:min(len(p.rooms[p.shownRoom].members), peopleShown)] {
			names = append(names, other.name)
		}
		p.call(`"listPeople":{"only":%q}`, strings.Join(names, ","))
	})
}

// identify makes the first call on a socket. After a successful response, it requests the feed.
func (p *browserTab) identify() {
	p.callThen(`"whoami":{}`, func(r reply) {
		if r.code() != "" {
			p.step(webfailover.Frame{Ended: true})
			return
		}
		p.send(`{"attaches":[{"sub":1,"fromCursor":true,"index":%d,"rooms":true,"reads":true,"live":true,"level":%d}]}`,
			r.number(`"index":`), chat.NewestLevel)
	})
}

func (p *browserTab) onFeedAttached(after uint64) {
	p.lastEvent = after
	p.acked = after
	if p.visible {
		p.send(`{"screen":{"conversations":[%d]}}`, p.rooms[p.shownRoom].id)
	} else {
		p.send(`{"screen":{"conversations":[]}}`)
	}
	if p.hadFeed { // skip the first attach, because opening a tab isn't measured
		p.catchUp()
	}
	p.hadFeed = true
	p.sendCommand()
}

// catchUp makes the calls that the web app makes on its "online", "listed" and "reconnected" events.
func (p *browserTab) catchUp() {
	p.call(`"listChoices":{}`)
	p.call(`"showNotify":{}`)
	p.callThen(`"listConversations":{"groups":true}`, func(reply) {
		p.call(`"listErased":{}`)
		p.call(`"listMessages":{"kind":"LIST_KIND_FOLLOWED_THREADS","limit":100}`)
		yield := p.failover.HiddenDelay() // see afterRush in connection.js
		time.AfterFunc(yield/2+rand.N(yield+1), func() { p.scroll(p.rooms[p.shownRoom], 0) })
		time.AfterFunc(yield/2+rand.N(yield+1)+rand.N(unreadRecountWindow), func() { p.withLock(func() { p.fetchUnread(0) }) })
	})
}

// fetchUnread fetches the unread messages of each room in turn, starting at index kind. Users read only the room on
// screen.
func (p *browserTab) fetchUnread(kind int) {
	if kind == len(p.rooms) {
		return
	}
	id := p.rooms[kind].id
	limit := maxExactUnread
	if p.lastSeqByConversation[id] == 0 || (p.visible && kind == p.shownRoom) {
		p.fetchUnread(kind + 1)
		return
	}
	if p.lastSeqByConversation[id] > initialHistory+maxExactUnread {
		limit = 1
	}
	query := fmt.Sprintf(`"history":{"conversation":%d,"after":%d,"limit":%d,"withoutReplies":true}`,
		id, initialHistory, limit)
	p.callThen(query, func(reply) { p.fetchUnread(kind + 1) })
}

func (p *browserTab) handlePushes(pushes jsonText) {
	settled := p.lastEvent == p.acked
	for event := range pushes.each(`"event":{`) {
		p.lastEvent = event.number(`"n":`)
		// Skip duplicates, because a new socket resumes from the last committed acknowledgement.
		if m, ok := skimMessage(event); ok && m.seq > p.lastSeqByConversation[m.conversation] {
			p.showMessage(m)
		}
	}
	if p.lastEvent-p.acked >= ackEvents {
		p.acknowledge()
	} else if settled && p.lastEvent > p.acked {
		time.AfterFunc(ackAfter+rand.N(ackAfter), func() { p.withLock(p.acknowledge) })
	}
}

func (p *browserTab) acknowledge() {
	if p.isOnline() && p.lastEvent > p.acked {
		p.acked = p.lastEvent
		p.send(`{"acks":[{"sub":1,"n":%d,"marks":[]}]}`, p.lastEvent)
	}
}

func (p *browserTab) showMessage(m message) {
	p.lastSeqByConversation[m.conversation] = m.seq
	p.day.delivered(p.person, m.body)
	mayMarkRead := p.visible && !p.day.o.messagesOnly && !p.markReadPending
	if !mayMarkRead || m.conversation != p.rooms[p.shownRoom].id || m.author == p.uid {
		return
	}
	p.markReadPending = true
	time.AfterFunc(markReadDelay, func() {
		p.withLock(func() {
			p.markReadPending = false
			p.queueCommand(`"markRead":{"in":{"id":%d},"seq":%d}`, m.conversation, p.lastSeqByConversation[m.conversation])
		})
	})
}

// The next four methods are the user's actions.

func (p *browserTab) write(in *benchRoom, body string) {
	p.withLock(func() {
		p.queueCommand(`"send":{"to":%q,"toUid":%d,"body":%q}`,
			in.name, in.id, base64.StdEncoding.EncodeToString([]byte(body)))
	})
}

func (p *browserTab) react(in *benchRoom, _ time.Duration) {
	p.withLock(func() {
		p.queueCommand(`"react":{"in":{"id":%d},"seq":%d,"emoji":"👍"}`, in.id,
			max(p.lastSeqByConversation[in.id], initialHistory))
	})
}

func (p *browserTab) sendTyping(in *benchRoom, _ time.Duration) {
	p.withLock(func() { p.call(`"typing":{"in":{"id":%d}}`, in.id) })
}

func (p *browserTab) scroll(in *benchRoom, _ time.Duration) {
	p.withLock(func() { p.call("%s", historyQuery(in)) })
}

func historyQuery(t *benchRoom) string {
	return fmt.Sprintf(`"history":{"conversation":%d,"latest":true,"limit":%d,"withoutReplies":true}`,
		t.id, initialHistory)
}

func (p *browserTab) withLock(do func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	do()
}

// The remaining methods require p.mu to be held.

func (p *browserTab) queueCommand(format string, args ...any) {
	if p.commands = append(p.commands, fmt.Sprintf(format, args...)); len(p.commands) == 1 {
		p.sendCommand()
	}
}

func (p *browserTab) sendCommand() {
	if len(p.commands) == 0 || p.commandInFlight || !p.isOnline() {
		return
	}
	p.commandInFlight = true
	p.callThen(fmt.Sprintf(`"dseq":%d,"through":%d,%s`, p.dseq, p.dseq-1, p.commands[0]), func(r reply) {
		p.commandInFlight = false
		if class := r.class(); class != "CLASS_APPLIED" && class != "CLASS_REJECTED" {
			time.AfterFunc(100*time.Millisecond, func() { p.withLock(p.sendCommand) })
			return
		}
		p.commands = p.commands[1:]
		p.dseq++
		p.sendCommand()
	})
}

func (p *browserTab) call(format string, args ...any) { p.callThen(fmt.Sprintf(format, args...), nil) }

func (p *browserTab) send(format string, args ...any) {
	if p.ws != nil {
		p.ws.write(textFrame, fmt.Appendf(nil, format, args...))
	}
}
