package workload

import (
	"fmt"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/client"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// Coverage points for reads.
const (
	HistoryBackwards plan.Mark = "history read backwards"
	HistoryByName    plan.Mark = "history read by name"
	ListContinued    plan.Mark = "list continued behind a name"
)

func messagesFeature() world.Feature {
	return world.Feature{
		Name:       "messages",
		Marks:      []plan.Mark{HistoryBackwards, HistoryByName, ListContinued},
		FinalReads: finalConversationReads,
		Ops: []world.Operation{
			{Kind: plan.DoSend, Do: sendMessages},
			{Kind: plan.DoHurry, Do: (*client.Client).SendWithShortTimeout},
			{Kind: plan.DoBlock, Do: toggleBlock},
			{Kind: plan.DoList, Do: listAccounts},
			{Kind: plan.DoHistory, Do: readHistory},
			{Kind: plan.DoBrowse, Do: browseHistory},
			{Kind: plan.DoRest, Do: func(*client.Client, *plan.Roll, plan.Op) {}},
		},
	}
}

func sendMessages(c *client.Client, r *plan.Roll, op plan.Op) {
	for i := range 1 + r.UpTo(min(4, c.Cluster.Plan.Knobs.Window)) {
		body := fmt.Sprintf("m%d.%d.%d", c.Number, op.ID, i)
		c.Send(chat.Send{To: client.AccountName(op.To), Body: body, ReplyTo: uint64(i)})
	}
}

func listAccounts(c *client.Client, r *plan.Roll, op plan.Op) {
	prefix := []string{"", "u", "U1", "u2", "*", "%", "_", "\\", "["}[r.UpTo(9)]
	limit := 1 + r.UpTo(4)
	if op.To == 0 {
		limit = 100
	}
	after := ""
	if r.UpTo(3) == 0 {
		after = client.AccountName(r.UpTo(len(c.Pool.Clients)))
		c.Cluster.Mark(ListContinued, c.Name)
	}
	c.Read(replica.List{Prefix: prefix, After: after, Limit: limit})
}

func readHistory(c *client.Client, r *plan.Roll, op plan.Op) {
	if len(c.Conversations) == 0 {
		return
	}
	conv := c.Conversations[r.UpTo(len(c.Conversations))]
	after := uint64(r.UpTo(4) * op.To)
	limit := 1 + r.UpTo(c.Cluster.Plan.Knobs.Page)
	c.Read(replica.History{Members: conv, After: after, Limit: limit})
}

// browseHistory reads a conversation backwards, or by the other user's current name. The linearizability checker
// doesn't model such reads, so only the "answers" checker verifies them.
func browseHistory(c *client.Client, r *plan.Roll, op plan.Op) {
	q := replica.History{With: client.AccountName(op.To), Limit: 1 + r.UpTo(c.Cluster.Plan.Knobs.Page)}
	if len(c.Conversations) > 0 && r.UpTo(2) == 0 {
		q.With = ""
		q.Members = c.Conversations[r.UpTo(len(c.Conversations))]
	}
	if q.Latest = r.UpTo(2) == 0; !q.Latest {
		q.Before = 1 + r.Next()%8
	}
	c.ReadUnmodeled(q, func(reply *replica.Reply) {
		if reply.Thread != nil {
			c.Cluster.Mark(HistoryBackwards, c.Name)
			c.Cluster.MarkIf(q.With != "", HistoryByName, c.Name)
		}
	})
}

func toggleBlock(c *client.Client, r *plan.Roll, op plan.Op) {
	if r.UpTo(2) == 0 {
		c.Send(chat.Block{Name: client.AccountName(op.To)})
	} else {
		c.Send(chat.Unblock{Name: client.AccountName(op.To)})
	}
}

// finalConversationReads returns the queries that read back every direct conversation that the user has seen, and the
// account list.
func finalConversationReads(c *client.Client) (list []replica.Query) {
	for _, conv := range c.Conversations {
		list = append(list, replica.History{Members: conv, Limit: 500})
	}
	return append(list, replica.List{Limit: 1000})
}
