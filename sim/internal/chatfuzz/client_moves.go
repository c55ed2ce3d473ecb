package chatfuzz

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// RunSwarm calls the servers directly and waits for each round, which is only possible after the faults have ended.
// During the faults, simulated clients send the same random actions (moves) through their sessions. All commands of a
// move are generated in advance, as if none of them had an effect. That is safe because any step of a move may be
// rejected anyway.

// Requirements is a bit set of the features that a simulation run must have before its clients can use a topic.
type Requirements uint8

// The requirements of topics.
const (
	Files         Requirements = 1 << iota // servers store attachments
	Notifications                          // push services exist
	Erasure                                // the run waits for purges
	// needsOwnCluster means that no client may send the topic's commands, because they would lock other clients out or
	// interfere with the simulated importer or certificate authority.
	needsOwnCluster
)

// Session provides the values and file transfers that a fuzzer action needs from a simulated client.
type Session interface {
	Date() int64
	Identifier() uint64
	Subscription() chat.Subscribe
	SubscriptionAt(path string) chat.Subscribe
	Upload()
	Download(chat.FileID)
}

// MoveTarget holds the users, room and message on which a client's fuzzer action works.
type MoveTarget struct {
	Names              []string // at least three users, of whom the first is made an administrator when one is needed
	User, OtherUser    string   // the client's user, and another one
	Room, Conversation *chatmodel.Conversation
	Seq                uint64 // a message in Conversation
	FirstSerial        uint64 // the first of 1,024 numbers that nothing else uses for texts and secrets
	Features           Requirements
}

// Round is a group of requests that are sent concurrently.
type Round struct{ Commands, Queries []Request }

// SessionTopics returns the names of the topics whose moves clients can send in a run that has the given features.
func SessionTopics(has Requirements) (names []string) {
	for _, t := range newRecordingSwarm(nil, nil, nil,
		MoveTarget{Room: &chatmodel.Conversation{}, Conversation: &chatmodel.Conversation{}}).topics() {
		if t.requires&^has == 0 {
			names = append(names, t.name)
		}
	}
	return names
}

// DrawMove returns the requests of a random action from the named topic, followed by one of the topic's queries.
func DrawMove(session Session, model *chatmodel.Model, upTo func(n int) int, name string, subject MoveTarget) []Round {
	s := newRecordingSwarm(session, model, upTo, subject)
	all := s.topics()
	t := all[slices.IndexFunc(all, func(t topic) bool { return t.name == name })]
	move := pick(s.fuzzer, t.moves...)
	if t.prepare != nil && s.oneIn(6) {
		move = t.prepare
	}
	s.withMutations(move, commandMutation{oneCommandIn: 3})()
	s.queryAs(s.user, pick(s.fuzzer, t.stateQueries()...))
	s.commitRound()
	return s.cluster.(*recordingCluster).rounds
}

// newRecordingSwarm returns a swarm that records its requests instead of sending them.
func newRecordingSwarm(session Session, model *chatmodel.Model, upTo func(n int) int, on MoveTarget) *swarm {
	d := &recordingCluster{session: session}
	c := &fuzzer{cluster: d, model: model, randIntn: upTo, serial: on.FirstSerial, names: on.Names, fuzzesThreads: true,
		fuzzesErasure: on.Features&Erasure != 0, feeds: map[string]*feed{}}
	e := &episode{fuzzer: c, user: on.User, otherUser: on.OtherUser, room: on.Room, conversation: on.Conversation,
		messageSeq:       on.Seq,
		originalRoomName: on.Room.Name,
		secrets:          [2]chat.InviteHash{chatmodel.HashOf(1 << 45), chatmodel.HashOf(1<<45 + 1)}}
	jobs := &jobFuzzer{fuzzer: c, cluster: recordingJobCluster{draft: d},
		rooms: [2]*chatmodel.Conversation{on.Room, on.Room}}
	return &swarm{episode: e, sim: d, jobs: jobs, signIns: newSignInFuzzer(c, d)}
}

// recordingCluster implements SwarmCluster by recording requests. It ignores calls to wait, restart servers or change
// the time, because the run's faults do that.
type recordingCluster struct {
	SwarmCluster // nil: only the topics that need their own cluster use the remaining methods

	session Session
	rounds  []Round
}

func (d *recordingCluster) Commit(requests []Request, _ int, queries []Request) {
	d.rounds = append(d.rounds, Round{requests, queries})
}

func (d *recordingCluster) Date() int64 { return d.session.Date() }
func (d *recordingCluster) SubscriptionAt(path string) chat.Subscribe {
	return d.session.SubscriptionAt(path)
}

func (*recordingCluster) Attach(int, replica.Attach) func(replica.Input) {
	return func(replica.Input) {}
}
func (*recordingCluster) Wait(func() bool)                 {}
func (*recordingCluster) Await(time.Duration, func() bool) {}
func (*recordingCluster) AwaitDate(int64)                  {}
func (*recordingCluster) AdvanceTime(time.Duration)        {}
func (*recordingCluster) VisitFuture(time.Duration)        {}
func (*recordingCluster) Restart(int)                      {}
func (*recordingCluster) ReusesValues() bool               { return false }
func (*recordingCluster) Failed() bool                     { return false }

// recordingJobCluster is the part of a recordingCluster that the actions for background jobs use.
type recordingJobCluster struct {
	JobCluster // nil, as in recordingCluster

	draft *recordingCluster
}

func (d recordingJobCluster) Identifier() uint64                       { return d.draft.session.Identifier() }
func (d recordingJobCluster) Subscription() chat.Subscribe             { return d.draft.session.Subscription() }
func (d recordingJobCluster) Upload(chat.DeviceID)                     { d.draft.session.Upload() }
func (d recordingJobCluster) Download(_ chat.DeviceID, id chat.FileID) { d.draft.session.Download(id) }
