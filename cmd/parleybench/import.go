package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/cmd/parleybench/gauge"
	"parley/core/replica"
	"parley/internal/testing/slacktest"
	"parley/realnet/wire"
)

// importBenchmark runs the real parleyd to import a generated Slack export through a follower, while users send
// messages. It then imports a later export of the same workspace.

var importBenchmark = tableBenchmark{"messages | export | imported after | a second | searchable after | importer's processor time | importer's memory | " +
	"a server's memory | others' p99 before | meanwhile | slowest | failed | store | a later export | its processor time | its memory",
	measureImport}

// writeSlackExport runs the "slack" subcommand.
func writeSlackExport(args []string, out io.Writer) error {
	n, err := strconv.Atoi(append(args, "0", "0")[1])
	namesFile := len(args) > 0 && !strings.HasPrefix(args[0], "-")
	if !namesFile || len(args) > 2 || err != nil || n < 0 {
		return usageError{errors.New("slack FILE [MESSAGES]")}
	}
	counts, err := slacktest.WriteFile(args[0], n)
	if err == nil {
		_, err = fmt.Fprintf(out, "%d records, of which %d are messages\n", counts.Records, counts.Messages)
	}
	return err
}

func measureImport(ctx context.Context, o *options) (rows []string, err error) {
	err = withCluster(ctx, o, func(own *cluster, l *load) error {
		job := importJob{parleyd: o.parleyd, export: filepath.Join(own.dir, "slack.zip")}
		if err := job.prepare(ctx, own, o.imports); err != nil {
			return err
		}
		later := importJob{parleyd: job.parleyd, export: filepath.Join(own.dir, "later.zip")}
		if later.counts, err = slacktest.WriteLater(later.export, o.imports); err != nil {
			return err
		}
		l.timeline = &timeline{}
		l.begin()
		wait(ctx, o.warmup, nil)
		l.window.open()
		rest := clock()
		wait(ctx, o.duration, nil)
		begin := clock()
		err := job.run(ctx, own)
		end := clock()
		if err == nil {
			err = awaitIndex(ctx, l.conns[0])
		}
		indexed := clock()
		store := own.diskUse().store
		if err == nil {
			err = later.run(ctx, own)
		}
		laterTook := clock() - indexed
		l.window.close()
		l.stop()
		if err != nil {
			return err
		}
		serverMB := 0.0
		for _, p := range own.replicas {
			serverMB = max(serverMB, p.memory())
		}
		before := l.timeline.within([]span{{rest, begin}})
		meanwhile := l.timeline.within([]span{{begin, end}})
		rows = append(rows,
			fmt.Sprintf("%s | %s MB | %.1f s | %s | %.0f s | %.1f s | %.0f MB | %.0f MB | %s ms | %s ms | %s ms | %d | %s MB | %.1f s | %.1f s | %.0f MB",
				gauge.Thousands(float64(job.counts.Messages)), mbText(job.bytes), (end-begin).Seconds(),
				gauge.Thousands(float64(job.counts.Messages)/(end-begin).Seconds()),
				(indexed-begin).Seconds(), job.cpu.Seconds(), job.peakMB, serverMB,
				gauge.Digits(before.P99), gauge.Digits(meanwhile.P99), gauge.Digits(meanwhile.Max),
				l.tally.failed(), mbText(store),
				laterTook.Seconds(), later.cpu.Seconds(), later.peakMB))
		return nil
	})
	return rows, err
}

// awaitIndex waits until the search index covers everything applied so far.
func awaitIndex(ctx context.Context, c *conn) error {
	now, err := c.client.Ask(ctx, replica.Whoami{}, false)
	if err != nil {
		return err
	}
	return pollSlowly(ctx, "the search index", func() bool {
		found, err := c.client.Ask(ctx, replica.Search{Words: "absent", Limit: 1}, false)
		return err == nil && found.Found != nil && found.Found.Indexed >= now.Pos.Index
	})
}

// importJob is one run of parleyd import slack.
type importJob struct {
	parleyd, export string
	counts          slacktest.Counts
	bytes           int64 // size of the export

	cpu    time.Duration
	peakMB float64
}

// prepare writes the export, and builds parleyd unless --parleyd was passed.
func (j *importJob) prepare(ctx context.Context, own *cluster, messages int) (err error) {
	if j.parleyd == "" {
		j.parleyd = filepath.Join(own.dir, "parleyd")
		if said, err := exec.CommandContext(
			ctx, "go", "build", "-o", j.parleyd, "./cmd/parleyd",
		).CombinedOutput(); err != nil {
			return fmt.Errorf("build parleyd: %w: run this at the top of the repository, or give --parleyd\n%s",
				err, said)
		}
	}
	if j.counts, err = slacktest.WriteFile(j.export, messages); err != nil {
		return err
	}
	info, err := os.Stat(j.export)
	if err == nil {
		j.bytes = info.Size()
	}
	return err
}

// run runs the import, and fails unless its report accounts for all messages.
func (j *importJob) run(ctx context.Context, own *cluster) error {
	at := slices.IndexFunc(own.replicas, func(p *process) bool {
		return p.status(ctx).GetRole() != wire.Role_ROLE_LEADER
	})
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, j.parleyd, "import", "slack", j.export, "--skip-files", "--json", "--data",
		own.replicas[max(at, 0)].dir)
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	if err := cmd.Start(); err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	// Sample the peak, because the value in the exit status would include this process's memory.
	for len(ended) == 0 {
		j.peakMB = max(j.peakMB, gauge.PeakMB(cmd.Process.Pid))
		time.Sleep(20 * time.Millisecond)
	}
	if err := <-ended; err != nil {
		return fmt.Errorf("parleyd import: %w\n%s", err, &stderr)
	}
	j.cpu = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	var balance struct{ Read, Imported int }
	if err := json.Unmarshal(stdout.Bytes(), &balance); err != nil {
		return fmt.Errorf("read the balance: %w", err)
	}
	if balance.Read != j.counts.Records || balance.Imported != j.counts.Messages {
		return fmt.Errorf("the balance is %+v, and the export has %+v", balance, j.counts)
	}
	return nil
}
