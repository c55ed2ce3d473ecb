package cli

import (
	"context"
	"slices"

	"parley/internal/terminal/shell"
	"parley/realnet/wire"
)

// Running parleyd recover on a working cluster would split it. One machine can't tell stopped servers from a firewall
// that rejects its connections, so these hints never suggest that command.

// UnknownMajorityRemedy is the hint for a cluster whose majority may be lost, but may also still have a leader.
const UnknownMajorityRemedy = "If most servers are permanently lost, see docs/operating/troubleshooting.md"

// UnconfirmedHint is the hint for a change that the server in data could not complete in time.
func UnconfirmedHint(ctx context.Context, data string) string {
	return unknownOutcomeRemedy(askMembers(ctx, data))
}

func unknownOutcomeRemedy(replies []*wire.StatusReply) string {
	if slices.ContainsFunc(replies, func(r *wire.StatusReply) bool { return r.GetLeader() != 0 }) {
		return "the cluster has a leader, so check the other servers with parleyd status, and run this command again"
	}
	return "if parleyd status shows a leader, the cluster is only slow: run this command again. Otherwise, parleyd members shows which servers are missing. " + UnknownMajorityRemedy
}

// RecoverCommand returns the shell command that recovers the cluster from this server, outside a pod. Use it only in
// the hint for a standby, which first tells the operator to check the cluster's only voter.
func (d ServerDir) RecoverCommand() string {
	return Either(d.Service, AsService, "") + "parleyd recover --data " + shell.Path(d.path)
}
