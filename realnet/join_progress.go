package realnet

import (
	"context"

	"parley/core/replica"
)

// JoinProgress is how far a new member is with fetching the cluster's data.
type JoinProgress struct {
	Joining        bool  // false when it has the data, or has stopped
	Received, Size int64 // bytes of the snapshot; 0 until one arrives
}

// JoinProgress waits until Serve answers, or ctx ends.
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
