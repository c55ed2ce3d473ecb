package cluster

import (
	"cmp"
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
)

// config returns the configuration for a server's new incarnation.
func (cl *Cluster) config(s *Server) replica.Config {
	cfg := replica.Config{
		Raft: raft.Config{
			ID: s.ID, Voters: cl.Plan.VoterIDs(), Chain: cl.chain, MaxAppendBytes: cl.Plan.Knobs.MaxAppend,
			MaxInflight: cl.Plan.Knobs.MaxInflight, MaxUncommitted: cl.Plan.Knobs.MaxUncommitted,
			Seed:   cl.Dice.Draw(LifePurpose, uint64(s.ID), uint64(s.Life)),
			Joined: s.Joined != nil, Prefer: cl.Plan.Prefer, SlowSave: time.Duration(cl.Plan.Knobs.SlowSave),
		},
		Self: s.Self, Moved: s.Moved && s.Joined == nil,
		Epoch: cl.epoch, Fork: cl.forkIndex(), KeepEntries: cl.Plan.Knobs.KeepEntries,
		EffectDelay: time.Duration(cl.Plan.Knobs.Effects),
		Chunk:       cl.Plan.Knobs.SnapshotChunk, SoftSpace: SoftSpace, HardSpace: HardSpace, Older: s.LevelsBehind(),
		DigestEvery: cl.Plan.Knobs.DigestEvery, ScrubEvery: cl.scrubEvery(),
		OpenCalls: MaxOpenCalls, AnswerBytes: answerMemory, TakeWithin: 300 * time.Millisecond, Share: 2,
		KeepAway: time.Duration(cl.Plan.Knobs.KeepAway), Level: s.foundedLevel(), Sizes: cl.Plan.Knobs.Sizes,
		FileGrace: fileGrace, FileWait: cl.fileWait(), FileCache: cl.FileCache(),
		PurgeAfter: time.Duration(cl.Plan.Knobs.PurgeAfter),
		BusyDelay:  time.Duration(cl.Plan.Knobs.BusyDelay), ShortDelay: time.Duration(cl.Plan.Knobs.ShortDelay),
		BroadcastBytes: cl.Plan.Knobs.BroadcastBytes, TakeBursts: cl.Plan.Knobs.TakeBursts,
		StallAfter: time.Duration(cl.Plan.Knobs.StallAfter),
		DrainAbove: 1, DrainEvery: time.Duration(cl.Plan.Knobs.DrainEvery),
		Limits: cl.Plan.Knobs.Limits, KeepLog: cl.Plan.Knobs.KeepLog, Feeds: cl.Plan.Knobs.Feeds,
	}
	s.StallAfter = cfg.StallAfter
	if cl.Overrides.ProductionLimits {
		cfg.OpenCalls = 0
		cfg.AnswerBytes = 0
		cfg.Share = 0
	}
	return cfg
}

// fileGrace is how long a replica waits before deleting an attachment that no database row refers to
// (replica.Config.FileGrace). It is short enough to expire during a run.
const fileGrace = 400 * time.Millisecond

// fileWait returns how long an uploaded file may stay unused (replica.Config.FileWait). In half of the runs, it is so
// short that unused files expire and reservations expire during their upload. In the other half, a reservation lasts a
// second.
func (cl *Cluster) fileWait() time.Duration {
	if cl.Overrides.FileWait != 0 {
		return cl.Overrides.FileWait
	}
	return []time.Duration{5 * time.Second, 144 * time.Second}[cl.Plan.Seed%2]
}

// FileCache returns the attachment cache size in bytes: enough for no files, for two or three, or for all.
func (cl *Cluster) FileCache() int64 { return []int64{1, 30, 1 << 20}[cl.Plan.Seed%3] }

// Limits on a server's calls, which are much lower than in production.
const (
	// answerMemory is the servers' memory budget for responses. It is only slightly more than a server reserves for one
	// history page, so any unread response competes with new ones.
	answerMemory = 900_000
	MaxOpenCalls = 64 // replica.Config.OpenCalls
)

// scrubEvery returns the interval between scrubber runs.
func (cl *Cluster) scrubEvery() time.Duration {
	return cmp.Or(time.Duration(cl.Plan.Knobs.Scrub), 2*time.Second)
}

// forkIndex returns the last entry that the cluster inherited from a backup, or 0.
func (cl *Cluster) forkIndex() uint64 {
	if cl.epoch == 1 {
		return 0
	}
	return uint64(cl.backup.Of.Mark.Index)
}

// providePushKey gives the replica a Web Push key for this incarnation.
func (s *Server) providePushKey() {
	if s.cluster.usesPush && s.Up {
		name := fmt.Sprintf("%s.%d", s.Name, s.Life)
		s.Take(replica.SpareKey{Key: chat.PushKey{Private: "private-" + name, Public: "public-" + name}})
	}
}

// majorityContact is a server's persistent record of its last contact with a majority.
type majorityContact struct {
	// timeWithoutMajority is how long the server has been without contact with a majority. The next start passes it in
	// Config.CutOff.
	timeWithoutMajority time.Duration
	diedAt              time.Duration // the server's monotonic clock when the last incarnation ended
	downSince           time.Duration // the simulation time when the last incarnation ended
}

// saveContact records the time since the last majority contact when an incarnation ends.
func (s *Server) saveContact() {
	c := &s.majorityContact
	c.diedAt = s.clock.Local(s.cluster.now)
	c.downSince = s.cluster.now
	c.timeWithoutMajority = s.Machine.TimeWithoutQuorum(c.diedAt)
}

// restoreContact returns how long a restarting server has been without contact with a majority (Config.CutOff),
// including the time that it was down.
func (s *Server) restoreContact() (cutOff time.Duration) {
	c := &s.majorityContact
	down := s.cluster.now - s.majorityContact.downSince
	s.cluster.Checks.ClockShifted(&s.Server, s.clock.Local(s.cluster.now)-down-c.diedAt)
	c.timeWithoutMajority += down
	c.diedAt = s.clock.Local(s.cluster.now)
	c.downSince = s.cluster.now
	return c.timeWithoutMajority
}
