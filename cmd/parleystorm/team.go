//go:build linux

package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/linearizability/transcribe"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/recording"
	"parley/realnet/trust"
)

var names = []string{"ann", "bob", "cat", "dan", "eve", "fay"}

// maxThinking bounds the load: a person waits up to so long between two operations.
const maxThinking = 40 * time.Millisecond

// plannerStreams is the first of the random streams for what needs feature level chat.Everyday. The streams below are
// people's own.
const plannerStreams = 100

// team is the people, and what they have done.
type team struct {
	ctx  context.Context
	stop context.CancelFunc
	fail func(error)
	// with the addresses of the present members, for new devices
	keys         atomic.Pointer[realnet.ClusterKeys]
	webs         atomic.Pointer[[]string]                    // where the present members take webhooks
	hooks        *http.Transport                             // of the senders
	equip        func(name string, cfg *client.Config) error // completes a new device
	checkStored  func(*sharedFile)                           // is called when an upload is acknowledged; nil on processes
	record       func(client.Observation)
	recorder     *recording.Recorder
	workload     []operation
	fileWorkload []operation // none below feature level chat.Teams
	people       []*person
	pageUsers    []*person // they chat in a browser, and only in virtual time
	moderator    *person   // nil: nobody erases in bulk, or posts
	done         sync.WaitGroup
	finishing    atomic.Bool
	noRoom       atomic.Bool // a majority of the disks is full, or was a moment ago
	someDiskFull atomic.Bool // likewise, for any disk
	pace         atomic.Pointer[pace]
	promise      promise
	gate         gate
	writers      atomic.Int64 // people who may still give commands
	pages        atomic.Int64 // of history, and files, read since the people were told to finish
	compared     atomic.Int64 // activities that were not empty, by checkActivity
	uploaded     atomic.Int64 // files that were acknowledged
	due          atomic.Int64 // files that the drill wants shared, and nobody has begun with

	mu        sync.Mutex
	rooms     []string  // the newest, which people talk in
	popular   []message // a few that all react to, so that their commands meet
	attached  map[place][]attachment
	shared    []*sharedFile // all, in the order in which they were sent
	filesAt   map[place][]*sharedFile
	succeeded map[string]int // by operation
	events    map[string]int // by kind
	slowest   time.Duration  // of all commands

	doomedRoom string          // the moderator's, which it will delete
	secrets    map[string]bool // the words that no server may have in the end

	posts map[string]uint64 // the numbers of those that were acknowledged, by text

	isEveryday  bool // people schedule messages, mention user groups and add emoji
	seed        uint64
	agenda      agenda
	roster      roster
	customEmoji map[string]chat.FileID
}

// person is an account with one device. One goroutine acts for it, and another reads its feed. A second person of the
// same name and client handles its files.
type person struct {
	*team
	name   string
	client *client.Client
	page   requester // takes the place of client for a person who chats in a browser
	random *rand.Rand

	said      int                 // texts so far
	sent      []message           // the newest
	ownRoom   string              // the room that it has created last, unless that is archived
	ownRoomID chat.ConversationID // only the moderator keeps it
	hook      hook                // of a sender
	items     []*item             // that it has scheduled
	ownEmoji  []string

	acked    atomic.Int64  // commands that were decided
	event    atomic.Uint64 // the last that its feed has brought
	finished atomic.Bool
}

// requester takes a person's commands, reads and files to the cluster.
type requester interface {
	Start(client.Request)
	Upload(context.Context, client.Upload) (chat.File, error)
	Download(context.Context, client.Download) (chat.File, error)
}

func (p *person) via() requester {
	if p.page != nil {
		return p.page
	}
	return p.client
}

// message is the place of one.
type message struct {
	in  chat.Where
	seq uint64
	to  string // the name by which it was sent
}

var firstOfGeneral = message{chat.Where{Name: "#general"}, 1, "#general"}

func newTeam(ctx context.Context, workload []operation, fail func(error)) *team {
	t := &team{fail: fail, workload: workload, rooms: []string{"#general"}, popular: []message{firstOfGeneral},
		attached: map[place][]attachment{}, filesAt: map[place][]*sharedFile{}, succeeded: map[string]int{},
		events:  map[string]int{},
		secrets: map[string]bool{}, posts: map[string]uint64{}, hooks: hookTransport()}
	t.agenda = agenda{seen: map[string]map[uint64]delivery{}, notices: map[string][]chat.Message{},
		overdue: map[string]string{}}
	t.roster = roster{mentions: map[string]mention{}, copies: map[readCopy]bool{}}
	t.customEmoji = map[string]chat.FileID{}
	t.equip = func(string, *client.Config) error { return nil }
	t.setPace(1)
	t.ctx, t.stop = context.WithCancel(ctx)
	return t
}

// start lets people chat with the cluster of the server in dir.
func (t *team) start(dir string, seed uint64, recorder *recording.Recorder) error {
	keys, err := realnet.ReadKeys(dir)
	if err != nil {
		return err
	}
	t.keys.Store(&keys)
	t.record = recorder.Observe
	t.recorder = recorder
	t.seed = seed
	for i, name := range names {
		p, err := t.add(name, keys, t.record)
		if err != nil {
			return err
		}
		p.random = rand.New(rand.NewPCG(seed, uint64(i+1)))
		t.writers.Add(1)
		t.done.Go(p.live)
	}
	return nil
}

func (t *team) add(name string, keys realnet.ClusterKeys, record func(client.Observation)) (*person, error) {
	p, err := t.newPerson(name, keys, record)
	if err == nil {
		t.people = append(t.people, p)
	}
	return p, err
}

// newPerson gives a person its device, with the addresses and keys that an invite would have.
func (t *team) newPerson(name string, keys realnet.ClusterKeys, record func(client.Observation)) (*person, error) {
	invite := keys.Invitation(nil)
	cfg := client.Config{Servers: invite.Servers, Keys: trust.NewKeyring(invite.ClusterKeys(), nil),
		Secret: secretOf(name), Record: record}
	copy(cfg.Device[:], name)
	if err := t.equip(name, &cfg); err != nil {
		return nil, err
	}
	c, err := client.New(cfg)
	if err != nil {
		return nil, err
	}
	return &person{team: t, name: name, client: c}, nil
}

func secretOf(name string) [32]byte { return sha256.Sum256([]byte(name)) }

func (t *team) close() {
	t.stop()
	for _, p := range t.everybody() {
		_ = p.client.Close() // the storm is decided
	}
	t.done.Wait()
}

func (t *team) everybody() []*person {
	if t.moderator == nil {
		return t.people
	}
	return append(slices.Clip(t.people), t.moderator)
}

// progress returns a check that each person has got on since now.
func (t *team) progress() func() error {
	var acked []int64
	var event []uint64
	for _, p := range t.people {
		acked = append(acked, p.acked.Load())
		event = append(event, p.event.Load())
	}
	return func() error {
		for i, p := range t.people {
			if t.promise.exempts(p.name) {
				continue
			}
			if p.acked.Load() < acked[i]+5 {
				return fmt.Errorf("%s gets no answers", p.name)
			}
			if p.event.Load() < event[i]+5 {
				return fmt.Errorf("the feed of %s stands at event %d", p.name, p.event.Load())
			}
		}
		return nil
	}
}

// fileProgress returns a check that an upload has been acknowledged since now.
func (t *team) fileProgress() func() error {
	before := t.uploaded.Load()
	return func() error {
		if t.uploaded.Load() == before {
			return errors.New("no upload is acknowledged")
		}
		return nil
	}
}

// lacks names what the workload has not reached yet.
func (t *team) lacks() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	wanted := operationNames(t.workload, t.fileWorkload)
	if t.moderator != nil {
		wanted = append(wanted, operationNames(moderatorWorkload, senderWorkload)...)
	}
	if t.isEveryday {
		wanted = append(wanted, operationNames(plannerWorkload, groupKeeperWorkload)...)
	}
	return tooLittle(wanted, t.succeeded, expectedEvents, t.events)
}

func operationNames(workloads ...[]operation) (list []string) {
	for _, op := range slices.Concat(workloads...) {
		list = append(list, op.name)
	}
	return list
}

// tooLittle names the operations that never succeeded, and the kinds of events that never came.
func tooLittle(operations []string, succeeded map[string]int, kinds []string, came map[string]int) error {
	var missing []string
	for _, name := range operations {
		if succeeded[name] == 0 {
			missing = append(missing, "no operation "+name)
		}
	}
	for _, kind := range kinds {
		if came[kind] == 0 {
			missing = append(missing, "no event "+kind)
		}
	}
	if len(missing) > 0 {
		return errors.New("the storm did too little: " + strings.Join(missing, ", "))
	}
	return nil
}

func (t *team) finish() {
	t.finishing.Store(true)
	t.setPace(1)
}

func (t *team) unfinished() error {
	if err := t.agenda.waitsFor(); err != nil {
		return err
	}
	for _, p := range slices.Concat(t.everybody(), t.pageUsers) {
		if !p.finished.Load() {
			return fmt.Errorf("%s still waits for an answer or an event; the feed stands at %d", p.name, p.event.Load())
		}
	}
	return nil
}

func (t *team) count(tally map[string]int, name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	tally[name]++
}

// failf fails the storm, unless it is over.
func (p *person) failf(format string, args ...any) {
	if p.ctx.Err() == nil {
		p.fail(fmt.Errorf(p.name+": "+format, args...))
	}
}

func (p *person) signUp() chat.UID {
	secret := secretOf(p.name)
	r := p.request(client.Request{Command: chat.Signup{Name: p.name, Token: sha256.Sum256(secret[:])}})
	if r.Code != "" {
		p.failf("the signup is refused with %s", r.Code)
	}
	return r.Result.UID
}

// stopWriting waits until nobody gives commands any more.
func (p *person) stopWriting() {
	for p.writers.Add(-1); p.writers.Load() > 0 && p.sleep(pollEvery); {
	}
}

func (p *person) live() {
	p.signUp()
	feed, err := p.client.Watch(p.ctx, client.WatchFrom{Level: chat.NewestLevel})
	if err != nil {
		p.failf("open the feed: %w", err)
		return
	}
	p.done.Go(func() { p.read(feed) })
	if len(p.fileWorkload) > 0 {
		twin := &person{team: p.team, name: p.name, client: p.client,
			random: rand.New(rand.NewPCG(p.random.Uint64(), 0)), said: 1e8}
		p.writers.Add(1)
		p.done.Go(twin.handleFiles)
	}
	if p.isEveryday {
		p.startPlanner(p.seed, plannerStreams+uint64(slices.Index(names, p.name)))
	}
	p.work(p.workload, maxThinking)
	p.send(p.name, p.text()) // commands apply in order, so those that were given up are decided before this one
	p.stopWriting()
	p.readEverything()
	if p.isEveryday {
		p.checkEmoji()
	}
	p.drain(feed)
	p.finished.Store(true)
}

// startTwin has the person do a second thing at the same time, on the same device, with a random stream of its own.
// Only one twin of a person may be started this way, because two would write the same texts.
func (p *person) startTwin(seed, stream uint64, do func(twin *person)) {
	const firstText = 4e8 // beyond the numbers in the person's other texts
	twin := &person{team: p.team, name: p.name, client: p.client, random: rand.New(rand.NewPCG(seed, stream)),
		said: firstText}
	p.writers.Add(1)
	p.done.Go(func() {
		defer p.writers.Add(-1)
		do(twin)
	})
}

// work does operations until the team is to finish.
func (p *person) work(workload []operation, thinking time.Duration) {
	for !p.finishing.Load() && p.think(time.Duration(p.random.Int64N(int64(thinking)))) {
		if op := chooseOperation(workload, p.random); op.do(p) {
			p.count(p.succeeded, op.name)
		}
	}
}

// sleep returns false if the storm is over.
func (p *person) sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-p.ctx.Done():
		return false
	}
}

func (p *person) read(feed *client.Feed) {
	for {
		for p.promise.exempts(p.name) && p.think(time.Second) { // its program is stuck, like its machine
		}
		push, err := feed.Next(p.ctx)
		if err != nil {
			p.failf("read the feed: %w", err)
			return
		}
		if m := push.Message; m != nil {
			p.agenda.note(p.name, m)
			p.roster.note(p.name, m, push.Event.Kind == chat.MessageEvent)
		}
		feed.Ack(push.Event.N)
		p.event.Store(push.Event.N)
		p.count(p.events, transcribe.PushKind(&push))
	}
}

// readEverything shows the judge all messages that the person may read, so it finds those that were lost or changed.
// The judge knows no activities and no files, so they are checked here.
func (p *person) readEverything() {
	ids := map[chat.ConversationID]bool{}
	for list := (replica.ListConversations{Groups: true}); ; {
		r := p.request(client.Request{Query: list})
		if r.Listing == nil {
			p.failf("the list of conversations is refused with %s", r.Code)
			return
		}
		for _, c := range r.Listing.Conversations {
			if c.Name != chat.WarningRoom { // the servers' own messages are not in the recorded history
				ids[c.ID] = true
			}
			list.After = c.ID
		}
		if !r.Listing.More {
			break
		}
	}
	for _, id := range slices.Sorted(maps.Keys(ids)) {
		for page := (replica.History{Conversation: id, Limit: 500}); ; p.pages.Add(1) {
			t := p.request(client.Request{Query: page}).Thread
			if t == nil || len(t.Messages) == 0 || t.Messages[len(t.Messages)-1].Seq <= page.After {
				break // the judge decides whether that is right
			}
			for i := range t.Messages {
				p.checkActivity(id, &t.Messages[i])
				p.checkFiles(id, &t.Messages[i])
				p.agenda.note(p.name, &t.Messages[i])
				p.roster.note(p.name, &t.Messages[i], false)
			}
			page.After = t.Messages[len(t.Messages)-1].Seq
		}
	}
}

// drain waits until the cluster has no more events for the person.
func (p *person) drain(feed *client.Feed) {
	for p.sleep(pollEvery) {
		_ = feed.Settle(p.ctx, p.event.Load()) // if it times out, the queue is not empty below
		if me := p.request(client.Request{Query: replica.Whoami{}}).Identity; me != nil && me.Queued == 0 {
			return
		}
	}
}

// start makes a request that is repeated until the cluster decides it, and returns what waits for that.
func (p *person) start(r client.Request) (wait func() replica.Reply) {
	leave := p.passGate(r.Command)
	begin := time.Now()
	outcome := make(chan client.Outcome, 1)
	answered := p.expectAnswer(p.name, cmp.Or[any](r.Command, r.Query))
	r.Done = func(o client.Outcome) {
		answered()
		leave()
		outcome <- o
	}
	p.via().Start(r)
	return func() replica.Reply {
		select {
		case o := <-outcome:
			if o.Err == nil {
				p.decided(r, time.Since(begin))
				return o.Reply
			}
			p.failf("%T fails: %w", cmp.Or[any](r.Command, r.Query), o.Err)
		case <-p.ctx.Done():
		}
		return replica.Reply{Code: "the storm is over"}
	}
}

func (p *person) request(r client.Request) replica.Reply { return p.start(r)() }

func (p *person) decided(r client.Request, took time.Duration) {
	if r.Command != nil {
		p.acked.Add(1)
		p.mu.Lock()
		defer p.mu.Unlock()
		p.slowest = max(p.slowest, took)
	}
}
