package realnet

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/serverdir"
)

// A server that repairs its data refuses a barrier at once. Whoever waits for one then pauses, and does
// not keep the loop busy.
func TestBarrierPausesBetweenQuestions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Server{home: &serverdir.Home{ID: 1}, inbox: make(chan happening)}
		defer close(s.inbox)
		ctx, stop := context.WithTimeout(t.Context(), time.Second)
		defer stop()
		go func() {
			questions := 0
			for h := range s.inbox {
				questions++
				if questions == 100 {
					t.Error("100 questions within a second")
					stop()
				}
				h.answer <- replica.Reply{Class: session.NotApplied, Code: string(replica.Unavailable)}
			}
		}()
		if _, err := s.barrier(ctx); err == nil {
			t.Error("the barrier passes without an answer")
		}
	})
}
