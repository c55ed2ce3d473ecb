package linearizability

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/anishathalye/porcupine"

	"parley/internal/testing/tier"
)

// Neither pruning nor cutting, into segments of any size, change a verdict: the search agrees with trying every
// subset of the optional operations in every order. Ignoring edits never makes a valid history illegal.
func TestSearchAgreesWithBruteForce(t *testing.T) {
	tier.Again(t, "sweeps")
	verdicts := map[bool]int{}
	for seed := range uint64(tier.Size(3_000, 500_000)) {
		r := rand.New(rand.NewPCG(seed, 0))
		p := randomPartition(r)
		want := hasOrder(state{}, p.entries)
		verdicts[want]++
		for _, size := range []int{1, 2, 3, segmentSize} {
			s := searchObject(p, DefaultBudget, size)
			if want != (s.result == porcupine.Ok) {
				t.Fatalf("seed %d: in pieces of %d, the search says %v", seed, size, s.result)
			}
			if want {
				continue
			}
			if culprit, _ := s.furthestFailure.conflict(); culprit.call.hasNoResponse() {
				t.Fatalf("seed %d: in pieces of %d, an operation without a response is blamed", seed, size)
			}
		}
		if simpler := p.withoutEditsExcept(r.Uint64N(3)); want && simpler != nil &&
			searchObject(simpler, DefaultBudget, 2).result != porcupine.Ok {
			t.Fatalf("seed %d: ignoring edits makes the history illegal", seed)
		}
	}
	if min(verdicts[true], verdicts[false]) < 500 {
		t.Errorf("too few of one verdict: %v", verdicts)
	}
}

// randomPartition has operations that happened in a row, with times that may contradict that.
func randomPartition(r *rand.Rand) *partition {
	p := (&partitions{byObject: map[object]*partition{}}).of(object{room: 1})
	var texts []*message
	for i := range int64(8) {
		m := &message{seq: uint64(len(texts) + 1), author: 1 + r.Uint64N(2), text: fmt.Sprint(r.IntN(3))}
		optional := r.IntN(2) == 0
		op := operation{kind: []kind{send, edit, read}[r.IntN(3)]}
		switch happens := !optional || r.IntN(3) > 0; {
		case op.kind == read:
			op.seq = uint64(len(texts))
			op.after = r.Uint64N(m.seq)
			optional = false
			op.messages = slices.Clone(texts[op.after:])
		case op.kind == edit && len(texts) > 0:
			op.seq = 1 + r.Uint64N(m.seq-1)
			m = &message{seq: op.seq, author: texts[op.seq-1].author, text: m.text[r.IntN(2):], edited: true}
			op.messages = []*message{m}
			if happens {
				texts[m.seq-1] = m
			}
		default:
			op = operation{kind: send, seq: m.seq, messages: []*message{m}, unanswered: optional && r.IntN(4) > 0}
			if happens {
				texts = append(texts, m)
			}
		}
		c := serverCall(uint64(i), 2*i+r.Int64N(8), endOfTime)
		if !optional {
			c.to = c.from + r.Int64N(6)
		}
		p.add(c, op, optional)
	}
	return p
}

func hasOrder(s state, left []*entry) bool {
	for i, e := range left {
		tooEarly := slices.ContainsFunc(left, func(other *entry) bool { return other.to < e.from })
		if ok, next := s.step(&e.operation); ok && !tooEarly && hasOrder(next, slices.Concat(left[:i], left[i+1:])) {
			return true
		}
	}
	return !slices.ContainsFunc(left, func(e *entry) bool { return !e.optional })
}
