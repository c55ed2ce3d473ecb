package session

import (
	"slices"
	"time"
)

// This file moves a client to a new history after the cluster has lost part of its log.
//
// That can happen in two ways. A cluster that is restored from a backup starts a new epoch and rejects requests with a
// position from another epoch. A cluster whose disks are all rolled back keeps its epoch, but rejects requests whose
// Anchor is not in its log (core/replica/rollback.go). In both cases the session table may have forgotten the device's
// latest command numbers, so the pending commands would wait behind a gap that nothing fills.
//
// With ClientConfig.FollowRestore, the client crosses to the new history in three steps:
//
//  1. It holds back all other requests and asks the cluster for the next free number, using the probe in stale_outbox.go.
//  2. Pending commands below that number were decided before the histories diverged. The client retries them under
//     their existing numbers and receives the recorded results.
//  3. It renumbers the remaining pending commands, starting at the free number. Commands that the old history had
//     already completed are lost and are not sent again. Commands that are bound to their history are abandoned,
//     because "remove message 12" could refer to a different message in the new history.
//
// The danger is that the new history applies a command under both its old and its new number. A single Save contains
// the new numbers and the new position, so after a crash the outbox belongs entirely to one history. An attempt that is
// still in the network is normally rejected for its epoch or anchor. If the new history could still accept that
// attempt, the command keeps its number, and Voids fill the numbers before it. After a rollback, Voids also take the
// numbers of lost commands whose retries may still arrive. Each number is decided only once, so either the retry or the
// Void is applied.
//
// A cluster that does not know the device may be unrelated to the client's cluster. The client sends its requests there
// without renumbering them, and the outbox stays in the old history. Servers of a superseded epoch (see Supersedes) are
// skipped as if they were down.

// An Anchor identifies a log entry that a device has seen, by its index and a checksum of the log up to that index.
// Servers compute and verify the checksum, which is opaque to the device. The zero value identifies no entry.
type Anchor struct{ Index, Check uint64 }

// History records which cluster history the device follows. The history changes when the cluster is restored from a
// backup or rolled back.
type History struct {
	// Anchor is the newest log position and checksum that the device has received.
	Anchor Anchor
	// Crossings counts how often the device has followed a restore or rollback of the cluster.
	Crossings uint64
	Left      uint64 // the epoch that the device most recently left
	// FalseEpoch is true if the current epoch, which is the date of a restore, was in the future when the device first
	// saw it.
	FalseEpoch bool
}

// crossing is the progress of a client in following a cluster that was restored or rolled back. Client.foreign holds
// the cluster's new log position.
type crossing uint8

const (
	notCrossing   crossing = iota
	probing                // waiting for the cluster to report the next free command number
	deviceUnknown          // the cluster has no open session for this device
)

// History returns the client's record of the cluster history that it follows.
func (c *Client) History() History { return c.history }

// Shown returns the log position and checksum (anchor) to send with requests, so that servers can detect a rollback. An
// anchor without a checksum still lets a server detect that its log is too short.
func (c *Client) Shown() (Pos, Anchor) {
	switch {
	case c.crossing != notCrossing:
		return c.foreign, Anchor{Index: c.foreign.Index}
	case c.history.Anchor.Index == 0:
		return c.pos, Anchor{Index: c.pos.Index}
	}
	return c.pos, c.history.Anchor
}

// FeedPos returns the log position to send when opening an event feed. After a rollback it returns the old position
// until the switch to the new history is saved, so that a cluster with a shorter log rejects the feed. Otherwise a
// crash could restore the old position, and the feed would repeat events.
func (c *Client) FeedPos() Pos {
	switch lost := c.outbox.lost; {
	case c.crossing == deviceUnknown && c.foreign.Epoch == c.pos.Epoch:
		// No Save will follow, so attach at the new position and let the cluster report that the device is unknown.
		return c.foreign
	case lost.Epoch == c.pos.Epoch && lost.After(c.pos):
		return lost
	}
	return c.pos
}

// bypassedAnchor reports whether a response may come from a different history than the client's anchor. Each connection
// leads to one history, and a server verifies the anchor that an attempt carries. However, nothing compares the
// responses of two servers to concurrent attempts. If a rollback happened between those responses and the client
// accepted both, it would keep only one anchor and might never detect the loss.
func (c *Client) bypassedAnchor(from int, r Reply) bool {
	return r.Check != 0 && from != c.anchorServer && r.ID <= c.anchorAttempt
}

// repeat schedules a retry of the request that a response belongs to, unless a newer attempt has already been sent.
func (c *Client) repeat(r Reply) {
	if i := c.find(r.DSeq); i >= 0 && c.numbers[i].flying() && c.numbers[i].newest == r.ID {
		c.numbers[i].due = true
	}
	for i := range c.asks {
		if a := &c.asks[i]; a.flying() && a.attempts[len(a.attempts)-1] == r.ID {
			a.due = true
		}
	}
}

// saw updates the client's latest known log position and log checksum (anchor) from a response.
func (c *Client) saw(from int, r Reply) {
	switch {
	case r.Code == otherHistory, c.crossing != notCrossing && r.Pos.After(c.foreign):
		c.foreign = r.Pos
	case c.crossing != notCrossing:
	case c.pos.Epoch != 0 && r.Pos.Epoch != c.pos.Epoch:
		// Ignore a position from another epoch, because only Resume may switch epochs. Such a response can get here
		// because servers return E_BUSY before they compare epochs.
	default:
		if r.Pos.Epoch > c.pos.Epoch {
			c.enter(r.Pos)
		} else if r.Pos.After(c.pos) {
			c.pos = r.Pos
		}
		if r.Check != 0 && r.Pos.Epoch == c.pos.Epoch && r.Pos.Index >= c.history.Anchor.Index {
			c.history.Anchor = Anchor{r.Pos.Index, r.Check}
			c.anchorServer = from
			c.anchorAttempt = c.route.attempt
		}
	}
}

// enter sets the client's log position after a restore or rollback, and clears the log checksum (anchor) from the old
// history.
func (c *Client) enter(pos Pos) {
	if pos.Epoch != c.pos.Epoch {
		c.history.Left = c.pos.Epoch
		c.history.FalseEpoch = c.isFutureEpoch(pos.Epoch)
	}
	c.pos = pos
	c.history.Anchor = Anchor{}
}

// maxClockSkew is how far the clocks of a device and a server may differ.
const maxClockSkew = 10 * time.Minute

func (c *Client) isFutureEpoch(epoch uint64) bool {
	return c.cfg.Date != 0 && epoch > uint64(c.cfg.Date+(c.now-c.born+maxClockSkew).Milliseconds())
}

// Supersedes reports whether the cluster of epoch a has replaced the cluster of epoch b. An epoch is the date of a
// restore, so the higher epoch normally wins. However, a server's clock may be wrong. If an epoch was a future date
// when the device saw it, any other restore supersedes it, and the device does not return to it.
func (c *Client) Supersedes(a, b uint64) bool {
	h := &c.history
	isFalse := func(e uint64) bool {
		layInFuture := (e == c.pos.Epoch && h.FalseEpoch) || (e == h.Left && e > c.pos.Epoch)
		return c.isFutureEpoch(e) || layInFuture
	}
	wouldReturn := a == h.Left && a != c.pos.Epoch && (b == c.pos.Epoch || a > c.pos.Epoch)
	if a <= 1 || a == b || wouldReturn {
		return false
	}
	return a > b || (isFalse(b) && !isFalse(a))
}

// otherHistory handles a response that shows that the cluster was restored or rolled back, or that belongs to an
// attempt from before the client followed such a change. It reports whether it has handled the response.
func (c *Client) otherHistory(from int, r Reply, out *ClientOutput) bool {
	shown, _ := c.Shown()
	late := r.ID <= c.parted
	mayBeSameEpoch := shown.Epoch == 0 || r.Pos.Epoch == 0 || r.Pos.Epoch == shown.Epoch
	if !late && r.Code != otherHistory && mayBeSameEpoch {
		return false
	}
	wentBack := !late && r.Pos.Epoch == shown.Epoch && shown.Epoch != 0
	if wentBack && c.stopped != otherHistory && c.crossing != probing {
		out.Notes = append(out.Notes, ClientNote{Kind: WentBack})
	}
	// Halt only for a query. For a command, the code that handles the rejection stops the client.
	if wentBack && !c.cfg.FollowRestore && r.DSeq == 0 {
		c.halt(otherHistory, out)
	}
	// Without FollowRestore, the caller handles the response, unless the probe after a Resume has found a second
	// rollback.
	if !late && !c.cfg.FollowRestore && (!wentBack || c.crossing != probing) {
		return false
	}
	if i := c.find(r.DSeq); i >= 0 && r.Code == otherHistory {
		if _, open := c.numbers[i].answered(r.ID); open {
			c.numbers[i].code = unavailable
		}
	}
	switch {
	case wentBack, shown.Epoch != 0 && c.Supersedes(r.Pos.Epoch, shown.Epoch):
		c.part(r.Pos)
		c.move(from)
	case r.Pos.Epoch != shown.Epoch && r.Pos.Epoch != 0 && shown.Epoch != 0:
		c.serverDown(ServerDown{Server: from}, out)
	}
	return true
}

// part starts following a cluster that was restored or rolled back and is now at pos. It queues a probe that asks for
// the device's next free command number.
func (c *Client) part(pos Pos) {
	c.crossing = probing
	c.foreign = pos
	c.behind = 0
	c.parted = c.route.attempt
	c.asks = append(slices.DeleteFunc(c.asks, func(a ask) bool { return a.probe }),
		ask{probe: true, due: true, deadline: Never})
}

// completeHistorySwitch finishes following a restore or rollback, once the cluster has reported the device's next free
// command number. It renumbers the pending commands and makes them due again.
func (c *Client) completeHistorySwitch(from int, r Reply, out *ClientOutput) {
	c.found(from, out)
	free := r.Expected
	rollback := c.foreign.Epoch == c.pos.Epoch
	if r.Code != string(SeqGap) {
		if unopened := c.next == 1 || (len(c.numbers) > 0 && c.numbers[0].First && !c.numbers[0].settled); !unopened {
			c.crossing = deviceUnknown
			return
		}
		free = 1
	}
	free = max(free, 1)
	c.crossing = notCrossing
	c.floor = free - 1
	c.outbox.crossed = true
	c.outbox.lost = c.FeedPos()
	c.enter(c.foreign)
	c.history.Crossings++
	c.renumberPending(free, rollback, out)
	c.current = len(c.numbers) == 0 || c.numbers[0].DSeq == free
	for i := range c.numbers {
		n := &c.numbers[i]
		if n.settled {
			continue
		}
		n.maybe = !n.clean()
		n.open = nil
		n.from = c.route.attempt
		n.sent = false
		n.due = true
		n.gaps = 0
		if c.holds(n) {
			c.unknown(n, Reply{Code: c.stopped, Pos: c.pos}, out)
		}
	}
	out.Notes = append(out.Notes, ClientNote{Kind: Restored})
}

// renumberPending assigns new numbers, starting at free, to the pending commands that the restored or rolled-back
// cluster has not decided. Commands that the old history had completed are lost, and are dropped. After a rollback, a
// retry of such a command may still be in the network and be accepted, so a no-op (Void) takes its number. Only the
// first MaxAhead numbers can have such retries.
func (c *Client) renumberPending(free uint64, rollback bool, out *ClientOutput) {
	safe := free // the first number that no delayed retry can take
	if rollback {
		safe = min(c.next, free+MaxAhead)
	}
	old := c.numbers
	ahead := c.ahead
	c.numbers = nil
	c.next = free
	c.ahead = min(ahead, free-1)
	for _, n := range old {
		if n.DSeq >= free {
			if n.persist {
				c.outbox.gone = append(c.outbox.gone, n.DSeq)
				n.dirty = true
			}
			if n.settled {
				continue
			}
			c.fillWithVoids(min(n.DSeq, safe), n.persist)
			mayRun := c.keepsOldNumber(&n, free, rollback)
			if bound := c.cfg.BoundToHistory; bound != nil && bound(n.Command) {
				c.abandonCommand(&n, mayRun)
				if !mayRun {
					continue
				}
				n = c.newVoid(n.DSeq, n.persist)
			}
			if n.DSeq <= ahead {
				c.ahead = c.next
			}
			out.Notes = append(out.Notes, ClientNote{Kind: Renumbered, DSeq: n.DSeq, To: c.next})
			n.DSeq = c.next
			c.next++
		}
		c.numbers = append(c.numbers, n)
	}
	c.fillWithVoids(safe, true)
}

// keepsOldNumber reports whether a pending command must keep its number after a rollback, because the cluster may still
// accept one of its earlier attempts. If so, it fills the numbers before it with no-op commands (Voids).
//
// Such an attempt is from the same epoch and was sent before any of the lost commands completed, so its anchor may
// still be valid. Its number is less than MaxAhead above free. For attempts that are not listed individually, such as
// those before a restart, only that distance can be checked.
func (c *Client) keepsOldNumber(n *number, free uint64, rollback bool) (kept bool) {
	unlisted := rollback && n.maybe && n.DSeq < free+MaxAhead
	if !unlisted && !slices.ContainsFunc(n.open, func(a attempt) bool {
		return a.pos.Epoch == c.pos.Epoch && a.floor < free
	}) {
		return false
	}
	c.fillWithVoids(n.DSeq, n.persist)
	return true
}

// fillWithVoids assigns a no-op command (Void) to each unused command number below end.
func (c *Client) fillWithVoids(end uint64, persist bool) {
	for ; c.next < end; c.next++ {
		c.numbers = append(c.numbers, c.newVoid(c.next, persist))
	}
}

// newVoid returns a no-op command (Void) for a command number that another command may already have used.
func (c *Client) newVoid(dseq uint64, persist bool) number {
	return number{DSeq: dseq, Void: true, Command: c.cfg.Void, deadline: Never, persist: persist,
		dirty: persist, maybe: true}
}

// abandonCommand queues the outcome for a command that is not resent after a restore or rollback. The outcome is
// reported once the command has been removed from the outbox, even if no caller is waiting for it.
func (c *Client) abandonCommand(n *number, mayRun bool) {
	o := n.outcome(Reply{Class: NotApplied, Code: string(Outdated), Pos: c.pos})
	if mayRun {
		o.Reply.Class = Unknown
	}
	if n.id != 0 || n.void == 0 {
		c.outbox.told = append(c.outbox.told, told{outcome: o})
	}
	if n.void != 0 {
		o.ID = n.void
		if !mayRun {
			o.Reply.Code = string(Voided)
		}
		c.outbox.told = append(c.outbox.told, told{outcome: o})
	}
}
