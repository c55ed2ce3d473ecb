package cli

import (
	"context"
	"slices"
	"strings"

	"parley/realnet/wire"
)

// Running parleyd recover on a working cluster would split it, so hints suggest it only if at least half of the servers
// refuse connections, which leaves no majority.

// MajorityRemedy is the hint for continuing after a majority has been permanently lost.
const MajorityRemedy = "If the majority is gone for good, stop the rest: parleyd recover --data BEST_DIR goes on with the directory that has most"

// UnknownMajorityRemedy replaces MajorityRemedy where a majority may still have a leader.
const UnknownMajorityRemedy = "If most servers are permanently lost, see docs/operating/troubleshooting.md"

// UndecidedRemedy is the hint for a change that the server in data could not complete in time.
func UndecidedRemedy(ctx context.Context, data string) string {
	return undecidedRemedy(askMembers(ctx, data))
}

func undecidedRemedy(replies []*wire.StatusReply, errs []error) string {
	if slices.ContainsFunc(replies, func(r *wire.StatusReply) bool { return r.GetLeader() != 0 }) {
		return "the cluster has a leader, so check the other servers with parleyd status, and run this command again"
	}
	return "if parleyd status shows a leader, the cluster is only slow: run this command again. " +
		"Otherwise parleyd members shows who is missing. " + LeaderlessRemedy(errs)
}

// LeaderlessRemedy returns the hint for a cluster in which no leader was found. errs holds the result of contacting
// each server. Only a refused connection counts as stopped, because a silent server may be running behind a broken
// link.
func LeaderlessRemedy(errs []error) string {
	stopped := 0
	for _, err := range errs {
		// A failed lookup may quote the name server's "connection refused".
		if err != nil && strings.Contains(err.Error(), "refused") && !strings.Contains(err.Error(), "lookup ") {
			stopped++
		}
	}
	return Either(stopped > 0 && 2*stopped >= len(errs), MajorityRemedy, UnknownMajorityRemedy)
}
