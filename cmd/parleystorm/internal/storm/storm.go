//go:build linux

package storm

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	lin "parley/linearizability"
	"parley/realnet/recording"
)

// HistoryName is the file in a run's directory that records what the users observed.
const HistoryName = "history.jsonl"

// notRunError is a failure of the host or the build, which says nothing about the servers' correctness.
type notRunError struct{ error }

// CouldNotRun reports whether an error from Run is a failure of the host or the build, rather than of the servers.
func CouldNotRun(err error) bool { return errors.As(err, new(notRunError)) }

// storm is one run of the chaos test. A single goroutine injects the faults and owns the servers. Users and proxies
// have their own goroutines.
type storm struct {
	Options
	platform
	ctx   context.Context // cancelled by the first failure, which is its cause
	fail  context.CancelCauseFunc
	dir   string
	out   io.Writer
	began time.Time

	pollInterval time.Duration // the polling interval of await
	// recoveryDeadline is the time at which every wait after a fault fails, regardless of --patience. It is zero unless
	// the test runs in virtual time.
	recoveryDeadline time.Time
	// extendWait, if set, is called when a wait is overdue. It reports whether an injected fault explains the delay.
	extendWait func() bool
	// noRetries requires operator commands to succeed at the first attempt.
	noRetries    bool
	hasOneServer bool // bootstrap creates one server instead of three

	servers         []*server // all current and former servers, in creation order
	team            *team
	effectiveFaults map[string]int // how often each fault took effect, by name
	term            uint64         // the highest term that a server has reported
	logsReadAt      time.Time
}

func newStorm(ctx context.Context, o Options, dir string, out io.Writer) *storm {
	s := &storm{Options: o, dir: dir, out: out, pollInterval: pollEvery, effectiveFaults: map[string]int{}}
	s.ctx, s.fail = context.WithCancelCause(ctx)
	return s
}

// Run runs the chaos test in dir. All of its processes have exited when it returns.
func Run(ctx context.Context, o Options, dir string, out io.Writer) (err error) {
	log, err := os.Create(filepath.Join(dir, "storm.log"))
	if err != nil {
		return notRunError{err}
	}
	defer log.Close()
	s := &processCluster{storm: newStorm(ctx, o, dir, io.MultiWriter(log, out)), program: o.Parleyd}
	defer s.fail(nil)
	s.platform = s
	s.net = newNetwork(s.fail)
	fmt.Fprintln(s.out, o.Command())
	if err := s.build(); err != nil {
		return err
	}
	s.chooseServeFlags()
	err = s.run()
	if err != nil && ctx.Err() == nil {
		s.dumpGoroutines()
	}
	s.close()
	err = s.withLoggedErrors(err)
	if err != nil {
		fmt.Fprintln(log, err)
	}
	return err
}

// withLoggedErrors prepends any error from the servers' logs to err, because the log is usually closer to the root
// cause.
func (s *storm) withLoggedErrors(err error) error {
	if logged := s.readLogs(); logged != nil && (err == nil || !strings.Contains(err.Error(), logged.Error())) {
		return errors.Join(logged, err)
	}
	return err
}

func (s *processCluster) run() error {
	s.began = time.Now()
	if err := s.bootstrap(openInitArgs); err != nil {
		return err
	}
	s.team = newTeam(s.ctx, chatWorkload(), s.fail)
	trouble := s.injectFaults
	if s.Files > 0 {
		trouble = s.runFileStorageTest
	}
	if err := s.record(func() error { return s.runUntilCovered(trouble) }); err != nil {
		if errors.As(err, new(*waitError)) { // a wrong response may explain why the users never finished
			return errors.Join(err, s.checkHistory(s.ctx))
		}
		return err
	}
	s.printStats(formatCounts)
	if err := errors.Join(s.checkHistory(s.ctx), s.compareStores()); err != nil || s.Files == 0 {
		return err
	}
	return s.restore()
}

// compareStores compares the servers' files and rows, and searches for erased text. It leaves the servers stopped.
func (s *storm) compareStores() error {
	err := s.compareFiles()
	if err == nil && s.testsErasure() {
		err = s.checkErasedWordsAreGone()
	}
	if err == nil && s.Files > 0 {
		err = s.backUp()
	}
	if err != nil {
		return err
	}
	return s.compareRows()
}

// withRecorder records the history while work runs, and then stops the users.
func (s *storm) withRecorder(work func(*recording.Recorder) error) (err error) {
	file, err := os.Create(filepath.Join(s.dir, HistoryName))
	if err != nil {
		return notRunError{err}
	}
	recorder := recording.New(file, lin.LoginExclusive, "")
	defer func() {
		s.team.close()
		if failed := recorder.Close(); failed != nil && err == nil {
			err = notRunError{fmt.Errorf("write the history: %w", failed)}
		}
	}()
	recorder.Phase(lin.PhaseWhole)
	return work(recorder)
}

// record runs the users' workload and records the history while trouble injects faults.
func (s *storm) record(trouble func() error) error {
	return s.withRecorder(func(recorder *recording.Recorder) error { return s.runWorkloadDuring(trouble, recorder) })
}

func (s *storm) runWorkloadDuring(trouble func() error, recorder *recording.Recorder) error {
	if s.Files > 0 {
		s.team.fileWorkload = fileStorageWorkload(&s.team.uploadsDue)
	} else {
		s.team.workload = slices.Concat(s.team.workload, erasingWorkload)
		s.team.fileWorkload = fileWorkload
		s.team.hasPlannerWorkloads = true
	}
	if err := s.team.start(s.servers[0].dir, s.Seed, recorder); err != nil {
		return err
	}
	if err := s.awaitProgress("before any fault"); err != nil {
		return err
	}
	if s.testsErasure() {
		if err := s.startModerator(); err != nil {
			return err
		}
	}
	if err := trouble(); err != nil {
		return err
	}
	s.logStep("people read everything again")
	if err := s.awaitTeam(); err != nil {
		return err
	}
	if s.team.activitiesChecked.Load() == 0 {
		return errors.New("the storm did too little: nobody has read a message with reactions, replies or a pin")
	}
	recorder.Phase(lin.PhaseDrained)
	return s.checkScheduledAndMentions()
}

// checkScheduledAndMentions checks scheduled messages and user group mentions.
func (s *storm) checkScheduledAndMentions() error {
	t := s.team
	if !t.hasPlannerWorkloads {
		return nil
	}
	sent, failed, err := t.scheduled.check()
	if err != nil {
		return err
	}
	s.printStat("scheduled", "%d items; the servers sent %d once and not early, %d failed and kept their texts",
		len(t.scheduled.items), sent, failed)
	reached, err := t.groupMentions.check()
	if err == nil {
		s.printStat("mentions", "%d of a group that changed %d times; %d copies mention a member, and no other does",
			len(t.groupMentions.mentions), len(t.groupMentions.changes), reached)
	}
	return err
}

// runUntilCovered runs trouble, and then waits until every operation has succeeded and every kind of event has arrived.
func (s *storm) runUntilCovered(trouble func() error) error {
	if err := trouble(); err != nil {
		return err
	}
	return s.await("every operation to succeed and every kind of event to arrive", s.team.missingCoverage)
}

// maxRetries is the number of extra rounds allowed for a fault that has had no effect, such as a partition that no
// traffic tried to cross.
const maxRetries = 5

// injectFaults follows the schedule until --time has elapsed and every kind of fault has taken effect.
func (s *storm) injectFaults() error {
	begin := time.Now()
	tried := map[string]int{}
	for r := range schedule(s.Seed, s.Faults) {
		name := r.fault.name
		switch over := time.Since(begin) >= s.Time; {
		case over && len(s.effectiveFaults) == len(s.Faults):
			return nil
		case over && s.effectiveFaults[name] > 0:
			continue
		case s.effectiveFaults[name] == 0 && tried[name] > maxRetries:
			return fmt.Errorf("the storm did too little: the fault %s had no effect in %d rounds", name, tried[name])
		}
		tried[name]++
		if err := s.runRound(r); err != nil {
			return err
		}
	}
	return nil
}

// awaitProgress waits until every user has received several more responses and events.
func (s *storm) awaitProgress(when string) error {
	return s.await("progress "+when, s.team.progress())
}

// awaitTeam tells the users to finish and waits for them. The final read is slow after a long run, so any progress
// restarts the timeout.
func (s *storm) awaitTeam() error {
	s.team.finish()
	for s.team.checkAllFinished() != nil {
		before := s.team.finalReadProgress.Load()
		err := s.await("people to finish", func() error {
			if s.team.finalReadProgress.Load() > before {
				return nil
			}
			return s.team.checkAllFinished()
		})
		if err != nil {
			return err
		}
	}
	return nil
}

const pollEvery = 25 * time.Millisecond

// await polls until obstacle returns nil. It is the only place where a run with real processes can time out. Each poll
// counts for at most one second, and there are at least ten polls, so suspending the test itself does not cause a
// timeout.
func (s *storm) await(what string, obstacle func() error) error {
	for waited, polls := time.Duration(0), 0; ; polls++ {
		begin := time.Now()
		err := obstacle()
		if err == nil {
			return s.check()
		}
		if failure := s.pause(s.pollInterval); failure != nil {
			return failure
		}
		waited += min(time.Since(begin), time.Second)
		overdue := !s.recoveryDeadline.IsZero() && time.Now().After(s.recoveryDeadline)
		overdue = overdue || (waited >= s.Patience && polls >= 10)
		if overdue && (s.extendWait == nil || !s.extendWait()) {
			return &waitError{s.Patience, what, err}
		}
	}
}

// waitError is the timeout error from await.
type waitError struct {
	patience time.Duration
	what     string
	obstacle error
}

func (e *waitError) Error() string {
	return fmt.Sprintf("waited %v for %s: %v", e.patience, e.what, e.obstacle)
}

func (e *waitError) Unwrap() error { return e.obstacle }

// pause sleeps for d, and then returns the test's failure, if any.
func (s *storm) pause(d time.Duration) error {
	select {
	case <-time.After(d):
	case <-s.ctx.Done():
	}
	return s.check()
}

func (s *storm) check() error {
	for _, v := range s.servers {
		if err := s.checkExit(v); err != nil {
			s.fail(err)
		}
	}
	if time.Since(s.logsReadAt) > time.Second {
		s.logsReadAt = time.Now()
		if err := s.readLogs(); err != nil {
			s.fail(err)
		}
	}
	return context.Cause(s.ctx)
}

// logStep prints a step with the time of day, so that it can be matched with the servers' logs.
func (s *storm) logStep(format string, args ...any) {
	fmt.Fprintf(s.out, "%s  %s\n", time.Now().Format("15:04:05.000"), fmt.Sprintf(format, args...))
}

func (s *storm) printStat(name, format string, args ...any) {
	fmt.Fprintf(s.out, "%-11s %s\n", name, fmt.Sprintf(format, args...))
}

// printStats prints the run's statistics. describe formats the counts of successful operations.
func (s *storm) printStats(describe func(byName map[string]int) string) {
	t := s.team
	t.mu.Lock()
	defer t.mu.Unlock()
	s.printStat("time", "%v; the slowest command took %v",
		time.Since(s.began).Round(time.Second), t.slowestLatency.Round(time.Millisecond))
	s.printStat("faults", "%s", formatCounts(s.effectiveFaults))
	s.printStat("operations", "%s", describe(t.succeeded))
	s.printStat("events", "%s", formatCounts(t.events))
	s.printStat("activities", "%d messages; %d reads of them were as the commands made them",
		len(t.activityChanges), t.activitiesChecked.Load())
	if t.moderator != nil {
		s.printStat("posts", "%d were acknowledged, and each is there once", len(t.postSeqByText))
	}
	var starts int64
	for _, v := range s.servers {
		starts += v.startCount.Load()
	}
	s.printStat("servers", "%d, started %d times; %d terms; %d TLS connections",
		len(s.servers), starts, s.term, s.tlsConnectionCount())
}

// checkHistory verifies the recorded history with Porcupine and the audits.
func (s *storm) checkHistory(ctx context.Context) error {
	file, err := os.Open(filepath.Join(s.dir, HistoryName))
	if err != nil {
		return notRunError{err}
	}
	defer file.Close()
	history, err := lin.Read(file)
	if err != nil {
		return fmt.Errorf("read the history: %w", err)
	}
	verdict := make(chan lin.Report, 1)
	// lin.Check can't be cancelled, so this goroutine may run until the process exits.
	go func() { verdict <- lin.Check(history, lin.Options{AssumeComplete: true}) }()
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case r := <-verdict:
		text := strings.TrimSpace(r.String())
		if r.Verdict != lin.Pass {
			return fmt.Errorf("the history is %s\nTo see it: go run ./cmd/parley check --html out.html %s",
				text, file.Name())
		}
		s.printStat("history", "%s", text)
	}
	return nil
}
