package session

// Withdrawal cancels a command that may already have been sent.
//
// The client cannot simply delete the command, because an attempt may still be in the network or in a leader's log.
// Instead, it sends a Void under the same number. The session table decides each number once, so either the command or
// the Void is applied, and the response tells the client which.
//
// The cluster may be unreachable until after this process has exited. A Void with Withdraw set is therefore recorded in
// the command's outbox line, and every client that starts from that outbox sends the Void instead of the command. If
// the process crashes before that Save completes, the withdrawal may be lost, but the command is still applied at most
// once. The line keeps the command, so that the user can be told what was applied if an earlier attempt won.

// IsWithdrawn reports whether the command with this number was withdrawn. A shell must drop any attempts of that command
// that are still in its send queue.
func (c *Client) IsWithdrawn(dseq uint64) bool {
	i := c.find(dseq)
	return i >= 0 && c.numbers[i].Withdrawn
}

// markWithdrawn marks a command as cancelled and adds that to the next save of the outbox. The no-op that replaces the
// command does not wait for that save, because the outbox already contains its number.
func (n *number) markWithdrawn() {
	if !n.Withdrawn {
		n.Withdrawn = true
		n.withdrawalUnsaved = n.persist
	}
}

// needsSecret reports whether the next attempt needs the command's secret, such as a password. A withdrawn command is
// sent as a no-op and needs none.
func (l *Line) needsSecret() bool { return l.Secret && !l.Withdrawn }

// retriable reports whether a Retry input may wait for this command's outcome.
func (n *number) retriable() bool {
	isUnawaited := !n.settled && n.id == 0 && n.void == 0
	return isUnawaited && !n.Void && (n.voidFrom == 0 || n.Withdrawn)
}
