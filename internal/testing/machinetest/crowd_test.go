//go:build nightly && linux

package machinetest

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	random "math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	lin "parley/linearizability"
	"parley/realnet/client"
	"parley/realnet/recording"
	"parley/realnet/trust"
)

// crowd is three people who send messages and files to #general, and read their feeds. They are on the host, so their
// record of what was acknowledged survives whatever happens to the machine.
type crowd struct {
	t        *testing.T
	ctx      context.Context // ends with the first failure, which is its cause
	fail     context.CancelCauseFunc
	history  string // the recorder's file
	recorder *recording.Recorder
	people   []*person
	running  sync.WaitGroup

	hurrying  atomic.Bool // people make no pauses
	finishing atomic.Bool
	writers   atomic.Int64 // goroutines that may still send

	mu           sync.Mutex
	general      chat.ConversationID
	acknowledged []message
}

type person struct {
	*crowd
	name   string
	client *client.Client
	feed   *client.Feed

	texts, files atomic.Int64  // that were acknowledged
	event        atomic.Uint64 // the last of the feed
}

type message struct {
	seq     uint64
	body    string
	file    chat.File
	content []byte // of the file; nil if there is none
}

// startCrowd signs up at an unused cluster with login-policy multi. The invitation must admit three people.
func startCrowd(t *testing.T, in trust.Invitation) *crowd {
	t.Helper()
	c := &crowd{t: t, history: filepath.Join(t.ArtifactDir(), "history-"+rand.Text()+".jsonl")}
	file, err := os.Create(c.history)
	check(t, err)
	c.recorder = recording.New(file, lin.LoginMulti, "")
	c.recorder.Phase(lin.PhaseWhole)
	c.ctx, c.fail = context.WithCancelCause(t.Context())
	t.Cleanup(c.leave)
	for _, name := range []string{"ann", "bob", "cat"} {
		check(t, c.signUp(name, in))
	}
	for _, p := range c.people {
		c.running.Go(func() { c.fail(p.readFeed()) })
		c.repeat(p.sendText, 10*time.Second)
		c.repeat(p.sendFile, time.Minute)
	}
	return c
}

func (c *crowd) signUp(name string, in trust.Invitation) (err error) {
	config := client.Config{Servers: in.Servers, Keys: trust.NewKeyring(in.ClusterKeys(), nil),
		Record: c.recorder.Observe}
	rand.Read(config.Device[:])
	rand.Read(config.Secret[:])
	p := &person{crowd: c, name: name}
	if p.client, err = client.New(config); err != nil {
		return err
	}
	c.people = append(c.people, p)
	signup := chat.Signup{Name: name, Token: sha256.Sum256(config.Secret[:])}
	_, err = p.request(client.Request{Command: signup, Password: rand.Text(), Invite: in.Code, Timeout: patience})
	if err == nil {
		p.feed, err = p.client.Watch(c.ctx, client.WatchFrom{Level: chat.NewestLevel})
	}
	return err
}

func (c *crowd) leave() {
	c.fail(nil)
	for _, p := range c.people {
		_ = p.client.Close() // it has no outbox file to fail on
	}
	c.running.Wait()
}

// repeat sends until the crowd finishes. The pauses leave the emulated processor time for other work.
func (c *crowd) repeat(send func() error, pause time.Duration) {
	c.writers.Add(1)
	c.running.Go(func() {
		defer c.writers.Add(-1)
		for c.ctx.Err() == nil && !c.finishing.Load() {
			err := send()
			if err == nil {
				end := time.Now().Add(random.N(pause))
				err = c.until("a pause to end", func() bool { return c.hurrying.Load() || time.Now().After(end) })
			}
			if err != nil {
				c.fail(err)
			}
		}
	})
}

// until waits for a fact, or for the crowd's failure.
func (c *crowd) until(what string, fact func() bool) error {
	for end := time.Now().Add(patience); c.ctx.Err() == nil && !fact(); <-time.After(20 * time.Millisecond) {
		if time.Now().After(end) {
			return fmt.Errorf("waited %v for %s", patience, what)
		}
	}
	return context.Cause(c.ctx)
}

// progress has people send as fast as they can, until each has had more texts and files acknowledged, and has got
// events. When it returns, their next requests are under way.
func (c *crowd) progress() error {
	c.hurrying.Store(true)
	defer c.hurrying.Store(false)
	var facts []func() bool
	for _, p := range c.people {
		texts := p.texts.Load() + 5
		files := p.files.Load() + 1
		event := p.event.Load() + 5
		facts = append(facts, func() bool {
			return p.texts.Load() >= texts && p.files.Load() >= files && p.event.Load() >= event
		})
	}
	for i, fact := range facts {
		if err := c.until("answers and events for "+c.people[i].name, fact); err != nil {
			return err
		}
	}
	return nil
}

// request waits until the cluster has decided. A refusal is an error.
func (p *person) request(r client.Request) (replica.Reply, error) {
	done := make(chan client.Outcome, 1)
	r.Done = func(o client.Outcome) { done <- o }
	p.client.Start(r)
	select {
	case o := <-done:
		if o.Err == nil && o.Reply.Code != "" {
			o.Err = fmt.Errorf("%s is refused with %s", p.name, o.Reply.Code)
		}
		return o.Reply, o.Err
	case <-p.ctx.Done():
		return replica.Reply{}, context.Cause(p.ctx)
	}
}

func (p *person) send(m message, count *atomic.Int64) error {
	send := chat.Send{To: "#general", Body: rand.Text()}
	if m.content != nil {
		send = client.Attach(send, m.file)
	}
	r, err := p.request(client.Request{Command: send})
	if err != nil {
		return fmt.Errorf("send: %w", err)
	}
	m.seq = r.Result.Seq
	m.body = send.Body
	count.Add(1)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.general = r.Result.Conversation
	p.acknowledged = append(p.acknowledged, m)
	return nil
}

func (p *person) sendText() error { return p.send(message{}, &p.texts) }

// sendFile uploads a file and names it in a message. A few files are larger than the MiB that a server
// writes in one step.
func (p *person) sendFile() (err error) {
	size := 1 + random.N(1<<random.N(17))
	if random.N(50) == 0 {
		size += 1 << 20
	}
	m := message{content: make([]byte, size)}
	rand.Read(m.content)
	upload := client.Upload{Name: "file.bin", Size: int64(size), Content: bytes.NewReader(m.content),
		Key: random.Uint64() | 1}
	for p.ctx.Err() == nil {
		if m.file, err = p.client.Upload(p.ctx, upload); !isUndecided(err) {
			break
		}
	}
	if err != nil {
		return fmt.Errorf("upload: %w", err)
	}
	return p.send(m, &p.files)
}

func isUndecided(err error) bool { return errors.As(err, new(*client.NotAppliedError)) }

func (p *person) readFeed() error {
	for {
		push, err := p.feed.Next(p.ctx)
		if err != nil {
			return fmt.Errorf("read the feed of %s: %w", p.name, err)
		}
		p.feed.Ack(push.Event.N)
		p.event.Store(push.Event.N)
	}
}

// finish ends the sending. It fails unless all that was acknowledged is there, and the judge and
// Porcupine pass the history.
func (c *crowd) finish() error {
	c.finishing.Store(true)
	c.hurrying.Store(true)
	if err := c.until("the last answers", func() bool { return c.writers.Load() == 0 }); err != nil {
		return err
	}
	if err := c.people[0].compareAll(); err != nil {
		return err
	}
	for _, p := range c.people {
		if err := c.until("the last events for "+p.name, p.isDrained); err != nil {
			return err
		}
	}
	c.recorder.Phase(lin.PhaseDrained)
	c.leave()
	if err := c.recorder.Close(); err != nil {
		return err
	}
	return c.judge()
}

func (p *person) isDrained() bool {
	_ = p.feed.Settle(p.ctx, p.event.Load()) // if it fails, events stay queued
	r, err := p.request(client.Request{Query: replica.Whoami{}, Timeout: patience})
	return err == nil && r.Identity.Queued == 0
}

// readGeneral returns all messages of the room, by their numbers.
func (p *person) readGeneral() (map[uint64]chat.Message, error) {
	stored := map[uint64]chat.Message{}
	for page := (replica.History{Conversation: p.general, Limit: 500}); ; {
		r, err := p.request(client.Request{Query: page, Timeout: patience})
		if err != nil || len(r.Thread.Messages) == 0 {
			return stored, err
		}
		for _, m := range r.Thread.Messages {
			stored[m.Seq] = m
			page.After = m.Seq
		}
	}
}

func (p *person) compareAll() error {
	stored, err := p.readGeneral()
	if err != nil {
		return fmt.Errorf("read #general: %w", err)
	}
	files := 0
	for _, m := range p.acknowledged {
		if err := p.compare(m, stored[m.seq]); err != nil {
			return fmt.Errorf("the acknowledged message %d %w", m.seq, err)
		}
		if m.content != nil {
			files++
		}
	}
	p.t.Logf("all %d acknowledged messages and %d files are there", len(p.acknowledged), files)
	return nil
}

func (p *person) compare(m message, stored chat.Message) (err error) {
	switch {
	case stored.Body != m.body:
		return fmt.Errorf("says %q, want %q", stored.Body, m.body)
	case m.content == nil:
		return nil
	case stored.Files == nil || len(stored.Files.List) != 1 || stored.Files.List[0].Key() != m.file.Key():
		return fmt.Errorf("has the files %+v, want %+v", stored.Files, m.file)
	}
	var got bytes.Buffer
	late := p.until("a download", func() bool {
		got.Reset()
		_, err = p.client.Download(p.ctx, client.Download{File: m.file.Key(), To: &got})
		return !isUndecided(err)
	})
	if err = errors.Join(late, err); err != nil || !bytes.Equal(got.Bytes(), m.content) {
		return fmt.Errorf("has lost the bytes of its file: %v", err)
	}
	return nil
}

func (c *crowd) judge() error {
	text, err := os.ReadFile(c.history)
	if err != nil {
		return err
	}
	history, err := lin.Read(bytes.NewReader(text))
	if err != nil {
		return err
	}
	report := lin.Check(history, lin.Options{})
	if report.Verdict != lin.Pass {
		return errors.New(report.String())
	}
	c.t.Log(report)
	return nil
}
