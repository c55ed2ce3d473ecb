package schedule

import (
	"context"
	"sync"
	"time"

	"parley/realnet/wire"
)

// parleyd backup now asks the running server for the backup instead of writing it, because only one process may add to
// and prune a server's backups. The request waits in a queue until the scheduler's next step.

// majorityTimeout is how long a request waits for the latest settings. It is longer than an election.
const majorityTimeout = 5 * time.Second

// BackUpNow takes a scheduled backup that begins after the call, and waits for the result. Concurrent calls share one
// backup. A call skips the delay between failed attempts, which the scheduler repeats anyway, so don't retry in a loop.
// It returns an error only if ctx ends. It implements ServerConfig.BackUpNow.
func (s *backupState) BackUpNow(ctx context.Context) (*wire.BackupResult, error) {
	select {
	case result := <-s.requests.add():
		return result, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// backupRequests is the queue of callers that wait for a backup. A request stays in it until it has a result, so it
// survives a change of the backup settings. Only one goroutine at a time may call accept and finish.
type backupRequests struct {
	mu      sync.Mutex
	waiting []chan *wire.BackupResult
}

func (q *backupRequests) add() <-chan *wire.BackupResult {
	q.mu.Lock()
	defer q.mu.Unlock()
	result := make(chan *wire.BackupResult, 1)
	q.waiting = append(q.waiting, result)
	return result
}

// accept returns the number of requests that a backup beginning now would satisfy. If there are any, it first calls
// catchUp, because the operator may have just changed the backup settings.
func (q *backupRequests) accept(ctx context.Context, catchUp func(context.Context)) int {
	q.mu.Lock()
	n := len(q.waiting)
	q.mu.Unlock()
	if n > 0 {
		ctx, cancel := context.WithTimeout(ctx, majorityTimeout)
		defer cancel()
		catchUp(ctx)
	}
	return n
}

// finish sends the result to the oldest n requests.
func (q *backupRequests) finish(n int, result *wire.BackupResult) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, waiting := range q.waiting[:n] {
		waiting <- result
	}
	q.waiting = q.waiting[n:]
}

// rejectAll stands in for the scheduler of a server that takes no backups, until ctx is done.
func (q *backupRequests) rejectAll(ctx context.Context, catchUp func(context.Context), why *wire.BackupResult) {
	for {
		n := q.accept(ctx, catchUp)
		if ctx.Err() != nil {
			return
		}
		q.finish(n, why)
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
		}
	}
}

func failedBackup(err error) *wire.BackupResult {
	return &wire.BackupResult{Error: err.Error(), NoMajority: lacksMajority(err)}
}

// describeAttempt returns the result of the attempt that has just ended with err.
func (s *scheduler) describeAttempt(err error) *wire.BackupResult {
	if err != nil {
		return failedBackup(err)
	}
	b := s.folder.find(s.plan.lastBackup)
	r := &wire.BackupResult{Name: b.name, Path: s.folder.Path(b.name), Index: b.head.Index, Bytes: b.info.Size,
		TakenMs: b.head.Taken.UnixMilli(), Encrypted: b.recipients != "", MissingFiles: b.missingFiles.Files}
	if s.lastFileCheck.problem != "" {
		r.Problems = append(r.Problems, s.lastFileCheck.problem)
	}
	if s.lastErr != nil {
		r.Problems = append(r.Problems, s.lastErr.Error())
	}
	return r
}
