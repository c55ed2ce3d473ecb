package e2e

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/internal/terminal/exit"
	"parley/internal/terminal/render"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// Without a terminal, tui refuses and names the command for that case.
func TestTUINeedsATerminal(t *testing.T) {
	cmd := parley(t, t.TempDir(), []string{"127.0.0.1:1"}, "tui")
	out, _ := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != exit.Usage || !strings.Contains(string(out), "parley watch") {
		t.Errorf("%v: %s", cmd.ProcessState, out)
	}
}

// The libraries of tui make no other command run tmux, or write a query to the terminal.
func TestOtherCommandsDoNotProbeTheTerminal(t *testing.T) {
	dir := t.TempDir()
	ok(t, os.WriteFile(filepath.Join(dir, "tmux"), []byte("#!/bin/sh\n: >\"$0.ran\"\n"), 0o755))
	master, slave := proctest.OpenPTY(t)
	cmd := parley(t, dir, nil, "version")
	cmd.Env = append(cmd.Env, "PATH="+dir, "TMUX=made-up", "COLORTERM=")
	cmd.Stdin = slave
	cmd.Stdout = slave
	ok(t, cmd.Run())
	slave.Close()
	out, _ := io.ReadAll(master)
	if _, err := os.Stat(filepath.Join(dir, "tmux.ran")); err == nil || bytes.ContainsRune(out, '\x1b') {
		t.Errorf("tmux has run: %v; the output is %q", err == nil, out)
	}
}

// window is a shell in a tmux server of its own, with ada's profile. Bob uses single commands.
type window struct {
	*testing.T
	dir     string
	servers []string
}

func openWindow(t *testing.T, servers []string) window {
	w := openShell(t, servers)
	w.as("ada", "signup", "ada")
	w.as("bob", "signup", "bob")
	return w
}

func openShell(t *testing.T, servers []string) window {
	tier.Tool(t, "tmux")
	w := window{t, t.TempDir(), servers}
	self := parley(t, "", nil).Path
	w.write("tui", fmt.Sprintf("#!/bin/sh\necho $$ >pid\nexec '%s' tui bob\n", self))
	w.write("editor", "#!/bin/sh\necho \"written at $TERM\" >\"$1\"\n")
	w.write("browser", "#!/bin/sh\nprintf '%s\\n' \"$@\" >>opened\n") // it opens nothing
	w.write("tmux.conf", "set -g status off\nset -g set-clipboard on\nset -g default-terminal screen\n")
	w.tmux("new-session", "-d", "-x", "120", "-y", "36", "-c", w.dir, "sh", "-i")
	t.Cleanup(func() { w.tmux("kill-server") })
	w.tmux("pipe-pane", "cat >"+filepath.Join(w.dir, "raw"))
	w.line("stty -g >modes")
	return w
}

func (w window) write(name, text string) {
	ok(w.T, os.WriteFile(filepath.Join(w.dir, name), []byte(text), 0o755))
}

func (w window) read(name string) string {
	data, _ := os.ReadFile(filepath.Join(w.dir, name))
	return string(data)
}

func (w window) as(name string, args ...string) string {
	w.Helper()
	return proctest.Output(w,
		parley(w, filepath.Join(w.dir, name), w.servers, append([]string{"--timeout=1m"}, args...)...))
}

func (w window) tmux(args ...string) string {
	w.Helper()
	cmd := exec.Command("tmux", append([]string{"-u", "-S", filepath.Join(w.dir, "s"), "-f", "tmux.conf"}, args...)...)
	cmd.Dir = w.dir
	cmd.Env = parley(w, filepath.Join(w.dir, "ada"), w.servers).Env
	cmd.Env = append(cmd.Env, "LC_ALL=C.UTF-8", "VISUAL=./editor", "BROWSER=./browser", "TMUX=")
	return proctest.Output(w, cmd)
}

func (w window) press(keys ...string) { w.tmux(append([]string{"send-keys"}, keys...)...) }
func (w window) line(text string)     { w.press(text, "Enter") }

func (w window) until(what string, fact func(screen string) bool) {
	w.Helper()
	var screen string
	defer func() {
		if w.Failed() {
			w.Log("\n" + screen)
		}
	}()
	realnettest.Until(w, what, func() bool {
		screen = w.tmux("capture-pane", "-p")
		return fact(screen)
	})
}

func (w window) see(text string) {
	w.Helper()
	w.until("the screen has "+text, func(screen string) bool { return strings.Contains(screen, text) })
}

func (w window) gone(text string) {
	w.Helper()
	w.until("the screen lacks "+text, func(screen string) bool { return !strings.Contains(screen, text) })
}

func (w window) pid() int {
	pid, err := strconv.Atoi(strings.TrimSpace(w.read("pid")))
	ok(w.T, err)
	return pid
}

func (w window) signal(s syscall.Signal) { ok(w.T, syscall.Kill(w.pid(), s)) }

// hangUp repeats the signal until the program has ended, because closing a window sends it more than once.
func (w window) hangUp() {
	pid := w.pid()
	realnettest.Until(w, "it has ended", func() bool { return syscall.Kill(pid, syscall.SIGHUP) != nil })
}

// isRestored wants the shell's screen, cursor, mouse and line discipline back.
func (w window) isRestored() {
	w.Helper()
	w.until("the terminal is restored", func(string) bool {
		state := strings.Fields(w.tmux("display", "-p", "#{alternate_on}#{mouse_any_flag}#{cursor_flag} #{pane_tty}"))
		return state[0] == "001" && proctest.Output(w, exec.Command("stty", "-g", "-F", state[1])) == w.read("modes")
	})
}

// Each message arrives once, though the leader, then the majority, and then the client itself is killed.
func TestTUIThroughKills(t *testing.T) {
	tier.Nightly(t, "tui")
	c := runDemoCluster(t, t.Context())
	w := openWindow(t, c.Servers())
	w.line("./tui; code=$?; stty sane; echo ended-$code")
	w.see("Message bob")
	w.see("ada on n")
	first, err := c.Leader(t.Context(), 0)
	ok(t, err)
	w.line("text-1")
	ok(t, c.Kill(first))
	w.line("text-2")
	w.as("bob", "send", "ada", "text-3")
	w.see("text-3")
	w.gone("pending")

	second, err := c.Leader(t.Context(), first.Term)
	ok(t, err)
	ok(t, c.Kill(second))
	w.see("lost its quorum")
	w.press("C-o", "modes", "Enter")
	w.see("^C stop")
	w.press("C-c")
	w.gone("^C stop")
	w.line("text-4")
	w.see("ada  pending")
	w.until("the outbox has it", func(string) bool { return strings.Contains(w.as("ada", "outbox"), "text-4") })
	if screen := w.tmux("capture-pane", "-p"); !strings.Contains(screen, "lost its quorum") {
		t.Errorf("a lone server counts as a majority:\n%s", screen)
	}
	w.signal(syscall.SIGKILL)
	w.see("ended-137")
	w.line("clear; ./tui")
	w.gone("ended-137")
	w.see("1 pending")
	w.see("Message bob")
	w.line("text-5")
	w.see("2 pending")
	ok(t, first.Node.Start())
	w.see("ada on n")
	w.see("text-3")
	w.gone("pending")
	history := w.as("bob", "history", "ada")
	for _, text := range []string{"text-1", "text-2", "text-3", "text-4", "text-5"} {
		w.until(text+" stands once in "+history, func(screen string) bool {
			return strings.Count(screen, text) == 1 && strings.Count(history, text) == 1
		})
	}
}

// A day's work, and each way to leave.
func TestTUIInTmux(t *testing.T) {
	tier.Nightly(t, "tui")
	w := openWindow(t, runDemoCluster(t, t.Context()).Servers())
	w.line("./tui")
	w.see("No messages yet")
	w.worksWithMessages()
	w.followsMouseAndFocus()
	w.ringsUnlessMuted()
	w.line(`\create #ops`)
	w.see("Message #ops")
	w.answersHabitsOfIRC()
	w.line(`\delete`)
	w.see("Type y and press Enter")
	w.press("C-c")
	w.line(`\topic still here`)
	w.see("#ops  still here")
	w.tmux("resize-window", "-x", "50", "-y", "20")
	w.gone("Rooms")

	w.press("C-z")
	w.isRestored()
	w.line("fg")
	w.see("Message #ops")
	w.press("half a thought")
	w.see("half a thought")
	w.signal(syscall.SIGTERM)
	w.isRestored()
	w.line("NO_COLOR=1 ./tui; echo ended-$?")
	w.see("quiet-2")
	if screen := w.tmux("capture-pane", "-pe"); regexp.MustCompile(`[\[;]3[0-8][;m]`).MatchString(screen) {
		t.Errorf("colours in spite of NO_COLOR: %q", screen)
	}
	w.press("C-k", "ops", "Enter")
	w.see("half a thought")
	w.press("C-q")
	w.see("ended-0")
	w.isRestored()
	w.line("./tui")
	w.see("Message bob")
	w.press("last words")
	w.see("last words")
	w.hangUp()
	w.isRestored()
	w.line("./tui")
	w.see("last words")
	w.press("C-u")
	w.line(`\logout`)
	w.see("Type y and press Enter")
	w.line("y")
	w.see(render.LogoutDone)
	w.isRestored()
}

func (w window) worksWithMessages() {
	w.press("C-x")
	w.see("written at screen")
	w.press("Enter")
	w.see("Today")
	w.press("Up", "C-e", "C-u", "hello :tad", "Tab")
	w.see("hello :tada:")
	w.press("Enter")
	w.see("(edited)")
	w.press("Up", "C-y", "+", "heart", "Enter")
	w.see("[❤")
	w.until("it is copied", func(string) bool { return strings.Contains(w.tmux("list-buffers"), "hello :tada:") })
	w.as("bob", "send", "ada", "--thread", "1", "a reply")
	w.see("1 reply (1 new)")
	w.press("C-t")
	w.see("ada: hello")
	w.press("Enter")
	w.see("a reply")
	w.gone("(1 new)")
	w.write("notes.txt", "some notes")
	w.press("C-o", "notes.txt", "Enter")
	w.see("↓ notes.txt")
	w.see("2 replies")
	w.press("Up", "C-s")
	w.until("it is saved", func(string) bool { return w.read("notes (1).txt") == "some notes" })
	w.press("C-d", "y")
	w.see("(deleted)")
	w.press("C-k", "bob", "Enter")
}

// followsMouseAndFocus types what a terminal sends for them.
func (w window) followsMouseAndFocus() {
	const (
		clickOnFirstRow = "\x1b[<0;3;1M\x1b[<0;3;1m"
		focusOut        = "\x1b[O"
		focusIn         = "\x1b[I"
	)
	unread := regexp.MustCompile(`(?m)^ bob( ●)? +1 │`).MatchString
	w.press("-l", focusOut+clickOnFirstRow)
	w.see("No mentions yet")
	w.press("C-c")
	w.see("Message bob")
	w.as("bob", "send", "ada", "unseen")
	w.see("unseen")
	w.until("it is unread", unread)
	w.press("-l", focusIn)
	w.until("it is read", func(screen string) bool { return !unread(screen) })
}

func (w window) ringsUnlessMuted() {
	bells := func() int { return strings.Count(w.read("raw"), "\a") - strings.Count(w.read("raw"), "\x1b]") }
	before := bells()
	w.as("bob", "send", "ada", "loud")
	w.until("the bell rings", func(string) bool { return bells() == before+1 })
	now := time.Now().UTC()
	w.as("ada", "quiet", now.Add(-time.Hour).Format("15:04-")+now.Add(time.Hour).Format("15:04"), "UTC")
	w.see("notifications paused")
	for _, text := range []string{"night-1", "night-2"} {
		w.as("bob", "send", "ada", text)
		w.see(text)
	}
	if bells() != before+1 {
		w.Fatal("the bell has rung in quiet hours")
	}
	w.as("ada", "quiet", "off")
	w.gone("notifications paused")
	w.line(`\mute`)
	w.see("bob  muted")
	for _, text := range []string{"quiet-1", "quiet-2"} {
		w.as("bob", "send", "ada", text)
		w.see(text)
	}
	if bells() != before+1 {
		w.Error("the bell has rung for a muted conversation")
	}
}

func (w window) answersHabitsOfIRC() {
	w.line("/join #new")
	w.see("/create #new")
	w.see("Cannot open #new")
	w.press("Escape")
	w.gone("Cannot open #new")
	for _, c := range [][2]string{
		{"/delete 3", "/unsend N"}, {"/me waves", "/me sends no action"},
		{"/names", "ada (owner)"}, {"/help", "/join #ROOM"}, {"/tmp is full", "/help shows all"},
	} {
		w.line(c[0])
		w.see(c[1])
		w.gone("valid command")
	}
	w.press("C-u", "bo", "Tab")
	w.see("@bob")
	w.write("log", strings.Repeat("line\n", 9000))
	w.tmux("load-buffer", "log", ";", "paste-buffer", "-p")
	w.press("Enter")
	w.see("in 9000 lines")
	w.gone("PgDn scroll")
	w.press("C-u")
}

// A wrong password is asked for again. Ctrl+Z works after that prompt, and does no harm where there is no shell.
func TestTUISuspendsAfterAPassword(t *testing.T) {
	tier.Nightly(t, "tui")
	w := openShell(t, newRoom(t, false).servers.addresses())
	w.write("password", "s3cret\n")
	w.as("bob", "signup", "bob", "--password-file", filepath.Join(w.dir, "password"))
	w.as("bob", "logout")
	w.line("./tui")
	w.see("Name:")
	w.line("bob")
	w.see("Password:")
	w.line("wrong")
	w.see("try again\nPassword:")
	w.line("s3cret")
	w.see("Message bob")
	w.press("C-z")
	w.see("Stopped")
	w.isRestored()
	w.line("fg")
	w.see("Message bob")
	w.press("C-q")
	w.isRestored()

	w.line("exec ./tui")
	w.see("Message bob")
	starts := func() int { return strings.Count(w.read("raw"), "\x1b[?1049h") }
	w.press("C-z")
	w.until("the screen is back", func(string) bool { return starts() >= 4 })
	w.press("C-k")
	w.see("Go to")
}

// At a terminal, send names the room whose # was left out.
func TestSendSuggestsTheRoom(t *testing.T) {
	tier.Nightly(t, "tui")
	w := openWindow(t, runDemoCluster(t, t.Context()).Servers())
	w.as("ada", "room", "create", "ops")
	w.line("echo hi | " + parley(t, "", nil).Path + " send ops -; echo ended-$?")
	w.see("parley send '#ops' TEXT")
	w.see(fmt.Sprint("ended-", exit.NoSuch))
}
