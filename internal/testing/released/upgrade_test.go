package released

import (
	"bufio"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// Released servers are replaced by today's one after the other and back, while people of both versions talk. Servers of both
// versions lead meanwhile. Nothing acknowledged is missing, twice or out of order, and all servers hold the same.
func TestRollingUpgradeOfReleases(t *testing.T) {
	tier.Nightly(t, "promises")
	old := latest(t).commands(t)
	s := found(t, old, 3, "init", "--auth", "open", "--send-rate", "0", "--max-queue", "1000000")
	s.startAll(old)
	s.level(old, 3)

	dir := t.TempDir()
	h := &histories{dir: dir}
	ada := person{t: t, version: old, home: filepath.Join(dir, "ada"), servers: s.Addresses}
	bob := person{t: t, version: today, home: filepath.Join(dir, "bob"), servers: s.Addresses}
	h.parley(ada, "signup", "ada")
	h.parley(bob, "signup", "bob")
	adas := talk(ada, "bob", h.next())
	bobs := talk(bob, "ada", h.next())
	work := func() {
		adas.more(20)
		bobs.more(20)
	}
	s.upgrade(old, work)
	s.replace(today, old, work)

	fromAda := adas.stop()
	fromBob := bobs.stop()
	s.level(today, 3)
	received(t, h.parley(bob, "read", "--json"), "ada", fromAda)
	received(t, h.parley(ada, "read", "--json"), "bob", fromBob)
	h.judge(bob)
	t.Logf("%d and %d messages", fromAda, fromBob)
}

// The same with TLS, passwords and invites. Two people talk in a room, and two more use all that rooms offer, with each
// server that is replaced and under each leader. The cluster stays at the release's feature level until the operator
// raises it. Both versions show the same conversation, and both pass the history.
func TestRollingUpgradeWithRooms(t *testing.T) {
	tier.Slow(t)
	r := latest(t)
	old := r.commands(t)
	s := found(t, old, 3, "init", "--registration", "invite", "--send-rate", "0", "--max-queue", "1000000")
	s.startAll(old)
	s.level(old, 3)
	s.hasLevel(old, r.Level)

	dir := t.TempDir()
	h := &histories{dir: dir}
	invite := strings.TrimSpace(old.operate(t, "invite", "--uses", "4", "--data", s.Dirs[0]))
	join := func(name string, version binaries) person {
		p := person{t: t, version: version, home: filepath.Join(dir, name), servers: s.Addresses}
		h.parley(p, "join", invite, "--name", name, "--password-file", passwordFile(t))
		if keys := textOf(t, p.home, "default", "keys"); !strings.Contains(keys, `"required":true`) {
			t.Fatalf("%s may speak clear text: %s", name, keys)
		}
		return p
	}
	ada := join("ada", old)
	bob := join("bob", today)
	cleo := join("cleo", old)
	dan := join("dan", today)
	adas := talk(ada, chat.General, h.next())
	bobs := talk(bob, chat.General, h.next())
	rounds := 0
	s.upgrade(old, func() {
		rounds++
		cleo, dan = dan, cleo
		adas.pause.Lock() // or the two would take most of the processors
		bobs.pause.Lock()
		useRooms(t, h, fmt.Sprint("#room", rounds), cleo, dan)
		adas.pause.Unlock()
		bobs.pause.Unlock()
		adas.more(20)
		bobs.more(20)
	})
	s.hasLevel(today, r.Level)
	realnettest.Until(t, "the newest feature level", func() bool { // it is refused until all servers have been heard
		return proctest.Run(t, today.command(t, "parleyd", "upgrade", "--data", s.Dirs[0])).Code == 0
	})
	s.hasLevel(today, chat.NewestLevel)
	adas.more(20)
	bobs.more(20)

	fromAda := adas.stop()
	fromBob := bobs.stop()
	s.level(today, 3)
	s.level(old, 3)
	received(t, h.parley(bob, "read", "--json"), "ada", fromAda)
	received(t, h.parley(ada, "read", "--json"), "bob", fromBob)
	h.judge(ada)
	h.judge(bob)
	t.Logf("%d and %d messages, %d rooms", fromAda, fromBob, rounds)
}

// useRooms has two people make a private room, and reply, edit, take back, mark, search and block.
func useRooms(t *testing.T, h *histories, room string, owner, guest person) {
	t.Helper()
	ownerName := filepath.Base(owner.home)
	guestName := filepath.Base(guest.home)
	word := "in" + room[1:]
	h.parley(owner, "room", "create", room, "--private")
	h.parley(owner, "room", "invite", room, guestName)
	// A notice about the guest precedes the first message.
	seq, _ := strconv.Atoi(fmt.Sprint(objectsOf(t, h.parley(owner, "send", room, "frist", "--json"))[0]["seq"]))
	h.parley(owner, "edit", room, "last", word, "@"+guestName)
	h.parley(guest, "send", room, "a mistake")
	h.parley(guest, "unsend", room, "last")
	h.parley(guest, "send", room, "--reply", strconv.Itoa(seq), "a reply")
	h.parley(guest, "mark", "read", room)
	h.parley(guest, "block", ownerName)
	h.parley(guest, "unblock", ownerName)
	for _, p := range []person{owner, guest} {
		sameObjects(t, h.parley(p, "history", room, "--limit", "3", "--json"), fmt.Sprintf(`{"seq":%[4]d,"from":%[1]q,"body":"%[2]s @%[3]s","edited":true}
			{"seq":%[5]d,"body":"","unsent":true} {"seq":%[6]d,"body":"a reply","reply":%[4]d,"quote":{"from":%[1]q}}`,
			ownerName, word, guestName, seq, seq+1, seq+2))
	}
	sameObjects(t, guest.search(word), fmt.Sprintf(`{"conv":%q,"seq":%d} {"hits":1}`, room, seq))
	useTeams(t, h, room, owner, guest)
}

// histories are the files in which the commands of a test record what they saw.
type histories struct {
	dir   string
	files []string
}

func (h *histories) next() string {
	h.files = append(h.files, filepath.Join(h.dir, fmt.Sprint("history", len(h.files))))
	return h.files[len(h.files)-1]
}

// parley runs a command of p's, and records it.
func (h *histories) parley(p person, args ...string) string {
	p.t.Helper()
	return p.parley(append(args, "--timeout", "1m", "--record", h.next())...)
}

// judge demands that p's version passes all histories together.
func (h *histories) judge(p person) {
	p.t.Helper()
	if got := p.parley(
		append([]string{"check", "--join", p.home + ".joined"}, h.files...)...,
	); !strings.HasPrefix(got, "PASS") {
		p.t.Errorf("the history of all is judged:\n%s", got)
	}
}

// upgrade replaces the servers by today's, one after the other. It calls work after each, and under a
// leader of each version.
func (s *servers) upgrade(old binaries, work func()) {
	s.t.Helper()
	s.replace(old, today, work)
}

// replace is like upgrade for any two versions.
func (s *servers) replace(from, to binaries, work func()) {
	s.t.Helper()
	versions := []binaries{from, from, from}
	for i := range versions {
		if code := s.Stop(i, syscall.SIGTERM); code != 0 {
			s.t.Errorf("n%d ends with exit code %d", i+1, code)
		}
		versions[i] = to
		s.start(i, to)
		work()
		for _, version := range []binaries{to, from} {
			s.lead(version, versions)
			work()
		}
	}
}

// lead changes leaders until one of the given version leads. If no server has it, nothing happens.
// A leader that is stopped hands over to the lowest server that has caught up, so n3 has to be named.
func (s *servers) lead(version binaries, versions []binaries) {
	s.t.Helper()
	if !slices.Contains(versions, version) {
		return
	}
	names := []string{"n1", "n2", "n3"}
	lowest := names[slices.Index(versions, version)]
	realnettest.Until(s.t, fmt.Sprint("a leader built in ", version), func() bool {
		leader := slices.Index(names, s.leader(today))
		switch {
		case versions[leader] == version:
			return true
		case lowest == "n3":
			if r := proctest.Run(
				s.t, today.command(s.t, "parleyd", "lead", lowest, "--data", s.Dirs[leader]),
			); r.Code != 0 {
				s.t.Log(r.Stderr) // another server may win the election
			}
		default:
			if code := s.Stop(leader, syscall.SIGTERM); code != 0 {
				s.t.Errorf("%s ends with exit code %d", names[leader], code)
			}
			s.start(leader, versions[leader])
		}
		return false
	})
}

// talker is somebody who sends one message after the other, each when the one before is acknowledged.
type talker struct {
	person
	cmd   *exec.Cmd
	in    io.WriteCloser
	acked atomic.Int64
	pause sync.Mutex // no message begins while a test holds it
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

// A message is "queued" once its recipient's lease has ended.
var acknowledgement = regexp.MustCompile(`"state":"(sent|queued)"`)

func (k *talker) send(receipts *bufio.Scanner) error {
	for {
		select {
		case <-k.quit:
			k.in.Close()
			return k.cmd.Wait()
		default:
		}
		k.pause.Lock()
		fmt.Fprintf(k.in, "message %d\n", k.acked.Load()+1) // that it has ended is seen next
		k.pause.Unlock()
		if !receipts.Scan() || !acknowledgement.MatchString(receipts.Text()) {
			k.in.Close() // or it would wait for the next line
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
	tier.Nightly(t, "promises")
	old := latest(t).commands(t)
	for name, c := range map[string]struct{ sender, receiver binaries }{
		"from released to today's": {old, today},
		"from today's to released": {today, old},
	} {
		t.Run(name, func(t *testing.T) {
			s := found(t, old, 3, "init", "--auth", "open", "--send-rate", "0", "--max-queue", "1000000")
			s.start(0, c.sender)
			s.start(1, c.sender)
			s.leader(today)
			s.start(2, old) // rooms need a word from every founder, and the snapshot must have their tables too
			s.level(today, 3)
			dir := t.TempDir()
			ada := person{t: t, version: old, home: filepath.Join(dir, "ada"), servers: s.Addresses[:2]}
			bob := person{t: t, version: today, home: filepath.Join(dir, "bob"), servers: s.Addresses[:2]}
			ada.parley("signup", "ada")
			ada.parley("room", "create", "first")
			s.Stop(2, syscall.SIGTERM)
			bob.parley("signup", "bob")
			useRooms(t, &histories{dir: dir}, "#ops", ada, bob)
			load := exec.Command(filepath.Join(string(old), "parleybench"), "-server",
				strings.Join(s.Addresses[:2], ","),
				"-connections", "8", "-size", "16000", "-most", "2000", "-duration", "5m")
			if r := proctest.Run(t, load); r.Code != 0 {
				t.Fatalf("parleybench: exit code %d\n%s%s", r.Code, r.Stdout, r.Stderr)
			}
			// a leader keeps it a while for a peer that is away
			realnettest.Until(t, "both to cut their logs", func() bool {
				return strings.Contains(s.Log(0), "log compacted") && strings.Contains(s.Log(1), "log compacted")
			})
			s.start(2, c.receiver)
			s.level(today, 3)
			if log := s.Log(2); !strings.Contains(log, "snapshot installed") {
				t.Errorf("n3 has caught up without a snapshot")
			}
		})
	}
}
