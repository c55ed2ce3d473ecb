package linearizability

import (
	"slices"
	"strings"
)

// What an account says is no event for whoever has blocked it.

// blocking is a block or its end, at a position.
type blocking struct {
	at uint64
	on bool
}

// noteBlocks finds out who blocked whom. Of whoever may have done so without an answer, or without a
// position, nothing is demanded.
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

// hears says whether what a send says must come to an account, or must not; both false: nobody knows.
func (c *feedCheck) hears(uid uint64, o *operation) (must, mustNot bool) {
	from := c.deviceUID[o.device]
	list := c.blocked[[2]uint64{uid, from}]
	switch {
	case from == uid:
		return true, false
	case c.unsure[uid] || c.unsure[0]: // nobody knows when the blocks were in force
		return false, false
	case (len(list) > 0 && o.place() == 0) || (o.posted && from == 0): // nobody knows when it was said, or by whom
		return false, false
	case o.later && from == 0 && c.mayBlockWriter(uid, o):
		return false, false
	}
	on := blockedAt(list, o.place())
	return !on, on
}

// mayBlockWriter is for a delivery whose writer is not known. It says that an account then blocked
// somebody who may be the writer.
func (c *feedCheck) mayBlockWriter(uid uint64, o *operation) bool {
	byToken := strings.HasPrefix(o.deviceName(), TokenPrefix)
	for pair, list := range c.blocked {
		made := c.signupOf[pair[1]]
		isPerson := made != nil && !made.createsBot()
		if pair[0] != uid || (byToken && isPerson) {
			continue
		}
		if o.place() == 0 || blockedAt(list, o.place()) {
			return true
		}
	}
	return false
}

// blockedAt says whether the last of these changes before a position is a block.
func blockedAt(list []blocking, position uint64) bool {
	on := false
	for _, b := range list {
		if b.at < position {
			on = b.on
		}
	}
	return on
}
