//go:build linux

package storm

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/sys/bounded"
	"parley/realnet/client"
	"parley/realnet/trust"
)

// Webhook senders post to #general over HTTP, through any server. A sender retries a post with the same Idempotency-Key
// until a server responds "ok". That response does not identify the message, so the sender then finds it in the room
// and records it for the linearizability checker. At the end, the moderator must find each post exactly once, at that
// sequence number.

const (
	webhookSenders    = 2
	maxSenderThinking = 300 * time.Millisecond
	// firstAttemptTimeout is the timeout of a post's first attempt. It grows with each retry.
	firstAttemptTimeout = 300 * time.Millisecond
)

// senderWorkload holds a webhook sender's operations. A sender is a person that shares the moderator's device.
var senderWorkload = []operation{
	{"post", 8, func(p *person) bool { return p.post(func(text string) { p.deliver(text, http.StatusOK) }) }},
	{"post-again", 3, func(p *person) bool {
		return p.post(func(text string) {
			p.deliver(text, http.StatusOK)
			p.deliver(text, http.StatusOK)
		})
	}},
	{"post-everywhere", 3, func(p *person) bool {
		return p.post(func(text string) {
			var attempts sync.WaitGroup
			for _, address := range *p.webhookURLs.Load() {
				within := 200 * time.Microsecond << p.random.IntN(10)
				attempts.Go(func() { p.attempt(address, text, within, http.StatusOK) })
			}
			attempts.Wait()
			p.deliver(text, http.StatusOK)
		})
	}},
	{"take-hook", 1, func(p *person) bool {
		token, hash := trust.NewToken()
		if !p.do(chat.TakeHook{ID: p.hook.id, Hash: hash}) {
			p.failf("webhook %d cannot be taken over", p.hook.id)
		}
		p.deliver("replaced"+p.uniqueText(), http.StatusNotFound)
		p.hook.token = token
		p.hook.hash = hash
		return true
	}},
	{"revoke-hook", 1, func(p *person) bool {
		if !p.do(chat.RevokeHook{ID: p.hook.id}) {
			p.failf("webhook %d cannot be revoked", p.hook.id)
		}
		p.deliver("revoked"+p.uniqueText(), http.StatusNotFound)
		return p.createHook()
	}},
}

// webhook is a sender's webhook.
type webhook struct {
	id          chat.UID
	token       string
	hash        chat.InviteHash
	lastSeenSeq uint64 // the sender's next post must come after this message
}

// hookTransport returns a transport without a proxy or keep-alives, so that an abandoned attempt closes its connection
// as a killed sender would.
func hookTransport() *http.Transport { return &http.Transport{DisableKeepAlives: true} }

// updateWebhookURLs gives the webhook senders the URLs of the current members.
func (s *storm) updateWebhookURLs() {
	var list []string
	for _, v := range s.members() {
		list = append(list, v.webURL)
	}
	s.team.webhookURLs.Store(&list)
}

// startSenders starts the webhook senders. p must be the moderator, who may add webhooks to #general.
func (p *person) startSenders() {
	for i := range webhookSenders {
		sender := &person{team: p.team, name: p.name, client: p.client,
			random: rand.New(rand.NewPCG(p.random.Uint64(), 0)), textCount: (i + 1) * 1e8}
		p.writers.Add(1)
		p.done.Go(func() {
			defer p.writers.Add(-1)
			if sender.createHook() {
				sender.work(senderWorkload, maxSenderThinking)
			}
		})
	}
}

func (p *person) createHook() bool {
	token, hash := trust.NewToken()
	r := p.request(
		client.Request{Command: chat.CreateHook{Room: chat.Where{Name: chat.General}, Name: "alerts", Hash: hash}},
	)
	if r.Code != "" {
		p.failf("a webhook is refused with %s", r.Code)
	}
	p.hook = webhook{r.Result.UID, token, hash, r.Result.Seq}
	return r.Code == ""
}

// post calls send with a new text, which is also the idempotency key, and then verifies that the message exists.
func (p *person) post(send func(text string)) bool {
	text := "post" + p.uniqueText()
	key := sha256.Sum256([]byte(text))
	answered := p.recorder.Post(p.hook.hash, chat.PostKey(key[:]), text)
	send(text)
	m, found := p.findPost(text)
	if !found {
		p.failf("the post %s was acknowledged, and is not in %s", text, chat.General)
		return false
	}
	answered(m)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.postSeqByText[text] = m.Seq
	return true
}

func (p *person) findPost(text string) (chat.Message, bool) {
	for m := range p.generalMessagesAfter(p.hook.lastSeenSeq) {
		p.hook.lastSeenSeq = m.Seq
		if m.Body == text {
			return m, true
		}
	}
	return chat.Message{}, false
}

// generalMessagesAfter iterates over the messages in #general after seq.
func (p *person) generalMessagesAfter(seq uint64) iter.Seq[chat.Message] {
	return func(yield func(chat.Message) bool) {
		for ; ; p.finalReadProgress.Add(1) {
			t := p.request(client.Request{Query: replica.History{With: chat.General, After: seq, Limit: 100}}).Thread
			if t == nil || len(t.Messages) == 0 || t.Messages[len(t.Messages)-1].Seq <= seq {
				return // the checker verifies this response
			}
			for _, m := range t.Messages {
				seq = m.Seq
				if !yield(m) {
					return
				}
			}
		}
	}
}

// deliver retries a post at random servers until one gives a definite response, which must have the status want.
func (p *person) deliver(text string, want int) {
	for within := firstAttemptTimeout; ; within += within / 4 {
		webs := *p.webhookURLs.Load()
		if p.attempt(webs[p.random.IntN(len(webs))], text, within, want) || !p.think(pollEvery) {
			return
		}
	}
}

// attempt posts once, and reports whether the server gave a definite response in time.
func (p *person) attempt(address, text string, within time.Duration, want int) bool {
	ctx, cancel := context.WithTimeout(p.ctx, within)
	defer cancel()
	status, body, err := p.postToHook(ctx, address+"/hooks/"+p.hook.token, text)
	if err != nil || status == http.StatusServiceUnavailable {
		return false
	}
	if status != want || (status == http.StatusOK && body != "ok") {
		p.failf("%s answers the post %s with %d %q, and not with %d", address, text, status, body, want)
	}
	return true
}

func (t *team) postToHook(ctx context.Context, url, text string) (status int, body string, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url,
		strings.NewReader(fmt.Sprintf(`{"text": %q}`, text)))
	if err != nil {
		return 0, "", err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Idempotency-Key", text)
	resp, err := t.webhookTransport.RoundTrip(req)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	read, err := bounded.ReadAll(resp.Body, bounded.Journal)
	return resp.StatusCode, string(read), err
}

// postProgress returns a check that fails until another post is acknowledged. It always passes if there are no senders.
func (t *team) postProgress() func() error {
	before := t.countPosts()
	return func() error {
		if t.moderator != nil && t.countPosts() == before {
			return errors.New("no post is acknowledged")
		}
		return nil
	}
}

func (t *team) countPosts() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.postSeqByText)
}

// checkPosts verifies that #general contains each acknowledged post exactly once, and no other messages from bots or
// webhooks. All posting must have finished.
func (p *person) checkPosts(messages iter.Seq[chat.Message]) {
	p.mu.Lock()
	posts := maps.Clone(p.postSeqByText)
	p.mu.Unlock()
	found := 0
	for m := range messages {
		switch seq, posted := posts[m.Body]; {
		case posted && seq != m.Seq:
			p.failf("the post %s is stored twice: as messages %d and %d", m.Body, seq, m.Seq)
		case posted != m.Program:
			p.failf("message %d, %q, is an acknowledged post: %t; it is marked as a program's: %t",
				m.Seq, m.Body, posted, m.Program)
		case posted:
			found++
		}
	}
	if found != len(posts) {
		p.failf("%d posts were acknowledged, and %d of them are there", len(posts), found)
	}
}
