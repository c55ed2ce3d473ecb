package e2e

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/client"
	"parley/realnet/realnettest"
)

// manualBlocks returns the shell blocks of a section of the manual, each as a list of lines.
func manualBlocks(t *testing.T, page, heading string) (blocks [][]string) {
	text, err := os.ReadFile("../../../docs/" + page)
	_, section, found := strings.Cut(string(text), "\n## "+heading+"\n")
	if !found {
		t.Fatalf("%s has no section %q: %v", page, heading, err)
	}
	section, _, _ = strings.Cut(section, "\n## ")
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, strings.Split(strings.TrimSpace(block[1]), "\n"))
	}
	return blocks
}

// followManual runs a shell block as if on the machine of server i, and returns the output of its last parleyd command.
func (s *servers) followManual(i int, block []string, stdin string) (out string) {
	for _, line := range block {
		line = strings.TrimSpace(line)
		command, isParleyd := strings.CutPrefix(line, "sudo -u parley parleyd ")
		switch {
		case line == "sudo systemctl stop parleyd":
			s.Stop(i, syscall.SIGTERM)
		case line == "sudo systemctl enable --now parleyd":
			s.start(i)
		case isParleyd:
			args := strings.Fields(strings.Replace(command, cli.ServiceData, s.Dirs[i], 1))
			if args[0] == "join" { // the default port may be in use
				args = append(args, "--advertise", s.Addresses[i])
			}
			cmd := parleyd(args...)
			cmd.Env = append(cmd.Env, cli.DataVariable+"="+s.Dirs[i])
			cmd.Stdin = strings.NewReader(stdin)
			out = proctest.Output(s.t, cmd)
		default:
			s.t.Fatalf("the manual has a command that this test doesn't know: %s", line)
		}
	}
	return out
}

// The manual's commands set up a standby and fail over to it. Messages, attachments and sessions survive, except for
// the messages that the voter acknowledged while the standby was down.
func TestStandbyFollowsTheManual(t *testing.T) {
	tier.Slow(t)
	for name, isBehind := range map[string]bool{"caught up": false, "behind": true} {
		t.Run(name, func(t *testing.T) {
			const voter = 0
			const standby = 1
			add := manualBlocks(t, "operating/servers.md", "Add servers")
			failOver := manualBlocks(t, "operating/servers.md", "Run a standby")[0]
			a := newAlbum(t, 1)
			first := a.s
			s := serversAt(t, []string{first.Dirs[0], proctest.ServerDirs(t, 1)[0]},
				append(slices.Clone(first.Addresses), realnettest.FreeAddresses(t, 1)...))
			s.followManual(standby, add[1], s.followManual(voter, add[0], ""))
			ada, err := client.New(client.Config{Servers: s.Addresses, Device: [16]byte{1}, Secret: [32]byte{1},
				Timeout: realnettest.Patience, FollowRestore: true})
			a.must(err)
			defer ada.Close()
			a.s = s
			a.ada = ada
			a.do(chat.Login{Name: "ada", Takeover: true})
			a.send(1000)
			a.do(chat.Send{To: "ada", Body: "copied"})
			s.level()
			realnettest.Until(t, "the standby to have the attachment", func() bool {
				_, err := os.Stat(a.copyOn(standby, a.files[0]))
				return err == nil
			})
			if v := status.Ask(t.Context(), s.Addresses); v.Members[standby].Role != "learner" {
				t.Fatalf("the standby is %+v", v.Members[standby])
			}

			if isBehind {
				s.Kill(standby)
				a.do(chat.Send{To: "ada", Body: "acknowledged, but lost"})
			}
			first.Kill(voter)
			a.must(os.RemoveAll(s.Dirs[voter]))
			if isBehind {
				s.start(standby)
			}
			a.until(standby, "parleyd recover --data "+s.Dirs[standby]+"  to continue from n2", "status")
			says(t, cli.ExitNoQuorum, "Fail over to the standby", "status", "--data", s.Dirs[standby])

			s.followManual(standby, failOver, "")
			a.do(chat.Send{To: "ada", Body: "after"})
			a.compare()
			r, err := ada.Ask(patient(t), replica.History{With: "ada", Limit: 10}, false)
			a.must(err)
			var bodies []string
			for _, m := range r.Thread.Messages[1:] { // the first has the attachment
				bodies = append(bodies, m.Body)
			}
			if !slices.Equal(bodies, []string{"copied", "after"}) {
				t.Errorf("after the failover, the history is %q", bodies)
			}
		})
	}
}
