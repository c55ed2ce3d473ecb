package realnet

import (
	"context"
	"crypto/tls"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/server/latency"
	"parley/realnet/internal/datadir"
	"parley/realnet/internal/socket"
	"parley/realnet/internal/testport"
	"parley/realnet/wire"
)

// Only a delay or a loss that persists is reported, and only for as long as it lasts.
func TestLinkQualityIgnoresHiccups(t *testing.T) {
	const fast = time.Millisecond
	const slow = 700 * time.Millisecond
	for want, samples := range map[string][]linkSample{
		"1 ms, 0%":    {{0, fast, 100, 0}, {0, slow, 100, 90}, {0, fast, 100, 0}},
		"700 ms, 10%": {{0, slow, 100, 10}, {0, slow, 100, 10}, {0, fast, 100, 10}},
		"0 ms, 0%":    {{0, slow, 100, 50}, {0, slow, 100, 50}},
	} {
		q := linkQuality{samples: samples}
		var now, later wire.MemberStatus
		q.describe(&now, time.Second)
		q.describe(&later, 2*linkSampleWindow)
		if got := fmt.Sprintf("%d ms, %d%%", now.RoundTripMs, now.LossPercent); got != want || later.RoundTripMs != 0 {
			t.Errorf("got %s, want %s; later %d ms", got, want, later.RoundTripMs)
		}
	}
}

// Neither a restart nor a detour counts as a link that has broken again.
func TestLinkQualityCountsReconnects(t *testing.T) {
	var q linkQuality
	for i, boot := range []uint64{1, 1, 2, 3, 3, 3} {
		q.noteAccept(time.Duration(i)*20*time.Second, boot, false)
	}
	q.noteAccept(2*time.Minute, 3, true)
	for range 10 { // a rebooted peer is turned away until its old connections have timed out
		q.noteAccept(3*time.Minute, 4, false)
	}
	var m wire.MemberStatus
	q.describe(&m, 4*time.Minute)
	if m.Reconnects != 3 || m.Restarts != 3 {
		t.Errorf("%d reconnects and %d restarts", m.Reconnects, m.Restarts)
	}
}

// Recent starts after a crash count. A clean exit or a corrupt file resets the count.
func TestCrashesAreCounted(t *testing.T) {
	dir := t.TempDir()
	date := int64(1e12)
	c := &crashLog{path: filepath.Join(dir, datadir.StartsName)}
	wantAfterStart := func(want uint32) {
		t.Helper()
		c.noteStart(date)
		if got := c.recentCrashes(date); got != want {
			t.Errorf("%d crashes, want %d", got, want)
		}
	}
	for crashes := range uint32(4) {
		wantAfterStart(crashes)
	}
	date += crashWindow.Milliseconds()
	wantAfterStart(1)
	c.noteCleanExit()
	wantAfterStart(0)
	if err := os.WriteFile(filepath.Join(dir, datadir.StartsName), []byte(`[1, "x"`), 0o600); err != nil {
		t.Fatal(err)
	}
	wantAfterStart(0)
}

// A server that writes nothing still finds out that its disk has become slow.
func TestIdleServerProbesItsDisk(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		cfg := ServerConfig{Dir: dir, Disk: slowSyncs{until: time.Now().Add(time.Hour)}}
		l := &loop{Server: &Server{cfg: cfg, started: time.Now(), inbox: make(chan happening), over: make(chan struct{})}}
		defer l.streams.Wait()
		defer close(l.over)
		l.saveTimes.now = l.now
		var reply wire.StatusReply
		for asks := time.Tick(15 * time.Second); l.now() < 2*time.Minute; {
			select {
			case h := <-l.inbox:
				h.reached()
			case <-asks:
				l.describeSyncs(&reply)
			}
		}
		if reply.MedianSyncUs < uint64(latency.SlowMedianSync.Microseconds()) || reply.ProbeStalledMs != 0 {
			t.Errorf("the median is %d µs, stalled for %d ms", reply.MedianSyncUs, reply.ProbeStalledMs)
		}
	})
}

// A server that waits for its disk tells that to QueryDiskFailure, and looks to everyone else as if it were down.
func TestDiskFailureIsReportedAtThePort(t *testing.T) {
	for cause, want := range map[error]DiskFailure{syscall.EIO: DiskHasErrors, syscall.ENOSPC: DiskIsFull} {
		address := testport.FreeAddress(t)
		ctx, stop := context.WithCancel(t.Context())
		var serving sync.WaitGroup
		serving.Go(func() { ReportDiskFailure(ctx, address, cause) })
		var got DiskFailure
		for deadline := time.Now().Add(time.Minute); got == "" && time.Now().Before(deadline); {
			got = QueryDiskFailure(ctx, address)
		}
		_, err := tls.Dial("tcp", address, &tls.Config{NextProtos: []string{"h2"}, ServerName: "n1.test"})
		if got != want || !socket.HungUp(err) {
			t.Errorf("%v: got %q, and a client gets %v", cause, got, err)
		}
		stop()
		serving.Wait()
	}
}
