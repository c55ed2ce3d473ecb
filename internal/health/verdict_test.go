package health

import (
	"fmt"
	"strings"
	"testing"

	"parley/core/raft"
	"parley/realnet/wire"
)

// hide makes servers unreachable from the machine that asks.
func (e *Evidence) hide(why Failure, ids ...raft.ID) {
	for _, id := range ids {
		e.Reports = e.Reports.without(id)
		e.Failures[address(id)] = why
	}
}

// lose also disconnects them from the other servers.
func (e *Evidence) lose(why Failure, ids ...raft.ID) {
	e.hide(why, ids...)
	for _, r := range e.Reports {
		for _, id := range ids {
			memberStatusIn(r, id).Linked = false
			memberStatusIn(r, id).LinkError = "lost"
		}
	}
}

func (e *Evidence) depose() {
	for _, r := range e.Reports {
		r.Leader = 0
		r.Role = wire.Role_ROLE_FOLLOWER
	}
}

// at returns what one server reports about another.
func (e *Evidence) at(server, about raft.ID) *wire.MemberStatus {
	return memberStatusIn(e.Reports.Of(server), about)
}

func (e *Evidence) detour(a, b raft.ID) {
	for _, m := range []*wire.MemberStatus{e.at(a, b), e.at(b, a)} {
		m.Linked = false
		m.LinkError = "timeout"
		m.Detoured = true
	}
}

// restartOnSlowDisks has n3 running for uptimeMs, without a link to n2 yet.
func (e *Evidence) restartOnSlowDisks(uptimeMs int64) {
	e.detour(2, 3)
	e.Reports.Of(2).FsyncP99Us = 1_500_000
	e.Reports.Of(2).MedianSyncUs = 1_500_000
	e.Reports.Of(3).UptimeMs = uptimeMs
}

// Each situation has its state, redundancy and causes. Only a majority that is known to be stopped justifies a recovery.
func TestJudge(t *testing.T) {
	for _, c := range []struct {
		name   string
		voters int
		change func(*Evidence)
		want   string
	}{
		{"healthy", 3, func(*Evidence) {}, "healthy 1 [n1 n2 n3]"},
		{"five", 5, func(*Evidence) {}, "healthy 2 [n1 n2 n3 n4 n5]"},
		{"single", 1, func(*Evidence) {}, "healthy 0 []"},
		{"one stopped", 3, func(e *Evidence) { e.lose(Refused, 3) }, "degraded 0 [n3] down[n3]"},
		{"one frozen", 3, func(e *Evidence) {
			e.hide(NoResponse, 3)
			e.at(1, 3).HeardMs = 1500
		}, "degraded 0 [n3] unreachable[n3]"},
		{"two stopped", 3, func(e *Evidence) {
			e.lose(Refused, 1, 2)
			e.depose()
		}, "unavailable 0 [] down[n1] down[n2] recover"},
		{"isolated", 3, func(e *Evidence) {
			e.lose(NoResponse, 1, 2)
			e.depose()
		}, "unknown 0 [] unreachable[n1] unreachable[n2]"},
		{"two disks with errors", 3, func(e *Evidence) {
			e.lose(HasDiskErrors, 1, 2)
			e.depose()
		}, "unavailable 0 [] disk-errors[n1] disk-errors[n2]"},
		{"the only disk has errors", 1, func(e *Evidence) { e.lose(HasDiskErrors, 1) }, "unavailable 0 [] disk-errors[]"},
		{"nobody responds", 1, func(e *Evidence) { e.lose(NoResponse, 1) }, "unknown 0 [] unreachable[]"},
		{"election", 3, (*Evidence).depose, "unavailable 0 [] election[]"},
		{"restart while a server is silent", 3, func(e *Evidence) {
			e.lose(NoResponse, 3)
			e.depose()
			e.Reports.Of(2).AwaitedPeers = []uint64{3}
		}, "unavailable 0 [] restart-wait[n3] unreachable[n3]"},
		{"only a learner has the latest commits", 2, func(e *Evidence) {
			e.depose()
			e.at(1, 2).Learner = true
			e.at(2, 2).Learner = true
			e.Reports.Of(1).AwaitedPeers = []uint64{2}
			e.Reports.Of(1).PeersAhead = []uint64{2}
		}, "unavailable 0 [] learner-ahead[n2]"},
		{"election on slow disks", 3, func(e *Evidence) {
			e.depose()
			e.Reports.Of(2).MedianSyncUs = 2e6
		}, "unavailable 0 [] slow-disk[n2]"},
		{"DNS hides the followers", 3, func(e *Evidence) {
			e.hide(NoResponse, 2, 3)
			e.DNSFailing = []string{address(2), address(3)}
		}, "degraded 0 [] dns[]"},
		{"only a follower of five responds", 5, func(e *Evidence) { e.hide(Refused, 1, 3, 4, 5) },
			"degraded 0 [] broken-link[n1 n3 n4 n5]"},
		{"a stopped pod has no DNS record", 3, func(e *Evidence) {
			e.lose(NoResponse, 3)
			e.DNSFailing = []string{address(3)}
		}, "degraded 0 [n3] unreachable[n3]"},
		{"DNS fails on a server", 3, func(e *Evidence) { e.at(2, 3).DnsFailing = true }, "degraded 1 [n1 n2 n3] dns[]"},
		{"a frozen leader that is still followed", 3, func(e *Evidence) {
			e.hide(NoResponse, 1)
			e.at(2, 1).HeardMs = 1500
			e.at(3, 1).HeardMs = 1500
		}, "unknown 0 [] unreachable[n1]"},
		{"broken link between followers", 3, func(e *Evidence) { e.detour(2, 3) },
			"degraded 0 [n2 n3] broken-link[n2 n3]"},
		{"broken link of five, seen from behind it", 5, func(e *Evidence) {
			e.detour(1, 3)
			e.hide(NoResponse, 1)
		}, "degraded 1 [n1 n2 n3 n4 n5] broken-link[n1 n3] broken-link[n1]"},
		{"snapshot", 3, func(e *Evidence) { e.at(1, 3).Snapshot = true }, "degraded 0 [n3] catching-up[n3]"},
		{"far behind", 3, func(e *Evidence) { e.at(1, 3).BehindMs = 60_000 }, "degraded 0 [n3] catching-up[n3]"},
		{"just restarted", 3, func(e *Evidence) { e.Reports.Of(3).Leader = 0 }, "degraded 0 [n3] catching-up[n3]"},
		{"still linking after a restart on slow disks", 3, func(e *Evidence) { e.restartOnSlowDisks(8000) },
			"degraded 0 [n2 n3] slow-disk[n2]"},
		{"not linked long after that restart", 3, func(e *Evidence) { e.restartOnSlowDisks(12_000) },
			"degraded 0 [n2 n3] broken-link[n2 n3] slow-disk[n2]"},
		{"too slow to respond", 3, func(e *Evidence) {
			e.hide(NoResponse, 3)
			e.at(1, 3).RoundTripMs = 2500
			e.at(1, 3).HeardMs = 3000
		}, "degraded 0 [n3] slow-link[n1 n3]"},
		{"a moment behind", 3, func(e *Evidence) { e.at(1, 3).BehindMs = 900 }, "healthy 1 [n1 n2 n3]"},
		{"the majority needs a server that is behind", 3, func(e *Evidence) {
			e.at(1, 3).Snapshot = true
			e.lose(Refused, 2)
		}, "unavailable 0 [] down[n2] catching-up[n3]"},
		{"crash loop", 3, func(e *Evidence) {
			e.Reports.Of(3).Crashes = 4
			e.Reports.Of(3).UptimeMs = 9000
		}, "degraded 0 [n3] crash-loop[n3]"},
		{"between two crashes", 3, func(e *Evidence) {
			e.lose(Refused, 3)
			e.at(1, 3).Restarts = 4
		}, "degraded 0 [n3] crash-loop[n3] down[n3]"},
		{"after a crash loop", 3, func(e *Evidence) { e.Reports.Of(3).Crashes = 4 }, "healthy 1 [n1 n2 n3]"},
		{"slow disk", 3, func(e *Evidence) { e.Reports.Of(3).MedianSyncUs = 500_000 },
			"degraded 1 [n1 n2 n3] slow-disk[n3]"},
		{"idle on stalled disks", 3, func(e *Evidence) {
			e.Reports.Of(2).ProbeStalledMs = 30_000
			e.Reports.Of(3).ProbeStalledMs = 30_000
		}, "unavailable 0 [] disk-stalled[n2] disk-stalled[n3]"},
		{"two full disks", 3, func(e *Evidence) {
			e.Reports.Of(2).Full = true
			e.Reports.Of(3).Full = true
		}, "unavailable 0 [] disk-full[n2] disk-full[n3]"},
		{"one disk with room", 3, func(e *Evidence) {
			e.Reports.Of(2).ShortOfSpace = true
			e.Reports.Of(3).ShortOfSpace = true
		}, "degraded 0 [n2 n3] disk-full[n2] disk-full[n3]"},
		{"diverged", 3, func(e *Evidence) { e.Reports.Of(1).Diverged = true }, "unavailable 0 [] diverged[n1]"},
		{"bad links", 3, func(e *Evidence) {
			e.at(1, 2).Reconnects = 3
			e.at(3, 1).LossPercent = 10
			e.at(2, 3).RoundTripMs = 300
		}, "degraded 1 [n1 n2 n3] flapping-link[n1 n2] packet-loss[n1 n3] slow-link[n2 n3]"},
	} {
		e := Evidence{Reports: healthy(c.voters), Failures: map[string]Failure{}}
		c.change(&e)
		v := Assess(e)
		words := []string{fmt.Sprint(v.State, " ", v.CanLose, " ", v.Spare)}
		for _, f := range v.Findings {
			words = append(words, fmt.Sprintf("%s%v", f.Cause, f.Servers))
		}
		if v.MajorityStopped {
			words = append(words, "recover")
		}
		if got := strings.Join(words, " "); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
