package sim

import (
	"bytes"
	"reflect"
	"slices"
	"testing"

	"parley/internal/testing/tier"
	lin "parley/linearizability"
	"parley/sim/internal/check"
	"parley/sim/plan"
)

// The history of a generated run has the same events and verdicts when it is read from a file as it has in memory.
func TestHistoryFromAFileHasTheSameVerdict(t *testing.T) {
	tier.Again(t, "slow")
	tier.Again(t, "sweeps")
	t.Parallel()
	for seed := range uint64(tier.Sample(t, 2, tier.Size(20, 100))) {
		r := runSeed(seed+1, plan.Lite)
		inMemory := &lin.History{Meta: r.History.Meta, Events: slices.Clone(r.History.Events)}
		replaceInvalidText(inMemory)
		var file, again bytes.Buffer
		if err := inMemory.Write(&file); err != nil {
			t.Fatalf("seed %d: %v", r.Plan.Seed, err)
		}
		fromFile, err := lin.Read(bytes.NewReader(file.Bytes()))
		if err == nil {
			err = fromFile.Write(&again)
		}
		if err != nil {
			t.Fatalf("seed %d: %v", r.Plan.Seed, err)
		}
		if !bytes.Equal(again.Bytes(), file.Bytes()) {
			t.Errorf("seed %d: reading the history changes its events", r.Plan.Seed)
		}
		if got, want := verdictsOf(fromFile), verdictsOf(inMemory); !reflect.DeepEqual(got, want) {
			t.Errorf("seed %d: from a file: %v\nin memory: %v", r.Plan.Seed, got, want)
		}
	}
}

// verdictsOf returns what Porcupine and the audits find in a history.
func verdictsOf(h *lin.History) []any {
	r := lin.Check(h, lin.Options{Budget: check.PorcupineBudget})
	return []any{r.Verdict, r.Counts, r.Findings}
}
