package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// failovers measures how long nobody can write when a leader is killed with kill -9: from the last answer
// before to the first after, for one client that knows all nodes and tries again at once.
func (o *options) failovers(ctx context.Context, dir string) (string, error) {
	var b strings.Builder
	b.WriteString("| leader killed with `kill -9` | times | median pause | worst |\n| --- | ---: | ---: | ---: |\n")
	for _, system := range o.systems {
		measure := o.killPeers
		if system == "parley" {
			measure = o.killOurs
		}
		pauses, err := measure(ctx, system, dir)
		if err != nil {
			return "", fmt.Errorf("%s: %w", system, err)
		}
		fmt.Fprintf(&b, "| %s | %d | %.0f ms | %.0f ms |\n", o.title(system), len(pauses), median(pauses), slices.Max(pauses))
	}
	return b.String(), nil
}

func (o *options) killOurs(ctx context.Context, _, _ string) (pauses []float64, err error) {
	var r struct {
		Outages []struct {
			Pause float64 `json:"pause_ms"`
		} `json:"outages"`
	}
	err = o.bench(ctx, &r, "--connections", "1", "--failover", strconv.Itoa(o.kills))
	for _, k := range r.Outages {
		pauses = append(pauses, k.Pause)
	}
	return pauses, err
}

func (o *options) killPeers(ctx context.Context, system, dir string) (pauses []float64, err error) {
	for range o.kills {
		pause, err := o.killPeer(ctx, system, filepath.Join(dir, "data"))
		if err != nil {
			return nil, err
		}
		pauses = append(pauses, float64(pause.Microseconds())/1000)
		fmt.Fprintf(os.Stderr, "%s: %v\n", system, pause)
	}
	return pauses, nil
}

// tryFor is how long one attempt may take: some wait for ever at a node that has lost its leader.
const tryFor = 200 * time.Millisecond

// killPeer starts a cluster, writes for a while, kills the leader, and writes on.
func (o *options) killPeer(ctx context.Context, system, dir string) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*cellPatience)
	defer cancel()
	defer os.RemoveAll(dir)
	c, err := startPeer(ctx, o, system, dir)
	if err != nil {
		return 0, err
	}
	defer c.stop()
	s, err := c.connectAll()
	if err != nil {
		return 0, err
	}
	defer s.close()
	body := []byte(strings.Repeat("m", o.size))
	killed, begin := false, time.Now()
	last := begin
	for n := 0; ctx.Err() == nil; n++ {
		try, done := context.WithTimeout(ctx, tryFor)
		err := s.write(try, strconv.Itoa(n), body)
		done()
		now := time.Now()
		switch {
		case err != nil:
			continue
		case killed:
			return now.Sub(last), nil
		case now.Sub(begin) > time.Second:
			killed = true
			if err := c.nodes[c.leader].Process.Kill(); err != nil {
				return 0, err
			}
			_ = c.nodes[c.leader].Wait() // whoever answers now is another
		}
		last = now
	}
	return 0, errors.New("nothing is answered any more")
}
