package status

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/health"
	"parley/realnet"
	"parley/realnet/serverdir"
)

// This file turns the problems from parleyd status into warnings, which package daemon sends to the administrators.

// problem is something that is wrong with one server.
type problem struct {
	topic string // stable for as long as the problem lasts, even if its text changes
	text  string
}

// Inspect evaluates the health of the cluster from the server in data, whose listening address is listen. The verdict is
// nil if that server doesn't respond.
func Inspect(ctx context.Context, data, listen string) (*health.Verdict, chat.HealthSample) {
	v, self := askFromServer(ctx, data, listen)
	look, ok := v.warningInput(self)
	if !ok {
		return nil, look
	}
	return &v.healthVerdict, look
}

// askFromServer collects the same view as parleyd status, and also returns the name of the server in data. It also
// queries that server at its listening address, because behind NAT a server may be unable to reach its own advertised
// address.
func askFromServer(ctx context.Context, data, listen string) (v *View, self string) {
	home, err := serverdir.LoadHome(data)
	if err != nil {
		return new(View), ""
	}
	keys, err := realnet.ReadKeys(data)
	if err != nil {
		return new(View), ""
	}
	addresses := AddressesOf(home)
	if own := localDialAddress(listen); !slices.Contains(addresses, own) {
		addresses = append(addresses, own)
	}
	return AskWithKeys(ctx, addresses, keys), serverdir.NodeName(home.ID)
}

// warningInput converts the view into the input of chat.WarningDebouncer for the server named self. ok is false if that
// server didn't respond.
func (v *View) warningInput(self string) (l chat.HealthSample, ok bool) {
	l.IsLeader = v.Leader == self
	l.NoMajority = v.Leader == ""
	l.LeaderFor = v.leaderDuration()
	for _, m := range v.Members {
		if m.State == "down" {
			l.UnresponsiveServers = append(l.UnresponsiveServers, m.ID)
		} else if m.ID == self {
			l.OpenTopics = m.announcedWarnings
			ok = true
		}
		if m.SlowDisk {
			l.Problems = append(l.Problems, chat.Warn{Topic: m.ID + " slow disk", Text: m.slowDiskText()})
		}
	}
	for _, text := range v.Wrong {
		l.Problems = append(l.Problems,
			chat.Warn{Topic: truncateWarning(cmp.Or(v.topicByProblem[text], topicFromText(text))), Text: truncateWarning(text)})
	}
	for _, f := range v.Verdict.Findings {
		if f.Cause == health.CatchingUp || f.Cause == health.CrashLoop {
			// The warning that the server is down is resolved only when the cluster can rely on the server again.
			l.UnresponsiveServers = append(l.UnresponsiveServers, f.Servers...)
		}
		isNew := !slices.ContainsFunc(l.Problems, func(w chat.Warn) bool { return w.Topic == f.topic() })
		if !f.InProblems && isNew {
			l.Problems = append(l.Problems, chat.Warn{Topic: f.topic(), Text: truncateWarning(f.Text + ". Next step: " + f.Next)})
		}
	}
	for _, c := range v.Copies {
		l.Problems = append(l.Problems, chat.Warn{Topic: clonedServerTopic + c.Of, Text: truncateWarning(c.Text)})
	}
	return l, ok
}

// topic returns the stable key under which administrators are warned about this finding. It names a server only if the
// finding is about a single server, because the set of affected links keeps changing.
func (f *findingView) topic() string {
	subject := "cluster"
	if len(f.Servers) == 1 {
		subject = f.Servers[0]
	}
	if f.Cause == health.DiskStalled {
		return subject + " stalled" // the same topic as for a hung write
	}
	return subject + " " + strings.ReplaceAll(string(f.Cause), "-", " ")
}

var (
	serverName = regexp.MustCompile(`\bn\d+\b`)
	reasonMark = regexp.MustCompile(`: | \(|\. `)
)

// topicFromText derives a stable topic for a problem that has none, from the first server that its text names and its
// first clause without numbers.
func topicFromText(text string) string {
	words := slices.DeleteFunc(strings.Fields(reasonMark.Split(text, 2)[0]), func(word string) bool {
		return strings.ContainsAny(word, "0123456789") && !serverName.MatchString(word)
	})
	return cmp.Or(serverName.FindString(text), "cluster") + " " + strings.Join(words, " ")
}

// truncateWarning converts text to a single line that is short enough for the cluster to accept.
func truncateWarning(text string) string {
	const more = "…"
	if text = cli.OneLine(cli.ForPod(text)); len(text) > chat.MaxWarning {
		return strings.ToValidUTF8(text[:chat.MaxWarning-len(more)], "") + more
	}
	return text
}
