package e2e

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/core/session"
	"parley/internal/testing/tier"
	"parley/realnet/client"
	"parley/realnet/realnettest"
)

var missed = flag.Int("missed", 6000, "messages that a server misses in TestCatchUp")

// catchUpMemory is what no process may ever need, however many messages there are.
const catchUpMemory = 300 << 20

// A server that was away while so many messages passed that the others dropped them from their logs has all of them
// again, while the cluster takes load. The figures of a million, some minutes, are
//
//	go test ./cmd/parleyd/e2e -run TestCatchUp -count=1 -v -timeout 1h -missed 1000000
func TestCatchUp(t *testing.T) {
	tier.Nightly(t, "servers")
	t.Parallel()
	s := cluster(t, 3)
	leader := s.leader()
	late := (leader + 1) % 3
	s.Signal(late, syscall.SIGTERM)
	s.Wait(late)

	var talkers []*talker
	for i := range 4 {
		talkers = append(talkers, newTalker(t, s, i))
	}
	begun := time.Now()
	// Short ones if they are many: the log keeps 6 MiB.
	flood(t, talkers, *missed, max(250, (12<<20) / *missed))
	t.Logf("%d messages in %v", *missed, time.Since(begun).Round(time.Millisecond))
	s.reportMemory("before")

	before := measure(t, talkers, func(answered int64) bool { return answered >= min(8000, int64(*missed)/10) })
	realnettest.Until(t, "both others to cut their logs", func() bool {
		cut := func(i int) bool { return strings.Contains(s.Servers[i%3].Log.String(), "log compacted") }
		return cut(late+1) && cut(late+2)
	})
	begun = time.Now()
	s.start(late)
	during := measure(t, talkers, s.caughtUp(late))
	t.Logf("level after %v", time.Since(begun).Round(time.Millisecond))
	t.Logf("acknowledged before: %v; during the transfer: %v; the 99th percentile is %.1f times that of before",
		before, during, float64(during.p99)/float64(before.p99))
	s.level()
	snapshots := strings.Count(s.Servers[late].Log.String(), "snapshot installed")
	if t.Logf("snapshots needed: %d", snapshots); snapshots == 0 {
		t.Error("none: this says nothing")
	}
	peaks := s.reportMemory("afterwards")
	s.Signal(late, syscall.SIGTERM)
	s.Wait(late)
	begun = time.Now()
	s.start(late)
	realnettest.Until(t, "it answers", func() bool { return status.Ask(patient(t), s.Addresses).Up == 3 })
	t.Logf("started again, it answers after %v and %v of processor", time.Since(begun).Round(time.Millisecond), s.processor(late))
	for i, peak := range peaks {
		if peak > catchUpMemory {
			t.Errorf("%s needed %d MiB, want at most %d", name(i), peak>>20, catchUpMemory>>20)
		}
	}
}

// caughtUp says whether a server has stored what the others had when it was asked first.
func (s *servers) caughtUp(late int) func(int64) bool {
	goal := uint64(0)
	deadline := time.Now().Add(realnettest.Patience + time.Duration(*missed)*time.Millisecond)
	return func(int64) bool {
		if time.Now().After(deadline) {
			s.t.Errorf("%s does not catch up", name(late))
			return true
		}
		v := status.Ask(patient(s.t), s.Addresses)
		if goal == 0 {
			goal = v.Index
		}
		for _, m := range v.Members {
			if m.ID == name(late) && goal > 0 && m.Durable >= goal {
				return true
			}
		}
		return false
	}
}

// reportMemory tells what each process needed at most, and gives it.
func (s *servers) reportMemory(when string) (peaks []int) {
	text := ""
	for i, r := range s.Servers {
		peak := 0
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", r.Pid())) // not everywhere, and not of the dead
		for line := range strings.Lines(string(status)) {
			_, _ = fmt.Sscanf(line, "VmHWM: %d kB", &peak)
		}
		peaks = append(peaks, peak<<10)
		text += fmt.Sprintf(" %s %d MiB", name(i), peak>>10)
	}
	s.t.Logf("peak memory %s:%s", when, text)
	return peaks
}

// processor is what a process has used of it.
func (s *servers) processor(i int) time.Duration {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", s.Servers[i].Pid()))
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	if len(fields) < 13 {
		return 0
	}
	user, _ := strconv.Atoi(fields[11])
	system, _ := strconv.Atoi(fields[12])
	return time.Duration(user+system) * 10 * time.Millisecond
}

// talker is somebody who writes to somebody else.
type talker struct {
	client *client.Client
	to     string
}

func newTalker(t *testing.T, s *servers, i int) *talker {
	t.Helper()
	n := byte(i + 1)
	client, err := client.New(client.Config{
		Servers: s.Addresses, Device: session.DeviceID{n}, Secret: [32]byte{n}, Agent: "test"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	if _, err := client.Do(patient(t), chat.Signup{Name: fmt.Sprint("talker", i)}); err != nil {
		t.Fatal(err)
	}
	return &talker{client, fmt.Sprint("talker", i^1)}
}

// flood sends n messages of so many bytes, some hundred at a time.
func flood(t *testing.T, talkers []*talker, n, size int) {
	t.Helper()
	body := strings.Repeat("m", size)
	var all sync.WaitGroup
	for _, one := range talkers {
		all.Go(func() {
			var under []<-chan client.Outcome
			settle := func(left int) {
				for ; len(under) > left; under = under[1:] {
					if o := <-under[0]; o.Err != nil || o.Reply.Code != "" {
						t.Errorf("a message of many: %q, %v", o.Reply.Code, o.Err)
						return
					}
				}
			}
			for i := range n / len(talkers) {
				under = append(under, one.client.Submit(chat.Send{To: one.to, Body: fmt.Sprint(body, i)}))
				if settle(200); t.Failed() {
					return
				}
			}
			settle(0)
		})
	}
	all.Wait()
}

// latency is how long acknowledgements took.
type latency struct {
	n        int
	p50, p99 time.Duration
}

func (l latency) String() string {
	return fmt.Sprintf("%d messages, half within %v, 99 %% within %v", l.n, l.p50.Round(10*time.Microsecond), l.p99.Round(10*time.Microsecond))
}

// measure has all talkers write, each 200 messages a second, until enough says so. They are due whatever became of those
// before, and latency counts from then: who waits for an answer before asking again meets a stall of a second once.
func measure(t *testing.T, talkers []*talker, enough func(answered int64) bool) latency {
	t.Helper()
	type message struct {
		due    time.Time
		answer <-chan client.Outcome
	}
	var stop atomic.Bool
	var answered atomic.Int64
	var mu sync.Mutex
	var took []time.Duration
	var all sync.WaitGroup
	for _, one := range talkers {
		under := make(chan message, 1000)
		all.Go(func() {
			defer close(under)
			for due := time.Now(); !stop.Load(); due = due.Add(5 * time.Millisecond) {
				time.Sleep(time.Until(due)) // the pace of a load: nothing is waited for
				under <- message{due, one.client.Submit(chat.Send{To: one.to, Body: strings.Repeat("l", 250)})}
			}
		})
		all.Go(func() {
			for m := range under {
				if o := <-m.answer; o.Err != nil || o.Reply.Code != "" {
					t.Errorf("a message: %q, %v", o.Reply.Code, o.Err)
				}
				mu.Lock()
				took = append(took, time.Since(m.due))
				mu.Unlock()
				answered.Add(1)
			}
		})
	}
	for look := time.NewTicker(50 * time.Millisecond); !enough(answered.Load()) && !t.Failed(); <-look.C {
	}
	stop.Store(true)
	all.Wait()
	if len(took) == 0 {
		t.Fatal("nothing was measured")
	}
	slices.Sort(took)
	return latency{len(took), took[len(took)/2], took[len(took)*99/100]}
}
