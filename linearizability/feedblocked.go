package linearizability

import "slices"

// What an account says is no event for whoever has blocked it.

// blocking is a block or its end, at a position.
type blocking struct {
	at uint64
	on bool
}

// noteBlocks finds out who blocked whom. Of whoever may have done so without an answer, or without a position, nothing is
// demanded.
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
	case o.later && from == 0 && c.commands.blocks[uid]: // the writer of the scheduled item may be the blocked one
		return false, false
	}
	on := false
	for _, b := range list {
		if b.at < o.place() {
			on = b.on
		}
	}
	return !on, on
}
