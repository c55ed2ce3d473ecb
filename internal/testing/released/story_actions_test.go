package released

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"parley/core/chat"
	"parley/internal/auth/totp"
	"parley/internal/testing/mailtest"
	"parley/internal/testing/oidctest"
	"parley/internal/testing/proctest"
	"parley/realnet/realnettest"
)

// act does what a line of the story with "!" says.
func (s *storyRun) act(line string) {
	action, rest, _ := strings.Cut(line, " ")
	first, others, _ := strings.Cut(rest, " ")
	switch action {
	case "keep": // NAME PATTERN: sets a variable to the first group that matches in the last output
		s.variables[first] = s.find(others)
	case "set": // NAME TEXT
		s.variables[first] = s.expand(others)
	case "write": // FILE LINE LINE…
		lines := strings.Join(wordsOfStep(s.expand(others)), "\n") + "\n"
		check(s.t, os.WriteFile(filepath.Join(s.dir, first), []byte(lines), 0o600))
	case "await": // COMMAND ~ PATTERN: repeats a command in a pipe until its output matches
		command, pattern, _ := strings.Cut(rest, " ~ ")
		s.await(reading(command), regexp.MustCompile(pattern))
	case "crash": // COMMAND ~ TEXT: kills a command as soon as the profile's outbox has TEXT
		command, text, _ := strings.Cut(rest, " ~ ")
		s.crash(reading(command), text)

	case "install": // release|tested: selects the parleyd that later steps start
		s.version = s.installable[first]
	case "start": // SERVER FLAGS
		s.start("serve", first, others)
	case "serve": // SERVER FLAGS: starts the only server, and waits until it leads
		s.start("serve", first, others)
		s.await(reading("parleyd status: --json --data "+first), regexp.MustCompile(`"leader":"n\d"`))
	case "found": // SERVER FLAGS: starts a founder, which waits for a cluster
		s.start("found", first, others)
	case "stop": // SERVER
		s.servers.Stop(s.serverNamed(first), syscall.SIGTERM)
	case "kill": // SERVER
		s.servers.Stop(s.serverNamed(first), syscall.SIGKILL)

	case "header": // NAME VALUE: for the next request
		s.header.Set(first, others)
	case "connect": // URL: opens a socket, which the steps read from then on
		s.connect(s.expand(first))
	case "skip": // TEXT: discards frames up to the one with TEXT, because a new socket may repeat events
		s.readFrames(rest)
	case "bucket": // starts an S3 server with the bucket "files" at $BUCKET
		s.startBucket()
	case "provider": // starts an OpenID provider at $PROVIDER
		s.startProvider()
	case "relay": // starts an SMTP relay at $RELAY, whose certificate is in the file $CA
		s.relay = mailtest.Start(s.t, mailtest.Options{})
		s.variables["RELAY"] = s.relay.Address
		s.variables["CA"] = s.relay.CAFile
	case "receive": // NAME: sets a variable to the link in the next email
		s.variables[first] = s.relay.Next(s.t).Link()
	case "link": // NAME: links an account to the provider, as the page does
		s.link(first)
	default:
		s.t.Fatalf("%s is no action", line)
	}
}

func (s *storyRun) find(pattern string) string {
	groups := regexp.MustCompile("(?m)" + pattern).FindStringSubmatch(s.last.Stdout)
	if groups == nil {
		s.t.Fatalf("want %s in\n%s%s", pattern, s.last.Stdout, s.last.Stderr)
	}
	return cmp.Or(groups[1:]...)
}

func (s *storyRun) await(r reading, pattern *regexp.Regexp) {
	awaitResult(s.t, fmt.Sprint(pattern, " from ", r), &s.last, func() bool {
		s.last = s.runWith(r, false)
		return pattern.MatchString(s.last.Stdout)
	})
}

func (s *storyRun) crash(r reading, text string) {
	who, _, _, _ := r.split()
	p := proctest.Start(s.t, s.command(r, false))
	awaitOutbox(s.t, s.homeOf(who), text)
	p.Kill()
}

// awaitOutbox waits until the outbox of a terminal profile contains text.
func awaitOutbox(t *testing.T, home, text string) {
	realnettest.Until(t, text+" in the outbox", func() (found bool) {
		// the callback has no error
		_ = filepath.WalkDir(home, func(path string, _ fs.DirEntry, _ error) error {
			content, _ := os.ReadFile(path) // a directory has no text
			found = found ||
				(strings.Contains(filepath.Base(path), "outbox") && strings.Contains(string(content), text))
			return nil
		})
		return found
	})
}

func (s *storyRun) serverNamed(name string) int {
	return slices.Index(s.servers.Dirs, filepath.Join(s.dir, name))
}

// start runs a server with "parleyd serve" or "parleyd found", and waits until it listens.
func (s *storyRun) start(command, name, flags string) {
	i := s.serverNamed(name)
	line := fmt.Sprintf("parleyd %s: --data %s %s %s", command, name, quietFlags, flags)
	cmd := s.command(reading(line), false)
	cmd.Env = s.environment()
	earlier := 0
	if s.servers.Servers[i] != nil {
		earlier = s.servers.Servers[i].Log.Len()
	}
	s.servers.Launch(i, cmd)
	ready := "server started"
	if strings.Contains(flags, "--web") {
		ready = " url=http" // in the line that every version logs for the web app
	} else if command == "found" {
		ready = " why=" // in the line that every version logs while it waits
	}
	s.servers.Servers[i].AwaitTextAfter(earlier, ready)
}

func (s *storyRun) startBucket() {
	store := s3mem.New()
	check(s.t, store.CreateBucket("files"))
	server := httptest.NewServer(gofakes3.New(store).Server())
	s.t.Cleanup(server.Close)
	s.variables["BUCKET"] = server.URL
}

func (s *storyRun) startProvider() {
	s.provider = oidctest.Start()
	s.t.Cleanup(s.provider.Close)
	s.variables["PROVIDER"] = s.provider.Issuer
	s.variables["CLIENT"] = oidctest.ClientID
	s.variables["SECRET"] = oidctest.ClientSecret
}

func (s *storyRun) link(name string) {
	page := realnettest.NewPerson(name, storyPassword, s.servers.Addresses[:1])
	defer page.Close()
	gives := func(cmd chat.Command) {
		reply, err := page.Command(s.t.Context(), cmd)
		if err != nil || reply.Code != "" {
			s.t.Fatalf("link %s: %T: %q, %v", name, cmd, reply.Code, err)
		}
	}
	gives(chat.Login{Name: name, Label: "page"})
	gives(chat.Prove{})
	s.provider.Add(name, nil)
	page.Secrets.Way = chat.ByProvider
	page.Secrets.Proof = proofFrom(s.t, s.provider, s.servers.Dirs[0], name)
	gives(chat.LinkProvider{})
}

var authenticatorKey = regexp.MustCompile(`^[A-Z2-7]{32}$`)

// answerWithCode runs a command that shows the key for an authenticator app, and types the app's code.
func (s *storyRun) answerWithCode(cmd *exec.Cmd) proctest.Result {
	var stdout, stderr strings.Builder
	cmd.Stdout = &stdout
	typed, err := cmd.StdinPipe()
	check(s.t, err)
	shown, err := cmd.StderrPipe()
	check(s.t, err)
	check(s.t, cmd.Start())
	// if it shows no key, and waits for a code
	hung := time.AfterFunc(2*realnettest.Patience, func() { _ = typed.Close() })
	defer hung.Stop()
	for lines := bufio.NewScanner(io.TeeReader(shown, &stderr)); lines.Scan(); {
		if authenticatorKey.MatchString(lines.Text()) {
			fmt.Fprintln(typed, totp.Code(lines.Text(), time.Now()))
		}
	}
	_ = cmd.Wait() // the exit code tells
	return proctest.Result{Code: cmd.ProcessState.ExitCode(), Stdout: stdout.String(), Stderr: stderr.String()}
}
