package realnet

import (
	"context"

	"parley/core/replica"
)

// JoinProgress is a new member's progress in fetching the cluster's data.
type JoinProgress struct {
	Joining        bool  // false once the server has the data, or has stopped
	Received, Size int64 // snapshot bytes; 0 until the transfer starts
}

// JoinProgress returns the current progress. It blocks until Serve is running, and returns the zero value if ctx is
// done first.
func (s *Server) JoinProgress(ctx context.Context) JoinProgress {
	answer := make(chan JoinProgress, 1)
	s.post(happening{reached: func() {
		received, size := s.machine.Arriving()
		answer <- JoinProgress{s.machine.Status().Quarantine == replica.Joining, int64(received), int64(size)}
	}})
	select {
	case p := <-answer:
		return p
	case <-s.over:
	case <-ctx.Done():
	}
	return JoinProgress{}
}
