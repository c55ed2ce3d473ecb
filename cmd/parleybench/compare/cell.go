package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"time"
)

// cell is one thing that is measured: a system under a load.
type cell struct {
	system      string
	what        string
	connections int
}

// What is measured.
const (
	write   = "write"
	watched = "watched write" // every message is also pushed to its recipient
	read    = "read"          // linearizable
	list    = "list"
	history = "history"
)

// result is what a cell gave, as parleybench reports it.
type result struct {
	PerSecond float64          `json:"per_second"`
	P50       float64          `json:"p50_ms"`
	P99       float64          `json:"p99_ms"`
	ServerCPU float64          `json:"server_cpu_s_per_1000"`
	ClientCPU float64          `json:"client_cpu_s_per_1000"`
	ServerMB  float64          `json:"server_peak_mb"`
	Codes     map[string]int64 `json:"codes"`
	Unknown   int64            `json:"unknown"`
}

// cells are what a round measures. Systems take turns within a load, so that whatever else the machine
// does meets all of them.
func (o *options) cells() (all []cell) {
	for _, n := range o.connections {
		for _, system := range o.systems {
			all = append(all, cell{system, write, n})
		}
	}
	if o.share == 1 {
		return all
	}
	const some = 64
	for _, c := range []cell{
		{"parley", watched, some}, {"parley", list, some}, {"parley", history, some}, {"etcd", read, some},
	} {
		if slices.Contains(o.systems, c.system) && slices.Contains(o.connections, some) {
			all = append(all, c)
		}
	}
	return all
}

// measureAll does all rounds. Every second goes backwards: nobody always comes first.
func measureAll(ctx context.Context, o *options, dir string) (t *table, err error) {
	t = &table{o: o, results: map[cell][]result{}, began: time.Now()}
	for round := range o.rounds {
		cells := o.cells()
		if round%2 == 1 {
			slices.Reverse(cells)
		}
		for _, c := range cells {
			r, err := o.insist(ctx, c, filepath.Join(dir, "data"))
			if err != nil {
				return nil, fmt.Errorf("%s, %s, %d connections: %w", c.system, c.what, c.connections, err)
			}
			t.results[c] = append(t.results[c], r)
			fmt.Fprintf(os.Stderr, "%3.0f s  round %d  %-6s %-13s %4d connections %8.0f/s  p50 %.2f ms  p99 %.2f ms\n",
				time.Since(t.began).Seconds(), round+1, c.system, c.what, c.connections, r.PerSecond, r.P50, r.P99)
		}
	}
	return t, nil
}

// insist measures again, and says so, what was disturbed: one election must not cost a run of minutes.
func (o *options) insist(ctx context.Context, c cell, dir string) (r result, err error) {
	for range 3 {
		if r, err = o.measure(ctx, c, dir); err == nil || ctx.Err() != nil {
			return r, err
		}
		fmt.Fprintf(os.Stderr, "again: %s, %s, %d connections: %v\n", c.system, c.what, c.connections, err)
	}
	return r, err
}

// cellPatience bounds a cell beyond the time it measures.
const cellPatience = time.Minute

func (o *options) measure(ctx context.Context, c cell, dir string) (r result, err error) {
	ctx, cancel := context.WithTimeout(ctx, o.warmup+o.duration+cellPatience)
	defer cancel()
	if c.system == "parley" {
		r, err = o.measureParley(ctx, c)
	} else {
		defer os.RemoveAll(dir)
		r, err = o.measurePeer(ctx, c, dir)
	}
	if err == nil && (r.PerSecond == 0 || r.Unknown > 0 || len(r.Codes) > 0) {
		err = fmt.Errorf("%.0f answers a second, refused %v, unknown %d", r.PerSecond, r.Codes, r.Unknown)
	}
	return r, err
}

func (o *options) measureParley(ctx context.Context, c cell) (r result, err error) {
	args := []string{"--connections", strconv.Itoa(c.connections), "--warmup", o.warmup.String(), "--duration", o.duration.String()}
	switch c.what {
	case watched:
		args = append(args, "--watch")
	case list, history:
		args = append(args, "--mix", c.what, "--page", "1")
	}
	err = o.bench(ctx, &r, args...)
	return r, err
}

// bench has parleybench measure three servers that it starts, and decodes what it says.
func (o *options) bench(ctx context.Context, into any, args ...string) error {
	args = append([]string{"--start", "3", "--json", "--tls", "--share", strconv.Itoa(o.share), "--size", strconv.Itoa(o.size)}, args...)
	out, err := o.parleybench(ctx, args...).Output()
	if err != nil {
		return fmt.Errorf("parleybench: %w", err)
	}
	return json.Unmarshal(out, into)
}

func (o *options) parleybench(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, filepath.Join(o.bin, "parleybench"), args...)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // it has servers to end
	cmd.WaitDelay = 10 * time.Second
	cmd.Stderr = os.Stderr
	return cmd
}
