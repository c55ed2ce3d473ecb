package replica_test

import (
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
)

// An upgrade from below level Everyday gives a bot the legacy settings that Config.NoLegacy does not turn off.
func TestUpgradeProposesNoLegacy(t *testing.T) {
	c := newTrio(t, 0, func(cfg *replica.Config) {
		cfg.Level = chat.Continuity
		cfg.NoLegacy = chat.LegacyMentions
	})
	for id := range raft.ID(3) {
		c.tell(id+1, chat.NewestLevel)
	}
	leader := c.lead()
	c.wait(2 * time.Second)
	bot := c.shellAsks(leader, replica.Operate{Command: chat.CreateBot{Name: "ci", Hash: hookHash}}).Result.UID
	c.wait(2 * time.Second)
	c.require(leader)
	c.wait(2 * time.Second)
	if got := c.machines[leader].Chat().BotOptions(bot); got.LegacyMentions || !got.LegacyRetries {
		t.Errorf("bot %d has %+v, want only legacy retries", bot, got)
	}
}
