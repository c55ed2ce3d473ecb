package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// quickStartBlocks returns the code blocks in a section of the quick start.
func quickStartBlocks(t *testing.T, heading string) (blocks []string) {
	page, err := os.ReadFile("../../../docs/quickstart.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, match := range regexp.MustCompile("(?ms)^```\\w+\n(.*?)^```").FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, match[1])
	}
	return blocks
}

// The quick start's commands start three separate servers, sign up with 1|NAME, send with \send and survive the loss of
// the leader. The test only adds free addresses, and kills the leader by its process ID instead of its job number.
func TestQuickStartWithSeparateServers(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	blocks := quickStartBlocks(t, "Run three separate servers")
	if len(blocks) != 5 {
		t.Fatalf("the section has %d code blocks, want 5", len(blocks))
	}
	start := blocks[0]
	bob := blocks[1]
	alice := blocks[2]
	failover := blocks[3]
	afterwards := blocks[4]

	home := t.TempDir()
	bin := t.TempDir()
	proctest.Build(t, bin, "cmd/parley")
	if err := os.Symlink(os.Args[0], filepath.Join(bin, "parleyd")); err != nil {
		t.Fatal(err)
	}
	s := serversIn(t, "n1", "n2", "n3")
	shell := func(line string) *exec.Cmd {
		cmd := exec.Command("sh", "-c", "exec "+line)
		cmd.Dir = home
		cmd.Env = []string{"PARLEYD_TEST=1", "PATH=" + bin + ":" + os.Getenv("PATH"), "HOME=" + home,
			"PARLEY_SERVER=" + strings.Join(s.Addresses, ",")}
		return cmd
	}

	started := 0
	for i, line := range strings.Split(strings.TrimSpace(start), "\n") {
		if i == 0 {
			line += " --peers " + proctest.Peers(s.Addresses)
		}
		if server, inBackground := strings.CutSuffix(line, " &"); inBackground {
			s.Launch(started, shell(server+" --web off --metrics off"))
			started++
		} else {
			proctest.Output(t, shell(line))
		}
	}
	leader := s.leader()

	// chat starts line mode with the first line of block, and types the other lines.
	chat := func(block string) (*proctest.Process, *os.File) {
		command, typed, _ := strings.Cut(strings.TrimPrefix(block, "$ "), "\n")
		input, keyboard, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { input.Close(); keyboard.Close() })
		cmd := shell(command + " --plain")
		cmd.Stdin = input
		typeText(t, keyboard, typed)
		return proctest.Start(t, cmd), keyboard
	}
	bobsScreen, _ := chat(bob)
	realnettest.Until(t, "bob's account", func() bool {
		return strings.Contains(proctest.Run(t, shell("parleyd user list --data n1")).Stdout, "bob")
	})
	_, alicesKeyboard := chat(alice)
	bobsScreen.AwaitText("Hello, Bob")

	findLeader, kill, _ := strings.Cut(failover, "\n")
	if out := proctest.Run(t, shell(findLeader)).Stdout; !strings.Contains(out, "leader") ||
		!strings.HasPrefix(kill, "kill -9 %") {
		t.Fatalf("%q shows %q, and is followed by %q", findLeader, out, kill)
	}
	s.Kill(leader)
	typeText(t, alicesKeyboard, afterwards)
	bobsScreen.AwaitText("Still here")
}

func typeText(t *testing.T, keyboard *os.File, text string) {
	if _, err := keyboard.WriteString(text); err != nil {
		t.Fatal(err)
	}
}
