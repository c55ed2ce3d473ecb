package e2e

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
)

// The same commands make two servers and start them again. The first was killed before it wrote its token, and the
// second starts before there is one.
func TestServersWithoutATerminal(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	root := t.TempDir()
	free := realnettest.FreeAddresses(t, 3)
	s := serversAt(t, []string{filepath.Join(root, "n1"), filepath.Join(root, "n2")}, free[:2])
	file := filepath.Join(root, "token")
	first := []string{"init", "--serve", "--token-file", file, "--advertise", free[0], "--data",
		s.Dirs[0], "--ballast", "0"}
	second := []string{"join", "--token-file", file, "--advertise", free[1], "--data", s.Dirs[1], "--ballast", "0"}

	printed := s.on(0, "init", "--advertise", free[0])
	s.Launch(1, parleyd(append(second, "--no-serve", "--metrics", free[2])...))
	s.AwaitText(1, "Waiting up to")
	s.Launch(0, parleyd(first...))
	if code := s.Wait(1); code != cli.ExitOK {
		t.Fatalf("join ends with %d", code)
	}
	if written, err := os.ReadFile(file); string(written) != printed ||
		strings.Contains(s.Servers[0].Log.String(), "parleyd://") {
		t.Errorf("the token is not the first one, or it is in the log: %v", err)
	}

	s.on(0, "invite", "server", "--token-file", file)
	later, _ := os.ReadFile(file)
	s.Kill(0)
	operatorCLI{t: t, dir: s.Dirs[0]}.sees("health", cli.ExitNo, "start it")
	s.Launch(0, parleyd(first...))
	s.Launch(1, parleyd(second...))
	s.AwaitText(1, "url=http://"+free[2])
	realnettest.Until(t, "n2 to be healthy", func() bool {
		code, _, _ := outcome(t, "health", "--data", s.Dirs[1])
		return code == cli.ExitOK
	})
	home, err := serverdir.LoadHome(s.Dirs[1])
	if now, unread := os.ReadFile(file); errors.Join(err, unread) != nil || len(home.Servers()) != 2 ||
		!bytes.Equal(now, later) || string(now) == printed {
		t.Errorf("a restart has changed the members or the token: %+v, %v, %v", home, err, unread)
	}

	empty := operatorCLI{t: t, dir: t.TempDir()}
	empty.sees("init --serve --token-file "+file, cli.ExitConfig, "the token of an existing cluster")
	empty.sees("join --token-file "+filepath.Join(root, "typo", "token"), cli.ExitConfig, "read the token")
	empty.sees("join --web :80 --token-file "+file, cli.ExitUsage, "unencrypted")
}

// A token does not go into a file that somebody has left under the name of its draft, and can still read.
func TestTokenIsNotWrittenIntoALeftoverFile(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "token")
	other := filepath.Join(dir, "other")
	token := serverdir.JoinToken{Servers: []string{"a.example:2056"}, Keys: []trust.Key{{1}}, Code: make([]byte, 16)}
	if err := errors.Join(os.WriteFile(other, []byte("other"), 0o644), os.Link(other, file+".new"),
		setup.WriteToken(cli.Stdio{Err: io.Discard}, file, token)); err != nil {
		t.Fatal(err)
	}
	written, _ := os.ReadFile(file)
	if left, err := os.ReadFile(other); string(left) != "other" || string(written) != token.String()+"\n" {
		t.Errorf("the token's file has %q, and the other %q: %v", written, left, err)
	}
}

// The tokens of founders and of new servers survive a mail program, as an argument and on standard input.
func TestWrappedTokens(t *testing.T) {
	mail := func(token string) string {
		return "Use\r\n> <" + token[:30] + "\r\n> " + token[30:60] + "\r\n> " + token[60:] + ">.\r\nAda"
	}
	code, founder, _ := outcome(t, "init", "--data", t.TempDir(), "--name", "n1")
	founder = strings.TrimSpace(founder)
	if code != cli.ExitOK {
		t.Fatalf("init: exit code %d", code)
	}
	joiner := serverdir.JoinToken{Servers: []string{"a.example:2056"}, Keys: []trust.Key{{1}},
		Code: make([]byte, 16)}.String()
	for token, parse := range map[string]func(string) (string, error){
		founder: func(text string) (string, error) { b, err := serverdir.ParseToken(text); return b.Token(), err },
		joiner:  func(text string) (string, error) { j, err := serverdir.ParseJoinToken(text); return j.String(), err },
	} {
		for _, argument := range []string{mail(token), "-"} {
			text, _ := cli.ReadToken(argument,
				cli.Stdio{In: strings.NewReader(mail(token)), Out: io.Discard, Err: io.Discard})
			if got, err := parse(text); got != token || err != nil {
				t.Errorf("%q is read as %q, %v", mail(token), got, err)
			}
		}
	}
}
