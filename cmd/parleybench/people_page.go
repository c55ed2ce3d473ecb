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
	"sync/atomic"
	"time"

	"github.com/go-json-experiment/json"

	"parley/cmd/parleybench/internal/day"
	"parley/core/chat"
)

// A page sends on its socket what realnet/web/page does, at its intervals. It draws nothing, does not read the directory when it is
// opened, and makes no HTTP requests for a newer version of itself.
const (
	probeVisible = 2 * time.Second  // failover.js
	probeHidden  = 30 * time.Second // the same
	ackAfter     = 7 * time.Second  // or up to twice that: connection.js
	hiddenReturn = 4 * time.Second
	ackEvents    = 32
	markAfter    = 400 * time.Millisecond
	refreshEvery = 25 * time.Second        // people.js: who of those in sight is online
	roleEvery    = 30 * time.Second        // main.js
	suspectAfter = 1600 * time.Millisecond // failover.js: so long a server may be silent while a command is open
	peopleShown  = 20
)

// page is one person's open page.
type page struct {
	day     *workday
	name    string
	uid     chat.UID
	cookie  *http.Cookie
	home    int // the place of its first server
	visible bool
	teams   [len(roomSizes)]*team
	open    int // the place among them of the room that it shows

	online      atomic.Bool
	onlineSince atomic.Int64 // on the clock
	suspected   atomic.Bool  // a real page would have looked for another server

	mu         sync.Mutex
	ws         *pageSocket // nil: it has none
	seen       map[chat.ConversationID]uint64
	lastCall   uint64
	commands   []string      // the first is open, as in outbox.js
	dseq       uint64        // of the first
	awaited    uint64        // the call that carries it
	quietSince time.Duration // of the socket, while awaited is open
	whoami     uint64        // the call whose answer lets the page attach its feed
	marking    bool
	n, acked   uint64 // the last event, and the last one that was acknowledged
}

func newPage(d *workday, i int) *page {
	return &page{
		day: d, name: fmt.Sprint("p", i), home: i % len(d.origins), visible: i%visibleEvery == 0, open: i / visibleEvery % len(roomSizes),
		seen: map[chat.ConversationID]uint64{}, dseq: 2, // the signup has 1
	}
}

// signing keeps its connections, because signing up is not measured.
var signing = &http.Client{Transport: &http.Transport{TLSClientConfig: anyKey, MaxConnsPerHost: 64, MaxIdleConnsPerHost: 64, IdleConnTimeout: time.Second}}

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
	p.uid, p.cookie = reply.Result.UID, answer.Cookies()[0]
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

// stayOnline connects again after any trouble, to another server.
func (p *page) stayOnline(ctx context.Context) {
	for at, failures, search := p.home, 0, true; ctx.Err() == nil; failures++ {
		told := p.connect(ctx, p.day.origins[at], search)
		worked := p.online.Swap(false)
		search = told || !worked
		if worked {
			failures = 0
		}
		at = (at + 1 + rand.IntN(len(p.day.origins)-1)) % len(p.day.origins)
		delay := time.Duration(float64(min(100*time.Millisecond<<min(failures, 5), 2*time.Second)) * (0.5 + rand.Float64()))
		if !search && !p.visible {
			delay = 50*time.Millisecond + rand.N(hiddenReturn)
		}
		wait(ctx, delay, nil)
	}
}

// connect returns when the socket has ended, and says whether the server has told why. With search it first asks who is signed in.
func (p *page) connect(ctx context.Context, origin string, search bool) (told bool) {
	if search {
		asked, err := get(ctx, origin+"/api/session", p.header(origin), http.StatusOK)
		if err != nil {
			return false
		}
		_ = asked.Close()
	}
	ws, err := p.dial(ctx, origin)
	if err != nil {
		return false
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = ws.Close() }) // cheaper than a context for each call
	p.locked(func() {
		p.ws = ws
		p.call(`"whoami":{}`)
		p.whoami = p.lastCall
	})
	defer p.locked(func() { p.ws = nil })
	p.repeatCalls(ctx)
	take := func(text []byte) {
		f := skimFrame(text)
		if told = f.ends; !told {
			p.locked(func() { p.take(f) })
		}
	}
	for !told && ws.read(take) == nil {
	}
	return told
}

func (p *page) dial(ctx context.Context, origin string) (*pageSocket, error) {
	return dialSocket(ctx, fmt.Sprintf("%s/api/socket?device=%.32s", origin, p.cookie.Value), p.header(origin)) // a cookie begins with the device's id
}

// repeatCalls sends what a page sends by itself, until ctx ends.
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
	probe := func() { p.send(`{"calls":[{"whoami":{},"id":0}]}`) }
	if !p.visible {
		repeat(probeHidden, probe)
		return
	}
	repeat(probeVisible, probe)
	repeat(roleEvery, func() { p.call(`"whoami":{}`) })
	repeat(refreshEvery, func() {
		var names []string
		for _, other := range p.teams[p.open].pages[:min(len(p.teams[p.open].pages), peopleShown)] {
			names = append(names, other.name)
		}
		p.call(`"listPeople":{"only":%q}`, strings.Join(names, ","))
	})
}

func (p *page) take(f frame) {
	if p.awaited != 0 && clock()-p.quietSince > suspectAfter {
		p.suspected.Store(true)
	}
	p.quietSince = clock()
	if code := f.refusal(); code != "" && p.day.steady.Load() != nil {
		p.day.refused.Store(code)
	}
	if f.classOf(p.whoami) != "" {
		p.whoami = 0
		p.send(`{"attaches":[{"sub":1,"fromCursor":true,"rooms":true,"reads":true,"live":true,"level":%d}]}`, chat.NewestLevel)
	}
	if len(f.attached) > 0 {
		p.onlineSince.Store(int64(clock()))
		p.online.Store(true)
		p.n = f.attached.number(`"after":`)
		p.acked = p.n
		if p.visible {
			p.send(`{"screen":{"conversations":[%d]}}`, p.teams[p.open].id)
		} else {
			p.send(`{"screen":{"conversations":[]}}`)
		}
		for _, query := range []string{`"listConversations":{"groups":true}`, `"listErased":{}`, `"showNotify":{}`, historyOf(p.teams[p.open])} {
			p.call("%s", query)
		}
		p.sendCommand()
	}
	settled := p.n == p.acked
	for event := range f.pushes.each(`"event":{`) {
		p.n = event.number(`"n":`)
		if m, ok := skimMessage(event); ok && m.seq > p.seen[m.conversation] { // a new socket begins at the last acknowledgement that was decided
			p.show(m)
		}
	}
	if p.n-p.acked >= ackEvents {
		p.acknowledge()
	} else if settled && p.n > p.acked {
		time.AfterFunc(ackAfter+rand.N(ackAfter), func() { p.locked(p.acknowledge) })
	}
	switch class := f.classOf(p.awaited); {
	case class == "":
	case class == "CLASS_APPLIED" || class == "CLASS_REJECTED":
		p.commands, p.dseq = p.commands[1:], p.dseq+1
		p.sendCommand()
	default:
		time.AfterFunc(100*time.Millisecond, func() { p.locked(p.sendCommand) })
	}
}

func (p *page) acknowledge() {
	if p.online.Load() && p.n > p.acked {
		p.acked = p.n
		p.send(`{"acks":[{"sub":1,"n":%d,"marks":[]}]}`, p.n)
	}
}

func (p *page) show(m message) {
	p.seen[m.conversation] = m.seq
	if due, ok := stamped(m.body); ok {
		if in := p.day.phaseOf(due); p.day.counts(in, p) {
			in.latencies.Add(clock() - due)
		}
	}
	if !p.visible || p.day.o.messagesOnly || p.marking || m.conversation != p.teams[p.open].id || m.author == p.uid {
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

func (p *page) write(in *team, due time.Duration) {
	if phase := p.day.phaseOf(due); phase != nil {
		phase.messages.Add(1)
		for _, reader := range in.pages {
			if p.day.counts(phase, reader) {
				phase.expected.Add(1)
			}
		}
	}
	body := day.Body(due, p.day.o.size)
	p.locked(func() {
		p.command(`"send":{"to":%q,"toUid":%d,"body":%q}`, in.name, in.id, base64.StdEncoding.EncodeToString([]byte(body)))
	})
}

func (p *page) react(in *team, _ time.Duration) {
	p.locked(func() { p.command(`"react":{"in":{"id":%d},"seq":%d,"emoji":"👍"}`, in.id, p.seen[in.id]) })
}

func (p *page) typeIn(in *team, _ time.Duration) {
	p.locked(func() { p.call(`"typing":{"in":{"id":%d}}`, in.id) })
}

func (p *page) scroll(in *team, _ time.Duration) { p.locked(func() { p.call("%s", historyOf(in)) }) }

func historyOf(t *team) string {
	return fmt.Sprintf(`"history":{"conversation":%d,"latest":true,"limit":%d,"withoutReplies":true}`, t.id, pastMessages)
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
	p.awaited = 0
	if len(p.commands) > 0 {
		p.call(`"dseq":%d,"through":%d,%s`, p.dseq, p.dseq-1, p.commands[0])
		p.awaited, p.quietSince = p.lastCall, clock()
	}
}

func (p *page) call(format string, args ...any) {
	p.lastCall++
	p.send(`{"calls":[{"id":%d,%s}]}`, p.lastCall, fmt.Sprintf(format, args...))
}

func (p *page) send(format string, args ...any) {
	if p.ws != nil {
		p.ws.write(textFrame, fmt.Appendf(nil, format, args...))
	}
}
