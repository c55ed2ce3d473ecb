//go:build linux

package e2e

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// System calls that fail under the real binary, by way of strace. The driver of the database makes system calls of
// its own, so nothing short of ptrace can get between.

var occurrences = flag.Int("occurrences", 1,
	"TestFailingCalls begins with each of the first so many calls of a kind; above 1, with each error")

// words are how the errors of Linux read in a message. SQLite has its own for a full disk.
var words = map[string]*regexp.Regexp{
	"EIO":    regexp.MustCompile("cannot read or write its data.* input/output error"),
	"ENOSPC": regexp.MustCompile("run out of disk space.* (no space left on device|disk is full)"),
	"EDQUOT": regexp.MustCompile("run out of disk quota.* disk quota exceeded"),
	"EMFILE": regexp.MustCompile("run out of file descriptors.* too many open files"),
	"ENFILE": regexp.MustCompile("run out of file descriptors.* too many open files in system"),
	"ENOMEM": regexp.MustCompile("run out of memory.* cannot allocate memory"),
}

// calls are what a server does to its disk, kind by kind, each with the errors that Linux has for it. strace skips a
// call with a question mark where the architecture lacks it.
var calls = []struct {
	names  string
	errors []string
	file   string // only of files whose names end so
	start  bool   // made only while a server starts …
	few    int    // … and so many by one thread; 0: many
}{
	{names: "pread64", errors: []string{"EIO"}},
	{names: "fsync,fdatasync", errors: []string{"ENOSPC", "EIO", "EDQUOT"}},
	{names: "?open,openat", errors: []string{"EMFILE", "EIO", "ENOSPC", "EDQUOT", "ENFILE", "ENOMEM"}},
	{names: "pwrite64,write", errors: []string{"EDQUOT", "EIO", "ENOSPC"}},
	{names: "mmap", errors: []string{"ENOMEM", "ENFILE"}, start: true, few: 1},
	{names: "read,getdents64", errors: []string{"EIO"}, start: true},
	{names: "ftruncate", errors: []string{"EIO", "ENOSPC"}, start: true, few: 2},
	{names: "pwrite64,ftruncate", errors: []string{"ENOSPC", "EDQUOT"}, file: "-shm", start: true, few: 2},
	{names: "fstat,newfstatat", errors: []string{"EIO", "ENOMEM"}},
	{names: "fallocate", errors: []string{"EDQUOT", "ENOSPC", "EIO"}, file: "ballast", few: 1},
	{names: "?rename,?renameat,renameat2,?unlink,unlinkat", errors: []string{"ENOSPC", "EIO"}},
	{names: "fdatasync", errors: []string{"EIO", "ENOSPC", "EDQUOT"}}, // only the WAL uses it
}

// span is how long the calls fail.
type span int

const (
	once    span = iota // until one has failed
	stretch             // until the server has said so, or has met several and got over them
	forever             // as long as the process lives
)

func (s span) String() string { return [...]string{"once", "for a stretch", "for ever"}[s] }

// System calls on the files of a server fail, while it starts or while it runs: the others go on, and so does the
// server, by itself, once its disk is well. It names the cause. Nothing acknowledged is lost, and nothing is called
// damaged.
func TestFailingCalls(t *testing.T) {
	tier.Nightly(t, "disks")
	t.Parallel()
	mayTrace(t)
	s := cluster(t, 3)
	c := talk(t, s)
	c.say(5)
	met := map[string]int{}
	lives := 0
	tried := 0
	for n := range *occurrences {
		for k, kind := range calls {
			for e, errno := range kind.errors {
				if *occurrences <= 1 && e > 0 {
					break
				}
				o := &outage{servers: s, victim: (k + n) % 3, calls: kind.names, file: kind.file, errno: errno,
					first:    1 + n%cmp.Or(kind.few, 100),
					starting: (k+e+n)%2 == 0 || kind.start, span: span((k + e + n/2) % 3)}
				o.run(c)
				tried++
				met[kind.names] += len(o.hits())
				lives += o.lives
			}
		}
	}
	for _, kind := range calls {
		if met[kind.names] == 0 {
			t.Errorf("%s never failed: nothing was tried", kind.names)
		}
	}
	c.check(realnettest.NewFeed(c.bob))
	t.Logf("%d outages; calls that failed: %v; servers began anew %d times; %d messages acknowledged, all there",
		tried, met, lives, len(c.acked))
}

// mayTrace ends a test where strace is missing or not allowed.
func mayTrace(t *testing.T) {
	t.Helper()
	tier.Tool(t, "strace")
	if out, err := exec.Command("strace", "-f", "-qq", "-e", "trace=none", "true").CombinedOutput(); err != nil {
		tier.Lacks(t, "the right to use strace: %v %s", err, out)
	}
}

// outage is a time in which system calls on a server's files fail.
type outage struct {
	*servers
	victim             int
	calls, file, errno string
	first              int // of each thread's calls
	starting           bool
	span               span

	trace string
	begin int // of what the server has said since
	lives int // that began meanwhile
}

func (o *outage) String() string {
	when := "while it runs"
	if o.starting {
		when = "while it starts"
	}
	return fmt.Sprintf("%s %s%s: %s from call %d, %s, %v",
		name(o.victim), o.calls, o.file, o.errno, o.first, when, o.span)
}

func (o *outage) run(c *conversation) {
	o.t.Helper()
	if o.starting {
		o.Kill(o.victim)
		o.launchFailing()
	} else {
		o.attach()
	}
	enough := map[span]int{once: 1, stretch: 5, forever: 5}[o.span]
	felt := func() bool { return len(o.hits()) >= enough || o.complained() }
	realnettest.Until(o.t, name(o.victim)+" to start or to fail", func() bool { return felt() || o.up(o.victim) })
	for n := 0; n < 12 && !felt(); n++ {
		o.work(c)
	}
	c.say(5) // the others go on
	if o.span == forever {
		if o.complained() { // and so it will again
			realnettest.Until(o.t, name(o.victim)+" to try again", func() bool {
				return len(o.complaints()) > 1 || o.up(o.victim)
			})
		}
		o.Kill(o.victim)
		o.start(o.victim)
	} else {
		o.over()
	}
	o.level()
	o.explained()
	o.lives = strings.Count(o.said(), `msg="server started"`)
	o.t.Logf("%v: %d failed, %d lives; %s",
		o, len(o.hits()), o.lives, strings.Join(o.complaints()[:min(1, len(o.complaints()))], ""))
}

// work has the server write, read and, for a peer's new life, rename.
func (o *outage) work(c *conversation) {
	c.say(3)
	if o.file == "ballast" { // it is made again
		_ = os.Remove(filepath.Join(o.Dirs[o.victim], o.file))
	}
	if o.starting {
		return
	}
	_, _, _ = outcome(o.t, "backup", "create", filepath.Join(o.t.TempDir(), "backup"), "--data", o.Dirs[o.victim])
	if strings.Contains(o.calls, "rename") {
		other := (o.victim + 1) % 3
		o.Kill(other)
		o.start(other)
	}
}

// tracer are the arguments of strace that make the calls fail.
func (o *outage) tracer() []string {
	o.trace = filepath.Join(o.t.TempDir(), "trace")
	o.begin = o.Servers[o.victim].Log.Len()
	when := fmt.Sprint(o.first)
	if o.span != once {
		when += "+"
	}
	args := []string{"-f", "-qq", "-I2", "-o", o.trace, "-e", "trace=" + o.calls,
		"-e", fmt.Sprintf("inject=%s:error=%s:when=%s", o.calls, o.errno, when)}
	for _, path := range filesOf(o.t, o.Dirs[o.victim]) {
		if strings.HasSuffix(path, o.file) {
			args = append(args, "-P", path)
		}
	}
	return args
}

// launchFailing starts the server as a child of this process, with strace beside it.
func (o *outage) launchFailing() {
	o.t.Helper()
	server := parleyd("serve", "--data", o.Dirs[o.victim])
	cmd := exec.Command("strace", slices.Concat([]string{"-D"}, o.tracer(), server.Args)...)
	cmd.Env = server.Env
	o.Launch(o.victim, cmd)
}

// attach lets calls of a server fail that runs.
func (o *outage) attach() {
	o.t.Helper()
	pid := o.Servers[o.victim].Pid()
	strace := proctest.Start(o.t, exec.Command("strace", append(o.tracer(), "-p", fmt.Sprint(pid))...))
	realnettest.Until(o.t, "strace to attach", func() bool {
		if !strace.Running() {
			tier.Lacks(o.t, "the right to attach strace to a process: %s", strace.Log)
		}
		return tracerOf(pid) != 0
	})
}

// over ends the outage. The server must come back by itself.
func (o *outage) over() {
	o.t.Helper()
	pid := o.Servers[o.victim].Pid()
	if tracer := tracerOf(pid); tracer != 0 {
		_ = syscall.Kill(tracer, syscall.SIGTERM)
	}
	realnettest.Until(o.t, "strace to let go", func() bool { return tracerOf(pid) == 0 })
	realnettest.Until(o.t, name(o.victim)+" to go on", func() bool {
		if !o.Servers[o.victim].Running() {
			o.t.Errorf("%v: it ended, though its disk is well again. It said\n%s", o, o.said())
			o.start(o.victim)
		}
		return o.up(o.victim)
	})
}

// up says whether a server runs and has saved all that was said.
func (s *servers) up(i int) bool {
	v := status.Ask(context.Background(), s.Addresses)
	return slices.ContainsFunc(v.Members, func(m status.MemberView) bool {
		return m.ID == name(i) && m.State != "down" && m.Durable >= v.Index
	})
}

// tracerOf gives the process that traces another; 0: none.
func tracerOf(pid int) (tracer int) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, after, _ := strings.Cut(string(status), "TracerPid:")
	_, _ = fmt.Sscan(after, &tracer)
	return tracer
}

// hits are the calls that failed.
func (o *outage) hits() (hits []string) {
	text, err := os.ReadFile(o.trace)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		o.t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if strings.Contains(line, "(INJECTED)") {
			hits = append(hits, strings.TrimSpace(line))
		}
	}
	return hits
}

func (o *outage) said() string { return o.Servers[o.victim].Log.String()[o.begin:] }

// complaints are the lines in which the server says that something failed.
func (o *outage) complaints() (lines []string) {
	for line := range strings.Lines(o.said()) {
		_, what, failed := strings.Cut(line, "level=ERROR ")
		if failed || strings.HasPrefix(line, "parleyd: ") {
			lines = append(lines, strings.ReplaceAll(strings.TrimSpace(cmp.Or(what, line)), o.Dirs[o.victim], ""))
		}
	}
	return lines
}

func (o *outage) complained() bool { return len(o.complaints()) > 0 }

// explained checks what the server said, and that it has repaired nothing: its disk failed, and lost nothing.
func (o *outage) explained() {
	o.t.Helper()
	for _, what := range o.complaints() {
		if !words[o.errno].MatchString(what) {
			o.t.Errorf("%v: it does not name the cause:\n%s", o, what)
		}
	}
	o.untouched(o.victim, o.begin)
}

// untouched checks that a server has called nothing damaged and set nothing aside, since it had said so much.
func (s *servers) untouched(i, since int) {
	s.t.Helper()
	said := s.Servers[i].Log.String()[since:]
	for _, talk := range []string{"corrupt database", "stored data is corrupt"} {
		if strings.Contains(said, talk) {
			s.t.Errorf("%s takes its data for damaged:\n%s", name(i), said)
		}
	}
	files, err := os.ReadDir(filepath.Join(s.Dirs[i], "store"))
	if err != nil {
		s.t.Fatal(err)
	}
	for _, f := range files {
		if !slices.Contains(
			[]string{"LOCK", "SUSPECT", "marker", "node.db", "node.db-wal", "node.db-shm", "stage"}, f.Name(),
		) {
			s.t.Errorf("%s has %s in its store", name(i), f.Name())
		}
	}
}

// filesOf are all files of a server, and those that it may make.
func filesOf(t testing.TB, dir string) []string {
	t.Helper()
	var files []string
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) { // a file that a running server has removed
			return nil
		}
		files = append(files, path)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"ballast", "lives", "seen.json", "seen.json.new", "admin.sock",
		"store/SUSPECT", "store/marker",
		"store/node.db-wal", "store/node.db-shm", "store/stage"} {
		files = append(files, filepath.Join(dir, name))
	}
	slices.Sort(files)
	return slices.Compact(files)
}

// All servers meet a short outage of reads while they start, one after the other, and then their disks are well. Nobody
// has what a server throws away then: all rows and entries are still there, on each of them.
func TestReadsFailAtEveryStart(t *testing.T) {
	tier.Nightly(t, "disks")
	t.Parallel()
	mayTrace(t)
	s := cluster(t, 3)
	c := talk(t, s)
	for range 150 {
		c.tell(fmt.Sprint(len(c.acked), strings.Repeat(" long", 1000)))
	}
	before := s.digest()
	starts := []int{1, 20, 60}
	if *occurrences > 1 {
		starts = []int{1, 3, 10, 20, 40, 60, 100, 150, 200, 300}
	}
	for _, first := range starts {
		for i := range s.Servers {
			s.Kill(i)
		}
		met := 0
		since := make([]int, len(s.Servers))
		for i := range s.Servers {
			since[i] = s.Servers[i].Log.Len()
			o := &outage{servers: s, victim: i, calls: "pread64", file: "node.db", errno: "EIO", first: first,
				starting: true, span: forever}
			o.launchFailing()
			realnettest.Until(t, "reads to fail", func() bool {
				return o.complained() || strings.Contains(o.said(), `msg="server started"`)
			})
			met += len(o.hits())
			s.Kill(i)
			o.explained()
		}
		s.startAll()
		if after := s.digest(); after != before {
			t.Errorf("from read %d: digest %s before, %s after", first, before, after)
		}
		for i := range s.Servers {
			s.untouched(i, since[i])
		}
		t.Logf("from read %d: %d reads failed", first, met)
		if met == 0 {
			t.Errorf("from read %d none failed: nothing was tried", first)
		}
	}
	c.check(realnettest.NewFeed(c.bob))
}

// A disk that never answers is given up: the process ends with 74 and says what to do.
func TestReadsFailForEver(t *testing.T) {
	tier.Nightly(t, "disks")
	mayTrace(t)
	s := cluster(t, 3)
	c := talk(t, s)
	c.say(5)
	s.Kill(0)
	o := &outage{servers: s, victim: 0, calls: "pread64", errno: "EIO", first: 1, starting: true, span: forever}
	o.launchFailing()
	code := s.Wait(0)
	_, last, _ := strings.Cut(o.said(), "parleyd: ")
	what, hint, ok := strings.Cut(last, "\nhint: ")
	if code != cli.ExitDisk || !ok || !strings.Contains(what, "input/output error") || len(hint) < 20 {
		t.Errorf("it ended with %d and said\n%s", code, o.said())
	}
	s.start(0)
	s.level()
	s.untouched(0, o.begin)
	c.check(realnettest.NewFeed(c.bob))
}
