//go:build slow || nightly

package browser

import (
	"archive/zip"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
)

// The tutorial runs in the network of .ci/isolate, from which no packet leaves. Its names, addresses, ports and paths
// are those of the page. This differs:
//
//   - The CA is Pebble, the DNS server is Pebble's, and the bucket is gofakes3.
//   - There is one user, and no systemd. "systemctl" runs the command of the package's unit.
//   - The terminal client does what the reader does in a browser. TestDomainFromThreeEmptyMachines signs up in
//     Chromium.

const letsEncrypt = "https://acme-v02.api.letsencrypt.org/directory"

// reader follows the tutorial.
type reader struct {
	*internet
	machines map[string]*machine
	trusted  string              // the file with the roots of the CA and the bucket
	records  map[string][]string // the addresses of each DNS name
	printed  string              // all output so far
}

// inProse is what the page asks for in words. The reader does it under this heading, before the next command.
var inProse = map[string]func(*reader){
	"5. Become the administrator": func(r *reader) { r.signUp("ada", "join --name ada", `https://\S+/join#\S+`) },
	"6. Import from Slack": func(r *reader) {
		writeSlackExport(r.t, filepath.Join(r.machines["n1"].data, "home", "export.zip"))
	},
	"7. Invite the team":      func(r *reader) { r.signUp("bob", "reset", `bob@example.com +(https://\S+)`) },
	"8. Set up phones":        func(r *reader) { r.signUp("dee", "join --name dee", `https://\S+/join#\S+`) },
	"9. Test failover":        func(r *reader) { r.switchOff("n3"); r.chat("ada", "", "send '#ops' without n3") },
	"10. Replace the machine": func(r *reader) { r.deleteRecords("203.0.113.3") },
}

// Each command of the tutorial works on three machines, and prints what the page shows.
func TestDomainTutorial(t *testing.T) {
	tier.Nightly(t, "domain")
	r := startReader(t)
	steps, _ := parseTutorial(readTutorial(t))
	done := 0
	for _, s := range steps {
		switch {
		case inProse[s.heading] != nil:
			inProse[s.heading](r)
			done++
		case s.file != "":
			r.must(s.machine, s.text, "cat >"+s.file)
		case s.command != "":
			check(t, r.follow(s))
		}
	}
	if done != len(inProse) {
		t.Errorf("the page has %d of the %d headings of inProse", done, len(inProse))
	}
	if history := r.chat("bob", "", "history '#ops'"); !hasAll(history, []string{"The release is out", "without n3"}) {
		t.Errorf("after all steps, #ops has:\n%s", history)
	}

	for _, planted := range []string{
		"n1$ sudo -u parley parleyd invite --days 3\n…\n",
		"n1$ sudo -u parley parleyd set registration\nclosed\n",
		"n1$ sudo -u parley parleyd set registration\n…\nn1$ echo $?\n1\n",
	} {
		if r.follow(parseCommands(planted)[0]) == nil {
			t.Errorf("the planted %q goes unnoticed", planted)
		}
	}
}

func startReader(t *testing.T) *reader {
	r := &reader{internet: startInternet(t), machines: map[string]*machine{}, records: map[string][]string{}}
	program(t, "parley")
	run(t, "ip", "address", "add", "203.0.113.254/24", "dev", "internet")
	_, root := r.startCA(90 * 24 * time.Hour)
	roots, err := os.ReadFile(root)
	check(t, err)
	r.trusted = filepath.Join(r.dir, "trusted.pem")
	check(t, os.WriteFile(r.trusted, append(roots, r.startBucket()...), 0o600))

	for i, name := range []string{"n1", "n2", "n3", "n4", "laptop"} {
		m := r.newMachine(i + 1)
		r.machines[name] = m
		for _, dir := range []string{
			"home", "var/lib/parley", "var/backups/parley", "var/tmp", "etc/default", "usr/local/lib/systemd/system",
		} {
			check(t, os.MkdirAll(filepath.Join(m.data, dir), 0o700))
		}
		check(t, os.WriteFile(filepath.Join(m.data, "boot_id"), []byte(name+"\n"), 0o600))
		run(t, "cp", packageFiles+"parleyd.service", filepath.Join(m.data, "usr/local/lib/systemd/system"))
		run(t, "cp", packageFiles+"parleyd.default", filepath.Join(m.data, "etc/default/parleyd"))
		r.must(name, "", fmt.Sprintf("ip address add 203.0.113.%d/24 dev eth0", i+1))
	}
	return r
}

const packageFiles = "../../../tools/package/files/"

// startBucket serves https://s3.example.com/our-backups, and returns its certificate.
func (r *reader) startBucket() []byte {
	store := s3mem.New()
	check(r.t, store.CreateBucket("our-backups"))
	l, err := net.Listen("tcp", routerAddress+":443")
	check(r.t, err)
	s := httptest.NewUnstartedServer(gofakes3.New(store).Server())
	check(r.t, s.Listener.Close())
	s.Listener = l
	s.StartTLS() // its certificate is for *.example.com
	r.t.Cleanup(s.Close)
	r.setRecords("s3.example.com", routerAddress)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})
}

// ownFolders gives a shell the folders of one machine, which are in $HOME/.., and a sudo that keeps the user.
const ownFolders = `
for dir in /var/lib /var/backups /var/tmp /etc/default /usr/local/lib; do mount --bind "$HOME/..$dir" $dir || exit; done
mount --bind "$HOME/../boot_id" /proc/sys/kernel/random/boot_id || exit # status tells machines apart by it
cd
sudo() { if [ "$1 $2" = "-u parley" ]; then shift 2; fi; "$@"; }
`

func (r *reader) shell(machine, line string) *exec.Cmd {
	m := r.machines[machine]
	if m == nil {
		r.t.Fatalf("there is no machine %s", machine)
	}
	cmd := m.command("unshare", "--mount", "bash", "-c", ownFolders+line)
	cmd.Env = []string{"PATH=" + scratch + ":" + os.Getenv("PATH"), "HOME=" + filepath.Join(m.data, "home"),
		"SSL_CERT_FILE=" + r.trusted}
	return cmd
}

// must runs a line that is not on the page.
func (r *reader) must(machine, input, line string) string {
	r.t.Helper()
	cmd := r.shell(machine, line)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if err != nil {
		r.t.Fatalf("%s$ %s: %v\n%s", machine, line, err, out)
	}
	return string(out)
}

func (r *reader) chat(person, input, args string) string {
	r.t.Helper()
	return r.must("laptop", input, "parley --profile "+person+" "+args)
}

// signUp uses the last link that was printed, and that matches the pattern.
func (r *reader) signUp(person, args, pattern string) {
	r.chat(person, r.lastPrinted(pattern)+"\n"+password+"\n", args+" --password-stdin")
}

func (r *reader) lastPrinted(pattern string) string {
	all := regexp.MustCompile(pattern).FindAllStringSubmatch(r.printed, -1)
	if all == nil {
		r.t.Fatalf("no command has printed %s", pattern)
	}
	last := all[len(all)-1]
	return last[len(last)-1]
}

var (
	startsService = regexp.MustCompile(`^sudo systemctl (enable --now|restart) parleyd$`)
	unitCommand   = regexp.MustCompile(`(?m)^ExecStart=(.*)`)
	printedRecord = regexp.MustCompile(`(?m)^  (\S+) +A +([\d.]+)$`)

	// onlyLooks matches the commands that the reader repeats until the servers have done their part.
	onlyLooks = regexp.MustCompile(`^curl |parleyd (status|members|domain|backup schedule)$`)
)

// follow runs a command of the page, and says how the result differs from what the page shows.
func (r *reader) follow(s tutorialStep) error {
	if startsService.MatchString(s.command) && s.text == "" {
		r.startService(s.machine)
		return nil
	}
	line := strings.NewReplacer("--domain ", strings.Join(r.caFlags(), " ")+" --domain ", "-o parley",
		"-o root").Replace(s.command)
	shown := strings.ReplaceAll(s.text, letsEncrypt, acmeDirectory)
	for begun := time.Now(); ; <-time.After(200 * time.Millisecond) {
		cmd := r.shell(s.machine, line)
		if strings.Contains(line, "parleyd join") {
			cmd.Stdin = strings.NewReader(r.lastPrinted(joinToken.String()) + "\n")
		} else if strings.Contains(line, "backup setup") { // a reader types it at the prompt
			cmd.Env = append(cmd.Env, "AWS_ACCESS_KEY_ID=YOUR-KEY-ID", "AWS_SECRET_ACCESS_KEY=YOUR-SECRET")
		}
		out, err := outputAtTerminal(r.t, cmd)
		if cmd.ProcessState == nil {
			return err
		}
		exit := fmt.Sprintln(cmd.ProcessState.ExitCode())
		if exit == s.exit && isShown(out, shown) {
			r.t.Logf("%s$ %s (%v)\n%s", s.machine, s.command, time.Since(begun).Round(time.Millisecond), out)
			r.printed += out
			r.createRecords(out)
			return nil
		}
		if !onlyLooks.MatchString(line) || time.Since(begun) > time.Minute {
			return fmt.Errorf("%s$ %s\n%sexit code %sbut the page shows:\n%sexit code %s",
				s.machine, s.command, out, exit, shown, s.exit)
		}
	}
}

// outputAtTerminal runs cmd and returns what it shows at a terminal, without progress lines.
func outputAtTerminal(t *testing.T, cmd *exec.Cmd) (string, error) {
	screen, terminal := proctest.OpenPTY(t)
	defer screen.Close()
	cmd.Stdout = terminal
	cmd.Stderr = terminal
	cmd.Env = append(cmd.Env, "TERM=dumb")
	err := cmd.Start()
	terminal.Close()
	if err != nil {
		return "", err
	}
	out, _ := io.ReadAll(screen) // fails when the command closes the terminal
	return strings.ReplaceAll(string(out), "\r\n", "\n"), cmd.Wait()
}

// startService does what systemd does with the package's unit.
func (r *reader) startService(machine string) {
	unit, err := os.ReadFile(packageFiles + "parleyd.service")
	check(r.t, err)
	m := r.machines[machine]
	if m.server != nil {
		m.server.Interrupt()
	}
	m.server = startCommand(r.t,
		r.shell(machine, ". /etc/default/parleyd && exec "+unitCommand.FindStringSubmatch(string(unit))[1]))
	m.server.AwaitText("server started")
}

// switchOff cuts the machine's link first, so that nobody hears its connections close.
func (r *reader) switchOff(machine string) {
	run(r.t, "ip", "link", "set", machine, "down")
	r.machines[machine].kill()
}

// createRecords adds the DNS records that a command asks for.
func (r *reader) createRecords(output string) {
	for _, m := range printedRecord.FindAllStringSubmatch(output, -1) {
		r.records[m[1]] = append(r.records[m[1]], m[2])
		check(r.t, r.tellDNS("add-a", m[1], m[2]))
	}
}

func (r *reader) deleteRecords(address string) {
	for name, addresses := range r.records {
		if i := slices.Index(addresses, address); i >= 0 {
			r.records[name] = slices.Delete(addresses, i, i+1)
			r.setRecords(name, r.records[name]...)
		}
	}
}

// writeSlackExport writes the workspace of the tutorial. It has no files, so nothing is downloaded.
func writeSlackExport(t *testing.T, path string) {
	export := fstest.MapFS{}
	for name, text := range map[string]string{
		"users.json": `[{"id":"U1","name":"ada","profile":{"email":"ada@example.com"}},
			{"id":"U2","name":"bob","profile":{"email":"bob@example.com"}},
			{"id":"U3","name":"cy","profile":{"email":"cy@example.com"}}]`,
		"channels.json": `[{"id":"C1","name":"general","is_general":true,"creator":"U1","created":1700000000,"members":["U1","U2","U3"]},
			{"id":"C2","name":"ops","creator":"U2","created":1700000000,"members":["U1","U2"]}]`,
		"general/2023-11-15.json": `[{"type":"message","subtype":"channel_join","user":"U3","text":"<@U3> has joined the channel","ts":"1700050000.000100"},
			{"type":"message","user":"U1","text":"Welcome, <@U3>","ts":"1700050060.000100"},
			{"type":"message","user":"U3","text":"Thanks","ts":"1700050120.000100"}]`,
		"ops/2023-11-15.json": `[{"type":"message","user":"U2","text":"The release is out","ts":"1700060000.000100"}]`,
	} {
		export[name] = &fstest.MapFile{Data: []byte(text)}
	}
	f, err := os.Create(path)
	check(t, err)
	defer f.Close()
	w := zip.NewWriter(f)
	check(t, w.AddFS(export))
	check(t, w.Close())
}
