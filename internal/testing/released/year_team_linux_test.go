package released

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/oidctest"
	"parley/internal/testing/proctest"
	"parley/realnet/realnettest"
)

const (
	yearPassword  = "correct horse"
	invitePattern = `parley://\S+`
	refusedCode   = 77
	yearPort      = 26540 // the lock for the archived server, which listens on the next port
)

// year holds the machines and people of TestAYearOfATeam. The fourth machine replaces a dead one, and the
// fifth gets the restore.
type year struct {
	*servers
	t        *testing.T
	data     string   // the directory in which the operator gives commands
	pages    []string // the address of each machine's page
	provider *oidctest.Provider

	password, secret  string // files with everybody's password, and with the client secret
	hook              string // the path of the webhook
	ada, bob, cy, bot person
	terminal          *proctest.Process   // Bob's parley watch
	texts             map[string][]string // that were acknowledged, by Bob's name for their conversation
}

func newYear(t *testing.T) *year {
	const machines = 5
	dirs := []string{filepath.Join(proctest.SmallDisk(t, "512m"), "n1")}
	addresses := realnettest.FreeAddresses(t, 2*machines)
	proctest.HoldPort(t, yearPort)
	addresses[0] = fmt.Sprint("127.0.0.1:", yearPort+1)
	for i := 2; i <= machines; i++ {
		dirs = append(dirs, filepath.Join(t.TempDir(), fmt.Sprint("n", i)))
	}
	y := &year{
		servers: newServers(t, dirs, addresses[:machines]), t: t, data: dirs[0],
		pages:    addresses[machines:],
		provider: oidctest.Start(), password: newFile(t, "password", yearPassword),
		secret: newFile(t, "secret", oidctest.ClientSecret),
		texts:  map[string][]string{},
	}
	y.expectedError = "the disk is full"
	t.Cleanup(y.provider.Close)
	return y
}

// told demands an exit code, and gives all that the command has printed.
func (y *year) told(code int, cmd *exec.Cmd) string {
	y.t.Helper()
	r := proctest.Run(y.t, cmd)
	if r.Code != code {
		y.t.Fatalf("%s: exit code %d, want %d\n%s%s", cmd, r.Code, code, r.Stdout, r.Stderr)
	}
	return r.Stdout + r.Stderr
}

func (y *year) parleyd(data string, args ...string) *exec.Cmd {
	return today.command(y.t, "parleyd", append(args, "--data", data)...)
}

func (y *year) operator(code int, args ...string) string {
	y.t.Helper()
	return y.told(code, y.parleyd(y.data, args...))
}

func (y *year) user(p person, code int, args ...string) string {
	y.t.Helper()
	return y.told(code, p.command(append(args, "--timeout", "1m")...))
}

// await repeats a command of the operator until it prints a text.
func (y *year) await(text string, args ...string) {
	y.t.Helper()
	var last string
	defer func() { contains(y.t, last, text) }()
	realnettest.Until(y.t, text, func() bool {
		r := proctest.Run(y.t, y.parleyd(y.data, args...))
		last = r.Stdout + r.Stderr
		return strings.Contains(last, text)
	})
}

func (y *year) bobSees(text string) {
	y.t.Helper()
	y.terminal.AwaitText(text)
}

func (y *year) find(pattern, text string) string {
	y.t.Helper()
	found := regexp.MustCompile(pattern).FindString(text)
	if found == "" {
		y.t.Fatalf("want %s in\n%s", pattern, text)
	}
	return found
}

func (y *year) startServer(i int) {
	y.start(i, today, "--web", y.pages[i], "--metrics", "off", "--warn-after", "8s")
}

// addServer returns what the operator is told with the token.
func (y *year) addServer(i int, flags ...string) string {
	told := y.operator(0, append([]string{"invite", "server"}, flags...)...)
	join := y.parleyd(y.Dirs[i], "join", "--no-serve", "--advertise", y.Addresses[i])
	join.Stdin = strings.NewReader(y.find(`parleyd://\S+`, told) + "\n")
	y.told(0, join)
	y.startServer(i)
	return told
}

func (y *year) giveSecret(i int) {
	y.t.Helper()
	contains(y.t, y.told(0, y.parleyd(y.Dirs[i], "sso", "set", "--client-secret-file", y.secret)),
		"has stored the client secret")
}

// keys is an invite without a code.
func (y *year) keys() string { return y.find(invitePattern, y.operator(0, "invite", "--no-code")) }

// newDevice knows no server until it gets an invite.
func (y *year) newDevice(name string) person {
	return person{t: y.t, version: today, home: filepath.Join(y.t.TempDir(), name)}
}

func (y *year) join(name, invite string) person {
	p := y.newDevice(name)
	y.user(p, 0, "join", invite, "--name", name, "--password-file", y.password)
	return p
}

// openPage signs a device in that stands for a browser, and confirms its person.
func (y *year) openPage(name string) *realnettest.Person {
	page := realnettest.NewPerson(name, yearPassword, y.Addresses[:3])
	y.t.Cleanup(page.Close)
	y.gives(page, chat.Login{Name: name}, chat.ByPassword, "")
	y.gives(page, chat.Prove{}, chat.ByPassword, "")
	return page
}

func (y *year) gives(page *realnettest.Person, cmd chat.Command, way chat.Way, proof string) {
	y.t.Helper()
	page.Secrets.Way = way
	page.Secrets.Proof = proof
	if reply, err := page.Command(y.t.Context(), cmd); err != nil || reply.Code != "" {
		y.t.Fatalf("%T: %q, %v", cmd, reply.Code, err)
	}
}

func (y *year) acknowledged(conversation, text string) {
	y.texts[conversation] = append(y.texts[conversation], text)
}

func (y *year) say(p person, to, text string) string {
	y.t.Helper()
	told := y.user(p, 0, "send", to, text)
	if to == "bob" {
		to = filepath.Base(p.home)
	}
	y.acknowledged(to, text)
	return told
}

// alert posts to the webhook at machine i, and repeats that with its key as the manual says.
func (y *year) alert(i int, text string) {
	y.t.Helper()
	realnettest.Until(y.t, "the webhook to take "+text, func() bool {
		request, err := http.NewRequestWithContext(y.t.Context(), "POST", "http://"+y.pages[i]+y.hook,
			strings.NewReader(fmt.Sprintf(`{"text":%q}`, text)))
		check(y.t, err)
		request.Header.Set("Idempotency-Key", text)
		response, err := http.DefaultClient.Do(request)
		return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
	})
	y.acknowledged("#alarms", text)
}

// checkMessages demands that each conversation has what was acknowledged, in that order, and otherwise only notices.
func (y *year) checkMessages() {
	total := 0
	for conversation, want := range y.texts {
		var got []string
		for line := range strings.Lines(y.bob.parley("history", conversation, "--json", "--limit", "1000")) {
			var m struct{ T, Body string }
			check(y.t, json.Unmarshal([]byte(line), &m))
			if m.T == "msg" {
				got = append(got, m.Body)
			}
		}
		total += len(want)
		if !slices.Equal(got, want) {
			y.t.Errorf("%s has\n%q, want\n%q", conversation, got, want)
		}
	}
	seq := y.find(`\d+`, y.user(y.bob, 0, "files", "#alarms"))
	contains(y.t, y.user(y.bob, 0, "download", "#alarms", seq, "--output", "-"), "the bytes of the plan")
	y.user(y.bob, 0, "audit")
	y.user(y.cy, 0, "audit")
	y.t.Logf("compared %d acknowledged messages in %d conversations", total, len(y.texts))
}
