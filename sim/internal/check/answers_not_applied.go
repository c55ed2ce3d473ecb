package check

import (
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/describe"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// This file adds a rule to the "answers" checker: "not applied" must also be true for calls other than devices'
// commands.
//
// Each call has intents, which are the effects that it requests. An intent may take effect only if it has a live call,
// which is a call that was not rejected as "not applied". The response and the effect may come in either order. Callers
// often retry at another server, which would hide a wrong response, so a server may also forward an intent to the
// leader only if it has a live call at that server. TestEveryWayInHasIntents fails for a query that intentsOf doesn't
// handle.

const (
	postNotApplied     plan.Mark = "post of a webhook or a bot answered not applied"
	commandNotApplied  plan.Mark = "bot's command answered not applied"
	batchNotApplied    plan.Mark = "batch of an import answered not applied"
	operatorNotApplied plan.Mark = "operator's command answered not applied"
	upgradeNotApplied  plan.Mark = "upgrade answered not applied"
	uploadNotApplied   plan.Mark = "upload answered not applied"
	changeNotApplied   plan.Mark = "change of members answered not applied"
	testNotApplied     plan.Mark = "test notification answered not applied"
)

func notAppliedMarks() []plan.Mark {
	return []plan.Mark{
		postNotApplied, commandNotApplied, batchNotApplied, operatorNotApplied, upgradeNotApplied,
		uploadNotApplied, changeNotApplied,
		testNotApplied,
	}
}

// intent identifies the effect that a request asks for, such as a post or an upload, by the fields that the request and
// its log entry have in common. If those include a date, each retry has its own intent.
type intent struct {
	kind      string
	hash      uint64
	forwarder raft.ID // the server that forwards the intent to the leader; 0 for the effect itself
}

func (in intent) forwardedBy(server raft.ID) intent {
	in.forwarder = server
	return in
}

func newIntent(way string, parts ...any) intent {
	return intent{kind: way, hash: plan.HashText(fmt.Sprintln(parts...))}
}

func postIntent(hash chat.InviteHash, key chat.PostKey, date int64) intent {
	return newIntent("a post", string(hash[:]), string(key[:]), date)
}

func importIntent(c *chat.ImportMessage) intent {
	return newIntent("an imported message", c.Conversation, c.Seq, c.Late.Update, c.Late.Step)
}

func operatorIntent(cmd chat.Command, date int64) intent {
	return newIntent("an operator's command", fingerprint(cmd), date)
}

func upgradeIntent(level uint8) intent { return newIntent("an upgrade", level) }

func uploadIntent(key uint64, sum [32]byte) intent {
	return newIntent("an upload", key, string(sum[:]))
}

// callIntents describes the intents of a call and how to interpret its errors.
type callIntents struct {
	intents []intent
	// With these error codes, "not applied" means "not yet": the work continues, and the caller should retry.
	pendingCodes []replica.Code
	mark         plan.Mark
}

func intentsOf(c *replica.Call) (w callIntents) {
	switch q := c.Query.(type) {
	case replica.Post:
		w = callIntents{intents: []intent{postIntent(q.Hash, q.Key, c.Date)}, mark: postNotApplied}
		if q.Command != nil {
			w.mark = commandNotApplied
		}
	case replica.ImportMessages:
		w.mark = batchNotApplied
		for i := range q.List {
			w.intents = append(w.intents, importIntent(&q.List[i]))
		}
	case replica.Operate:
		w = callIntents{intents: []intent{operatorIntent(q.Command, c.Date)}, mark: operatorNotApplied}
	case replica.Require:
		w = callIntents{[]intent{upgradeIntent(q.Level)}, []replica.Code{replica.Busy}, upgradeNotApplied}
	case replica.Upload:
		// An upload's database row may already be reserved when it is rejected. That is harmless, because a file is
		// invisible until it is attached to a message.
		inProgress := []replica.Code{replica.Busy, replica.Unavailable, replica.NoSpace, replica.BucketFailed}
		w = callIntents{[]intent{uploadIntent(q.Key, q.Sum)}, inProgress, uploadNotApplied}
	case replica.TryNotify:
		// A test notification has no log entry, so checkTestNotificationAccepted checks it instead.
		w.mark = testNotApplied
	case replica.Change:
		// Membership changes are checked by checkRejectedChangeDropped instead.
	case replica.Barrier, replica.FindAttachments, replica.MayUpload, replica.OpenFile, replica.PreviewForOperator,
		replica.ReportsForOperator, replica.SurveyFiles:
		// These calls are read-only.
	}
	return w
}

// intentOfCommand returns the intent that a successful command fulfils. It returns false if the command can occur
// without a call.
func intentOfCommand(cmd chat.Command) (intent, bool) {
	switch c := cmd.(type) {
	case chat.Post:
		return postIntent(c.Hash, c.Key, c.Date), true
	case chat.ImportMessage:
		return importIntent(&c), true
	case chat.ByOperator:
		return operatorIntent(c.Command, c.Date), true
	case chat.Raise:
		// The cluster raises its feature level to the supported minimum automatically, without an operator's request.
		return upgradeIntent(c.Level), c.Level > chat.FloorLevel
	case chat.ReserveFile:
		return uploadIntent(c.Key, c.Sum), true
	}
	return intent{}, false
}

// forwardedCommands returns the commands that a peer message asks the leader to propose. It omits operators' commands,
// because they are numbered, so a forwarded copy is harmless once another command has used its number.
func forwardedCommands(p *replica.PeerMessage) (list []chat.Command) {
	switch {
	case p.Reserve != nil:
		list = append(list, *p.Reserve)
	case p.Relay != nil && p.Relay.Post != nil:
		list = append(list, *p.Relay.Post)
	case p.Relay != nil:
		for _, c := range p.Relay.Messages {
			list = append(list, c)
		}
	}
	return list
}

// intentCheck tracks which requested effects (intents) have been applied or forwarded to the leader.
// Checks.liveCallsByIntent counts the requests that could justify each one.
type intentCheck struct {
	k *Checks
	// effectIndex is the index of the log entry that fulfilled each intent. For a forwarded intent, it is the length of
	// the committed log at the time of forwarding.
	effectIndex map[intent]raft.Index
}

func (k *Checks) recordIntents(s *view.Server, c *replica.Call) {
	for _, in := range intentsOf(c).intents {
		k.liveCallsByIntent[in]++
		k.liveCallsByIntent[in.forwardedBy(s.ID)]++
	}
}

func (n *intentCheck) applied(a AppliedCommand) {
	if in, ok := intentOfCommand(a.Command); ok && a.Outcome.Result.Code == chat.OK {
		n.effectIndex[in] = a.Entry.Index
		n.checkHasLiveCall(in)
	}
}

// checkHasLiveCall fails if an intent has taken effect or was forwarded, although all of its calls were rejected as not
// applied.
func (n *intentCheck) checkHasLiveCall(in intent) {
	n.k.Looked(ofAnswers)
	switch at, done := n.effectIndex[in]; {
	case !done || n.k.liveCallsByIntent[in] > 0:
	case in.forwarder == 0:
		n.k.fail(ofAnswers, "%s was applied, although every request for it was reported as not applied\nit is entry %d",
			in.kind, at)
	default:
		n.k.fail(ofAnswers,
			"n%d forwarded %s to the leader, but reported every request for it as not applied\n%d entries were committed at that time",
			in.forwarder, in.kind, at)
	}
}

func (n *intentCheck) answered(a Response) {
	if a.Reply.Class != session.NotApplied {
		return
	}
	w := intentsOf(&a.Call.Call)
	if slices.Contains(w.pendingCodes, replica.Code(a.Reply.Code)) {
		return
	}
	n.k.markOn(w.mark != "", w.mark, a.Server.Name)
	for _, in := range w.intents {
		for _, in := range []intent{in, in.forwardedBy(a.Server.ID)} {
			n.k.liveCallsByIntent[in]--
			n.checkHasLiveCall(in)
		}
	}
}

// stepped checks the peer messages and test notifications that a server sends in a step.
func (n *intentCheck) stepped(step view.Step) {
	s := step.Server
	for i := range s.Out.Sends {
		for _, cmd := range forwardedCommands(&s.Out.Sends[i]) {
			in, _ := intentOfCommand(cmd)
			n.effectIndex[in.forwardedBy(s.ID)] = raft.Index(len(n.k.Log))
			n.checkHasLiveCall(in.forwardedBy(s.ID))
		}
	}
	for i := range s.Out.Notifications {
		if sent := &s.Out.Notifications[i]; sent.Content.Kind == replica.TrialContent {
			n.checkTestNotificationAccepted(s, session.DeviceID(sent.Device))
		}
	}
	if calls, ok := step.In.(replica.Calls); ok && len(calls.List) == 1 {
		n.checkRejectedChangeDropped(s, &calls.List[0])
	}
	if p, ok := step.In.(replica.Peer); ok && p.Message != nil && p.Message.Change != nil {
		n.checkRejectedForwardDropped(s, p.Message)
	}
}

// notAppliedReply returns the "not applied" response to a call in the server's last step, or nil.
func notAppliedReply(s *view.Server, c *replica.Call) *replica.Reply {
	for i := range s.Out.Replies {
		if r := &s.Out.Replies[i]; r.Conn == c.Conn && r.ID == c.ID && r.Class == session.NotApplied {
			return r
		}
	}
	return nil
}

// checkTestNotificationAccepted fails the run if a server sends a test push notification and, in the same step, rejects
// all requests for it.
func (n *intentCheck) checkTestNotificationAccepted(s *view.Server, device session.DeviceID) {
	refused := false
	for _, c := range n.k.Calls[s.ID] {
		if _, test := c.Query.(replica.TryNotify); test && c.Device == device {
			if notAppliedReply(s, &c.Call) == nil {
				return
			}
			refused = true
		}
	}
	if refused {
		n.k.fail(ofAnswers, "n%d sent a test notification that it had reported as not applied\nit is for device %s",
			s.ID, describe.Device(device))
	}
}

// checkRejectedChangeDropped fails the run if a server immediately rejects a membership change but still forwards or
// appends it. E_BUSY is exempt because it means "not yet". Counting unrejected requests would not work here, because
// operators retry a change until it takes effect.
func (n *intentCheck) checkRejectedChangeDropped(s *view.Server, c *replica.Call) {
	change, ok := c.Query.(replica.Change)
	if !ok {
		return
	}
	refusal := notAppliedReply(s, c)
	if refusal == nil || refusal.Code == string(replica.Busy) {
		return
	}
	n.k.reporter.Mark(changeNotApplied, s.Name)
	sent := slices.ContainsFunc(s.Out.Sends, func(p replica.PeerMessage) bool {
		return p.Change != nil && p.Change.Change.Kind == change.Kind
	})
	if sent || n.hasAppendedMembers(s) {
		n.k.fail(ofAnswers,
			"n%d continued a membership change that it had reported as not applied\nresponse: %s; request: %s",
			s.ID, refusal.Code, describe.Change(&change))
	}
}

// checkRejectedForwardDropped fails the run if a leader rejects a membership change that a follower has forwarded, but
// still appends it.
func (n *intentCheck) checkRejectedForwardDropped(s *view.Server, from *replica.PeerMessage) {
	refused := slices.ContainsFunc(s.Out.Sends, func(p replica.PeerMessage) bool {
		isAnswer := p.Changed != nil && p.To == from.From && p.Changed.Nonce == from.Change.Nonce
		return isAnswer && p.Changed.Class == session.NotApplied && p.Changed.Code != replica.Busy
	})
	if refused && n.hasAppendedMembers(s) {
		n.k.fail(ofAnswers,
			"n%d continued a membership change that it had reported as not applied\nn%d had asked it to %s",
			s.ID, from.From, describe.Change(&from.Change.Change))
	}
}

func (n *intentCheck) hasAppendedMembers(s *view.Server) bool {
	before := n.k.facts[s.ID].members
	return s.LeaderTerm() != 0 && before != nil && s.InForce().Index != before.Index
}
