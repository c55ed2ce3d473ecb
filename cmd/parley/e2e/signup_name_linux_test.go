package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
	"parley/realnet/operator"
)

// At a terminal, a signup takes a person's own name, proposes names for the account until one is free, and sets the
// display name.
func TestSignupProposesAName(t *testing.T) {
	tier.Slow(t)
	r := newRoom(t, true)
	_, err := operator.UpgradeCluster(t.Context(), r.servers.nodes[0].home)
	ok(t, err)
	r.bob("signup", "zoe.muller")
	talk := func(who string, args []string, steps ...[2]string) {
		s := sit(t, filepath.Join(r.dir, who), r.servers.addresses(), args...)
		for _, step := range steps {
			s.see(step[0])
			s.press(step[1])
		}
		if err := s.cmd.Wait(); s.cmd.ProcessState.ExitCode() != exit.OK {
			t.Fatalf("%s: %v", who, err)
		}
	}
	talk("zoe", []string{"signup", "Zoë Müller"}, [2]string{"Account name [zoe.muller]: ", "\r"},
		[2]string{"Account name [zoe.muller2]: ", "\r"})
	talk("taro", []string{"signup", "山田太郎"}, [2]string{"Account name: ", "\r"}, [2]string{"Account name: ", "taro\r"})
	talk("third", nil, [2]string{askDoor, "1|Zoe Muller\r"}, [2]string{"Enter signs up as zoe.muller;", ""},
		[2]string{askDoor, "\r"},
		[2]string{"Enter signs up as zoe.muller2;", ""}, [2]string{askDoor, "1|zm\r"},
		[2]string{"quit, stay signed in", "\\quit\r"})
	people := r.bob("people", "--json")
	for name, display := range map[string]string{"zoe.muller2": "Zoë Müller", "taro": "山田太郎", "zm": "Zoe Muller"} {
		_, line, _ := strings.Cut(people, `"name":"`+name+`"`)
		if line, _, _ = strings.Cut(line, "\n"); !strings.Contains(line, `"display_name":"`+display+`"`) {
			t.Errorf("%s is not shown as %s:\n%s", name, display, people)
		}
	}
}
