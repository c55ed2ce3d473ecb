package status

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"parley/cmd/parleyd/internal/health"
	"parley/realnet"
	"parley/realnet/wire"
)

const (
	answerWithin = 1500 * time.Millisecond // four round trips
	// AnswerSlowlyWithin is how long a slow server may take. It also covers a name server that does not answer.
	AnswerSlowlyWithin = 12 * time.Second
)

// membersTold is the part of a server's status that says whom it hears.
type membersTold interface{ GetMembers() []*wire.MemberStatus }

// statusAsker asks one server how it is.
type statusAsker[R membersTold] func(ctx context.Context, address string) (R, error)

// askPatiently asks all addresses at once. A server that is slow to reach looks like one that hangs, and only the first
// is worth waiting for. So after answerWithin it goes on only while nobody has answered, or while those who have
// answered still hear one of the rest. before are addresses that were asked earlier.
func askPatiently[R membersTold](ctx context.Context, ask statusAsker[R], addresses, before []string) ([]R, []error) {
	var asking sync.WaitGroup
	ctx, stop := context.WithTimeout(ctx, AnswerSlowlyWithin)
	defer stop()
	replies := make([]R, len(addresses))
	errs := make([]error, len(addresses))
	ended := make(chan int, len(addresses))
	open := slices.Clone(addresses)
	for i, address := range addresses {
		asking.Go(func() {
			replies[i], errs[i] = ask(ctx, address)
			ended <- i
		})
	}
	latest := map[string]membersTold{} // nil: not known yet
	for _, address := range before {
		latest[address] = nil
	}
	for again := time.Tick(answerWithin); len(open) > 0; {
		select {
		case i := <-ended:
			open = slices.DeleteFunc(open, func(a string) bool { return a == addresses[i] })
			if errs[i] == nil {
				latest[addresses[i]] = replies[i]
			}
		case <-again:
			askAgain(ctx, ask, latest)
			if !worthWaiting(latest, open) {
				stop()
			}
		}
	}
	asking.Wait()
	return replies, errs
}

// askAgain renews the replies of those who answer quickly.
func askAgain[R membersTold](ctx context.Context, ask statusAsker[R], latest map[string]membersTold) {
	ctx, stop := context.WithTimeout(ctx, answerWithin)
	defer stop()
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, address := range slices.Collect(maps.Keys(latest)) {
		asking.Go(func() {
			if r, err := ask(ctx, address); err == nil {
				mu.Lock()
				defer mu.Unlock()
				latest[address] = r
			}
		})
	}
	asking.Wait()
}

func worthWaiting(latest map[string]membersTold, open []string) bool {
	answered := false
	for _, r := range latest {
		if r == nil {
			continue
		}
		answered = true
		for _, m := range r.GetMembers() {
			if slices.Contains(open, m.GetAddress()) && m.GetLinked() && health.WasHeardLately(m) {
				return true
			}
		}
	}
	return !answered
}

// FirstAnswer asks all servers for their status, and gives the first text that pick finds in one. The status of a
// server that does not answer in time is nil.
func FirstAnswer(
	ctx context.Context, keys realnet.ClusterKeys, servers []string, within time.Duration,
	pick func(*wire.StatusReply) (string, bool),
) string {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	answers := make(chan *wire.StatusReply, len(servers))
	for _, address := range servers {
		go func() { // ends with ctx
			status, _ := keys.AskStatus(ctx, address)
			answers <- status
		}()
	}
	for range servers {
		if text, ok := pick(<-answers); ok {
			return text
		}
	}
	return ""
}

// AskCluster is AskOwn for all servers of the cluster. The view is empty if none answers soon.
func AskCluster(ctx context.Context, data string, home *realnet.Home) *View {
	keys, _ := realnet.ReadKeys(data) // without them the details are missing
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	return AskWithKeys(ctx, AddressesOf(home), keys)
}

// AskOwn returns the status of the server in data, or nil if none comes soon. It is for advice that a
// command can do without.
func AskOwn(ctx context.Context, data string) *wire.StatusReply {
	home, err := realnet.LoadHome(data)
	if err != nil {
		return nil
	}
	keys, err := realnet.ReadKeys(data)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	status, _ := keys.AskStatus(ctx, home.Address(home.ID))
	return status
}
