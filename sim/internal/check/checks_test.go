//go:build slow || nightly

// These tests use private names and run whole simulations, so Go compiles this package and every package between it and
// simtest a second time for them. The plain tier has only the cases in world_test.go, which need no private names.

package check

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/core/store"
	"parley/internal/testing/tier"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// RunCalm runs a simulation without faults, calls plant in the middle of it, and returns the failure. run_calm_test.go
// sets it, because package world imports this one.
var RunCalm func(plant func(*Checks)) (checker, text string)

// Every checker reports a violation of its rules. This test corrupts each checker's records in the middle of a run
// without faults. The test of the same name in package cluster corrupts the simulation instead.
func TestCheckersFindPlantedBugs(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for _, bug := range []struct {
		name, checker, says string
		plant               func(k *Checks)
	}{
		{"a server forgets its term", "order", "may decrease: term", func(k *Checks) {
			k.order.seen[0].term += 100
		}},
		{"a leader's view of a peer goes back", "order", "decreased the match index", func(k *Checks) {
			k.order.seen[k.w.Leader().ID-1].match[aFollower(k).ID] += 100
		}},
		{"a log loses what it had saved and committed", "order", "its log was saved", func(k *Checks) {
			was := &k.order.seen[0]
			was.saved += 100
			was.commit += 100
			k.ordered(k.server(1), &raft.Status{Role: raft.Role{Term: was.term}, Commit: was.commit})
		}},
		{"a snapshot is older than what is there", "order", "installed a snapshot of only 0", func(k *Checks) {
			k.replacing(k.w.Leader(), new(store.Snapshot))
		}},
		{"a disk goes back", "order", "the disk of n1 moved backwards", func(k *Checks) {
			k.order.seen[0].kept += 100
		}},
		{"a disk goes back from one life to the next", "order", "n1 moved backwards", func(k *Checks) {
			k.order.seen[0].hard.Commit += 100
			k.order.seen[0].life = 0
			k.ordered(k.server(1), &k.server(1).Status.Raft)
		}},
		{"two entries have one index and one term", "raft", "logs do not match", func(k *Checks) {
			last := k.w.Leader().Status.Raft.Last
			k.allEntries.add(&raft.Entry{Index: last.Index + 1, Term: last.Term, Chain: raft.Chain{'x'}})
		}},
		{"a leader counts other voters", "configuration", "the latest one in its log is entry 1", func(k *Checks) {
			s := k.w.Leader()
			k.Configs = append(k.Configs, &raft.Members{Index: 1})
			k.order.seen[s.ID-1].members = nil
			k.checkActiveConfig(s, replica.Tick{}, &s.Status.Raft)
		}},
		{"a follower takes itself for the only voter", "configuration", "quorums that don't overlap", func(k *Checks) {
			s := aFollower(k)
			s.InForce().Voters = []raft.ID{s.ID}
			k.w = changing{k.w}
			k.checkQuorumsIntersect()
		}},
		{"a change waits too long on fast links", "configuration", "has not responded to an operator", func(k *Checks) {
			s := *aFollower(k)
			s.WokeAt = k.w.Now() - 3*changeResponseTimeout
			k.Calls[s.ID] = append(k.Calls[s.ID],
				&OpenCall{Call: replica.Call{Query: replica.Change{}}, arrivedAt: s.WokeAt})
			k.checkMembershipStep(&s, replica.Tick{})
		}},
		{"a leader reads without its followers", "freshness", "without a quorum confirming", func(k *Checks) {
			k.checkReadQuorum(k.w.Leader(), "a read", k.w.Now())
		}},
		{"a follower reads without its leader", "freshness", "receiving a leader's confirmation", func(k *Checks) {
			k.checkReadQuorum(aFollower(k), "a read", k.w.Now())
		}},
		{"a replica calls a copy its own rows", "quarantine", "treats its state as verified", func(k *Checks) {
			k.facts[1].unverifiedSnapshot = true
		}},
		{"a replica serves rows that it knows to be wrong", "quarantine", "is not in quarantine", func(k *Checks) {
			k.facts[1].stateInvalid = true
		}},
		{"a leader hands over for nothing", "liveness", "nobody requested a transfer", func(k *Checks) {
			s := k.w.Leader()
			s.Status.Raft.Transfer = aFollower(k).ID
			k.checkTransfer(s, replica.Tick{})
		}},
		{"a follower obeys an old leader", "raft", "stale append that n2 sent in term", func(k *Checks) {
			s := aFollower(k)
			was := s.Status.Raft
			was.Commit--
			k.checkStaleLeaderIgnored(s, &raft.Message{From: 2, Kind: raft.Append, Term: was.Role.Term - 1}, &was)
		}},
		{"somebody stands because an old leader said so", "raft", "stale TimeoutNow that n2 sent in term", func(k *Checks) {
			s := k.w.Leader()
			was := s.Status.Raft
			was.Role.Kind = raft.Follower
			k.checkStaleLeaderIgnored(s, &raft.Message{From: 2, Kind: raft.TimeoutNow, Term: was.Role.Term - 1}, &was)
		}},
		{"a candidate without a vote delays others", "liveness", "postponed its own election by 1s", func(k *Checks) {
			s := aFollower(k)
			was := s.Status.Raft
			was.Stands -= time.Second
			k.checkTimerNotReset(s, &raft.Message{From: 2, Kind: raft.Vote, Term: was.Role.Term + 1}, &was)
		}},
		{"two that look for a leader refuse each other", "liveness", "as if it had one", func(k *Checks) {
			s := aFollower(k)
			was := s.Status.Raft
			was.Role.Kind = raft.PreCandidate
			s.Out.Sends = []replica.PeerMessage{
				{To: 2, Raft: &raft.Message{To: 2, Kind: raft.PreVoteReply, Reject: true}},
			}
			k.checkPreVoteGranted(s, &raft.Message{From: 2, Kind: raft.PreVote, Term: was.Role.Term + 1,
				LogTerm: was.Last.Term + 1}, &was)
		}},
		{"somebody else led this term", "raft", "two leaders in term", func(k *Checks) {
			s := k.w.Leader()
			k.raft.leaders[s.Machine.Raft().Status().Role.Term] = s.ID%3 + 1
			k.order.seen[s.ID-1].led = 0
		}},
		{"a leader was not elected", "raft", "only 1 of 3 votes", func(k *Checks) {
			s := k.w.Leader()
			k.order.votes = map[ballot]raft.ID{{s.ID, s.Disk.Hard.Term}: s.ID}
			k.raft.leaders = map[raft.Term]raft.ID{}
			k.order.seen[s.ID-1].led = 0
		}},
		{"a server stands that nobody wants", "raft", "only 1 of 3 pre-votes", func(k *Checks) {
			s := aFollower(k)
			k.checkPreVoteQuorum(s, &raft.Message{Kind: raft.Vote, From: s.ID, To: s.ID%3 + 1, Term: s.Disk.Hard.Term})
		}},
		{"another entry was committed here", "raft", "was already committed", func(k *Checks) {
			s := k.w.Leader()
			k.Log[s.Status.Raft.Commit-1].Chain[0]++
			k.order.seen[s.ID-1].looked--
		}},
		{"a leader lacks what was committed", "completeness", "without the committed entry", func(k *Checks) {
			k.Log[0].Chain[0]++
			k.commitTerms[0] = 0
			k.raft.leaders = map[raft.Term]raft.ID{}
			k.order.seen[k.w.Leader().ID-1].led = 0
		}},
		{"an entry is committed that no disk has", "durable-ack", "on 0 of 3 disks", func(k *Checks) {
			e := raft.Entry{Index: raft.Index(len(k.Log) + 1), Chain: raft.Chain{'y'}}
			k.allEntries.add(&e)
			k.recordFirstCommit(k.w.Leader(), e.Index, raft.Mark{Index: e.Index, Chain: e.Chain})
		}},
		{"what was set aside is let go too early", "repair", "only 1 of 3 replicas", func(k *Checks) {
			s := aFollower(k)
			s.Disk.Aside = new(s.Disk.Copy())
			k.repair.durableApplied = [plan.MaxMachines + 1]raft.Index{}
			k.repair.durableApplied[s.ID] = 1 << 40
			k.checkRepairSave(s, &store.Save{Release: true})
		}},
		{"a replica without rows cuts its log", "repair", "has no state, but compacted its log", func(k *Checks) {
			s := aFollower(k)
			s.Status.Quarantine = "a row is gone"
			k.checkRepairSave(s, &store.Save{Compact: s.Disk.Compact.Index + 1})
		}},
		{"a vote is not on the disk", "durable-ack", "voted for", func(k *Checks) {
			s := k.w.Leader()
			k.checkSentIsDurable(s, &raft.Message{Kind: raft.VoteReply, From: s.ID, To: s.ID%3 + 1, Term: s.Disk.Hard.Term + 1})
		}},
		{"a server speaks in a term that its disk does not know", "durable-ack", "before saving that term", func(k *Checks) {
			s := k.w.Leader()
			k.checkSentIsDurable(s, &raft.Message{Kind: raft.Append, From: s.ID, To: s.ID%3 + 1, Term: s.Disk.Hard.Term + 1})
		}},
		{"one server votes for two", "order", "voted for", func(k *Checks) {
			s := k.w.Leader()
			hard := s.Disk.Hard
			k.order.votes[ballot{s.ID, hard.Term}] = s.ID%3 + 1
			k.checkVote(s, hard.Term, hard.Vote)
		}},
		{"state differs at one entry", "digest", "their states in memory differ", func(k *Checks) {
			at := (raft.Index(len(k.Log))/hashStateEvery + 1) * hashStateEvery
			for range 10 { // a step may apply several entries, and pass by the first
				k.digest.memoryHashes[at] = stateHashes{}
				at += hashStateEvery
			}
		}},
		{"one operation becomes two messages", "exactly-once", "twice", func(k *Checks) {
			for i := range uint64(2) {
				k.written(k.w.Leader(), chat.MessageRow(chat.Message{Index: 5 + i, Author: 2, Body: "once"}))
			}
		}},
		{"a read comes from an old state", "freshness", "got a stale read", func(k *Checks) {
			k.freshness.clientKnownIndex += 1000
		}},
		{"a reply stands nowhere", "position", "sent reply with the invalid position", func(k *Checks) {
			s := k.w.Leader()
			s.Out.Replies = append(s.Out.Replies, replica.Reply{})
			k.checkPositions(s)
		}},
		{"a device is shown the second event before the first", "feed", "expected consecutive events", func(k *Checks) {
			for dev, n := range k.feed.cursors {
				k.EventDelivered(dev, &replica.Push{Event: chat.Event{Account: 77, N: n + 2, Index: 1}})
				return
			}
		}},
		{"a number is answered twice, differently", "exactly-once", "two different responses", func(k *Checks) {
			dev := k.Ledger.SignedInDevices(0)[0].ID
			k.once.answers[numbered{dev, 999}] = answer{pos: replica.Pos{Index: 5}}
			k.OutcomeHeard(dev, 999, &replica.Reply{Class: session.Applied, Pos: replica.Pos{Index: 6}})
		}},
		{"what left no trace takes effect", "answers", "which has now been applied", func(k *Checks) {
			s := k.w.Leader()
			d := k.Ledger.SignedInDevices(0)[0]
			call := replica.Call{Device: d.ID, Token: d.Token, DSeq: uint64(len(d.Outcomes) + 1), Command: chat.Void{}}
			k.CallsArriving(s, replica.Calls{List: []replica.Call{call}})
			open := k.Calls[s.ID][len(k.Calls[s.ID])-1]
			k.checkResponse(s, open, &replica.Reply{Class: session.NotApplied, Code: string(replica.Busy)})
			var req store.Request
			req.Device = d.ID
			req.DSeq = call.DSeq
			req.Fingerprint = open.command.fingerprint
			k.checkCommandHadAttempt(&raft.Entry{Term: s.LeaderTerm()}, &req)
		}},
		{"an answer is forgotten before it is confirmed", "answers", "before the device acknowledged it", func(k *Checks) {
			d := k.Ledger.SignedInDevices(0)[0]
			last := replica.Call{Device: d.ID, Token: d.Token, DSeq: d.confirmedThrough + 1, Through: d.confirmedThrough}
			k.checkResponse(k.w.Leader(), &OpenCall{Call: last},
				&replica.Reply{Class: session.Rejected, Code: string(session.Window)})
		}},
		{"a leader floods its peers", "chatter", "messages in", func(k *Checks) {
			chatty(k, messageCounts{messages: 1 << 20, floodedWindows: maxFloodedWindows - 1})
		}},
		{"a leader sends the same entries for ever", "chatter", "the same entries", func(k *Checks) {
			chatty(k, messageCounts{resends: 1 << 20})
		}},
	} {
		t.Run(bug.name, func(t *testing.T) {
			if checker, text := RunCalm(bug.plant); checker != bug.checker || !strings.Contains(text, bug.says) {
				t.Errorf("%q says %q; want %q to say %q", checker, text, bug.checker, bug.says)
			}
		})
	}
}

// A conflict between log entries shows both entries, the leader that created each, and the disks that have each.
func TestConflictShowsBothEntries(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	_, text := RunCalm(func(k *Checks) {
		last := &k.Log[len(k.Log)-1]
		last.Term = 7
		last.Chain = raft.Chain{0xab}
		last.Kind = raft.Configuration
		k.raft.leaders[7] = 3
		k.order.seen[1].looked = last.Index - 1
		k.checkCommits(k.server(2), &raft.Status{Commit: last.Index})
	})
	want := regexp.MustCompile(`^n2 committed entry \d+ \(term 1\), but entry \d+ \(term 7\) was already committed
committed: term 7 \(leader n3\), checksum ab000000, saved on \[\]: .+
on n2: term 1 \(leader n\d\), checksum \w+, saved on \[.*n2.*\]: .+$`)
	if !want.MatchString(text) {
		t.Errorf("the failure is:\n%s\nwant:\n%s", text, want)
	}
}

func aFollower(k *Checks) *view.Server { return k.server(k.w.Leader().ID%3 + 1) }

// changing is a view of a run whose membership may change.
type changing struct{ view.World }

func (changing) MembersMayChange() bool { return true }

// settled is a view of a run that is in a liveness phase and has a leader.
type settled struct{ view.World }

func (settled) LivenessPhase() (int, bool) { return 1, true }

// chatty records that the leader has sent each peer this many messages, and more entries than its log contains.
func chatty(k *Checks, said messageCounts) {
	lead := k.w.Leader().ID
	last := k.w.Leader().Status.Raft.Last
	k.peerTraffic.phase = 1
	k.peerTraffic.currentWindow = activityWindow{since: k.w.Now()}
	k.w = settled{k.w}
	k.w.Plan().Network.Streams = true
	for _, s := range k.w.Servers() {
		k.peerTraffic.countsByLink[lead][s.ID] = said
		k.peerTraffic.lastSentEntry[lead][s.ID] = raft.Mark{Index: last.Index + 100, Term: last.Term}
	}
}
