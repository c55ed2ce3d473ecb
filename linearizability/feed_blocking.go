package linearizability

import (
	"slices"
	"strings"
)

// This file checks blocks in feeds: a user receives no events for messages from an account that they have blocked.

// blocking records that one user blocked (on is true) or unblocked another, at the log position at.
type blocking struct {
	at uint64
	on bool
}

// noteBlocks records who blocked whom, and when. If an account has a block or unblock with an unknown outcome or
// position, it is marked as unsure, and messages from others may be either present in its feed or absent.
func (c *feedCheck) noteBlocks() {
	c.blocked = map[[2]uint64][]blocking{}
	c.unsure = map[uint64]bool{}
	for _, o := range c.ops {
		if !o.changesBlock() || o.code() != "" {
			continue
		}
		by := c.deviceUID[o.device]
		if o.unknown() || o.pos() == 0 {
			c.unsure[by] = true
			continue
		}
		pair := [2]uint64{by, o.ans.UID}
		c.blocked[pair] = append(c.blocked[pair], blocking{o.pos(), o.op == opBlock})
	}
	for _, list := range c.blocked {
		slices.SortFunc(list, func(a, b blocking) int { return compare(a.at, b.at) })
	}
}

// hears reports whether the account with the given uid must receive, or must not receive, the message that o sends.
// Both results are false if the history does not determine this.
func (c *feedCheck) hears(uid uint64, o *operation) (must, mustNot bool) {
	from := c.deviceUID[o.device]
	list := c.blocked[[2]uint64{uid, from}]
	switch {
	case from == uid:
		return true, false
	case c.unsure[uid] || c.unsure[0]: // it is unknown when the blocks applied
		return false, false
	case (len(list) > 0 && o.place() == 0) || (o.posted && from == 0): // unknown position or author
		return false, false
	case o.later && from == 0 && c.mayHaveBlockedAuthor(uid, o):
		return false, false
	}
	on := isBlockedAt(list, o.place())
	return !on, on
}

// mayHaveBlockedAuthor is used for a scheduled delivery whose author is unknown. It reports whether, at the time of the
// delivery, the account may have blocked a user who could be the author.
func (c *feedCheck) mayHaveBlockedAuthor(uid uint64, o *operation) bool {
	byToken := strings.HasPrefix(o.deviceName(), TokenPrefix)
	for pair, list := range c.blocked {
		made := c.signupOf[pair[1]]
		isPerson := made != nil && !made.createsBot()
		if pair[0] != uid || (byToken && isPerson) {
			continue
		}
		if o.place() == 0 || isBlockedAt(list, o.place()) {
			return true
		}
	}
	return false
}

// isBlockedAt reports whether the last change in list before the given log position is a block.
func isBlockedAt(list []blocking, position uint64) bool {
	on := false
	for _, b := range list {
		if b.at < position {
			on = b.on
		}
	}
	return on
}
