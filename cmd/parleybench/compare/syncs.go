package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// syncWrites is how many writes are made to see who syncs.
const syncWrites = 300

// countSyncs shows who really syncs before it answers. One connection writes, one message after the
// other, so that no two can share a sync: who answers when two of three nodes have synced makes at least
// two syncs a write. strace counts those of the others; Parley's servers count their own.
func countSyncs(ctx context.Context, o *options, dir string) error {
	fmt.Printf("Syncs of each node for 1,000 writes, one after the other:\n\n| | n1 | n2 | n3 |\n| --- | ---: | ---: | ---: |\n")
	for _, system := range o.systems {
		count := countPeerSyncs
		if system == "parley" {
			count = countOurSyncs
		}
		counts, err := count(ctx, o, system, filepath.Join(dir, system))
		if err != nil {
			return fmt.Errorf("%s: %w", system, err)
		}
		cells := []string{"–", "–", "–"}
		for i, n := range counts {
			cells[i] = fmt.Sprintf("%.0f", n)
		}
		fmt.Printf("| %s | %s |\n", o.title(system), strings.Join(cells, " | "))
	}
	return nil
}

func countPeerSyncs(ctx context.Context, o *options, system, dir string) (counts []float64, err error) {
	c, err := startPeer(ctx, o, system, dir)
	if err != nil {
		return nil, err
	}
	defer c.stop()
	l := &load{o: o, cell: cell{system, write, 1}, body: []byte(strings.Repeat("m", o.size))}
	defer l.close()
	if err := l.connect(ctx, c); err != nil {
		return nil, err
	}
	var tracers []*tracer
	for _, n := range c.nodes {
		t, err := trace(n.Process.Pid)
		if err != nil {
			return nil, err
		}
		tracers = append(tracers, t)
	}
	for n := range syncWrites {
		if err := l.sessions[0].write(ctx, strconv.Itoa(n), l.body); err != nil {
			return nil, err
		}
	}
	for _, t := range tracers {
		n, err := t.stop()
		if err != nil {
			return nil, err
		}
		counts = append(counts, float64(n)*1000/syncWrites)
	}
	return counts, nil
}

// tracer is an strace that counts the syncs of a process.
type tracer struct {
	cmd *exec.Cmd
	out *bufio.Reader
}

// trace returns when the process is being watched.
func trace(pid int, flags ...string) (*tracer, error) {
	cmd := exec.Command("strace", "-f", "-c", "-e", "trace=fsync,fdatasync,msync,sync_file_range", "-p", strconv.Itoa(pid))
	cmd.Args = append(cmd.Args, flags...)
	pipe, err := cmd.StderrPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	t := &tracer{cmd, bufio.NewReader(pipe)}
	if line, err := t.out.ReadString('\n'); err != nil || !strings.Contains(line, "attached") {
		return nil, errors.Join(fmt.Errorf("strace: %s", line), cmd.Wait())
	}
	return t, nil
}

var traced = regexp.MustCompile(`^\s*[\d.]+\s+[\d.]+\s+\d+\s+(\d+)\s.*total$`)

// stop lets the process go on alone. A process that never synced has no total.
func (t *tracer) stop() (syncs int, err error) {
	if err := t.cmd.Process.Signal(os.Interrupt); err != nil {
		return 0, err
	}
	for lines := bufio.NewScanner(t.out); lines.Scan(); {
		if m := traced.FindStringSubmatch(lines.Text()); m != nil {
			syncs, _ = strconv.Atoi(m[1])
		}
	}
	_ = t.cmd.Wait() // says that it was interrupted
	return syncs, nil
}

func countOurSyncs(ctx context.Context, o *options, _, _ string) (counts []float64, err error) {
	var r struct {
		Each []struct {
			Syncs float64 `json:"syncs_per_1000"`
		} `json:"each_server"`
	}
	if err := o.bench(ctx, &r, "--connections", "1", "--most", strconv.Itoa(syncWrites)); err != nil {
		return nil, err
	}
	for _, s := range r.Each {
		counts = append(counts, s.Syncs)
	}
	if len(counts) != 3 {
		return nil, fmt.Errorf("%d servers", len(counts))
	}
	return counts, nil
}
