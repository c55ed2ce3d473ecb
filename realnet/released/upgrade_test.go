package released

import (
	"bufio"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"parley/realnet/realnettest"
)

// Released servers are replaced by today's one after the other, while people of both versions talk. Servers of both versions
// lead meanwhile. Nothing acknowledged is missing, twice or out of order, and all servers hold the same.
func TestRollingUpgrade(t *testing.T) {
	old := released(t)
	promised(t, dataOpens+", and "+programsWork)
	s := found(t, old, 3, "init", "--auth", "open", "--send-rate", "0", "--max-queue", "1000000")
	s.startAll(old)
	s.level(old, 3)

	dir := t.TempDir()
	var histories []string
	record := func() string {
		histories = append(histories, filepath.Join(dir, fmt.Sprint("history", len(histories))))
		return histories[len(histories)-1]
	}
	ada := person{t: t, version: old, home: filepath.Join(dir, "ada"), servers: s.addresses}
	bob := person{t: t, version: today, home: filepath.Join(dir, "bob"), servers: s.addresses}
	ada.parley("signup", "ada", "--record", record())
	bob.parley("signup", "bob", "--record", record())
	adas, bobs := talk(ada, "bob", record()), talk(bob, "ada", record())

	versions := []binaries{old, old, old}
	for i := range versions {
		if code := s.end(i, syscall.SIGTERM); code != 0 {
			t.Errorf("n%d ends with exit code %d", i+1, code)
		}
		versions[i] = today
		s.start(i, today)
		adas.more(20)
		bobs.more(20)
		for _, version := range []binaries{today, old} {
			s.lead(version, versions)
			adas.more(20)
			bobs.more(20)
		}
	}

	fromAda, fromBob := adas.stop(), bobs.stop()
	s.level(today, 3)
	received(t, bob.parley("read", "--json", "--record", record()), "ada", fromAda)
	received(t, ada.parley("read", "--json", "--record", record()), "bob", fromBob)
	judge := []string{"check", "--join", filepath.Join(dir, "history")}
	if got := bob.parley(append(judge, histories...)...); !strings.HasPrefix(got, "PASS") {
		t.Errorf("the history of all is judged:\n%s", got)
	}
	t.Logf("%d and %d messages", fromAda, fromBob)
}

// lead stops leaders and starts them again, until one of the given version leads. If no server has it, nothing happens.
func (s *servers) lead(version binaries, versions []binaries) {
	s.t.Helper()
	for i := 0; i < 20; i++ {
		present := false
		leader := s.leader(today)
		for j, v := range versions {
			if present = present || v == version; v == version && leader == fmt.Sprint("n", j+1) {
				return
			}
		}
		if !present {
			return
		}
		var n int
		fmt.Sscanf(leader, "n%d", &n)
		if code := s.end(n-1, syscall.SIGTERM); code != 0 {
			s.t.Errorf("%s ends with exit code %d", leader, code)
		}
		s.start(n-1, versions[n-1])
	}
	s.t.Fatalf("no server of %s comes to lead", version)
}

// talker is somebody who sends one message after the other, each when the one before is acknowledged.
type talker struct {
	person
	cmd   *exec.Cmd
	in    io.WriteCloser
	acked atomic.Int64
	quit  chan struct{}
	ended chan error
}

func talk(p person, to, record string) *talker {
	p.t.Helper()
	k := &talker{person: p, quit: make(chan struct{}), ended: make(chan error, 1)}
	k.cmd = p.command("send", to, "--lines", "--json", "--timeout", "1m", "--record", record)
	var err error
	if k.in, err = k.cmd.StdinPipe(); err != nil {
		p.t.Fatal(err)
	}
	out, err := k.cmd.StdoutPipe()
	if err == nil {
		err = k.cmd.Start()
	}
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { _ = k.cmd.Process.Kill() }) // it has ended, unless the test failed before
	go func() { k.ended <- k.send(bufio.NewScanner(out)) }()
	return k
}

func (k *talker) send(receipts *bufio.Scanner) error {
	for {
		select {
		case <-k.quit:
			k.in.Close()
			return k.cmd.Wait()
		default:
		}
		fmt.Fprintf(k.in, "message %d\n", k.acked.Load()+1) // that it has ended is seen next
		if !receipts.Scan() || !strings.Contains(receipts.Text(), `"state":"sent"`) {
			return fmt.Errorf("after %d messages: %q, %w", k.acked.Load(), receipts.Text(), k.cmd.Wait())
		}
		k.acked.Add(1)
	}
}

// more waits until n further messages are acknowledged.
func (k *talker) more(n int64) {
	k.t.Helper()
	from := k.acked.Load()
	realnettest.Until(k.t, fmt.Sprintf("%d more messages", n), func() bool {
		select {
		case err := <-k.ended:
			k.t.Fatalf("%s: parley send has ended: %v", filepath.Base(k.home), err)
		default:
		}
		return k.acked.Load() >= from+n
	})
}

// stop gives how many messages were acknowledged.
func (k *talker) stop() int64 {
	k.t.Helper()
	close(k.quit)
	if err := <-k.ended; err != nil {
		k.t.Fatalf("%s: parley send: %v", filepath.Base(k.home), err)
	}
	return k.acked.Load()
}

// received demands messages 1 to n of somebody, in order, and none else.
func received(t *testing.T, text, from string, n int64) {
	t.Helper()
	place := int64(0)
	for _, object := range objectsOf(t, text) {
		if object["from"] != from {
			continue
		}
		if place++; object["body"] != fmt.Sprint("message ", place) {
			t.Fatalf("in place %d of what %s said stands %q", place, from, object["body"])
		}
	}
	if place != n {
		t.Errorf("%d messages of %s arrived, %d were acknowledged", place, from, n)
	}
}

// A server that was away for longer than the others keep their log gets a snapshot from a server of the other version.
func TestSnapshotBetweenVersions(t *testing.T) {
	old := released(t)
	promised(t, dataOpens)
	for name, c := range map[string]struct{ sender, receiver binaries }{
		"from released to today's": {old, today},
		"from today's to released": {today, old},
	} {
		t.Run(name, func(t *testing.T) {
			s := found(t, old, 3, "init", "--auth", "open", "--send-rate", "0", "--max-queue", "1000000")
			s.start(0, c.sender)
			s.start(1, c.sender)
			s.leader(today)
			load := exec.Command(filepath.Join(string(old), "parleybench"), "-server", strings.Join(s.addresses[:2], ","),
				"-connections", "8", "-size", "16000", "-most", "2000", "-duration", "5m")
			if r := finish(t, load); r.code != 0 {
				t.Fatalf("parleybench: exit code %d\n%s%s", r.code, r.out, r.errors)
			}
			realnettest.Until(t, "both to cut their logs", func() bool { // a leader keeps it a while for a peer that is away
				return strings.Contains(s.log(0), "log compacted") && strings.Contains(s.log(1), "log compacted")
			})
			s.start(2, c.receiver)
			s.level(today, 3)
			if log := s.log(2); !strings.Contains(log, "snapshot installed") {
				t.Errorf("n3 has caught up without a snapshot")
			}
		})
	}
}
