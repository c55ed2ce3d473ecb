package client

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"parley/core/replica"
	"parley/core/session"
)

// A process that stands still learns what became of its command, however many another process sends meanwhile.
func TestSlowProcessGetsItsAnswer(t *testing.T) {
	for name, size := range map[string]int{"in one file": 1, "across compactions": 12 << 10} {
		t.Run(name, func(t *testing.T) {
			cluster := newFakeCluster(t, 1)
			dir := t.TempDir()
			cluster.setFault(func(int, *replica.Call) fakeFault { return cutBefore })
			slow := newTestClient(t, Config{Servers: cluster.addresses(), Store: openTestOutbox(t, dir)})
			answer := slow.Submit(send("slow"))
			inspect(slow, func(*Client) bool { // it does nothing else meanwhile
				cluster.setFault(nil)
				fast := newTestClient(t, Config{Servers: cluster.addresses(), Store: openTestOutbox(t, dir)})
				for range outboxAnswers + 2 {
					if o := <-fast.Submit(send(strings.Repeat("x", size))); o.Err != nil {
						t.Error(o.Err)
					}
				}
				return true
			})
			if o := <-answer; o.Err != nil || o.Reply.Result.Seq != 1 {
				t.Errorf("message %d, %v; want message 1", o.Reply.Result.Seq, o.Err)
			}
			if n := len(cluster.said()); n != outboxAnswers+3 {
				t.Errorf("%d messages, want %d", n, outboxAnswers+3)
			}
		})
	}
}

// Whenever the file is compacted, a process finds the answer that another one got for its line. It cannot
// give that line up.
func TestOutboxKeepsAwaitedAnswer(t *testing.T) {
	for _, settleAt := range []uint64{2, 6, 7, 20} {
		t.Run(fmt.Sprint(settleAt), func(t *testing.T) {
			dir := t.TempDir()
			slow := openOutbox(t, dir)
			fast := openOutbox(t, dir)
			load(t, slow)
			save(t, slow, 2, nil, 1)
			load(t, fast)
			for n := uint64(2); n < outboxAnswers+12; n++ {
				var settle []uint64
				if n == settleAt {
					settle = append(settle, 1)
				}
				if n > 2 {
					settle = append(settle, n-1)
				}
				s, answers := step(n+1, settle)
				s.Add = []session.Line{{DSeq: n, Command: make([]byte, outboxCompact/4)}}
				if err := fast.Save(s, answers); err != nil {
					t.Fatal(err)
				}
			}
			if info, err := os.Stat(fast.path); err != nil || info.Size() > 2*outboxCompact {
				t.Errorf("the file is not compacted: %+v, %v", info, err)
			}
			for what, s := range map[string]*session.Save{
				"withdraw": {Settle: []uint64{1}, Next: 1},
				"void":     {Add: []session.Line{{DSeq: 1, Void: true, Command: []byte("void")}}, Next: 2},
			} {
				if err := slow.Save(s, nil); !errors.Is(err, ErrOutboxMoved) {
					t.Errorf("%s what was applied: %v, want ErrOutboxMoved", what, err)
				}
			}
			load(t, slow)
			if answer, _, err := slow.Answer(1); string(answer) != "answer 1" {
				t.Errorf("answer %q, %v", answer, err)
			}
		})
	}
}
