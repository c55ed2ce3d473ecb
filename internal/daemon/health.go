package daemon

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/internal/health"
	"parley/realnet/operator"
)

// Health configures the periodic check of the cluster's health.
type Health struct {
	// Inspect queries the cluster, including this server at its listening address. The verdict is nil if this server
	// doesn't respond.
	Inspect func(ctx context.Context, dataDir, listen string) (*health.Verdict, chat.HealthSample)
	// Publish receives each verdict, or nil if there is none.
	Publish func(*health.Verdict)
	// WarnAfter is how long a problem must last before the administrators get a chat message, or 0 for never.
	WarnAfter time.Duration
}

// watchHealth checks the cluster until ctx ends. chat.WarningDebouncer decides when to warn.
func (c *Config) watchHealth(ctx context.Context, listen string) {
	defer c.Health.Publish(nil)
	watch := chat.WarningDebouncer{Threshold: c.Health.WarnAfter}
	var lostBackups []chat.Warn // at the previous check
	began := time.Now()
	looks := time.NewTicker(cmp.Or(watch.Interval(), healthCheckInterval))
	defer looks.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-looks.C:
		}
		verdict, look := c.Health.Inspect(ctx, c.DataDir, listen)
		c.Health.Publish(verdict)
		if verdict == nil || watch.Threshold == 0 {
			continue
		}
		look.Now = time.Since(began)
		due := watch.Observe(look)
		current := unannouncedLosses(look)
		for _, warn := range current {
			if !slices.ContainsFunc(lostBackups, func(w chat.Warn) bool { return w.Topic == warn.Topic }) {
				due = append(due, warn) // if this fails, the debouncer tries again
			}
		}
		lostBackups = current
		for _, warn := range due {
			if err := sendWarning(ctx, c.DataDir, warn); err != nil && ctx.Err() == nil {
				c.Log.Warn("cannot warn the administrators about a problem", "topic", warn.Topic, "err", err)
			}
		}
	}
}

// unannouncedLosses returns the warnings about lost backups that this server should post. They don't wait for WarnAfter,
// because such a problem never passes, and its cause may still be at work.
func unannouncedLosses(look chat.HealthSample) []chat.Warn {
	return slices.DeleteFunc(slices.Clone(look.Problems), func(w chat.Warn) bool {
		return !look.IsLeader || !strings.HasSuffix(w.Topic, health.BackupsLostTopic) || slices.Contains(look.OpenTopics, w.Topic)
	})
}

const warnTimeout = 10 * time.Second // per warning command; the next check retries

// healthCheckInterval is the polling interval of watchHealth when warnings to administrators are turned off.
const healthCheckInterval = 15 * time.Second

func sendWarning(ctx context.Context, data string, warn chat.Warn) error {
	ctx, stop := context.WithTimeout(ctx, warnTimeout)
	defer stop()
	warn.Date = time.Now().UnixMilli()
	_, err := operator.Operate(ctx, data, warn)
	if refused, ok := errors.AsType[*operator.RejectedError](err); ok && refused.Code == chat.NoSuchUser {
		return errors.New("there is no administrator. To appoint one, run parleyd user role NAME admin")
	}
	return err
}
