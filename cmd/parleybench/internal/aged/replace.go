package aged

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"parley/cmd/parleybench/gauge"
	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/client"
	"parley/realnet/wire"
)

// sendInterval produces about as many messages as 1,000 active users.
const sendInterval = time.Second / 20

// replace starts the restored cluster and replaces n3 under load.
func (r *run) replace(ctx context.Context, founders []*server, token string) error {
	for _, s := range founders[1:] {
		if _, err := r.restoreInto(ctx, s, "--cluster="+token); err != nil {
			return err
		}
	}
	if err := os.Remove(r.backupFile()); err != nil {
		return err
	}
	for _, s := range founders {
		if err := s.start(ctx, "serve"); err != nil {
			return err
		}
	}
	n1 := founders[0]
	c, err := n1.signIn(ctx, "person2")
	if err != nil {
		return err
	}
	before, err := requireOK(c.Do(ctx, chat.Send{To: room, Body: "replacing n3"}))
	if err != nil {
		return err
	}
	term := n1.status(ctx).GetTerm()
	stop := startLoad(c)
	err = r.join(ctx, n1, founders[2])
	sends, failed := stop()
	if err := errors.Join(err, failed); err != nil {
		return err
	}
	r.record("Replace: send p99, slowest", "%.0f, %.0f ms", sends.P99, sends.Max)
	r.record("Replace: elections", "%d", n1.status(ctx).GetTerm()-term)
	if err := checkHistory(ctx, c, before.Result.Seq, int(sends.Count)); err != nil {
		return err
	}
	r.record("Replace: sends verified", "%d", sends.Count)
	return nil
}

// join kills the old server, and waits until its replacement votes and has caught up.
func (r *run) join(ctx context.Context, n1, old *server) error {
	_ = old.signal(os.Kill) // the error only reports the kill
	if err := os.RemoveAll(old.dir); err != nil {
		return err
	}
	invite, err := n1.operate(ctx, "invite", "server", "--instead-of", "n3")
	if err != nil {
		return err
	}
	n4, err := r.newServer("n4")
	if err != nil {
		return err
	}
	began := time.Now()
	peakDisk := watchDisk(n4.dir)
	defer func() { r.recordMB("Disk: peak on the new server", peakDisk()) }()
	if err := n4.start(ctx, "join", invite.token("parleyd://")); err != nil {
		return err
	}
	isChanging := func(m *wire.MemberStatus) bool { return m.GetLearner() || m.GetLeaving() }
	err = n4.await(ctx, "n4 to replace n3", func() bool {
		return len(n1.status(ctx).GetMembers()) == 3 && !slices.ContainsFunc(n1.status(ctx).GetMembers(), isChanging)
	})
	if err != nil {
		return err
	}
	commit := n1.status(ctx).GetCommit()
	if err := n4.await(ctx, "n4 to catch up", func() bool { return n4.status(ctx).GetDurable() >= commit }); err != nil {
		return err
	}
	r.recordCost("Replace: new server", n4.cpu(), n4.peakMB())
	r.record("Replace: elapsed", "%.0f s", time.Since(began).Seconds())
	return nil
}

// startLoad sends numbered messages at a fixed rate until stop is called. Latency counts from when a message was due.
func startLoad(c *client.Client) (stop func() (gauge.Summary, error)) {
	latencies := gauge.NewLatencies()
	stopped := make(chan struct{})
	ctx, fail := context.WithCancelCause(context.Background())
	var pending sync.WaitGroup
	pending.Go(func() {
		began := time.Now()
		for n := 0; ; n++ {
			due := began.Add(time.Duration(n) * sendInterval)
			select {
			case <-stopped:
				return
			case <-time.After(time.Until(due)):
			}
			outcome := c.Submit(chat.Send{To: room, Body: fmt.Sprint(n)})
			pending.Go(func() {
				o := <-outcome
				latencies.Add(time.Since(due))
				if _, err := requireOK(o.Reply, o.Err); err != nil {
					fail(fmt.Errorf("send message %d: %w", n, err))
				}
			})
		}
	})
	return func() (gauge.Summary, error) {
		defer fail(nil)
		close(stopped)
		pending.Wait()
		return latencies.Summary(), context.Cause(ctx)
	}
}

// checkHistory reads back and verifies the load's messages, which follow sequence number after.
func checkHistory(ctx context.Context, c *client.Client, after uint64, sent int) error {
	var bodies []string
	for {
		page, err := requireOK(c.Ask(ctx, replica.History{With: room, After: after, Limit: 500}, false))
		if err != nil {
			return err
		}
		if len(page.Thread.Messages) == 0 {
			return checkSequence(bodies, sent)
		}
		for _, m := range page.Thread.Messages {
			bodies = append(bodies, m.Body)
			after = m.Seq
		}
	}
}

// checkSequence fails if a message was lost, duplicated or reordered.
func checkSequence(bodies []string, sent int) error {
	for i, body := range bodies {
		if body != fmt.Sprint(i) {
			return fmt.Errorf("the history has message %s at position %d", body, i)
		}
	}
	if len(bodies) != sent {
		return fmt.Errorf("the history has %d messages, but %d were acknowledged", len(bodies), sent)
	}
	return nil
}
