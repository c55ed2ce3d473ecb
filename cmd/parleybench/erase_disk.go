package main

import (
	"context"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"parley/cmd/parleybench/gauge"
	"parley/core/chat"
)

var retentionBenchmark = tableBenchmark{
	"time | messages sent | with retention | its peak since the row before | without", measureRetention,
}

// diskRows is the number of rows in the retention table after the initial one.
const diskRows = 10

// measureRetention runs two clusters side by side under the same load, one with a retention period and one without.
// Recipients read their feeds like real users, because an event stays on disk until it is acknowledged.
func measureRetention(ctx context.Context, o *options) (rows []string, err error) {
	o.serverEnv = purgeEnv(o.purgeAfter[0])
	o.watch = true
	other := *o
	err = withCluster(ctx, o, func(forgets *cluster, first *load) error {
		return withCluster(ctx, &other, func(keeps *cluster, second *load) error {
			if err := forgets.operate(
				ctx, chat.SetRetention{Cluster: true, Seconds: int64(o.retention / time.Second)},
			); err != nil {
				return err
			}
			loads := []*load{first, second}
			for _, l := range loads {
				if err := l.watch(ctx); err != nil {
					return err
				}
				l.prose = newTextGenerator(o.size)
			}
			for _, l := range loads {
				l.window.open()
				l.begin()
			}
			for i, begin := 0, clock(); i <= diskRows && ctx.Err() == nil; i++ {
				now := forgets.diskUse().all
				peak := now
				at := o.duration * time.Duration(i) / diskRows
				for clock() < begin+at && ctx.Err() == nil {
					wait(ctx, min(100*time.Millisecond, begin+at-clock()), nil)
					now = forgets.diskUse().all
					peak = max(peak, now)
				}
				rows = append(rows, fmt.Sprintf("%.0f s | %s | %s MB | %s MB | %s MB", at.Seconds(),
					gauge.Thousands(float64(first.tally.answers.Load())), mbText(now), mbText(peak),
					mbText(keeps.diskUse().all)))
			}
			for _, l := range loads {
				l.window.close()
				l.stop()
			}
			if failed := first.tally.failed() + second.tally.failed(); failed > 0 {
				return fmt.Errorf("%d messages were not sent: lower --rate", failed)
			}
			return ctx.Err()
		})
	})
	return rows, err
}

// diskUse is the size in bytes of a server's data directory and its main parts.
type diskUse struct{ all, store, search int64 }

// diskUse returns the disk usage of the largest server.
func (c *cluster) diskUse() (most diskUse) {
	for _, p := range c.replicas {
		var use diskUse
		_ = fs.WalkDir(os.DirFS(p.dir), ".", func(name string, e fs.DirEntry, err error) error {
			if err != nil || !e.Type().IsRegular() {
				return nil
			}
			info, err := e.Info()
			if err != nil { // the file was just deleted
				return nil
			}
			use.all += info.Size()
			switch top, _, _ := strings.Cut(name, "/"); top {
			case "store":
				use.store += info.Size()
			case "search":
				use.search += info.Size()
			}
			return nil
		})
		if use.all > most.all {
			most = use
		}
	}
	return most
}

func mbText(bytes int64) string { return gauge.Digits(float64(bytes) / 1e6) }

// purgeAfterVariable is the environment variable that sets a server's delay before a purge.
const purgeAfterVariable = "PARLEYBENCH_PURGE_AFTER"

func purgeEnv(after time.Duration) []string {
	return []string{purgeAfterVariable + "=" + after.String()}
}

// prose generates message bodies from words with a Zipf distribution. One long word would put no load on the search
// index.
type prose struct {
	mu    sync.Mutex
	size  int
	words *rand.Zipf
}

func newTextGenerator(size int) *prose {
	const vocabulary = 50_000
	return &prose{size: size, words: rand.NewZipf(rand.New(rand.NewPCG(1, 1)), 1.1, 2, vocabulary)}
}

func (p *prose) next() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	b := make([]byte, 0, p.size+16)
	for len(b) < p.size {
		b = strconv.AppendUint(append(b, " word"...), p.words.Uint64(), 36)
	}
	return string(b[1:p.size]) + "."
}
