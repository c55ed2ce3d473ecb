package realnet_test

import (
	"sync/atomic"
	"testing"
	"time"

	"parley/core/replica"
	"parley/core/store"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/realnettest"
)

// slowRound is a Diary that makes one round of the loop last longer than the election timeout, as a burst does.
type slowRound struct{ pending atomic.Bool }

func (*slowRound) Begin(replica.Config, store.Recovered, time.Duration) error { return nil }
func (*slowRound) Did(*replica.Output) error                                  { return nil }

func (s *slowRound) Told(time.Duration, replica.Input) {
	if s.pending.Load() {
		time.Sleep(realnettest.Patient.Raft.Base * 3 / 2)
		s.pending.Store(false)
	}
}

// Neither a busy leader nor a busy majority of followers causes an election.
func TestLongRoundCausesNoElection(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for name, offsets := range map[string][]int{"leader": {0}, "followers": {1, 2}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var rounds [3]slowRound
			c := realnettest.Start(t, realnettest.Options{
				NoSearch: true, Tuning: realnettest.Patient, Diary: func(i int) realnet.Diary { return &rounds[i] },
			})
			ada := realnettest.NewPerson("ada", "a long password", c.Addresses())
			defer ada.Close()
			ada.Signup(t)
			c.Level()
			leader := c.Leader()
			term := c.Status(leader).GetTerm()
			for _, offset := range offsets {
				rounds[(leader+offset)%3].pending.Store(true)
			}
			for i := range rounds {
				c.Until("the long round to end", func() bool { return !rounds[i].pending.Load() })
			}
			ada.Say(t, "ada", "hello")
			if got := c.Status(c.Leader()).GetTerm(); got != term {
				t.Errorf("term %d, want %d", got, term)
			}
		})
	}
}
