package realnet_test

import (
	"flag"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/session"
	"parley/internal/testing/tier"
	"parley/realnet/client"
	"parley/realnet/realnettest"
)

var missed = flag.Int("missed", 3000, "messages that a replica misses in TestCatchUpByLogAndSnapshot")

// A replica that was down while many messages passed has all of them soon after it is back: from the
// log, and from a snapshot in pieces when the others have cut theirs.
func TestCatchUpByLogAndSnapshot(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for _, way := range []struct {
		name string
		keep int // entries
	}{{"log", 0}, {"snapshot", 100}} {
		t.Run(way.name, func(t *testing.T) {
			settings := realnettest.Settings()
			settings.OpenAuth, settings.MaxQueue = true, 1_000_000
			tuning := realnettest.Patient
			tuning.KeepEntries, tuning.Share = way.keep, 100
			c := realnettest.Start(t, realnettest.Options{Settings: &settings, Tuning: tuning})
			leader := c.Leader()
			late := (leader + 1) % 3
			c.Abort(late)

			ada := signedUp(t, c, "ada", 1)
			bob := signedUp(t, c, "bob", 2)
			begun := time.Now()
			flood(t, ada, bob, *missed)
			t.Logf("%d messages in %v", *missed, time.Since(begun))

			if way.keep != 0 { // which waits until the rows are written
				c.Until("the leader to cut its log", func() bool { return c.Status(leader).GetCompact() > 10 })
			} else if cut := c.Status(leader).GetCompact(); cut > 10 {
				t.Fatalf("the leader's log begins after %d", cut)
			}
			begun = time.Now()
			c.Restart(late)
			index, _ := c.Level()
			t.Logf("level at %d after %v", index, time.Since(begun))
			if index < uint64(*missed) {
				t.Errorf("level at %d, before the last of %d messages", index, *missed)
			}
		})
	}
}

// What people wrote is on the disk: memory does not grow with it.
func TestMemoryDoesNotGrowWithHistory(t *testing.T) {
	tier.Slow(t)
	settings := realnettest.Settings()
	settings.OpenAuth, settings.MaxQueue = true, 1_000_000
	tuning := realnettest.Patient
	tuning.KeepLog, tuning.Share = 1<<20, 100
	c := realnettest.Start(t, realnettest.Options{Size: 1, Settings: &settings, Tuning: tuning})
	ada, bob := signedUp(t, c, "ada", 1), signedUp(t, c, "bob", 2)
	heap := func() uint64 {
		runtime.GC()
		runtime.GC() // pools of buffers outlive one collection
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	floodOf(t, ada, bob, 1000, 4000)
	before := heap()
	floodOf(t, ada, bob, 6000, 4000) // so much that the 16 MB which heap.Pace may give up cannot hide it
	c.Until("24 MB of messages to take less than 5 MB of memory", func() bool { return heap() < before+5<<20 })
}

func signedUp(t *testing.T, c *realnettest.Cluster, name string, n byte) *client.Client {
	t.Helper()
	device, err := client.New(client.Config{
		Servers: c.Addresses(), Device: session.DeviceID{n}, Secret: [32]byte{n}, Agent: "test", Timeout: realnettest.Patience})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = device.Close() })
	if _, err := device.Do(patient(t), chat.Signup{Name: name}); err != nil {
		t.Fatal(err)
	}
	return device
}

// flood has each of two send to the other, some hundred at a time.
func flood(t *testing.T, ada, bob *client.Client, n int) { t.Helper(); floodOf(t, ada, bob, n, 250) }

func floodOf(t *testing.T, ada, bob *client.Client, n, size int) {
	t.Helper()
	body := strings.Repeat("m", size)
	var under []<-chan client.Outcome
	settle := func(left int) {
		for ; len(under) > left; under = under[1:] {
			if o := <-under[0]; o.Err != nil || o.Reply.Code != "" {
				t.Fatalf("a message of %d: %q, %v", n, o.Reply.Code, o.Err)
			}
		}
	}
	for i := range n {
		from, to := ada, "bob"
		if i%2 == 1 {
			from, to = bob, "ada"
		}
		under = append(under, from.Submit(chat.Send{To: to, Body: fmt.Sprint(body, i)}))
		settle(300)
	}
	settle(0)
}
