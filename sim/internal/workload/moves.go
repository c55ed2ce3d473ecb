package workload

import (
	"slices"

	"parley/core/chat"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/client"
	"parley/sim/internal/coverage"
	"parley/sim/internal/service"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// movesFeature makes clients send the chat fuzzer's random actions (moves) while faults are injected. A command
// therefore needs a workload of its own only if its timing matters.
func movesFeature() world.Feature {
	f := world.Feature{Name: "moves", Mix: addMoves, Marks: []plan.Mark{coverage.DevicesListed, coverage.DeviceEnded}}
	for _, m := range client.MoveTopics() {
		f.Ops = append(f.Ops, world.Operation{Kind: m.Kind, Do: func(c *client.Client, r *plan.Roll, op plan.Op) {
			sendMove(c, r, op, m.Topic)
		}})
	}
	return f
}

// addMoves replaces a quarter of the operations in half of the plans.
func addMoves(p *plan.Plan, r *plan.Roll) {
	if r.UpTo(2) == 0 {
		return
	}
	for i, op := range p.Ops {
		// An operation without a pause only configures the final phase of the run, so keep it.
		if op.Rest > 0 && (i == 1 || r.UpTo(4) == 0) {
			p.Ops[i].Kind = client.DoMove
		}
	}
}

// sendMove sends a random chat fuzzer action from the named topic or, if the name is empty, from one of the run's
// topics.
func sendMove(c *client.Client, r *plan.Roll, op plan.Op, topic string) {
	subject, ok := drawMoveTarget(c, r, op)
	if !ok {
		return
	}
	if topic == "" {
		// A run uses only three topics, so that its commands often affect the same state.
		topic = pick(c.Cluster.Roll("move topic", uint64(r.UpTo(3))), chatfuzz.SessionTopics(subject.Features)...)
	}
	// A fuzzer action may involve several users, but the client can send only its own user's commands.
	for tries := 0; tries < 3 && !c.Cluster.Healed(); tries++ {
		s := &moveSession{c: c, r: r, op: op}
		rounds := chatfuzz.DrawMove(s, chatModel(c), r.UpTo, topic, subject)
		if s.uploads || slices.ContainsFunc(rounds, func(round chatfuzz.Round) bool {
			return slices.ContainsFunc(round.Commands, c.CanSend)
		}) {
			c.SendRounds(r, rounds)
			return
		}
	}
}

// drawMoveTarget chooses the users, room and message on which a fuzzer action works. It returns false if the user has
// to create a room first.
func drawMoveTarget(c *client.Client, r *plan.Roll, op plan.Op) (s chatfuzz.MoveTarget, ok bool) {
	pool := c.Pool
	s = chatfuzz.MoveTarget{User: client.AccountName(c.Account), OtherUser: client.AccountName(op.To),
		Room: someConversation(c, r, false), FirstSerial: 1<<52 + op.ID<<10}
	if s.OtherUser == s.User {
		s.OtherUser = client.AccountName((c.Number + 1) % max(2, pool.Plan.Clients))
	}
	if s.Room.ID == 0 || (s.Room.IsGeneral() && r.UpTo(4) == 0) {
		in := chat.Where{Name: drawNewName(r)}
		c.Send(chat.ChangeRoom{Op: chat.CreateRoom, Room: in, Private: r.UpTo(2) == 0})
		c.Send(chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: s.OtherUser})
		return s, false
	}
	if s.Conversation, s.Seq = pickHotMessage(c, r); s.Conversation.ID == 0 {
		s.Conversation = s.Room
	}
	for n := range max(3, pool.Plan.Clients) {
		s.Names = append(s.Names, client.AccountName(n))
	}
	if isAdmin(c) || r.UpTo(3) == 0 {
		s.Names = slices.Insert(slices.DeleteFunc(s.Names, func(name string) bool { return name == s.User }), 0, s.User)
	}
	if pool.Files.Enabled() {
		s.Features |= chatfuzz.Files
	}
	if pool.Plan.HasNotifications() {
		s.Features |= chatfuzz.Notifications
	}
	if pool.Plan.HasErasure() {
		s.Features |= chatfuzz.Erasure
	}
	return s, clientAccount(c) != nil
}

// moveSession implements chatfuzz.Session.
type moveSession struct {
	c       *client.Client
	r       *plan.Roll
	op      plan.Op
	uploads bool // the move has started an upload
}

func (s *moveSession) Date() int64                  { return max(s.c.Cluster.Date(), s.c.Cluster.Checks.MajorityDate()) }
func (s *moveSession) Identifier() uint64           { return s.c.Cluster.Identifier(s.r.Next()) }
func (s *moveSession) Subscription() chat.Subscribe { return pooledSubscription(s.c.Pool, s.r) }
func (s *moveSession) Download(id chat.FileID)      { s.c.Download(s.r, id) }

func (s *moveSession) SubscriptionAt(path string) chat.Subscribe {
	return s.c.Pool.Push.Subscription(service.PushHosts()[0], path)
}

func (s *moveSession) Upload() {
	s.uploads = true
	u := drawUpload(s.c, s.r, s.op, 0)
	if s.r.UpTo(2) == 0 {
		u = drawEmojiUpload(chatModel(s.c), s.r)
	}
	s.c.Upload(s.r, []client.Upload{u}, func([]chat.File) {})
}
