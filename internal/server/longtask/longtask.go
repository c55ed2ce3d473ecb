// Package longtask tracks a server's long operations, so that its log and status can show their progress.
package longtask

import (
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// LogInterval is the interval between a task's log lines. Shorter tasks are not logged.
const LogInterval = 10 * time.Second

// Backup begins the name of the task that backup create relays to its server.
const Backup = "creating a backup"

// Board lists the running tasks. It is safe for concurrent use and never waits for a disk. A nil Board tracks nothing.
type Board struct {
	log *slog.Logger

	mu        sync.Mutex
	tasks     []*Task
	external  Report    // the latest report from another process
	relayedAt time.Time // when external arrived
	loggedAt  time.Time // when such a report was last logged, or the first one arrived
}

// NewBoard returns an empty Board.
func NewBoard(log *slog.Logger) *Board { return &Board{log: log} }

// Task is one operation. A nil Task ignores all calls.
type Task struct {
	board          *Board
	name           string
	resumed, total int64
	done           atomic.Int64
	started        time.Time
	timer          *time.Timer // for the next log line; guarded by board.mu
}

// Start adds a task that processes total bytes. resumed is the number of bytes that an earlier attempt already
// completed.
func (b *Board) Start(name string, resumed, total int64) *Task {
	if b == nil {
		return nil
	}
	t := &Task{board: b, name: name, resumed: resumed, total: total, started: time.Now()}
	t.done.Store(resumed)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.tasks = append(b.tasks, t)
	t.timer = time.AfterFunc(LogInterval, t.logProgress)
	return t
}

// Add records that n more bytes are done.
func (t *Task) Add(n int64) {
	if t != nil {
		t.done.Add(n)
	}
}

// End removes the task, whether it succeeded or not. It may be called more than once.
func (t *Task) End() {
	if t == nil {
		return
	}
	b := t.board
	b.mu.Lock()
	defer b.mu.Unlock()
	t.timer.Stop()
	b.tasks = slices.DeleteFunc(b.tasks, func(other *Task) bool { return other == t })
}

func (t *Task) logProgress() {
	b := t.board
	b.mu.Lock()
	isRunning := slices.Contains(b.tasks, t)
	if isRunning {
		t.timer.Reset(LogInterval)
	}
	b.mu.Unlock()
	if isRunning {
		t.report().logTo(b.log)
	}
}

func (t *Task) report() Report {
	r := Report{Name: t.name, Done: min(t.done.Load(), t.total), Total: t.total}
	r.Left = Estimate(r.Done-t.resumed, t.total-t.resumed, time.Since(t.started))
	return r
}

// RelayInterval is how often another process must repeat its report. A killed process's report expires after three times
// this interval.
const RelayInterval = 2 * time.Second

// Relay shows the progress of another process, replacing the previous report. A report without a name clears it.
func (b *Board) Relay(r Report) {
	b.mu.Lock()
	now := time.Now()
	isDue := b.isRelaying() && r.Name != "" && now.Sub(b.loggedAt) >= LogInterval
	if isDue || !b.isRelaying() {
		b.loggedAt = now
	}
	b.external = r
	b.relayedAt = now
	b.mu.Unlock()
	if isDue {
		r.logTo(b.log)
	}
}

func (b *Board) isRelaying() bool {
	return b.external.Name != "" && time.Since(b.relayedAt) < 3*RelayInterval
}

// Reports describes the running tasks.
func (b *Board) Reports() (reports []Report) {
	if b == nil {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, t := range b.tasks {
		reports = append(reports, t.report())
	}
	if b.isRelaying() {
		reports = append(reports, b.external)
	}
	return reports
}

// Report is the progress of a task at one moment.
type Report struct {
	Name        string
	Done, Total int64
	Left        time.Duration // estimated time remaining, or 0 if unknown
}

// Estimate returns the time left at the average rate so far, in whole seconds, or 0 if there is no estimate.
func Estimate(done, total int64, elapsed time.Duration) time.Duration {
	left := elapsed.Seconds() * float64(total-done) / float64(done)
	if done <= 0 || left <= 0 || left > 1e9 { // more would overflow a Duration
		return 0
	}
	return time.Duration(max(left+0.5, 1)) * time.Second
}

// Progress returns a text such as "40%, about 12s left".
func (r Report) Progress() string {
	switch {
	case r.Total <= 0:
		return "in progress"
	case r.Done >= r.Total:
		return "finishing"
	case r.Left == 0:
		return fmt.Sprintf("%d%%", 100*r.Done/r.Total)
	}
	return fmt.Sprintf("%d%%, about %v left", 100*r.Done/r.Total, r.Left)
}

func (r Report) logTo(log *slog.Logger) { log.Info(r.Name, "progress", r.Progress()) }
