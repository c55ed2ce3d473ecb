package e2e

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"parley/internal/terminal/exit"
	"parley/internal/terminal/render"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
)

// sitter is parley at a terminal of its own, and a person who types and reads.
type sitter struct {
	testing.TB
	cmd    *exec.Cmd
	master *os.File
	slave  *os.File

	mu     sync.Mutex
	more   *sync.Cond
	screen []byte
	from   int // what is before has been looked at
}

// sit starts line mode. There is no colour, so that screens can be compared, and a busy machine has time to answer.
func sit(t *testing.T, home string, servers []string, args ...string) *sitter {
	t.Helper()
	return sitAt(t, parley(t, home, servers, append([]string{"--timeout", "2m"}, args...)...))
}

func sitAt(t testing.TB, cmd *exec.Cmd) *sitter {
	t.Helper()
	s := &sitter{TB: t}
	s.more = sync.NewCond(&s.mu)
	s.master, s.slave = proctest.OpenPTY(t)
	s.cmd = cmd
	s.cmd.Env = append(s.cmd.Env, "NO_COLOR=1")
	s.cmd.Stdin, s.cmd.Stdout, s.cmd.Stderr = s.slave, s.slave, s.slave
	s.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := s.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.cmd.Process.Kill(); s.cmd.Wait() })
	go s.read()
	return s
}

func (s *sitter) read() {
	buf := make([]byte, 4096)
	for {
		n, err := s.master.Read(buf)
		s.mu.Lock()
		s.screen = append(s.screen, buf[:n]...)
		s.mu.Unlock()
		s.more.Broadcast()
		if err != nil {
			return
		}
	}
}

func (s *sitter) press(keys string) {
	s.Helper()
	if _, err := s.master.WriteString(keys); err != nil {
		s.Fatal(err)
	}
}

// seenWithin is long after anything should be seen, also on a machine that is very busy.
const seenWithin = time.Minute

// see waits until the screen shows one of the texts, and returns the output from the last call up to that text.
func (s *sitter) see(texts ...string) string {
	s.Helper()
	begun := time.Now()
	late := time.AfterFunc(seenWithin, s.more.Broadcast)
	defer late.Stop()
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		news := s.screen[s.from:]
		for _, text := range texts {
			if i := bytes.Index(news, []byte(text)); i >= 0 {
				seen := string(news[:i+len(text)])
				s.from += len(seen)
				return seen
			}
		}
		if time.Since(begun) >= seenWithin {
			s.Fatalf("never saw %q, but\n%q", texts, news)
		}
		s.more.Wait()
	}
}

// exits waits for the end, and gives the rest of the screen.
func (s *sitter) exits(want int) string {
	s.Helper()
	s.cmd.Wait()
	if got := s.cmd.ProcessState.ExitCode(); got != want {
		s.Errorf("exit %d, want %d", got, want)
	}
	return s.see(modesOff)
}

// room is a server with two people on it: ada sits at a terminal, bob uses commands.
type room struct {
	*testing.T
	servers *servers
	dir     string
	ada     *sitter
	flags   []string // ada's
}

func newRoom(t *testing.T, open bool) *room {
	t.Helper()
	t.Parallel()
	r := &room{T: t, dir: t.TempDir()}
	var err error
	if r.servers, err = startServers(t, t.TempDir(), 1, open, nil); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.servers.stop)
	return r
}

func (r *room) bob(args ...string) string {
	r.Helper()
	cmd := parley(r, filepath.Join(r.dir, "bob"), r.servers.addresses(), args...)
	cmd.Stderr = &logWriter{r.T}
	out, err := cmd.Output()
	if err != nil {
		r.Fatalf("parley %s: %v", strings.Join(args, " "), err)
	}
	return string(out)
}

// enter brings ada to her prompt, with bob as the recipient.
func (r *room) enter() {
	r.Helper()
	r.bob("signup", "bob")
	r.ada = sit(r.T, filepath.Join(r.dir, "ada"), r.servers.addresses(), r.flags...)
	r.ada.see(askDoor)
	r.ada.press("1|ada\r")
	want := "1|ada\r\n" + render.SignupDone + "\r\n" + commands + "\r\n"
	if got := r.ada.see(commands + "\r\n"); got != want {
		r.Errorf("signing up shows %q, want %q", got, want)
	}
	r.ada.press("@bob\r")
	r.ada.see("[@bob] ")
}

// enterAndListen also waits for ada's feed, so that what comes next is not shown as missed.
func (r *room) enterAndListen() {
	r.Helper()
	r.enter()
	r.bob("send", "ada", "ready")
	r.ada.see("R[bob] ready\r\n")
	r.ada.see("[@bob] ")
}

// want compares screens; every time of day counts as 15:04.
func (r *room) want(what, got, want string) {
	r.Helper()
	got = regexp.MustCompile(`\d\d:\d\d `).ReplaceAllString(got, "15:04 ")
	if got != want {
		r.Errorf("%s shows\n     %q\nwant %q", what, got, want)
	}
}

// What arrives is printed above the line being typed, which stays as it is: golden bytes.
func TestTerminalPrintsAbove(t *testing.T) {
	tier.Slow(t)
	r := newRoom(t, true)
	r.enterAndListen()
	r.ada.press("how 世界")
	r.ada.see("how 世界")
	r.bob("send", "ada", "hi\nthere")
	r.want("an incoming message", r.ada.see("[@bob] how 世界"), "\r\x1b[J15:04 R[bob] hi\r\n      there\r\n[@bob] how 世界")
	r.ada.press("\x1b[D") // one to the left: the rest stays right of the cursor
	r.ada.see("\r\x1b[13C")
	r.bob("send", "ada", "again")
	r.want("the next one", r.ada.see("\x1b[13C"), "\r\x1b[J15:04 R[bob] again\r\n[@bob] how 世界\r\x1b[13C")
	r.ada.press("!\r")
	r.ada.see("S[bob] how 世!界\r\n")
	if got := r.bob("read"); got != "R[ada] how 世!界\n" {
		t.Errorf("bob got %q", got)
	}
}

// Ctrl+C clears a line, and logs out on an empty one; then the terminal prints nothing, whoever
// writes (T9, C31, C38, C39); at the first prompt it quits.
func TestT9TerminalAfterLogout(t *testing.T) {
	tier.Slow(t)
	r := newRoom(t, true)
	r.enter()
	r.ada.press("xyz")
	r.ada.see("xyz")
	r.ada.press("\x03")
	r.want("Ctrl+C in a line", r.ada.see("\x1b[J"), "\r\x1b[7C\x1b[J")
	r.ada.press("\x03")
	r.want("Ctrl+C on an empty line", r.ada.see(askDoor), "\r\n"+render.LogoutDone+"\r\n"+askDoor)
	r.bob("send", "ada", "are you there?")
	r.ada.press("x\r")
	r.want("a terminal that is logged out", r.ada.see(askDoor), "x\r\n"+invalidInput+"\r\n-- type 1|x to sign up or 2|x to sign in\r\n"+askDoor)
	r.ada.press("\x03")
	r.want("Ctrl+C at the first prompt", r.ada.exits(exit.Interrupted), "\r\n"+modesOff)
}

// Ctrl+D on an empty line quits and leaves the device logged in.
func TestTerminalCtrlD(t *testing.T) {
	tier.Slow(t)
	r := newRoom(t, true)
	r.enter()
	r.ada.press("\x04")
	r.want("Ctrl+D", r.ada.exits(exit.OK), "\r\n"+modesOff)
	r.ada = sit(t, filepath.Join(r.dir, "ada"), r.servers.addresses())
	r.want("the next life", r.ada.see(commands+"\r\n"), modesOn+"-- logged in as ada\r\n"+commands+"\r\n")
	r.bob("send", "ada", "good morning")
	r.ada.see("R[bob] good morning\r\n")
}

// modes are those of a terminal: whether it echoes, and more.
func modes(t *testing.T, terminal *os.File) (m syscall.Termios) {
	t.Helper()
	proctest.Ioctl(t, terminal, syscall.TCGETS, unsafe.Pointer(&m))
	return m
}

// Whichever signal ends the process, the terminal is left as it was.
func TestTerminalSignals(t *testing.T) {
	tier.Slow(t)
	r := newRoom(t, true)
	r.enter()
	fresh, _ := proctest.OpenPTY(t)
	for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGABRT} {
		r.ada.press("unfinished")
		r.ada.see("unfinished")
		r.ada.cmd.Process.Signal(signal)
		r.ada.cmd.Wait()
		r.ada.see(modesOff)
		if got, want := modes(t, r.ada.slave), modes(t, fresh); got != want {
			t.Errorf("after %v the terminal's modes are\n     %+v\nwant %+v", signal, got, want)
		}
		r.ada = sit(t, filepath.Join(r.dir, "ada"), r.servers.addresses())
		r.ada.see(commands)
	}
}

// Ctrl+Z gives the terminal to the shell, and with fg the line being typed is there again.
func TestTerminalSuspend(t *testing.T) {
	tier.Slow(t)
	r := newRoom(t, true)
	cmd := parley(t, filepath.Join(r.dir, "ada"), r.servers.addresses())
	cmd.Args = []string{"sh", "-c", `set -m; "$0"; echo stopped; read answer; fg`, cmd.Path}
	cmd.Path = "/bin/sh"
	r.ada = sitAt(t, cmd)
	r.ada.see(askDoor)
	r.ada.press("1|ad")
	r.ada.see("1|ad")
	r.ada.press("\x1a")
	r.ada.see("stopped")
	if modes(t, r.ada.slave).Lflag&syscall.ECHO == 0 {
		t.Error("the shell's terminal does not echo")
	}
	r.ada.press("\n")
	r.ada.see(modesOn + "\r\x1b[J" + askDoor + "1|ad")
	r.ada.press("a\r")
	r.ada.see(commands)
	r.ada.press("\x04") // the shell's child would outlive the test
	r.ada.exits(exit.OK)
}

// A password is not echoed after the process was stopped, whatever the shell did to the terminal.
func TestTerminalStoppedPassword(t *testing.T) {
	tier.Slow(t)
	r := newRoom(t, false)
	for prompt, args := range map[string][]string{askSecret: nil, "Password": {"signup", "ada"}} {
		r.ada = sit(t, filepath.Join(r.dir, "ada"), r.servers.addresses(), args...)
		if args == nil {
			r.ada.see(askDoor)
			r.ada.press("1|ada\r")
		}
		r.ada.see(prompt)
		var status syscall.WaitStatus
		r.ada.cmd.Process.Signal(syscall.SIGSTOP)
		if _, err := syscall.Wait4(r.ada.cmd.Process.Pid, &status, syscall.WUNTRACED, nil); err != nil || !status.Stopped() {
			t.Fatalf("it did not stop: %v, %v", status, err)
		}
		fresh, _ := proctest.OpenPTY(t)
		shell := modes(t, fresh)
		proctest.Ioctl(t, r.ada.slave, syscall.TCSETS, unsafe.Pointer(&shell))
		r.ada.cmd.Process.Signal(syscall.SIGCONT)
		r.ada.see(prompt)
		if modes(t, r.ada.slave).Lflag&syscall.ECHO != 0 {
			t.Errorf("%v: what is typed now is echoed", args)
		}
	}
}

// Hostile text leaves the terminal's state alone: none of its bytes gets there (T14).
func TestT14TerminalHostileText(t *testing.T) {
	tier.Slow(t)
	r := newRoom(t, true)
	r.enterAndListen()
	r.bob("send", "ada", "\x1b[2J\x1b]0;title\x07\u009b31m\u202e\r\x08\x1b[?2004h")
	r.want("a hostile message", r.ada.see("[@bob] "),
		"\r\x1b[J15:04 "+`R[bob] \x1b[2J\x1b]0;title\x07\u009b31m\u202e\x0d\x08\x1b[?2004h`+"\r\n[@bob] ")
}

// At a terminal with colours, the texts of others and one's own are formatted. A pipe gets them as they were typed.
func TestTerminalFormatsTexts(t *testing.T) {
	tier.Slow(t)
	r := newRoom(t, true)
	r.flags = []string{"--color", "always"}
	r.enter()
	r.bob("send", "ada", "*hi* :tada:")
	r.ada.see("] \x1b[1mhi\x1b[0m 🎉\r\n")
	r.ada.see("[@bob] ")
	r.ada.press("_so_\r")
	r.ada.see("S[bob] \x1b[3mso\x1b[0m\r\n")
	if got := r.bob("read"); got != "R[ada] _so_\n" {
		t.Errorf("bob got %q", got)
	}
}

// Pasting several lines asks once and sends one message.
func TestTerminalPaste(t *testing.T) {
	tier.Slow(t)
	r := newRoom(t, true)
	r.enter()
	r.ada.press("\x1b[200~one\rtwo\rthree\r\x1b[201~\r")
	r.ada.see("Send these 3 lines as one message? [y/N]: ")
	r.ada.press("y\r")
	r.ada.see("S[bob] one\r\n      two\r\n      three\r\n")
	r.ada.press("\x1b[200~not\rthis\x1b[201~\r")
	r.ada.see("Send these 2 lines as one message? [y/N]: ")
	r.ada.press("no\r")
	r.ada.see("-- not sent\r\n")
	if got, want := r.bob("read"), "R[ada] one\n    two\n    three\n"; got != want {
		t.Errorf("bob got %q, want %q", got, want)
	}
}

// A password is asked for without echo, and is not in the line history.
func TestTerminalPassword(t *testing.T) {
	tier.Slow(t)
	r := newRoom(t, false)
	r.ada = sit(t, filepath.Join(r.dir, "ada"), r.servers.addresses())
	r.ada.see(askDoor)
	r.ada.press("1|ada\r")
	r.ada.see(askSecret)
	r.ada.press("s3cret\r")
	r.want("a password", r.ada.see(askSecret), "\r\n"+askSecret)
	r.ada.press("s3cret\r")
	r.ada.see(commands + "\r\n")
	r.ada.press("\x04")
	r.ada.exits(exit.OK)
	data, err := os.ReadFile(filepath.Join(r.dir, "ada", "history"))
	if err != nil || string(data) != "1|ada\n" {
		t.Errorf("line history %q, %v; want 1|ada", data, err)
	}
}

// A takeover ends the session at the old terminal at once, says by whom, and 2|name! takes it back (T8).
func TestT8TerminalTakenOver(t *testing.T) {
	tier.Slow(t)
	r := newRoom(t, true)
	r.enterAndListen()
	cmd := parley(t, filepath.Join(r.dir, "phone"), r.servers.addresses(), "login", "ada", "--takeover", "--label", "phone")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("login: %v\n%s", err, out)
	}
	r.want("a takeover", r.ada.see(askDoor), "\r\x1b[J-- taken over by \"phone\"; 2|ada! takes it back\r\n[@bob] \r\n"+askDoor)
	r.ada.press("2|ada\r")
	r.ada.see(elsewhere + "\r\n-- signed in on \"phone\" since ")
	r.ada.see("; type 2|ada! to sign in here instead\r\n-- This cluster allows one device at a time.")
	r.ada.see(askDoor)
	r.ada.press("2|ada!\r")
	r.ada.see(render.LoginDone + "\r\n" + commands + "\r\n")
}
