package replica_test

import (
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/replica/internal/autoraise"
)

// upgrading is a trio at the first feature level whose members have a minute of their waiting period left.
type upgrading struct {
	*trio
	leader  int
	backups [3]int  // attempts
	failing [3]bool // whose backups fail
}

func newUpgrading(t *testing.T, alter ...func(*replica.Config)) *upgrading {
	c := &upgrading{trio: newTrio(t, 0, append([]func(*replica.Config){func(cfg *replica.Config) {
		cfg.RaiseAfter = replica.DefaultRaiseAfter
		cfg.SupportedFor = replica.DefaultRaiseAfter - time.Minute
	}}, alter...)...)}
	c.backUp = func(at int) replica.BackedUp {
		c.backups[at]++
		return replica.BackedUp{Failed: c.failing[at]}
	}
	for id := range raft.ID(3) {
		c.tell(id+1, chat.NewestLevel)
	}
	c.leader = c.lead()
	return c
}

func (c *upgrading) follower() int { return (c.leader + 1) % 3 }

// expect lets time pass, and checks whether the level has risen.
func (c *upgrading) expect(d time.Duration, risen bool) {
	c.b.Helper()
	c.pass(d)
	if level := c.machines[c.follower()].Level(); (level == chat.NewestLevel) != risen {
		c.b.Fatalf("at %v the level is %d, after %v backups", c.now, level, c.backups)
	}
}

// The level rises when the waiting period ends, after one backup on each member.
func TestLevelRisesAfterTheWaitAndBackups(t *testing.T) {
	c := newUpgrading(t)
	c.expect(58*time.Second, false)
	if c.backups != [3]int{} {
		t.Errorf("backups before the waiting period ends: %v", c.backups)
	}
	c.expect(6*time.Second, true)
	c.expect(time.Minute, true)
	if c.backups != [3]int{1, 1, 1} {
		t.Errorf("backups: %v", c.backups)
	}
}

// One member's longer waiting period postpones the raise and all backups, but not an operator's request.
func TestOneMemberPostponesTheRaise(t *testing.T) {
	for postponer := range raft.ID(3) {
		c := newUpgrading(t, func(cfg *replica.Config) {
			if cfg.Raft.ID == postponer+1 {
				cfg.RaiseAfter += time.Hour
			}
		})
		c.expect(3*time.Minute, false)
		c.step(c.leader, replica.Calls{List: []replica.Call{{ID: 1, Query: replica.Require{Level: chat.NewestLevel}}}})
		c.expect(time.Second, true)
		if c.backups != [3]int{} {
			t.Errorf("backups: %v", c.backups)
		}
	}
}

// A failing backup delays the raise and is retried less and less often. The other members don't repeat theirs.
func TestFailingBackupDelaysTheRaise(t *testing.T) {
	c := newUpgrading(t)
	c.failing[c.follower()] = true
	c.expect(3*time.Minute, false)
	if tries := c.backups[c.follower()]; tries < 3 || tries > 8 || c.backups[c.leader] != 1 {
		t.Errorf("backups: %v", c.backups)
	}
	c.failing[c.follower()] = false
	c.expect(3*time.Minute, true)
}

// A member's agreement lapses when it falls silent, stops or reconnects, even if its response is delivered again later.
func TestOldAgreementDoesNotCount(t *testing.T) {
	for name, event := range map[string]func(raft.ID) replica.Input{
		"silent":      nil,
		"stopped":     func(id raft.ID) replica.Input { return replica.PeerDown{Peer: id} },
		"reconnected": func(id raft.ID) replica.Input { return replica.Knows{Member: id, Level: chat.NewestLevel} },
	} {
		t.Run(name, func(t *testing.T) {
			c := newUpgrading(t)
			gone := raft.ID(c.follower() + 1)
			late := (c.leader + 2) % 3
			var last replica.PeerMessage
			isGone := false
			isLate := true
			c.loses = func(m *replica.PeerMessage) bool {
				if m.Raise == nil {
					return false
				}
				if m.From == gone && !isGone {
					last = *m
				}
				isDelayed := m.From == raft.ID(late+1) && isLate && m.Raise.Stage == autoraise.Ready
				return (m.From == gone && isGone) || isDelayed
			}
			c.expect(70*time.Second, false)
			isGone = true
			if event == nil {
				c.expect(10*time.Second, false)
			} else {
				c.step(c.leader, event(gone))
			}
			isLate = false
			c.step(c.leader, replica.Peer{Message: &last})
			c.expect(5*time.Second, false)
			isGone = false
			c.expect(5*time.Second, true)
		})
	}
}

// A member with an older version prevents the raise, and is never sent a poll that it couldn't decode.
func TestOlderMemberIsNotPolled(t *testing.T) {
	c := newUpgrading(t)
	c.tell(raft.ID(c.follower()+1), chat.NewestLevel-1)
	c.loses = func(m *replica.PeerMessage) bool {
		if m.Raise != nil {
			t.Fatalf("sent %+v", m)
		}
		return false
	}
	c.expect(2*time.Minute, false)
}

// The time on a version counts across restarts, but not across a start of any other version.
func TestTenure(t *testing.T) {
	stored := replica.Tenure{Level: 13, SinceMs: 5000, Life: replica.Life{1}}
	for name, c := range map[string]struct {
		level    uint8
		previous replica.Life
		dateMs   int64
		want     time.Duration
	}{
		"restart":        {13, replica.Life{1}, 9000, 4 * time.Second},
		"downgrade":      {13, replica.Life{2}, 9000, 0},
		"next version":   {14, replica.Life{1}, 9000, 0},
		"clock set back": {13, replica.Life{1}, 1000, 0},
	} {
		if got := stored.Length(c.level, c.previous, c.dateMs); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
