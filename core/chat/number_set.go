package chat

import (
	"slices"

	"parley/core/chat/internal/codec"
)

// numberSet is a delta-encoded ascending list of numbers, such as sequence numbers or UIDs. It uses about one byte per
// number.
type numberSet string

// encodeNumberSet encodes the last n numbers of an ascending list.
func encodeNumberSet(list []uint64, n int) numberSet {
	b := make([]byte, 0, 2*keptMentions)
	before := uint64(0)
	for _, seq := range list[max(len(list)-n, 0):] {
		b = codec.AppendNumber(b, seq-before)
		before = seq
	}
	return numberSet(b)
}

func (n numberSet) appendTo(list []uint64) []uint64 {
	for r, seq := (codec.Reader{Rest: []byte(n)}), uint64(0); len(r.Rest) > 0; {
		seq += r.Number()
		list = append(list, seq)
	}
	return list
}

func (n numberSet) list() []uint64 {
	return n.appendTo(make([]uint64, 0, MaxRememberedSeqs+maxAuthors))
}

func (n numberSet) has(seq uint64) bool {
	r := codec.Reader{Rest: []byte(n)}
	at := uint64(0)
	for at < seq && len(r.Rest) > 0 {
		at += r.Number()
	}
	return at == seq
}

func (n numberSet) countAfter(seq uint64) uint64 {
	list := n.list()
	i, _ := slices.BinarySearch(list, seq+1)
	return uint64(len(list) - i)
}

// sortedSet sorts a list in place and removes duplicates.
func sortedSet(list []uint64) []uint64 {
	slices.Sort(list)
	return slices.Compact(list)
}

// inSorted reports whether an ascending list contains n.
func inSorted(list []uint64, n uint64) bool {
	_, found := slices.BinarySearch(list, n)
	return found
}

// difference removes the elements of sorted from list, in place.
func difference(list, sorted []uint64) []uint64 {
	return slices.DeleteFunc(list, func(n uint64) bool { return inSorted(sorted, n) })
}
