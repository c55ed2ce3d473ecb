package linearizability

// messageList is an immutable array of messages, indexed by sequence number. It is a trie whose versions share nodes, so
// that a step of the model takes about the same time however long the conversation is.
type messageList struct {
	root  *messageNode
	depth int // the depth of the trie
}

// digitBits is the number of bits of a sequence number that each level of the trie consumes.
const digitBits = 3

// messageNode holds a *messageNode for each digit, or a *message at the lowest level.
type messageNode [1 << digitBits]any

// unknownMessage stands for a message that nothing in the history describes.
var unknownMessage = &message{anyText: true}

func digit(number uint64, level int) uint64 { return number >> (level * digitBits) % (1 << digitBits) }

func (l messageList) canHold(number uint64) bool { return number>>(l.depth*digitBits) == 0 }

func (l messageList) at(number uint64) *message {
	n := l.root
	for level := l.depth - 1; n != nil && l.canHold(number); level-- {
		child := n[digit(number, level)]
		if m, found := child.(*message); found {
			return m
		}
		n, _ = child.(*messageNode)
	}
	return unknownMessage
}

// with returns a copy of the list in which m has the given sequence number, which must not be 0.
func (l messageList) with(number uint64, m *message) messageList {
	for !l.canHold(number) {
		l = messageList{&messageNode{l.root}, l.depth + 1}
	}
	l.root = l.root.with(number, l.depth-1, m)
	return l
}

func (n *messageNode) with(number uint64, level int, m *message) *messageNode {
	next := new(messageNode)
	if n != nil {
		*next = *n
	}
	if slot := &next[digit(number, level)]; level == 0 {
		*slot = m
	} else {
		child, _ := (*slot).(*messageNode)
		*slot = child.with(number, level-1, m)
	}
	return next
}

func (l messageList) equal(other messageList) bool {
	return l.depth == other.depth && equalSlots(l.root, other.root)
}

func equalSlots(a, b any) bool {
	if a == b {
		return true
	}
	if m, isMessage := a.(*message); isMessage {
		other, _ := b.(*message)
		return other != nil && *m == *other
	}
	left, _ := a.(*messageNode)
	right, _ := b.(*messageNode)
	if left == nil || right == nil {
		return false
	}
	for i := range left {
		if !equalSlots(left[i], right[i]) {
			return false
		}
	}
	return true
}
