package released

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// unpack gives a directory with all that a release stored: three servers that were killed while people talked, the
// directories of those people, a backup and a history.
func (r release) unpack(t *testing.T) string {
	t.Helper()
	return r.Data(t)
}

// address is that of the release's stored port+n.
func (r release) address(n int) string { return fmt.Sprint("127.0.0.1:", r.port+n) }

// takePorts waits until no other test on this machine uses the addresses in the release's data. They cannot be chosen.
func (r release) takePorts(t *testing.T) {
	t.Helper()
	for _, name := range []string{"parley", "parleyd"} { // so that the other test does not wait for a build
		today.command(t, name)
	}
	proctest.HoldPort(t, r.port)
}

// storedServers are those in dir, not yet started. It takes the release's ports.
func (r release) storedServers(t *testing.T, dir string) *servers {
	t.Helper()
	r.takePorts(t)
	var dirs, addresses []string
	for _, n := range r.servers {
		l, err := net.Listen("tcp", r.address(n))
		if errors.Is(err, syscall.EADDRINUSE) {
			t.Fatalf("%s is in use: end the program that listens there. The released servers have this address in their data",
				r.address(n))
		} else if err != nil {
			t.Fatal(err)
		}
		l.Close()
		dirs = append(dirs, filepath.Join(dir, fmt.Sprint("n", n)))
		addresses = append(addresses, r.address(n))
	}
	s := newServers(t, dirs, addresses)
	s.storedLevel = r.Level
	if r.Level >= chat.Upkeep {
		s.company = r.startStoredProvider(t, dir)
		s.page = fmt.Sprint("http://localhost:", r.port+11)
	}
	if r.Level >= chat.Level11 {
		s.relay = r.startStoredRelay(t, dir, &s.defersEmail)
	}
	return s
}

// storedPerson runs today's parley with a profile in dir.
func (s *servers) storedPerson(dir, home string) person {
	return person{t: s.t, version: today, home: filepath.Join(dir, home), servers: s.Addresses}
}

// Servers and people of a release go on with today's commands where they were killed: nothing is missing,
// twice or out of order.
func TestReleasedServersAndPeople(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	eachRelease(t, chat.FirstLevel, func(t *testing.T, r release) {
		r.NightlyUnlessLatest(t)
		dir := r.unpack(t)
		s := r.storedServers(t, dir)
		r.promisedData(t)
		spare := r.unpack(t) // so that the servers meet their files as the kill left them
		for _, n := range r.servers {
			today.operate(t, "verify", "--data", filepath.Join(spare, fmt.Sprint("n", n)))
		}
		s.startAll(today)
		s.leader(today)
		s.awaitEndOfDoubts(today)
		health := "ok"
		if r.warning != "" {
			health = "degraded"
			realnettest.Until(t, "the stored warning", func() bool {
				return r.hasOnlyStoredWarning(proctest.Run(t,
					today.command(t, "parleyd", "status", "--json", "--data", s.Dirs[0])))
			})
		}
		if v := s.level(today, 3); v.Health != health || s.accounts() != r.accounts {
			t.Errorf("the servers are %s with %d accounts, want %s with %d", v.Health, s.accounts(), health, r.accounts)
		}
		who := func(home string) person { return s.storedPerson(dir, home) }
		r.people(t, s, dir, who)
		contains(t, who("judge").parley("check", filepath.Join(dir, "history.jsonl")),
			"PASS  412 operations")

		// The cluster can lose one, which finds its place again.
		ada := who("home-ada")
		bob := who("home-bob")
		before := bob.parley("history", "ada", "--limit", "100", "--json")
		if code := s.Stop(0, syscall.SIGKILL); code != -1 {
			t.Errorf("n1 had ended by itself, with exit code %d", code)
		}
		ada.parley("send", "bob", "without n1")
		s.level(today, 2)
		s.start(0, today)
		s.level(today, 3)
		sameObjects(t, bob.parley("history", "ada", "--limit", "100", "--json"), before+`{"body":"without n1"}`)

		if r.Name == proctest.Latest().Name {
			usesLevel13(t, s, who)
		}
	})
}

// usesLevel13 upgrades the stored cluster, and adds rows to tables of feature level 13 while n1 is down. n1 then receives
// them in a snapshot, and uses them as the leader.
func usesLevel13(t *testing.T, s *servers, who func(home string) person) {
	ada := who("home-ada")
	bob := who("home-bob")
	today.operate(t, "upgrade", "--data", s.Dirs[0])
	s.Stop(0, syscall.SIGTERM)
	ada.parley("room", "create", "draft", "--private")
	ada.parley("room", "invite", "draft", "bob")
	ada.parley("room", "invite", "draft", "cleo") // this notice moves bob's read marker
	invite := strings.TrimSpace(ada.parley("invite", "--guest", "--rooms", "draft"))
	ada.parley("room", "rename", "draft", "relaunch")
	bob.parley("keywords", "add", "outage")
	bob.parley("me", "--zone", "Asia/Tokyo")

	today.operate(t, "condemn", "--data", s.Dirs[0])
	s.start(0, today)
	realnettest.Until(t, "n1 to install a snapshot and lead", func() bool {
		return strings.Contains(s.Log(0), "snapshot installed") &&
			proctest.Run(t, today.command(t, "parleyd", "lead", "n1", "--data", s.Dirs[0])).Code == 0
	})
	if unread := bob.parley("unread"); !regexp.MustCompile(`#relaunch .*you were added`).MatchString(unread) {
		t.Errorf("#relaunch is not new to bob:\n%s", unread)
	}
	sameObjects(t, ada.parley("people", "bob", "--json"), `{"zone":"Asia/Tokyo"}`)
	newcomer := who("home-newcomer")
	newcomer.parley("join", invite, "--name", "newcomer", "--password-file", passwordFile(t))
	newcomer.parley("send", "#relaunch", "an outage")
	contains(t, bob.parley("mentions"), "an outage")
	s.level(today, 3)
}

// hasOnlyStoredWarning reports whether parleyd status --json lists the problem stored in the archive, if
// any, and no other.
func (r release) hasOnlyStoredWarning(result proctest.Result) bool {
	if r.warning == "" {
		return result.Code == 0
	}
	var status struct{ Problems []string }
	err := json.Unmarshal([]byte(result.Stdout), &status)
	return err == nil && len(status.Problems) == 1 && strings.Contains(status.Problems[0], r.warning)
}

// settles demands that the outbox has one send, which had no answer when its writer was killed, and settles it.
func (p person) settles(text string) {
	p.t.Helper()
	if out := p.parley("outbox"); strings.Count(out, "\n") != 1 || !strings.Contains(out, text) {
		p.t.Errorf("the outbox has\n%swant one send: %s", out, text)
	}
	p.parley("outbox", "retry")
	if out := p.parley("outbox") + p.parley("outbox", "retry"); out != "" {
		p.t.Errorf("the outbox is settled, and has\n%s", out)
	}
}

// peopleOf01 looks at the profiles and messages of 0.1.
func peopleOf01(t *testing.T, _ *servers, dir string, who func(home string) person) {
	ada := who("home-ada")
	bob := who("home-bob")
	cleo := who("home-cleo")

	// Bob has what he had, object by object, and ada's last message once.
	ada.settles("never answered in this life")
	sameObjects(t, bob.parley("history", "ada", "--limit", "100", "--json"),
		textOf(t, dir, "bob-ada.json")+`{"body":"never answered in this life"}`)

	// What came for cleo while she was away is printed once.
	var missed strings.Builder
	for i := range 15 {
		fmt.Fprintf(&missed, "R[ada] for the absent %d\n", i+1)
	}
	if got := cleo.parley("read"); got != missed.String() {
		t.Errorf("cleo reads\n%swant\n%s", got, missed.String())
	}
	if got := cleo.parley("read"); got != "" {
		t.Errorf("cleo reads again\n%s", got)
	}

	// Dan deleted his account, and made another one on another device.
	if r := who("home-dan").ends(77, "whoami"); !strings.Contains(r.Stderr, "not signed in") {
		t.Errorf("dan's first device is told\n%s", r.Stderr)
	}
	dan := who("home-dan2")
	if got := dan.parley("whoami"); !strings.HasPrefix(got, "Signed in as dan on ") {
		t.Errorf("dan's second device is %s", got)
	}
	if got := dan.parley("history", "ada"); strings.Count(got, "\n") != 1 ||
		!strings.HasSuffix(got, "S[ada] back again\n") {
		t.Errorf("dan has sent\n%swant one message: back again", got)
	}
}

// peopleOf02 looks at the profiles, rooms, settings and invite of 0.2.
func peopleOf02(t *testing.T, s *servers, dir string, who func(home string) person) {
	ada := who("home-ada")
	bob := who("home-bob")
	cleo := who("home-cleo")
	password := filepath.Join(dir, "pw")

	// n3 stays removed, and each server has the key that the others and the profiles know.
	sameObjects(t, today.operate(t, "status", "--json", "--server", strings.Join(s.Addresses, ",")), `{"size":3,"login_policy":"multi","members":[
		{"id":"n1","role":"voter","key":"IkZlN5pXFC5rK-Q19J4vTzR_"},
		{"id":"n2","role":"voter","key":"LRNW9vWw9P_mI6YjLYmq4bHJ"},
		{"id":"n4","role":"voter","key":"zgh7B9WKyntFpDVz2dPSx7io"}]}`)

	// Ada is administrator on two devices. Bob gets her last message once.
	ada.settles("unsettled")
	sameObjects(t, bob.parley("history", "ada", "--json"),
		`{"seq":1,"body":"recorded"} {"seq":2,"from":"ada","body":"unsettled"}`)
	sameObjects(t, ada.parley("whoami", "--json")+who("home-ada2").parley("whoami", "--json"), `
		{"name":"ada","uid":10,"role":"admin","device":"39815aa56708a660eddc7deb2d9ea7af"}
		{"name":"ada","uid":10,"role":"admin","device":"c97480dc779419b165ab8bf6aace25ab"}`)

	// Bob has a room with a reply, an edit and a message that was taken back; a private one from his joining on; and an
	// archived one.
	sameObjects(t, bob.parley("history", "#ops", "--limit", "100", "--json"), textOf(t, dir, "bob-ops.json"))
	sameObjects(t, bob.parley("history", "#secret", "--json"), textOf(t, dir, "bob-secret.json"))
	sameObjects(t, bob.parley("history", "#old:25", "--json"),
		`{"body":"created the room"} {"from":"bob","body":"last words"} {"body":"archived the room"}`)

	// Cleo has her read marks and her block, and finds the edited message. The search index may follow
	// the log with a delay.
	sameObjects(t, cleo.parley("unread", "--json"), textOf(t, dir, "cleo-unread.json"), "unread")
	sameObjects(t, cleo.parley("block", "--json"), `{"name":"dan","state":"blocked"}`)
	sameObjects(t, cleo.search("typo"),
		`{"conv":"#ops","seq":15,"body":"a *star*, an _underscore_ and a typo","edited":true} {"hits":1}`)

	// Dan is suspended. When he is let in again, his password works, and so does cleo's block.
	dan := who("home-dan")
	dan.ends(77, "whoami")
	sameObjects(t, dan.ends(77, "login", "dan", "--password-file", password, "--json").Stdout, `{"code":"E_SUSPENDED"}`)
	ada.parley("user", "resume", "dan")
	dan.parley("login", "dan", "--password-file", password)
	sameObjects(t, cleo.try("send", "dan", "hello", "--json").Stdout, `{"code":"E_BLOCKED"}`)

	// The invite admits one person.
	join := []string{"join", strings.TrimSpace(textOf(t, dir, "invite.txt")), "--password-file",
		password, "--json", "--name"}
	sameObjects(t, who("home-eve").parley(append(join, "eve")...), `{"name":"eve","state":"signed up"}`)
	sameObjects(t, who("home-fay").ends(77, append(join, "fay")...).Stdout, `{"code":"E_NO_SUCH_INVITE"}`)

	// max-body is 20000, although node.json has the founders' 16384.
	ada.parley("send", "eve", strings.Repeat("x", 20000))
	sameObjects(t, ada.try("send", "eve", strings.Repeat("x", 20001), "--json").Stdout, `{"code":"E_TOO_LARGE"}`)
}

// search returns the JSON of a search whose index had all of the log.
func (p person) search(args ...string) (out string) {
	p.t.Helper()
	realnettest.Until(p.t, "the search index", func() bool {
		out = p.parley(append([]string{"search", "--json"}, args...)...)
		objects := objectsOf(p.t, out)
		summary := objects[len(objects)-1]
		return summary["indexed"].(float64) >= summary["pos"].(float64)
	})
	return out
}

func textOf(t testing.TB, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// lineOf returns the only line of a file.
func lineOf(t testing.TB, path ...string) string {
	t.Helper()
	return strings.TrimSpace(textOf(t, path...))
}

// A backup of a release verifies, and a new cluster begins with all that is in it.
func TestReleasedBackup(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	eachRelease(t, chat.FirstLevel, func(t *testing.T, r release) {
		r.NightlyUnlessLatest(t)
		r.promisedData(t)
		whole := func(what, file string, changed map[string]string, mayHaveNotices bool) {
			t.Helper()
			out := " " + strings.Join(rowCounts(readBackupFile(t, file)), ", ") + ","
			for _, want := range r.backupRows {
				want = cmp.Or(changed[want], want)
				hasNotices := mayHaveNotices && messageRows(" "+want) > 0 && messageRows(out) > messageRows(" "+want)
				if !strings.Contains(out, " "+want+",") && !hasNotices {
					t.Errorf("%s: want %q in\n%s", what, want, out)
				}
			}
		}
		backup := filepath.Join(r.Data(t, "backup.parley"), "backup.parley")
		contains(t, today.operate(t, "backup", "verify", backup), "Verified")
		whole("the backup", backup, nil, false)
		s := found(t, today, 3, "backup restore "+backup)
		today.operate(t, "backup", "create", backup+".restored", "--unencrypted", "--data", s.Dirs[0])
		whole("the restored server", backup+".restored", r.restoredRows, false)
		s.startAll(today)
		s.level(today, 3)
		if s.accounts() != r.accounts {
			t.Errorf("the new cluster has %d accounts, want %d", s.accounts(), r.accounts)
		}
		for i := range s.Dirs {
			s.Stop(i, syscall.SIGTERM)
		}
		// Scheduled items follow the real date. The cluster holds those that are due, and sends their authors a notice.
		today.operate(t, "backup", "create", backup+".again", "--unencrypted", "--data", s.Dirs[0])
		whole("the new cluster's backup", backup+".again", r.restoredRows, r.Level >= chat.Level10)
	})
}

// messageRows returns the number of messages in a list of row counts, or 0.
func messageRows(counts string) int {
	_, rest, _ := strings.Cut(counts, " message ")
	digits, _, _ := strings.Cut(rest, ",")
	n, _ := strconv.Atoi(digits) // 0 after an error
	return n
}
