package chatfuzz

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// The swarm calls the servers directly and waits for each round, which is only possible after the faults have ended.
// During the faults, simulated clients send the same moves through their sessions. A move is drawn all at once, as if
// none of its commands had an effect. That is safe because any step of a move may be rejected anyway.

// Needs is a bit set of what a topic's moves require of a simulation run.
type Needs uint8

// The requirements of topics.
const (
	Files         Needs = 1 << iota // servers store attachments
	Notifications                   // push services exist
	Erasure                         // the run waits for purges
	// ownCluster means that no client may send the moves, because they would lock other clients out or interfere with
	// the simulated importer or certificate authority.
	ownCluster
)

// Session is the interface through which a move uses a client, apart from its rounds.
type Session interface {
	Date() int64
	Identifier() uint64
	Subscription() chat.Subscribe
	SubscriptionAt(path string) chat.Subscribe
	Upload()
	Download(chat.FileID)
}

// Subject is what a client's move works on.
type Subject struct {
	Names         []string // at least three users, of whom the first is made an administrator when one is needed
	Person, Other string   // the client's user, and another one
	Room, Place   *chatmodel.Conversation
	Seq           uint64 // a message in Place
	Serial        uint64 // the first of 1,024 numbers that nothing else uses for texts and secrets
	Has           Needs
}

// Round is a group of requests that are sent concurrently.
type Round struct{ Orders, Queries []Request }

// SessionTopics returns the names of the topics whose moves clients can send in a run that has the given features.
func SessionTopics(has Needs) (names []string) {
	for _, t := range newDraft(nil, nil, nil, Subject{Room: &chatmodel.Conversation{}, Place: &chatmodel.Conversation{}}).topics() {
		if t.needs&^has == 0 {
			names = append(names, t.name)
		}
	}
	return names
}

// DrawMove returns the rounds of a random move from the named topic, followed by one of the topic's reads.
func DrawMove(session Session, model *chatmodel.Model, upTo func(n int) int, name string, subject Subject) []Round {
	s := newDraft(session, model, upTo, subject)
	all := s.topics()
	t := all[slices.IndexFunc(all, func(t topic) bool { return t.name == name })]
	move := pick(s.fuzzer, t.moves...)
	if t.prepare != nil && s.oneIn(6) {
		move = t.prepare
	}
	s.varied(move, variation{oneIn: 3})()
	s.ask(s.person, pick(s.fuzzer, t.reads()...))
	s.commit()
	return s.cluster.(*draft).rounds
}

// newDraft returns a swarm that collects its rounds instead of sending them.
func newDraft(session Session, model *chatmodel.Model, upTo func(n int) int, on Subject) *swarm {
	d := &draft{session: session}
	c := &fuzzer{cluster: d, model: model, upTo: upTo, serial: on.Serial, names: on.Names, conversational: true,
		erasing: on.Has&Erasure != 0, feeds: map[string]*feed{}}
	e := &episode{fuzzer: c, person: on.Person, other: on.Other, room: on.Room, place: on.Place, seq: on.Seq,
		firstRoomName: on.Room.Name, secrets: [2]chat.InviteHash{chatmodel.HashOf(1 << 45), chatmodel.HashOf(1<<45 + 1)}}
	jobs := &jobFuzzer{fuzzer: c, cluster: draftJobs{draft: d}, rooms: [2]*chatmodel.Conversation{on.Room, on.Room}}
	return &swarm{episode: e, sim: d, jobs: jobs, signIns: newSignInFuzzer(c, d)}
}

// draft is a cluster that collects rounds. It ignores requests to wait, restart servers or change the time, because the
// run's faults do that.
type draft struct {
	SwarmCluster // nil: only the topics that need their own cluster use the remaining methods

	session Session
	rounds  []Round
}

func (d *draft) Commit(orders []Request, _ int, queries []Request) {
	d.rounds = append(d.rounds, Round{orders, queries})
}

func (d *draft) Date() int64                               { return d.session.Date() }
func (d *draft) SubscriptionAt(path string) chat.Subscribe { return d.session.SubscriptionAt(path) }

func (*draft) Attach(int, replica.Attach) func(replica.Input) { return func(replica.Input) {} }
func (*draft) Wait(func() bool)                               {}
func (*draft) Await(time.Duration, func() bool)               {}
func (*draft) AwaitDate(int64)                                {}
func (*draft) AdvanceTime(time.Duration)                      {}
func (*draft) VisitFuture(time.Duration)                      {}
func (*draft) Restart(int)                                    {}
func (*draft) ReusesValues() bool                             { return false }
func (*draft) Failed() bool                                   { return false }

// draftJobs is the part of a draft that the moves of background jobs use.
type draftJobs struct {
	JobCluster // nil, as in draft

	draft *draft
}

func (d draftJobs) Identifier() uint64                       { return d.draft.session.Identifier() }
func (d draftJobs) Subscription() chat.Subscribe             { return d.draft.session.Subscription() }
func (d draftJobs) Upload(chat.DeviceID)                     { d.draft.session.Upload() }
func (d draftJobs) Download(_ chat.DeviceID, id chat.FileID) { d.draft.session.Download(id) }
