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
	"parley/core/chat"
	"parley/realnet"
)

// A problem of parleyd status that lasts reaches administrators as a message. chat.WarningWatch decides when.

// problem is something that is wrong with one server.
type problem struct {
	topic string // stays the same while the problem lasts, also if its text changes
	text  string
}

const warnWithin = 10 * time.Second // for one command; the next look repeats it

// WarnAdministrators watches the cluster of the server in data, which listens at listen, until ctx ends.
func WarnAdministrators(ctx context.Context, data, listen string, after time.Duration, logger *slog.Logger) {
	if after == 0 {
		return
	}
	watch := chat.WarningWatch{After: after}
	began := time.Now()
	looks := time.NewTicker(watch.Interval())
	defer looks.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-looks.C:
		}
		look, ok := lookForWarnings(ctx, data, listen)
		look.Now = time.Since(began)
		if !ok {
			continue
		}
		for _, warn := range watch.Look(look) {
			if err := tellWarning(ctx, data, warn); err != nil && ctx.Err() == nil {
				logger.Warn("the administrators were not told of a problem", "topic", warn.Topic, "err", err)
			}
		}
	}
}

// lookForWarnings asks what parleyd status asks. It fails if the server in data does not answer itself. That one is
// also asked where it listens, because behind NAT it may not reach its advertised address.
func lookForWarnings(ctx context.Context, data, listen string) (l chat.WarningLook, ok bool) {
	home, err := realnet.LoadHome(data)
	if err != nil {
		return l, false
	}
	keys, err := realnet.ReadKeys(data)
	if err != nil {
		return l, false
	}
	addresses := AddressesOf(home)
	if own := fromOwnMachine(listen); !slices.Contains(addresses, own) {
		addresses = append(addresses, own)
	}
	return AskWithKeys(ctx, addresses, keys).warningLook(realnet.NodeName(home.ID))
}

// warningLook is the view as the server with that name takes it.
func (v *View) warningLook(self string) (l chat.WarningLook, ok bool) {
	l.Leads = v.Leader == self && v.Level >= uint32(chat.Teams)
	l.NoMajority = v.Leader == "" && v.Level >= uint32(chat.Teams)
	l.LeaderFor = v.leading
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
			chat.Warn{Topic: fitWarning(cmp.Or(v.topics[text], subject(text))), Text: fitWarning(text)})
	}
	for _, c := range v.Copies {
		l.Seen = append(l.Seen, chat.Warn{Topic: copyTopic + c.Of, Text: fitWarning(c.Text)})
	}
	return l, ok
}

var (
	serverName = regexp.MustCompile(`\bn\d+\b`)
	reasonMark = regexp.MustCompile(`: | \(|\. `)
)

// subject is the topic of a problem between servers: the first server that the text names, and its first
// clause without numbers.
func subject(text string) string {
	words := slices.DeleteFunc(strings.Fields(reasonMark.Split(text, 2)[0]), func(word string) bool {
		return strings.ContainsAny(word, "0123456789") && !serverName.MatchString(word)
	})
	return cmp.Or(serverName.FindString(text), "cluster") + " " + strings.Join(words, " ")
}

// fitWarning shortens a text that the cluster would refuse.
func fitWarning(text string) string {
	const more = "…"
	if text = cli.OneLine(cli.ForPod(text)); len(text) > chat.MaxWarning {
		return strings.ToValidUTF8(text[:chat.MaxWarning-len(more)], "") + more
	}
	return text
}

func tellWarning(ctx context.Context, data string, warn chat.Warn) error {
	ctx, stop := context.WithTimeout(ctx, warnWithin)
	defer stop()
	warn.Date = time.Now().UnixMilli()
	_, err := realnet.Operate(ctx, data, warn)
	if refused, ok := errors.AsType[*realnet.RefusedError](err); ok && refused.Code == chat.NoSuchUser {
		return errors.New("the cluster has none: parleyd user role NAME admin makes one")
	}
	return err
}
