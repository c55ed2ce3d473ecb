package status

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/health"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// Findings appear at a terminal and in a pipe, and reach the administrators. They don't change the exit code.
func TestFindingsKeepTheExitCode(t *testing.T) {
	for topic, c := range map[string]struct {
		change       func(leader, n3 *wire.StatusReply)
		text, margin string
	}{
		"n3 slow disk":   {func(_, r *wire.StatusReply) { r.MedianSyncUs = 500_000 }, "the disk of n3 is slow", "1"},
		"n3 crash loop":  {func(_, r *wire.StatusReply) { r.Crashes = 3 }, "n3 keeps crashing", "0"},
		"n3 catching up": {func(r, _ *wire.StatusReply) { r.Members[2].Snapshot = true }, "n3 is catching up", "0"},
		"n3 stalled":     {func(_, r *wire.StatusReply) { r.ProbeStalledMs = 25_000 }, "the disk of n3 has not", "0"},
		"cluster dns":    {func(r, _ *wire.StatusReply) { r.Members[2].DnsFailing = true }, "DNS lookups", "1"},
		"cluster flapping link": {func(r, _ *wire.StatusReply) { r.Members[2].Reconnects = 5 },
			"the link between n1 and n3 has broken 5 times", "1"},
		"cluster packet loss": {func(r, _ *wire.StatusReply) { r.Members[2].LossPercent = 20 },
			"the link between n1 and n3 is losing", "1"},
		"cluster slow link": {func(r, _ *wire.StatusReply) { r.Members[2].RoundTripMs = 700 },
			"the link between n1 and n3 is slow", "1"},
	} {
		replies := mixedReplies(chat.NewestLevel, "nnn")
		c.change(replies[1], replies[3])
		v := judgeReplies(replies)
		screen, _ := printed(v, true)
		lines := strings.Split(screen, "\n")
		if !strings.HasPrefix(lines[0], "Degraded: ") || !strings.HasPrefix(lines[1], "Cause: "+c.text) ||
			!strings.HasPrefix(lines[2], "Next: ") {
			t.Errorf("%s at a terminal:\n%s", topic, screen)
		}
		pipe, _ := printed(v, false)
		if !strings.Contains(pipe, "\ncan lose "+c.margin) || !strings.Contains(pipe, lines[1]) || v.verdict() != nil {
			t.Errorf("%s exits with %v, and a pipe gets:\n%s", topic, v.verdict(), pipe)
		}
		if l, _ := v.warningInput("n1"); len(l.Problems) != 1 || l.Problems[0].Topic != topic {
			t.Errorf("%s: administrators get %v", topic, l.Problems)
		}
	}
}

// The warning that a server is down stays open until the server has caught up.
func TestServerThatIsBehindResolvesNoWarning(t *testing.T) {
	for _, isBehind := range []bool{true, false} {
		replies := mixedReplies(chat.NewestLevel, "nnn")
		replies[1].ToldWarnings = []string{"n3 down"}
		replies[1].Members[2].Snapshot = isBehind
		look, _ := judgeReplies(replies).warningInput("n1")
		watch := chat.WarningDebouncer{Threshold: 10 * time.Minute}
		resolved := false
		for ; look.Now < time.Hour; look.Now += watch.Interval() {
			resolved = resolved || slices.Contains(watch.Observe(look), chat.Warn{Topic: "n3 down"})
		}
		if resolved == isBehind {
			t.Errorf("behind: %t, resolved: %t", isBehind, resolved)
		}
	}
}

// Without a leader, the hint suggests starting servers only if their machines refuse connections. It never suggests a
// recovery, because a firewall may be hiding a majority that works.
func TestHintWithoutLeaderFitsTheCause(t *testing.T) {
	members := []*wire.MemberStatus{{Id: 1, Address: "a:1"}, {Id: 2, Address: "b:1"}, {Id: 3, Address: "c:1"}}
	for failure, want := range map[health.Failure]string{
		health.Refused:       "check on its own machine",
		health.NoResponse:    "may still be working",
		health.Unverified:    "may still be working",
		health.HasDiskErrors: "check the disks of n2 and n3",
		health.HasNoSpace:    "--ballast 0",
	} {
		v := judge(health.Evidence{Reports: health.Reports{{Id: 1, Members: members}},
			Failures: map[string]health.Failure{"b:1": failure, "c:1": failure}})
		exit, _ := errors.AsType[*cli.Error](v.verdict())
		if exit.Code != cli.ExitNoQuorum || !strings.Contains(exit.Hint, want) ||
			strings.Contains(exit.Hint, "recover") ||
			strings.Contains(exit.Hint, "that are down") != (failure == health.Refused) {
			t.Errorf("failure %d: exit code %d, hint %q", failure, exit.Code, exit.Hint)
		}
	}
}

// The next step for a delayed election is to wait, unless only a learner has the latest commits.
func TestNextStepDuringARestartWait(t *testing.T) {
	for _, isLearner := range []bool{false, true} {
		members := []*wire.MemberStatus{{Id: 1, Address: "a:1"}, {Id: 2, Address: "b:1", Learner: isLearner}}
		v := judge(health.Evidence{Reports: health.Reports{
			{Id: 1, Address: "a:1", Members: members, AwaitedPeers: []uint64{2}, PeersAhead: []uint64{2}},
			{Id: 2, Address: "b:1", Members: members},
		}})
		want := cli.Either(isLearner, "parleyd recover --data LEARNER_DIR on the learner n2", "within ten seconds, and check n2")
		if next := v.remedy(); !strings.Contains(next, want) || strings.Contains(next, "parleyd recover") != isLearner {
			t.Errorf("n2 is a learner: %t, next step: %s", isLearner, next)
		}
	}
}

// While a majority works, the next step for a missing server mentions its replacement.
func TestNextStepMentionsReplacement(t *testing.T) {
	v := judgeReplies(mixedReplies(chat.NewestLevel, "nnd"))
	if next := v.remedy(); !strings.Contains(next, "To replace a server") {
		t.Errorf("n3 is missing: %s", next)
	}
	v.Members = append(v.Members, MemberView{ID: "n4", InsteadOf: "n3"})
	if next := v.remedy(); !strings.Contains(next, "Wait for n4 to finish replacing n3") {
		t.Errorf("n4 is replacing n3: %s", next)
	}
}

// If only this machine cannot reach some servers, the next step concerns this machine and not the links between them.
func TestNextStepForHiddenServersConcernsThisMachine(t *testing.T) {
	const between = "check the network between n1 and n2, and that no firewall is in the way"
	for _, c := range []struct {
		hidden    []uint64
		linkError string
		want      []string
	}{
		{[]uint64{2, 3}, "", []string{"check the network from this machine to n2 and n3,"}},
		{[]uint64{3}, "", []string{"check the network from this machine to n3,"}},
		{[]uint64{3}, "timeout", []string{between, "check the network from this machine to n3,"}},
	} {
		replies := mixedReplies(chat.NewestLevel, "nnn")
		for _, m := range replies[1].Members {
			m.Linked = true
		}
		replies[2].Members[0].LinkError = c.linkError
		for _, id := range c.hidden {
			delete(replies, id)
		}
		v := judgeReplies(replies)
		findings := v.describeVerdict().Findings
		for i, want := range c.want {
			if i >= len(findings) || !strings.HasPrefix(findings[i].Next, want) || !strings.Contains(v.remedy(), want) {
				t.Errorf("want %q, got %+v and %q", want, findings, v.remedy())
			}
		}
	}
}

// A name server that refuses the connection is not a stopped server.
func TestFailureOfLookupIsNoRefusal(t *testing.T) {
	for text, want := range map[string]health.Failure{
		"dial tcp: lookup n2.test on 127.0.0.1:53: read: connection refused": health.NoResponse,
		"dial tcp 127.0.0.1:2056: connect: connection refused":               health.Refused,
		"context deadline exceeded":                                          health.NoResponse,
	} {
		if got := classifyFailure(t.Context(), "", errors.New(text)); got != want {
			t.Errorf("%s: got %d, want %d", text, got, want)
		}
	}
}

// An unexpected key does not show that a server has stopped, because a proxy or a wrong DNS record may be in the way.
func TestUnexpectedKeyIsNoRefusal(t *testing.T) {
	if got := classifyFailure(t.Context(), "", &trust.TLSError{Server: "b:1"}); got != health.Unverified {
		t.Errorf("got failure %d", got)
	}
}
