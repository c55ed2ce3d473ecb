package linearizability

import (
	"slices"
	"sort"
	"strings"
)

// A spec is the sequential specification for one set of operations: the rules, and what the small
// numbers in states and steps stand for.
type spec struct {
	exclusive bool
	expiry    string
	lapsing   []bool // under ExpiryLogged and without positions: devices whose lease ended some time

	numbered []bool // devices with commands that only their numbers keep in order

	keys    []string // sorted
	devices []string
	signups []*step   // by account: the signup, or what else makes it
	users   [][]int32 // by key: the device of each signup and login

	accountOf map[*operation]int32
	owner     map[uint64]int32   // uid → account, where a signup's answer says so
	sharedUID bool               // two signups were answered with one uid
	unsure    []int32            // accounts whose signup is unknown, and so, at first, their uid
	assumed   map[int32]uint64   // uids of these, if they are taken as known
	pairs     map[[2]int32]int32 // two accounts → conversation, numbered as they come up

	// imprecise is set when two accounts of unknown signups could have had the same uid and one
	// was picked: what follows is a guess, and no verdict may rest on it.
	imprecise bool
	guessedID bool // the same happened with the id of a conversation

	rooms   roomFacts
	roomNos map[roomKey]int32
	itemNos map[uint64]int32 // by id of the call that makes the item

	room []message // for those to come
}

// A step is an operation with its names replaced by small numbers.
type step struct {
	*operation
	at       uint64 // where it stands in the log, or 0 if positions do not count
	dev, key int32  // key: of the name, or of the recipient
	account  int32  // signup: the one it makes
	from, to int32  // list: the keys of which the page may show any
	optional bool   // unknown: any outcome fits
	still    bool   // where it changes nothing, it would change nothing later either
}

// ordinary commands are held to the order of their numbers: an outcome that was in doubt is judged
// by its effect alone.
func (o *operation) ordinary() bool { return !o.isRead() && !o.unknown() && !o.settled && !o.posted }

// A compiler keeps room for one specification after the other: the steps of one are those of the
// next. What it numbers has numbers already, but those of a whole record.
type compiler struct {
	keys, devices smallNumbers
	steps         []step
}

// smallNumbers has the number of each that has one, plus 1. In between it is empty.
type smallNumbers []int32

// at is where the number of a larger one stands.
func (n *smallNumbers) at(i int32) *int32 {
	if int(i) >= len(*n) {
		*n = append(*n, make([]int32, int(i)+1-len(*n))...)
	}
	return &(*n)[i]
}

// compile numbers what the operations mention. The answers' positions are not looked at.
func (c *compiler) compile(r *record, ops []*operation) (*spec, []step) {
	sp := c.spec(r, ops)
	if sp.expiry == ExpiryLogged {
		sp.lapsing = make([]bool, len(sp.devices))
		for _, e := range r.expires {
			if no := *c.devices.at(e.device); no > 0 {
				sp.lapsing[no-1] = true
			}
		}
	}
	c.steps = slices.Grow(c.steps[:0], len(ops))[:len(ops)]
	for i, o := range ops {
		c.steps[i] = c.step(sp, o)
	}
	for _, o := range ops {
		*c.devices.at(o.device) = 0
		if o.key != nobody {
			*c.keys.at(o.key) = 0
		}
	}
	return sp, c.steps
}

// spec numbers what the operations mention.
func (c *compiler) spec(r *record, lists ...[]*operation) *spec {
	sp := &spec{
		exclusive: r.meta.Rules.Login == LoginExclusive,
		expiry:    r.meta.Rules.Expiry,
		rooms:     r.rooms,
		roomNos:   map[roomKey]int32{},
		itemNos:   map[uint64]int32{},
		accountOf: map[*operation]int32{},
		owner:     map[uint64]int32{},
		pairs:     map[[2]int32]int32{},
	}
	c.numberKeys(sp, lists)
	sp.users = make([][]int32, len(sp.keys))
	var previous []*operation // by device: the last of its ordinary commands
	for o := range each(lists...) {
		dev := c.numberDevice(sp, o)
		if int(dev) == len(previous) {
			previous, sp.numbered = append(previous, nil), append(sp.numbered, false)
		}
		if o.ordinary() {
			p := previous[dev]
			sp.numbered[dev] = sp.numbered[dev] || p != nil && !(before(p, o) && p.Dseq < o.Dseq)
			previous[dev] = o
		}
		if o.op == opSignup || o.op == opLogin {
			key := *c.keys.at(o.key) - 1
			sp.users[key] = append(sp.users[key], dev)
		}
		if o.makesAccount() {
			c.signup(sp, o)
		}
	}
	return sp
}

func (c *compiler) signup(sp *spec, o *operation) {
	account := int32(len(sp.signups))
	sp.accountOf[o] = account
	made := c.step(sp, o)
	sp.signups = append(sp.signups, &made)
	if o.ok() {
		if _, taken := sp.owner[o.ans.UID]; taken {
			sp.sharedUID = true
		}
		sp.owner[o.ans.UID] = account
	} else if o.unknown() {
		sp.unsure = append(sp.unsure, account)
	}
}

// step is an operation in the numbers of its spec.
func (c *compiler) step(sp *spec, o *operation) step {
	st := step{operation: o, dev: *c.devices.at(o.device) - 1, optional: o.unknown()}
	if o.key != nobody {
		st.key = *c.keys.at(o.key) - 1
	}
	st.still = o.isRead() || o.code() != "" || !st.optional && o.onlyCounts()
	switch {
	case o.makesAccount():
		st.account = sp.accountOf[o]
	case o.op == opList:
		st.from, st.to = sp.page(fold(o.Prefix), fold(o.AfterKey))
	}
	return st
}

// numberKeys numbers the folded names in their order.
func (c *compiler) numberKeys(sp *spec, lists [][]*operation) {
	type named struct {
		key string
		no  int32
	}
	var list []named
	for o := range each(lists...) {
		if o.key == nobody {
			continue
		}
		if no := c.keys.at(o.key); *no == 0 {
			*no = 1
			list = append(list, named{fold(o.userName()), o.key})
		}
	}
	slices.SortFunc(list, func(a, b named) int { return strings.Compare(a.key, b.key) })
	for i, k := range list {
		sp.keys = append(sp.keys, k.key)
		*c.keys.at(k.no) = int32(i) + 1
	}
}

func (c *compiler) numberDevice(sp *spec, o *operation) int32 {
	no := c.devices.at(o.device)
	if *no == 0 {
		sp.devices = append(sp.devices, o.deviceName())
		*no = int32(len(sp.devices))
	}
	return *no - 1
}

// page returns the range of keys that begin with prefix and come behind after.
func (sp *spec) page(prefix, after string) (from, to int32) {
	lo := sort.Search(len(sp.keys), func(i int) bool { return sp.keys[i] >= prefix && sp.keys[i] > after })
	hi := lo + sort.Search(len(sp.keys)-lo, func(i int) bool { return !strings.HasPrefix(sp.keys[lo+i], prefix) })
	return int32(lo), int32(hi)
}

func (sp *spec) initial() *state {
	s := newState(len(sp.keys), len(sp.signups), len(sp.devices))
	if sp.rooms.used {
		s.setRoom(room{name: general, spelt: general})
	}
	return s
}

// convNo numbers the conversation of two accounts.
func (sp *spec) convNo(a, b int32) int32 {
	pair := [2]int32{min(a, b), max(a, b)}
	no, known := sp.pairs[pair]
	if !known {
		no = int32(len(sp.pairs))
		sp.pairs[pair] = no
	}
	return no
}
