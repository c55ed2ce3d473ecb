// Package demo implements parley demo, which starts three servers and two users, kills the leader with SIGKILL and
// verifies that nothing was lost. Each step prints one line with its measurements, and the demo stops at the first step
// that fails.
package demo

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"parley/internal/terminal/app"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	lin "parley/linearizability"
	"parley/realnet/recording"
)

// Options holds the flags of parley demo.
type Options struct {
	Messages int  // number of messages that ada sends
	Keep     bool // keep the temporary directory after a successful run
}

// demo is the state of one run.
type demo struct {
	*app.App
	Options
	dir       string
	startTime time.Time
	cluster   *Cluster
	record    *recording.Recorder
	ada       *chatter
	bob       *chatter
	elected   string // the server that was first elected leader
}

// stepTimeout returns the time after which a step fails.
func (o Options) stepTimeout() time.Duration {
	return 30*time.Second + time.Duration(o.Messages)*50*time.Millisecond
}

// Run runs the demo in a temporary directory, which is kept if a step fails.
func Run(ctx context.Context, a *app.App, o Options) error {
	dir, err := os.MkdirTemp("", "parley-demo-")
	if err != nil {
		return err
	}
	d := &demo{App: a, Options: o, dir: dir, startTime: time.Now()}
	broken, err := d.runSteps(ctx)
	d.close()
	if errors.Is(err, context.Canceled) {
		return errors.Join(err, os.RemoveAll(dir))
	}
	if err != nil {
		return &problem.Error{Exit: exit.No, Text: fmt.Sprintf("the line %q broke: %s", broken, err),
			Hint: "data, logs and history are in " + dir}
	}
	took := time.Since(d.startTime)
	err = d.printLine(render.DemoJSON{Line: "ok", Text: fmt.Sprintf("%.1f s", took.Seconds()), Ms: took.Milliseconds()})
	if o.Keep {
		a.Note("data, logs and history are in %s", dir)
	} else if err == nil {
		err = os.RemoveAll(dir)
	}
	if err == nil && !a.Settings.JSON {
		a.Note(nextStepsNote)
	}
	return err
}

// nextStepsNote is printed to standard error, so that standard output contains only the report.
const nextStepsNote = `what to try next:
  chat in a browser:     go run ./cmd/parleyd dev --sample
  simulate failures:     go test ./sim -seed=4711
  break it yourself:     go run ./cmd/parleysim play
  set it up for a team:  docs/tutorial.md
Run these in the source directory. If Parley is installed, the first is just  parleyd dev --sample`

func (d *demo) printLine(l render.DemoJSON) error {
	l.V = 1
	l.T = "demo"
	return d.Show(l, fmt.Sprintf("%-10s %s", l.Line, l.Text))
}

// runSteps runs each step and prints its line of the report. On failure, it returns the name of the failed step.
func (d *demo) runSteps(ctx context.Context) (broken string, err error) {
	for _, step := range []struct {
		name string
		run  func(context.Context) (render.DemoJSON, error)
	}{
		{"start", d.start}, {"leader", d.leader}, {"accounts", d.accounts}, {"messages", d.firstHalf},
		{"failover", d.failover}, {"delivery", d.delivery}, {"restart", d.restart}, {"history", d.history},
	} {
		if err := d.step(ctx, step.name, step.run); err != nil {
			return step.name, err
		}
	}
	return "", nil
}

func (d *demo) step(ctx context.Context, name string, run func(context.Context) (render.DemoJSON, error)) error {
	limited, cancel := context.WithTimeoutCause(ctx, d.stepTimeout(), fmt.Errorf("not done after %v", d.stepTimeout()))
	defer cancel()
	line, err := run(limited)
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		return fmt.Errorf("%w: %w", context.Cause(limited), err)
	}
	if err != nil {
		return err
	}
	line.Line = name
	return d.printLine(line)
}

func (d *demo) close() {
	for _, c := range []*chatter{d.ada, d.bob} {
		if c != nil {
			c.close()
		}
	}
	if d.cluster != nil {
		d.cluster.Close()
	}
	if d.record != nil {
		d.record.Close()
		d.record = nil
	}
}

func (d *demo) historyFile() string { return filepath.Join(d.dir, "history.jsonl") }

func (d *demo) start(ctx context.Context) (render.DemoJSON, error) {
	record, err := app.NewRecorder(d.historyFile(), lin.LoginExclusive, "")
	if err != nil {
		return render.DemoJSON{}, err
	}
	d.record = record
	if d.cluster, err = NewCluster(d.dir); err != nil {
		return render.DemoJSON{}, err
	}
	return render.DemoJSON{Text: "3 replica processes on loopback, data in a temporary directory"}, d.cluster.StartAll()
}

func (d *demo) leader(ctx context.Context) (render.DemoJSON, error) {
	lead, err := d.cluster.Leader(ctx, 0)
	took := time.Since(d.cluster.started)
	d.elected = lead.name
	return render.DemoJSON{
		Text: fmt.Sprintf("%s, term %d, after %d ms", lead.name, lead.Term, took.Milliseconds()),
		Ms:   took.Milliseconds(),
	}, err
}

func (d *demo) accounts(ctx context.Context) (render.DemoJSON, error) {
	var err error
	if d.ada, err = newChatter(ctx, d.cluster, d.record, "ada"); err != nil {
		return render.DemoJSON{}, err
	}
	if d.bob, err = newChatter(ctx, d.cluster, d.record, "bob"); err != nil {
		return render.DemoJSON{}, err
	}
	return render.DemoJSON{Text: "ada and bob signed up"}, d.bob.listen(ctx)
}

// firstHalf sends half of the messages sequentially, and then kills the leader while the next one is in flight.
func (d *demo) firstHalf(ctx context.Context) (render.DemoJSON, error) {
	half := d.Messages / 2
	for i := range half {
		if err := d.ada.send(ctx, "bob", d.body(i)); err != nil {
			return render.DemoJSON{}, err
		}
	}
	lead, err := d.cluster.Leader(ctx, 0)
	if err != nil {
		return render.DemoJSON{}, err
	}
	if lead.name != d.elected && !d.Settings.JSON {
		d.Note("%s has taken over from %s, because the server with the lowest number is preferred",
			lead.name, d.elected)
	}
	d.ada.startSend("bob", d.body(half))
	if err := d.cluster.Kill(lead); err != nil {
		return render.DemoJSON{}, err
	}
	return render.DemoJSON{Text: fmt.Sprintf("%d of %d acknowledged; kill -9 %s", half, d.Messages, lead.name),
		Count: half}, nil
}

func (d *demo) body(i int) string { return fmt.Sprintf("message %d of %d", i+1, d.Messages) }

func (d *demo) failover(ctx context.Context) (render.DemoJSON, error) {
	if err := d.ada.finishSend(ctx); err != nil {
		return render.DemoJSON{}, err
	}
	took := time.Since(d.cluster.killed)
	lead, err := d.cluster.Leader(ctx, d.cluster.KilledTerm)
	if err != nil {
		return render.DemoJSON{}, err
	}
	for i := d.Messages/2 + 1; i < d.Messages; i++ {
		if err := d.ada.send(ctx, "bob", d.body(i)); err != nil {
			return render.DemoJSON{}, err
		}
	}
	return render.DemoJSON{Text: fmt.Sprintf("%s leads term %d; %d ms from the kill to the next acknowledgement",
		lead.name, lead.Term, took.Milliseconds()), Ms: took.Milliseconds()}, nil
}

func (d *demo) delivery(ctx context.Context) (render.DemoJSON, error) {
	got, err := d.bob.received(ctx, d.Messages)
	if err != nil {
		return render.DemoJSON{}, fmt.Errorf("%d of %d came: %w", len(got), d.Messages, err)
	}
	for i, body := range got {
		if body != d.body(i) {
			return render.DemoJSON{}, fmt.Errorf("message %d is %q, want %q", i+1, body, d.body(i))
		}
	}
	return render.DemoJSON{Text: fmt.Sprintf("%d of %d, each once, in order", len(got), d.Messages), Count: len(got)},
		nil
}

// restart stops all servers once they are idle, restarts them, and compares their state digests from before and after.
func (d *demo) restart(ctx context.Context) (render.DemoJSON, error) {
	if err := d.bob.stopListening(ctx); err != nil {
		return render.DemoJSON{}, err
	}
	before, err := d.cluster.digest(ctx, 2)
	if err != nil {
		return render.DemoJSON{}, fmt.Errorf("before: %w", err)
	}
	if err := d.cluster.stopAll(ctx); err != nil {
		return render.DemoJSON{}, err
	}
	if err := d.cluster.StartAll(); err != nil {
		return render.DemoJSON{}, err
	}
	if _, err := d.cluster.Leader(ctx, 0); err != nil {
		return render.DemoJSON{}, err
	}
	after, err := d.cluster.digest(ctx, 3)
	switch {
	case err != nil:
		return render.DemoJSON{}, fmt.Errorf("after: %w", err)
	case before != after:
		return render.DemoJSON{}, fmt.Errorf("digest %s before, %s after", before, after)
	}
	return render.DemoJSON{Text: "all stopped, all started; digest " + after + " unchanged"}, nil
}

// history reads all messages again, and then verifies the recorded history with Porcupine and the audits.
func (d *demo) history(ctx context.Context) (render.DemoJSON, error) {
	d.record.Phase(lin.PhaseHealed)
	// bob has already received everything, but reads and listens again for the recorded history.
	if err := errors.Join(d.ada.readAll(ctx), d.bob.readAll(ctx), d.bob.listen(ctx)); err != nil {
		return render.DemoJSON{}, err
	}
	d.record.Phase(lin.PhaseDrained)
	d.ada.close()
	d.bob.close()
	err := d.record.Close()
	d.record = nil
	if err != nil {
		return render.DemoJSON{}, err
	}
	file, err := os.Open(d.historyFile())
	if err != nil {
		return render.DemoJSON{}, err
	}
	defer file.Close()
	h, err := lin.Read(file)
	if err != nil {
		return render.DemoJSON{}, fmt.Errorf("read the history: %w", err)
	}
	report := lin.Check(h, lin.Options{})
	if report.Verdict != lin.Pass {
		return render.DemoJSON{}, errors.New(strings.TrimSpace(report.String()))
	}
	return render.DemoJSON{Text: fmt.Sprintf("%d operations: linearizable; %v", report.Stats.Operations, report.Counts),
		Count: report.Stats.Operations, Porcupine: &report.Counts}, nil
}
