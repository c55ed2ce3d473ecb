package client

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatfuzz"
	"parley/sim/plan"
)

// This file sends the swarm's moves through a client's session.

// DoMove sends a random move from one of the swarm's topics.
const DoMove plan.OpKind = "move"

// These operations appear only in saved plans. MoveTopics gives the topic that has replaced each.
const (
	doOption         plan.OpKind = "option"
	doSidebar        plan.OpKind = "sidebar"
	doUserGroup      plan.OpKind = "user-group"
	doGroupMention   plan.OpKind = "group-mention"
	doEmoji          plan.OpKind = "emoji"
	doDepart         plan.OpKind = "depart"
	doListAll        plan.OpKind = "list-all"
	doEndDevice      plan.OpKind = "end-device"
	doOwnerless      plan.OpKind = "ownerless"
	doGroup          plan.OpKind = "group"
	doPresence       plan.OpKind = "presence"
	doGuest          plan.OpKind = "guest"
	doLiftDailyLimit plan.OpKind = "lift-daily-limit"
)

// MoveTopic is an operation that sends a move.
type MoveTopic struct {
	Kind  plan.OpKind
	Topic string // if empty, each run draws a few topics
}

// MoveTopics returns all operations that send moves.
func MoveTopics() []MoveTopic {
	return []MoveTopic{
		{DoMove, ""}, {doOption, "rooms"}, {doOwnerless, "rooms"}, {doSidebar, "sidebar and preferences"},
		{doUserGroup, "user groups"}, {doGroupMention, "user groups"}, {doEmoji, "files and custom emoji"},
		{doDepart, "bots and webhooks"}, {doListAll, "accounts"}, {doEndDevice, "accounts"}, {plan.DoManage, "accounts"},
		{doGroup, "guests and group DMs"}, {doPresence, "guests and group DMs"}, {doGuest, "guests and group DMs"},
		{plan.DoLimit, "room limits"}, {doLiftDailyLimit, "settings"}, {plan.DoSet, "settings"},
	}
}

// HasMoves reports whether a plan has moves.
func HasMoves(p *plan.Plan) bool {
	moves := MoveTopics()
	return slices.ContainsFunc(p.Ops, func(op plan.Op) bool {
		return slices.ContainsFunc(moves, func(m MoveTopic) bool { return m.Kind == op.Kind })
	})
}

// operatorDelay is how long a client waits for a request that bypasses its session, whose response it doesn't see.
const operatorDelay = 15 * time.Millisecond

// SendRounds sends the rounds of a move one after another, before the client's script continues. It gives up when the
// faults end, because the liveness checks need stable accounts and settings.
func (c *Client) SendRounds(r *plan.Roll, rounds []chatfuzz.Round) {
	if len(rounds) == 0 || c.Cluster.Healed() {
		return
	}
	c.nextRound = func() { c.SendRounds(r, rounds[1:]) }
	for _, q := range rounds[0].Queries {
		if c.CanSend(q) {
			c.QueryAsync(r, q.Query)
		}
	}
	for _, o := range rounds[0].Commands {
		if c.CanSend(o) {
			c.sendRequest(r, o)
		}
	}
}

// CanSend reports whether a request of a move is this user's, an operator's or a post. Only the script signs in.
func (c *Client) CanSend(o chatfuzz.Request) bool {
	if o.Device == (chat.DeviceID{}) {
		return o.Bot == chat.InviteHash{}
	}
	d := c.Cluster.Model().Device(o.Device)
	return d != nil && d.Account.UID == c.UID() && !chat.InfoOf(o.Command).FirstContact
}

func (c *Client) sendRequest(r *plan.Roll, o chatfuzz.Request) {
	pool := c.Pool
	switch q := o.Query.(type) {
	case replica.Operate:
		if c.levelAllows(r, q.Command) {
			pool.AskServer(r, q.Command)
			c.pause(operatorDelay)
		}
	case replica.Post:
		if c.levelAllows(r, q.Command) {
			c.Post(r, q, true)
		}
	case nil:
		if c.levelAllows(r, o.Command) {
			c.Send(o.Command)
		}
	}
}

// levelAllows reports whether the cluster's feature level allows a command, which a real client knows from the server's
// hello. If not, an operator requests an upgrade.
func (c *Client) levelAllows(r *plan.Roll, cmd chat.Command) bool {
	cl := c.Cluster
	if chat.InfoOf(cmd).Level <= cl.Model().Level() {
		return true
	}
	cl.Servers[r.UpTo(len(cl.Servers))].RequestLevel(r, cl.Upgrades.WantedLevel())
	return false
}
