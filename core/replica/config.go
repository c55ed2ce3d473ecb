package replica

import (
	"cmp"
	"time"

	"parley/core/chat"
	"parley/core/raft"
)

// Config is fixed for the life of a Machine. A zero field selects a safe default, except for the identity of
// the server and its cluster (Raft.ID, Raft.Voters, Raft.Chain and Self) and Raft.Seed, which must differ on each start.
type Config struct {
	Raft        raft.Config
	Epoch       uint64        // 0: 1, that of a cluster that was never restored
	KeepLog     int           // bytes of entries kept behind the applied index, 0: 16 MiB
	KeepEntries int           // and at most so many, 0: 1,000,000
	EffectDelay time.Duration // effects wait so long for company, or for 4,096 entries, and then for their turn; 0: 500 ms
	Chunk       int           // bytes of a snapshot in one message, 0: 256 KiB
	ScrubEvery  time.Duration // the pause between two pieces that the store reads again, 0: 10 s
	DigestEvery int           // replicas compare their rows at least after so many entries, 0: 4,096; the same on all
	HoldCalls   time.Duration // calls wait so long for a leader, 0: 1 s
	SoftSpace   int64         // with fewer bytes free commands are refused, 0: 64 MiB …
	HardSpace   int64         // … and with fewer than these no entries are taken, 0: a quarter of that
	Older       uint8         // feature levels behind the newest, down to chat.FloorLevel: a version that is being replaced

	OpenCalls   int           // requests that one person may have open, 0: 1,024; sixteen times as many in all
	TakeWithin  time.Duration // clients have so long to take an answer if others wait for its memory, 0: 5 s; six times that if only their own account does
	AnswerBytes int           // bytes of long answers that are read or wait for their clients, 0: 128 MiB; of one person an eighth

	Share   int   // percent of the time that one account gets while others are active, 0: 10; Off: all
	Feeds   int   // that one account may have here, 0: 1,024; 64 times as many in all
	Guesses int   // wrong passwords that one address may try at one name at once, 0: 10
	Level   uint8 // the feature level that is put in force unasked, once all members know it; at least chat.FloorLevel

	Self  raft.Server // Address and Key, which this replica announces
	Moved bool        // it is a founder, and its address is not the one that the cluster began with

	LogGrowth int           // how many times the log may outgrow its bounds for a peer that catches up, 0: 4
	KeepAway  time.Duration // … or that has been silent for less than this: it may be restarting

	StaleFor time.Duration // stale reads are answered so long after the last contact with a majority, 0: DefaultStaleFor; Off: for ever
	CutOff   time.Duration // how long ago that contact was when this life began

	FileGrace time.Duration // the bytes of a file outlast its row by so long, 0: 5 minutes
	FileWait  time.Duration // a stored file waits so long for a message to name it, 0: a day
	FileCache int64         // bytes that are kept here of the files in a bucket, 0: 1 GiB

	PurgeAfter time.Duration // the log keeps an erased text for one to two times so long, 0: 2 minutes

	BusyDelay time.Duration // is added to EffectDelay after a batch with DigestEvery/4 hot rows or more, such as large rooms make

	BroadcastBytes int // that one message of send-rate may deliver to the members of a room: see admission_broadcast.go. 0: any

	TakeBursts bool // no command waits for the pause after a broadcast

	ShortDelay time.Duration // without a spare, effects wait only so long: see failure_detector.go; 0: as long as with one

	DrainAbove int           // feeds that the other servers take at once, so that Drain is Resign; 0: 32
	DrainEvery time.Duration // Drain moves a connection so often, or faster to end in time; 0: 8 ms

	Sizes chat.Sizes // the same on all

	// StallAfter is how long a Save may be out before the replica stops leading and serving: see disk_stall.go.
	// 0: SaveLimit; Off: for ever.
	StallAfter time.Duration

	// Fork is the last entry that the cluster has from the one that it was restored from; 0: it was not restored. The same on all.
	Fork uint64

	// SurveyWait is how long the replica waits for a silent peer after a start before it votes: see rejoin.go.
	// 0: DefaultSurveyWait. Off disables the survey and the check in rollback.go.
	SurveyWait time.Duration

	// AbsentAfter is how long a voter must be silent before a quick restart stops waiting for it: see rejoin_absent_voters.go.
	// 0: DefaultAbsentAfter. Off disables pledges.
	AbsentAfter time.Duration
	Absent      []raft.ID // the last result of Machine.AbsentToStore that the shell saved
	StartDate   int64     // the wall clock at this start, in Unix milliseconds

	// RaiseAfter is how long this server must have supported its newest feature level before it agrees to raise the
	// level automatically: see internal/autoraise. 0: DefaultRaiseAfter. With Off it never agrees.
	RaiseAfter   time.Duration
	SupportedFor time.Duration // how much of that time had passed at this start: see Tenure

	Limits Limits
}

// Off disables the safeguard that a field of Config configures, where the field's comment allows it.
const Off = -1

// WithUnsetSafeguardsOff returns c with Off in each field that allows it and is zero. It is for a replica that serves no
// real clients, such as one that replays a log or is simulated.
func (c Config) WithUnsetSafeguardsOff() Config {
	c.Share = cmp.Or(c.Share, Off)
	for _, d := range []*time.Duration{&c.StaleFor, &c.StallAfter, &c.SurveyWait, &c.AbsentAfter, &c.RaiseAfter} {
		*d = cmp.Or(*d, Off)
	}
	return c
}

// withDefaults returns the configuration that a Machine keeps, in which 0 has replaced Off.
func (c Config) withDefaults() Config {
	c.Share = max(0, cmp.Or(c.Share, 10))
	c.StaleFor = max(0, cmp.Or(c.StaleFor, DefaultStaleFor))
	c.StallAfter = max(0, cmp.Or(c.StallAfter, SaveLimit))
	c.SurveyWait = max(0, cmp.Or(c.SurveyWait, DefaultSurveyWait))
	c.AbsentAfter = max(0, cmp.Or(c.AbsentAfter, DefaultAbsentAfter))
	c.RaiseAfter = max(0, cmp.Or(c.RaiseAfter, DefaultRaiseAfter))
	c.Epoch = cmp.Or(c.Epoch, 1)
	c.DigestEvery = cmp.Or(c.DigestEvery, digestEvery)
	c.ScrubEvery = cmp.Or(c.ScrubEvery, 10*time.Second)
	c.KeepLog = cmp.Or(c.KeepLog, 16<<20)
	c.LogGrowth = cmp.Or(c.LogGrowth, 4)
	c.KeepEntries = cmp.Or(c.KeepEntries, 1_000_000)
	c.Chunk = cmp.Or(c.Chunk, 256<<10)
	c.EffectDelay = cmp.Or(c.EffectDelay, 500*time.Millisecond)
	c.OpenCalls = cmp.Or(c.OpenCalls, 1024)
	c.Feeds = cmp.Or(c.Feeds, 1024)
	c.Guesses = cmp.Or(c.Guesses, 10)
	c.TakeWithin = cmp.Or(c.TakeWithin, 5*time.Second)
	c.AnswerBytes = cmp.Or(c.AnswerBytes, 128<<20)
	c.HoldCalls = cmp.Or(c.HoldCalls, time.Second)
	c.SoftSpace = cmp.Or(c.SoftSpace, 64<<20)
	c.HardSpace = cmp.Or(c.HardSpace, c.SoftSpace/4)
	c.FileGrace = cmp.Or(c.FileGrace, 5*time.Minute)
	c.FileWait = cmp.Or(c.FileWait, 24*time.Hour)
	c.FileCache = cmp.Or(c.FileCache, 1<<30)
	c.PurgeAfter = cmp.Or(c.PurgeAfter, 2*time.Minute)
	c.DrainAbove = cmp.Or(c.DrainAbove, 32)
	c.DrainEvery = cmp.Or(c.DrainEvery, 8*time.Millisecond)
	c.Raft.Base = cmp.Or(c.Raft.Base, 200*time.Millisecond)
	c.Limits = c.Limits.WithDefaults()
	return c
}
