package linearizability

import (
	"slices"
	"sort"
	"strings"
)

// partition splits operations into parts that can be judged apart: the connected components of
// "one operation touches both", over devices, names and uids. Anything finer is not sound: a send
// touches two accounts, a page of names all that it could have shown, and each part alone may be
// in order while the whole is not.
func partition(ops []*operation) [][]*operation { return new(parts).partition(ops) }

// parts is a union-find forest. Its nodes are names, pages of them, devices, uids and conversations.
// It keeps room for one set of operations after the other.
type parts struct {
	parent                []int32
	names, devices, convs smallNumbers // node, plus 1
	pages                 smallNumbers // those of names
	uids                  map[uint64]int32

	keys []nameNode // sorted
}

// nameNode is a folded name and its node.
type nameNode struct {
	key  string
	node int32
}

func (p *parts) partition(ops []*operation) [][]*operation {
	if slices.ContainsFunc(ops, (*operation).touchesEverybody) {
		return [][]*operation{slices.Clone(ops)}
	}
	p.parent, p.keys = p.parent[:0], p.keys[:0]
	p.uids = map[uint64]int32{}
	p.nameNodes(ops)
	for _, o := range ops {
		p.touch(o)
	}
	no := make([]int32, len(p.parent)) // root → part, counted from 1
	var sizes []int
	for _, o := range ops {
		root := p.find(p.node(&p.devices, o.device))
		if no[root] == 0 {
			sizes = append(sizes, 0)
			no[root] = int32(len(sizes))
		}
		sizes[no[root]-1]++
	}
	list, room := make([][]*operation, len(sizes)), make([]*operation, len(ops))
	for i, n := range sizes {
		list[i], room = room[:0:n], room[n:]
	}
	for _, o := range ops {
		part := &list[no[p.find(p.node(&p.devices, o.device))]-1]
		*part = append(*part, o)
	}
	p.forget(ops)
	return list
}

func (o *operation) touchesEverybody() bool {
	return o.adminKind() == AdminSet || o.administersRooms() || o.makesGuests() || o.erasesInBulk() || o.withoutDevice()
}

// forget leaves no numbers behind.
func (p *parts) forget(ops []*operation) {
	for _, o := range ops {
		*p.devices.at(o.device) = 0
		*p.convs.at(int32(o.conv)) = 0
		*p.convs.at(int32(o.ans.conv)) = 0
		*p.pages.at(o.page) = 0
		if o.key != nobody {
			*p.names.at(o.key) = 0
		}
	}
}

// nameNodes makes a node for each name that is mentioned.
func (p *parts) nameNodes(ops []*operation) {
	for _, o := range ops {
		if o.key == nobody || *p.names.at(o.key) != 0 {
			continue
		}
		p.keys = append(p.keys, nameNode{fold(o.userName()), p.node(&p.names, o.key)})
	}
	slices.SortFunc(p.keys, func(a, b nameNode) int { return strings.Compare(a.key, b.key) })
}

// node is the node of what has a number.
func (p *parts) node(numbers *smallNumbers, no int32) int32 {
	n := numbers.at(no)
	if *n == 0 {
		*n = p.newNode() + 1
	}
	return *n - 1
}

func (p *parts) newNode() int32 {
	n := int32(len(p.parent))
	p.parent = append(p.parent, n)
	return n
}

// allRooms is a uid that no file can hold. Its node stands for all rooms.
const allRooms = 1 << 63

// touch joins what an operation touches.
func (p *parts) touch(o *operation) {
	dev := p.node(&p.devices, o.device)
	if o.key != nobody {
		p.union(dev, p.node(&p.names, o.key))
	}
	switch o.op {
	case opSignup, opLogin, opBlock, opUnblock:
		if o.ok() {
			p.union(dev, p.uid(o.ans.UID))
		}
	case opSend:
		if o.ok() {
			p.union(dev, p.conv(o, o.ans.conv))
		}
	case opHistory:
		p.union(dev, p.conv(o, o.conv))
	case opList:
		p.union(dev, p.page(o))
	case opRoom:
		p.union(dev, p.uid(allRooms))
		if o.verb == RoomMembers || len(p.keys) > maxMembers || o.namesGroup() { // any signup may change who is in #general, or in a group
			p.union(dev, p.page(o))
		}
	}
}

// page is the node of a page, joined to those of the names that it may show.
func (p *parts) page(o *operation) int32 {
	known := *p.pages.at(o.page) != 0
	page := p.node(&p.pages, o.page)
	if known {
		return page
	}
	prefix, after := fold(o.Prefix), fold(o.AfterKey)
	i := sort.Search(len(p.keys), func(i int) bool { return p.keys[i].key >= prefix && p.keys[i].key > after })
	for ; i < len(p.keys) && strings.HasPrefix(p.keys[i].key, prefix); i++ {
		p.union(page, p.keys[i].node)
	}
	return page
}

// conv is the node of a conversation that o names, joined to those of its uids.
func (p *parts) conv(o *operation, no uint32) int32 {
	known := *p.convs.at(int32(no)) != 0
	n := p.node(&p.convs, int32(no))
	if !known {
		for _, uid := range o.in.convs[no].uids() {
			p.union(n, p.uid(uid))
		}
	}
	return n
}

func (p *parts) uid(uid uint64) int32 {
	n, known := p.uids[uid]
	if !known {
		n = p.newNode()
		p.uids[uid] = n
	}
	return n
}

func (p *parts) find(n int32) int32 {
	for p.parent[n] != n {
		p.parent[n] = p.parent[p.parent[n]]
		n = p.parent[n]
	}
	return n
}

func (p *parts) union(a, b int32) { p.parent[p.find(a)] = p.find(b) }
