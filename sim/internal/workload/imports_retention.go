package workload

import (
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/client"
	"parley/sim/plan"
)

// expireImportedMessages sets a one-hour retention, and makes imported messages age from their original dates so that
// some of a conversation's messages expire. Half of the time, the operator reverts that setting while the leader may be
// scanning for them.
func expireImportedMessages(c *client.Client, r *plan.Roll, v *chatmodel.Conversation) {
	pool := c.Pool
	today := pick(r, v.Messages...).Date + time.Hour.Milliseconds()
	previewAndSend(c, r, replica.PreviewErasure{Kind: replica.PreviewRetention, Seconds: 3600, DateMs: today},
		chat.SetRetention{Cluster: true, Seconds: 3600})
	pool.AskServer(r, chat.AgeImports{DateMs: today})
	if r.UpTo(2) == 0 {
		pool.After(r.Between(0, 30*time.Millisecond), "age-imports", uint64(c.Number), func() {
			if !pool.Healed() {
				pool.AskServer(r, chat.AgeImports{})
			}
		})
	}
}
