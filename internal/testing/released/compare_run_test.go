package released

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// On the latest release's data, each command that only reads gives a script what the release's manual promises.
// compare_commands_test.go lists the commands.
func TestReleasedReadingCommands(t *testing.T) {
	tier.Slow(t)
	r := latest(t)
	was := r.cachedOutputs(t, "readings", func() []output { return r.read(t, "released", r.commands(t)) })
	reportBreaks(t, r.manual(t).compareOutputs(was, r.read(t, "today", today)))
	t.Logf("compared %d outputs", len(was))
}

// reader runs readings with the client and the servers of one version, on its own copy of a release's data.
type reader struct {
	t       *testing.T
	release release
	version binaries
	dir     string
	servers *servers // nil until they run
	outputs []output

	position [2]any // the term and the index at which settle last found the servers idle
}

// read returns the outputs of a version for the readings. The subtest frees the stored servers' ports when it ends.
func (r release) read(t *testing.T, name string, version binaries) []output {
	rd := reader{release: r, version: version}
	finished := false
	t.Run(name, func(t *testing.T) {
		rd.t = t
		rd.dir = r.unpack(t)
		rd.readAll(stoppedReadings)
		rd.startServers()
		rd.readAll(runningReadings)
		finished = true
	})
	if !finished {
		t.Fatalf("nothing is compared, because the subtest %s has not run to its end", name)
	}
	return rd.outputs
}

func (rd *reader) readAll(list []reading) {
	for _, r := range list {
		var result proctest.Result
		if r.command() == "parley watch" {
			result = rd.watch(r)
		} else if result = rd.run(r, "--json"); lacksJSON(result) {
			result = rd.run(r)
		}
		if rd.version != today && !rd.expects(r, result.Code) { // both versions would agree on a mistyped reading
			rd.t.Errorf("%s: exit code %d\n%s%s", r, result.Code, result.Stdout, result.Stderr)
		}
		rd.outputs = append(rd.outputs, output{Name: r.name(), Code: result.Code, Text: result.Stdout})
	}
}

func lacksJSON(result proctest.Result) bool {
	return strings.Contains(result.Stderr, "unknown flag: --json")
}

// expects also accounts for a warning in the archive, which makes parleyd status exit with 1.
func (rd *reader) expects(r reading, code int) bool {
	if rd.release.warning != "" && r.command() == "parleyd status" {
		return code == 1
	}
	return r.expects(code)
}

func (r reading) expects(code int) bool {
	_, want, _ := strings.Cut(string(r), " => ")
	return cmp.Or(want, "0") == strconv.Itoa(code)
}

func (rd *reader) command(r reading, flags ...string) *exec.Cmd {
	var addresses []string
	for _, n := range rd.release.servers {
		addresses = append(addresses, rd.release.address(n))
	}
	line, _, _ := strings.Cut(string(r), " => ")
	words := strings.Fields(strings.NewReplacer(": ", " ", "SERVERS", strings.Join(addresses, ",")).Replace(line))
	who := words[0]
	args := append(words[1:], flags...)
	var cmd *exec.Cmd
	if who == "parleyd" {
		cmd = rd.version.command(rd.t, "parleyd", args...)
		cmd.Env = append(os.Environ(), "TZ=UTC", "PARLEYD_DATA=")
	} else {
		p := person{t: rd.t, version: rd.version, home: filepath.Join(rd.dir, "home-"+who), servers: addresses}
		cmd = p.command(append(args, "--timeout", realnettest.Patience.String())...)
	}
	cmd.Dir = rd.dir
	return cmd
}

func (rd *reader) runOnce(r reading, flags ...string) proctest.Result {
	check(rd.t, os.RemoveAll(filepath.Join(rd.dir, "OUTPUT")))
	return proctest.Run(rd.t, rd.command(r, flags...))
}

// aboutServers are the commands that describe the servers at one moment, and wait for none.
var aboutServers = []string{"parley status", "parleyd status", "parleyd members", "parleyd health", "parleyd files"}

// passingState finds a server that has not answered in time, has lost touch, or still counts a client that has left.
var passingState = regexp.MustCompile(`\b(down|candidate|leaving|nobody leads|no leader)\b|"(feeds|sessions)":[1-9]`)

// run repeats a reading that has met an election, a new entry, a silent server or a search index that is behind.
// It never looks at what the other version has printed.
func (rd *reader) run(r reading, flags ...string) (result proctest.Result) {
	switch {
	case rd.servers != nil && slices.Contains(aboutServers, r.command()):
		awaitResult(rd.t, string(r), &result, func() bool {
			before := rd.position
			result = rd.runOnce(r, flags...)
			if lacksJSON(result) {
				return true
			}
			rd.settle()
			return rd.position == before && rd.expects(r, result.Code) && !passingState.MatchString(result.Stdout)
		})
	case r.command() == "parley search":
		word := string(r[strings.LastIndex(string(r), " ")+1:]) // one message has it
		awaitResult(rd.t, "the search index", &result, func() bool {
			result = rd.runOnce(r, flags...)
			return strings.Contains(result.Stdout, word)
		})
	default:
		result = rd.runOnce(r, flags...)
	}
	return result
}

// awaitResult waits for a fact, and shows the last result if it waits in vain.
func awaitResult(t testing.TB, what string, last *proctest.Result, fact func() bool) {
	reached := false
	defer func() {
		if !reached {
			t.Logf("%s: exit code %d\n%s%s", what, last.Code, last.Stdout, last.Stderr)
		}
	}()
	realnettest.Until(t, what, fact)
	reached = true
}

var connectionEvent = regexp.MustCompile(`(?m)^.*"t":"conn".*\n`)

// watch interrupts parley watch when it has printed all that waits. It prints JSON without the flag.
func (rd *reader) watch(r reading) proctest.Result {
	who, _, _ := strings.Cut(string(r), " ")
	waiting := strings.Count(rd.runOnce(reading(who+" read: --peek"), "--json").Stdout, "\n")
	cmd := rd.command(r)
	stderr := new(proctest.Log)
	cmd.Stderr = stderr
	p := proctest.Start(rd.t, cmd)
	printed := func() string { return connectionEvent.ReplaceAllString(p.Log.String(), "") } // elections cause them
	realnettest.Until(rd.t, string(r), func() bool { return strings.Count(printed(), "\n") >= waiting || !p.Running() })
	code := p.Stop(os.Interrupt)
	return proctest.Result{Code: code, Stdout: printed(), Stderr: stderr.String()}
}

// startServers starts the third server only after the election. n1 may have a last entry that the others lack,
// and the two would drop it if they elected one of themselves.
func (rd *reader) startServers() {
	rd.servers = rd.release.storedServers(rd.t, rd.dir)
	rd.servers.expectedError = "the backup has failed" // if it begins before the election; n1 tries again
	for _, dir := range rd.servers.Dirs[1:] {          // so that settle need not wait until they find their old backups
		check(rd.t, os.RemoveAll(filepath.Join(dir, "backups")))
	}
	rd.servers.start(0, rd.version, serveFlags(filepath.Join(rd.dir, "new-backups"))...)
	rd.servers.start(1, rd.version, serveFlags("off")...)
	rd.servers.level(rd.version, 2)
	rd.servers.start(2, rd.version, serveFlags("off")...)
	rd.servers.awaitEndOfDoubts(rd.version)
	rd.settle()
}

// serveFlags make the servers independent of the date and of how long the test takes.
func serveFlags(backups string) []string {
	return []string{"--backups", backups, "--purge-after", "1s", "--file-grace", "1s"}
}

// backgroundWork is what parleyd status --json says while a server catches up, purges, sends email or makes its
// first backup.
var backgroundWork = regexp.MustCompile(
	`"(behind|lacking|overdue_ms)":[1-9]|"waiting":[1-9]\d*,"accepted"|"scanning":true|"done":false|"age_ms":-1|"older":\["`,
)

// heldByRemovedServer matches an erasure that waits only for an operator to delete a removed server's data.
var heldByRemovedServer = regexp.MustCompile(`"done":false,"may_hold":\[\{[^{}]*"reason":"removed"[^{}]*\}\]`)

// settle waits until n1 leads and no server has work left.
func (rd *reader) settle() {
	var result proctest.Result
	awaitResult(rd.t, "idle servers that n1 leads", &result, func() bool {
		result = rd.runOnce("parleyd status: --data n1", "--json")
		isBusy := backgroundWork.MatchString(heldByRemovedServer.ReplaceAllString(result.Stdout, ""))
		if !rd.release.hasOnlyStoredWarning(result) || isBusy {
			return false
		}
		status := objectsOf(rd.t, result.Stdout)[0]
		if status["leader"] != "n1" {
			rd.runOnce("parleyd lead: n1 --data n1") // the next status shows whether it has worked
			return false
		}
		rd.position = [2]any{status["term"], status["index"]}
		return rd.isComplete(status)
	})
}

// isComplete reports whether all servers have saved all entries, and the status has the parts that come with a delay.
func (rd *reader) isComplete(status map[string]any) bool {
	members := status["members"].([]any)
	if slices.ContainsFunc(members, func(m any) bool { return m.(map[string]any)["durable"] != status["index"] }) {
		return false
	}
	foundOldBackups := members[0].(map[string]any)["leftover_backups"] != nil
	return status["web_push"] != nil && foundOldBackups
}
