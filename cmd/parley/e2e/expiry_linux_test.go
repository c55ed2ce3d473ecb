package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// Invites and reset links expire on an idle cluster. At a terminal, the error comes before any prompt.
func TestLinksExpire(t *testing.T) {
	tier.Slow(t)
	p, _ := startWithEmail(t)
	create := func(line string) string {
		link, _ := p.as("ada", 0, line)
		return strings.TrimSpace(link)
	}
	reset := create("user reset bob --expires 1s")
	invite := create("invite --expires 1s")
	lasting := create("invite --expires 2weeks")
	realnettest.Until(t, "the first invite to expire", func() bool {
		list, _ := p.as("ada", 0, "invite list")
		return strings.Count(list, "\n") == 1 && strings.Contains(list, "14d")
	})
	for command, link := range map[string]string{"join": invite, "reset": reset} {
		// The client prompts anyway if a busy server is slow to check the link, or its estimate of cluster time lags.
		var s *sitter
		realnettest.Until(t, "an error instead of the prompt of "+command, func() bool {
			s = sit(t, filepath.Join(t.TempDir(), "cy"), p.servers.addresses(), command, link)
			return strings.HasSuffix(s.see("has expired", "Name: ", "New password"), "has expired")
		})
		if err := s.cmd.Wait(); s.cmd.ProcessState.ExitCode() != exit.Refused {
			t.Errorf("parley %s: %v", command, err)
		}
	}
	p.prints("cy", exit.Refused, "join --password-stdin --name cy "+invite, "invite has expired")
	p.prints("cy", exit.Refused, "reset --password-stdin "+reset, "link has expired")
	p.as("bob", 0, "whoami")
	p.as("cy", 0, "join --password-stdin --name cy "+lasting)
}

// At session-max, a connected terminal is told why it was signed out, and commands say how to sign in again. Messages
// that arrive meanwhile are kept.
func TestSessionExpires(t *testing.T) {
	tier.Slow(t)
	p, _ := startWithEmail(t)
	bob := sit(t, filepath.Join(p.dir, "bob"), p.servers.addresses(), "watch")
	p.as("ada", 0, "send bob before")
	bob.see("before")
	p.operator(chat.Set{Name: "session-max", Value: "1s"})
	bob.see("time limit for sessions")
	if err := bob.cmd.Wait(); err == nil {
		t.Error("parley watch succeeded after its session expired")
	}
	p.operator(chat.Set{Name: "session-max", Value: "off"})
	p.prints("ada", exit.Refused, "send bob lost", "parley login")
	p.as("ada", 0, "login ada --password-stdin")
	p.as("ada", 0, "send bob meanwhile")
	p.as("bob", 0, "login bob --password-stdin")
	p.prints("bob", 0, "history ada", `before\n.*meanwhile\n$`)
}
