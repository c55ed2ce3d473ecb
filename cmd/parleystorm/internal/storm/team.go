//go:build linux

package storm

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

// maxThinkTime is the longest pause between two of a user's operations. It determines the load.
const maxThinkTime = 40 * time.Millisecond

// plannerStreams is the first random stream number for the scheduling and user group workloads. Lower
// numbers belong to the users' main workloads.
const plannerStreams = 100

// team holds the simulated users and the record of what they have done.
type team struct {
	ctx  context.Context
	stop context.CancelFunc
	fail func(error)
	// keys holds the current members' addresses and public keys, for new devices.
	keys             atomic.Pointer[trust.ClusterKeys]
	webhookURLs      atomic.Pointer[[]string]                    // webhook URLs of the current members
	webhookTransport *http.Transport                             // used by the webhook senders
	configureClient  func(name string, cfg *client.Config) error // customises a new device's client
	// Called when an upload is acknowledged; nil with real processes.
	checkStored       func(*sharedFile)
	record            func(client.Observation)
	recorder          *recording.Recorder
	workload          []operation
	fileWorkload      []operation
	people            []*person
	pageUsers         []*person // users of the emulated web app; only in virtual time
	moderator         *person   // nil if the run has no bulk erasure or webhooks
	done              sync.WaitGroup
	finishing         atomic.Bool
	majorityDiskFull  atomic.Bool // a majority of the disks are or recently were full
	someDiskFull      atomic.Bool // any disk is or recently was full
	pace              atomic.Pointer[pace]
	availability      availabilityCheck
	gate              restoreGate
	writers           atomic.Int64 // goroutines that may still submit commands
	finalReadProgress atomic.Int64 // history pages and files read, as a sign of progress
	activitiesChecked atomic.Int64 // non-empty activities verified by checkActivity
	uploaded          atomic.Int64 // acknowledged uploads
	uploadsDue        atomic.Int64 // uploads that the file storage test has yet to start

	mu              sync.Mutex
	rooms           []string  // the newest rooms, which users post in
	popularMessages []message // a few messages that all users react to, to cause contention
	activityChanges map[messageKey][]activityChange
	sharedFiles     []*sharedFile // in the order in which they were sent
	filesAt         map[messageKey][]*sharedFile
	succeeded       map[string]int // counts by operation name
	events          map[string]int // counts by event kind
	slowestLatency  time.Duration  // the highest command latency

	roomToDelete string          // the moderator's current short-lived room
	erasedWords  map[string]bool // words that must be on no server at the end

	postSeqByText map[string]uint64 // sequence numbers of acknowledged webhook posts, by text

	hasPlannerWorkloads bool // the scheduling and user group workloads are enabled
	seed                uint64
	scheduled           scheduleChecker
	groupMentions       mentionChecker
	customEmoji         map[string]chat.FileID
}

// person is a simulated user: an account with one device. One goroutine runs its workload and another reads its feed.
// Concurrent workloads, such as file transfers, use a second person with the same name and client.
type person struct {
	*team
	name   string
	client *client.Client
	page   requester // replaces client for a user of the emulated web app
	random *rand.Rand

	textCount      int                 // the number of unique texts generated so far
	sentMessages   []message           // the user's most recent messages
	ownRoom        string              // the room that the user created last, unless it is archived
	ownRoomID      chat.ConversationID // set only for the moderator
	hook           webhook             // set only for a webhook sender
	scheduledItems []*scheduledItem    // the items that the user has scheduled
	ownEmoji       []string

	ackedCommands atomic.Int64  // commands that have had a definite response
	lastEvent     atomic.Uint64 // number of the last event from the feed
	finished      atomic.Bool
}

// requester sends a user's commands, queries and file transfers to the cluster.
type requester interface {
	Start(client.Request)
	Upload(context.Context, client.Upload) (chat.File, error)
	Download(context.Context, client.Download) (chat.File, error)
}

func (p *person) transport() requester {
	if p.page != nil {
		return p.page
	}
	return p.client
}

// message identifies a sent message.
type message struct {
	in  chat.Where
	seq uint64
	to  string // the recipient name that was used to send it
}

var firstOfGeneral = message{chat.Where{Name: "#general"}, 1, "#general"}

func newTeam(ctx context.Context, workload []operation, fail func(error)) *team {
	t := &team{fail: fail, workload: workload, rooms: []string{"#general"}, popularMessages: []message{firstOfGeneral},
		activityChanges: map[messageKey][]activityChange{}, filesAt: map[messageKey][]*sharedFile{}, succeeded: map[string]int{},
		events:      map[string]int{},
		erasedWords: map[string]bool{}, postSeqByText: map[string]uint64{}, webhookTransport: hookTransport()}
	t.scheduled = scheduleChecker{deliveries: map[string]map[uint64]delivery{}, notices: map[string][]chat.Message{},
		overdue: map[string]string{}}
	t.groupMentions = mentionChecker{mentions: map[string]mention{}, received: map[receivedMention]bool{}}
	t.customEmoji = map[string]chat.FileID{}
	t.configureClient = func(string, *client.Config) error { return nil }
	t.setPace(1)
	t.ctx, t.stop = context.WithCancel(ctx)
	return t
}

// start starts the users' workloads against the cluster of the server in dir.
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
		t.done.Go(p.run)
	}
	return nil
}

func (t *team) add(name string, keys trust.ClusterKeys, record func(client.Observation)) (*person, error) {
	p, err := t.newPerson(name, keys, record)
	if err == nil {
		t.people = append(t.people, p)
	}
	return p, err
}

// newPerson creates a user and its client, with the addresses and keys that an invite would contain.
func (t *team) newPerson(name string, keys trust.ClusterKeys, record func(client.Observation)) (*person, error) {
	invite := keys.Invitation(nil)
	cfg := client.Config{Servers: invite.Servers, Keys: trust.NewKeyring(invite.ClusterKeys(), nil),
		Secret: secretOf(name), Record: record}
	copy(cfg.Device[:], name)
	if err := t.configureClient(name, &cfg); err != nil {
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
	for _, p := range t.allUsers() {
		_ = p.client.Close() // the test's result is already known
	}
	t.done.Wait()
}

func (t *team) allUsers() []*person {
	if t.moderator == nil {
		return t.people
	}
	return append(slices.Clip(t.people), t.moderator)
}

// progress returns a check that fails until every user has received five more responses and five more events.
func (t *team) progress() func() error {
	var acked []int64
	var event []uint64
	for _, p := range t.people {
		acked = append(acked, p.ackedCommands.Load())
		event = append(event, p.lastEvent.Load())
	}
	return func() error {
		for i, p := range t.people {
			if t.availability.exempts(p.name) {
				continue
			}
			if p.ackedCommands.Load() < acked[i]+5 {
				return fmt.Errorf("%s gets no answers", p.name)
			}
			if p.lastEvent.Load() < event[i]+5 {
				return fmt.Errorf("the feed of %s stands at event %d", p.name, p.lastEvent.Load())
			}
		}
		return nil
	}
}

// fileProgress returns a check that fails until another upload is acknowledged.
func (t *team) fileProgress() func() error {
	before := t.uploaded.Load()
	return func() error {
		if t.uploaded.Load() == before {
			return errors.New("no upload is acknowledged")
		}
		return nil
	}
}

// missingCoverage returns an error that lists the operations and event kinds that have not occurred yet.
func (t *team) missingCoverage() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	wanted := operationNames(t.workload, t.fileWorkload)
	if t.moderator != nil {
		wanted = append(wanted, operationNames(moderatorWorkload, senderWorkload)...)
	}
	if t.hasPlannerWorkloads {
		wanted = append(wanted, operationNames(plannerWorkload, groupAdminWorkload)...)
	}
	return coverageError(wanted, t.succeeded, expectedEvents, t.events)
}

func operationNames(workloads ...[]operation) (list []string) {
	for _, op := range slices.Concat(workloads...) {
		list = append(list, op.name)
	}
	return list
}

// coverageError returns an error that lists the operations that never succeeded and the event kinds that never arrived,
// or nil if there are none.
func coverageError(operations []string, succeeded map[string]int, kinds []string, came map[string]int) error {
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

func (t *team) checkAllFinished() error {
	if err := t.scheduled.overdueError(); err != nil {
		return err
	}
	for _, p := range slices.Concat(t.allUsers(), t.pageUsers) {
		if !p.finished.Load() {
			return fmt.Errorf("%s still waits for an answer or an event; the feed stands at %d", p.name, p.lastEvent.Load())
		}
	}
	return nil
}

func (t *team) count(tally map[string]int, name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	tally[name]++
}

// failf fails the test, unless it has already ended.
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

// stopWriting marks this goroutine as done writing, and waits until all other writers are too.
func (p *person) stopWriting() {
	for p.writers.Add(-1); p.writers.Load() > 0 && p.sleep(pollEvery); {
	}
}

func (p *person) run() {
	p.signUp()
	feed, err := p.client.Watch(p.ctx, client.WatchFrom{Level: chat.NewestLevel})
	if err != nil {
		p.failf("open the feed: %w", err)
		return
	}
	p.done.Go(func() { p.readFeed(feed) })
	if len(p.fileWorkload) > 0 {
		twin := &person{team: p.team, name: p.name, client: p.client,
			random: rand.New(rand.NewPCG(p.random.Uint64(), 0)), textCount: 1e8}
		p.writers.Add(1)
		p.done.Go(twin.handleFiles)
	}
	if p.hasPlannerWorkloads {
		p.startPlanner(p.seed, plannerStreams+uint64(slices.Index(names, p.name)))
	}
	p.work(p.workload, maxThinkTime)
	p.send(p.name, p.uniqueText()) // commands apply in order, so this settles any abandoned ones
	p.stopWriting()
	p.readEverything()
	if p.hasPlannerWorkloads {
		p.checkEmoji()
	}
	p.drain(feed)
	p.finished.Store(true)
}

// startConcurrentWorkload runs do concurrently as the same user and device, with its own random stream. It may be
// called only once per user, because two twins would generate the same texts.
func (p *person) startConcurrentWorkload(seed, stream uint64, do func(twin *person)) {
	const firstText = 4e8 // above the numbers in the user's other texts
	twin := &person{team: p.team, name: p.name, client: p.client, random: rand.New(rand.NewPCG(seed, stream)),
		textCount: firstText}
	p.writers.Add(1)
	p.done.Go(func() {
		defer p.writers.Add(-1)
		do(twin)
	})
}

// work runs random operations until the team is told to finish.
func (p *person) work(workload []operation, thinking time.Duration) {
	for !p.finishing.Load() && p.think(time.Duration(p.random.Int64N(int64(thinking)))) {
		if op := chooseOperation(workload, p.random); op.do(p) {
			p.count(p.succeeded, op.name)
		}
	}
}

// sleep waits for d. It returns false if the test has ended.
func (p *person) sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-p.ctx.Done():
		return false
	}
}

func (p *person) readFeed(feed *client.Feed) {
	for {
		for p.availability.exempts(p.name) && p.think(time.Second) { // the client hangs while its machine has a fault
		}
		push, err := feed.Next(p.ctx)
		if err != nil {
			p.failf("read the feed: %w", err)
			return
		}
		if m := push.Message; m != nil {
			p.scheduled.observe(p.name, m)
			p.groupMentions.observe(p.name, m, push.Event.Kind == chat.MessageEvent)
		}
		feed.Ack(push.Event.N)
		p.lastEvent.Store(push.Event.N)
		p.count(p.events, transcribe.PushKind(&push))
	}
}

// readEverything performs the final read: it reads every message that the user may see, so that the linearizability
// checker can detect lost or changed messages. The checker doesn't model activities or attachments, so they are
// verified here.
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
		for page := (replica.History{Conversation: id, Limit: 500}); ; p.finalReadProgress.Add(1) {
			t := p.request(client.Request{Query: page}).Thread
			if t == nil || len(t.Messages) == 0 || t.Messages[len(t.Messages)-1].Seq <= page.After {
				break // the checker verifies this response
			}
			for i := range t.Messages {
				p.checkActivity(id, &t.Messages[i])
				p.checkFiles(id, &t.Messages[i])
				p.scheduled.observe(p.name, &t.Messages[i])
				p.groupMentions.observe(p.name, &t.Messages[i], false)
			}
			page.After = t.Messages[len(t.Messages)-1].Seq
		}
	}
}

// drain waits until the user's event queue is empty.
func (p *person) drain(feed *client.Feed) {
	for p.sleep(pollEvery) {
		_ = feed.Settle(p.ctx, p.lastEvent.Load()) // after a timeout, the check below finds a non-empty queue
		if me := p.request(client.Request{Query: replica.Whoami{}}).Identity; me != nil && me.Queued == 0 {
			return
		}
	}
}

// start submits a request, which the client retries until it has a definite outcome. It returns a function that waits
// for the response.
func (p *person) start(r client.Request) (wait func() replica.Reply) {
	leave := p.waitForRestoreGate(r.Command)
	begin := time.Now()
	outcome := make(chan client.Outcome, 1)
	answered := p.expectResponse(p.name, cmp.Or[any](r.Command, r.Query))
	r.Done = func(o client.Outcome) {
		answered()
		leave()
		outcome <- o
	}
	p.transport().Start(r)
	return func() replica.Reply {
		select {
		case o := <-outcome:
			if o.Err == nil {
				p.recordResponse(r, time.Since(begin))
				return o.Reply
			}
			p.failf("%T fails: %w", cmp.Or[any](r.Command, r.Query), o.Err)
		case <-p.ctx.Done():
		}
		return replica.Reply{Code: "the storm is over"}
	}
}

func (p *person) request(r client.Request) replica.Reply { return p.start(r)() }

func (p *person) recordResponse(r client.Request, took time.Duration) {
	if r.Command != nil {
		p.ackedCommands.Add(1)
		p.mu.Lock()
		defer p.mu.Unlock()
		p.slowestLatency = max(p.slowestLatency, took)
	}
}
