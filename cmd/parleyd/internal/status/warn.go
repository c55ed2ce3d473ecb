package status

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/health"
	"parley/core/chat"
	"parley/realnet"
)

// This file sends persistent problems from parleyd status to administrators as chat messages. chat.WarningWatch decides
// when.

// problem is something that is wrong with one server.
type problem struct {
	topic string // stable for as long as the problem lasts, even if its text changes
	text  string
}

const warnTimeout = 10 * time.Second // per warning command; the next check retries

// healthCheckInterval is the polling interval of Watch when warnings to administrators are turned off.
const healthCheckInterval = 15 * time.Second

// Watch periodically evaluates the health of the cluster until ctx ends. data is the local server's directory, and
// listen is its listening address. Watch passes each verdict to publish, or nil if there is none. Unless after is 0, it
// warns administrators of problems that last that long.
func Watch(
	ctx context.Context, data, listen string, after time.Duration, publish func(*health.Verdict), logger *slog.Logger,
) {
	defer publish(nil)
	watch := chat.WarningWatch{After: after}
	began := time.Now()
	looks := time.NewTicker(cmp.Or(watch.Interval(), healthCheckInterval))
	defer looks.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-looks.C:
		}
		v, self := askFromServer(ctx, data, listen)
		look, ok := v.warningLook(self)
		look.Now = time.Since(began)
		if !ok {
			publish(nil)
			continue
		}
		publish(&v.healthVerdict)
		if after == 0 {
			continue
		}
		for _, warn := range watch.Look(look) {
			if err := sendWarning(ctx, data, warn); err != nil && ctx.Err() == nil {
				logger.Warn("the administrators were not told of a problem", "topic", warn.Topic, "err", err)
			}
		}
	}
}

// askFromServer collects the same view as parleyd status, and also returns the name of the server in data. It also
// queries that server at its listening address, because behind NAT a server may be unable to reach its own advertised
// address.
func askFromServer(ctx context.Context, data, listen string) (v *View, self string) {
	home, err := realnet.LoadHome(data)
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
	return AskWithKeys(ctx, addresses, keys), realnet.NodeName(home.ID)
}

// warningLook converts the view into the input of chat.WarningWatch for the server named self. ok is false if that
// server didn't respond.
func (v *View) warningLook(self string) (l chat.WarningLook, ok bool) {
	l.Leads = v.Leader == self && v.Level >= uint32(chat.Teams)
	l.NoMajority = v.Leader == "" && v.Level >= uint32(chat.Teams)
	l.LeaderFor = v.leaderDuration()
	for _, m := range v.Members {
		if m.State == "down" {
			l.Silent = append(l.Silent, m.ID)
		} else if m.ID == self {
			l.Told = m.toldWarnings
			ok = true
		}
		if m.SlowDisk {
			l.Seen = append(l.Seen, chat.Warn{Topic: m.ID + " slow disk", Text: m.slowDiskText()})
		}
	}
	for _, text := range v.Wrong {
		l.Seen = append(l.Seen,
			chat.Warn{Topic: truncateWarning(cmp.Or(v.topics[text], topicFromText(text))), Text: truncateWarning(text)})
	}
	for _, f := range v.Verdict.Findings {
		if f.Cause == health.CatchingUp || f.Cause == health.CrashLoop {
			// The warning that the server is down is resolved only when the cluster can rely on the server again.
			l.Silent = append(l.Silent, f.Servers...)
		}
		isNew := !slices.ContainsFunc(l.Seen, func(w chat.Warn) bool { return w.Topic == f.topic() })
		if !f.InProblems && isNew {
			l.Seen = append(l.Seen, chat.Warn{Topic: f.topic(), Text: truncateWarning(f.Text + ". Next step: " + f.Next)})
		}
	}
	for _, c := range v.Copies {
		l.Seen = append(l.Seen, chat.Warn{Topic: clonedServerTopic + c.Of, Text: truncateWarning(c.Text)})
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

func sendWarning(ctx context.Context, data string, warn chat.Warn) error {
	ctx, stop := context.WithTimeout(ctx, warnTimeout)
	defer stop()
	warn.Date = time.Now().UnixMilli()
	_, err := realnet.Operate(ctx, data, warn)
	if refused, ok := errors.AsType[*realnet.RefusedError](err); ok && refused.Code == chat.NoSuchUser {
		return errors.New("the cluster has none: parleyd user role NAME admin makes one")
	}
	return err
}
