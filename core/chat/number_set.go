package chat

import "slices"

// numberSet holds rising numbers, such as those of messages or of accounts, each as its distance from the one before.
// That takes about a byte each.
type numberSet string

// setOf keeps the last n of a rising list.
func setOf(list []uint64, n int) numberSet {
	b := make([]byte, 0, 2*keptMentions)
	before := uint64(0)
	for _, seq := range list[max(len(list)-n, 0):] {
		b = appendNumber(b, seq-before)
		before = seq
	}
	return numberSet(b)
}

func (n numberSet) appendTo(list []uint64) []uint64 {
	for r, seq := (reader{rest: []byte(n)}), uint64(0); len(r.rest) > 0; {
		seq += r.number()
		list = append(list, seq)
	}
	return list
}

func (n numberSet) list() []uint64 { return n.appendTo(make([]uint64, 0, KeptNumbers+maxAuthors)) }

func (n numberSet) has(seq uint64) bool {
	r := reader{rest: []byte(n)}
	at := uint64(0)
	for at < seq && len(r.rest) > 0 {
		at += r.number()
	}
	return at == seq
}

func (n numberSet) countAfter(seq uint64) uint64 {
	list := n.list()
	i, _ := slices.BinarySearch(list, seq+1)
	return uint64(len(list) - i)
}

// sortedSet makes a list rising, in place, and drops its repeats.
func sortedSet(list []uint64) []uint64 {
	slices.Sort(list)
	return slices.Compact(list)
}

// inSorted says whether a rising list has n.
func inSorted(list []uint64, n uint64) bool {
	_, found := slices.BinarySearch(list, n)
	return found
}

// difference removes from a list, in place, what a rising one has.
func difference(list, sorted []uint64) []uint64 {
	return slices.DeleteFunc(list, func(n uint64) bool { return inSorted(sorted, n) })
}
