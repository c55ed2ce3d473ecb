package released

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"parley/internal/testing/tier"
)

// A reading is a command line that only reads, as "WHO COMMAND: ARGUMENTS". WHO is parleyd, or the person whose stored
// profile parley uses. It runs in the directory of the released data, where SERVERS stands for the servers' addresses.
// It must exit with 0, unless it ends with another code, as in " => 77". It may write the file OUTPUT.
type reading string

// stoppedReadings run before the servers start.
var stoppedReadings = []reading{
	"ada outbox", // any other command of ada would send what waits there, so the administrator below is ada2
	"bob outbox", "bob version", "bob check: history.jsonl", "bob check: pw => 65",
	"parleyd version", "parleyd verify: --data n1", "parleyd log inspect: --data n2 --limit 0",
	"parleyd backup verify: backup.parley", "parleyd backup create: OUTPUT --data n2",
	"parleyd health: --data n1 => 1",
	"hal outbox", "parleyd backup verify: backup.age --identity backup.key",
	"parleyd backup list: --data n1", "parleyd backup cat: nothing --data n1 => 1",
	"parleyd recover clean: --data n1",
	"wim outbox", "bob check: history-later.jsonl",
}

var runningReadings = []reading{
	"parleyd status: --data n1", "parleyd status: --server SERVERS", "bob status",
	"bob whoami", "dan whoami => 77", "bob list", "bob list: c", "bob list: --after ada --limit 2",
	"bob history: ada --limit 100", "bob history: nobody => 67", "bob history => 64",
	"bob audit", "cleo block", "cleo unread", "cleo search: typo",
	"bob history: #ops --limit 100", "bob history: #ops --before 9 --limit 3", "bob history: #secret",
	"bob room list", "bob room list: --mine", "bob room topic: ops",
	"bob room members: ops", "bob room members: general", "bob room members: nowhere => 67",
	"parleyd members: --data n1", "parleyd set: --data n1", "parleyd set: max-body --data n1",
	"parleyd user list: --data n1", "parleyd status: --only --data n1",
	"bob history: #ops --thread 11", "bob history: ada,cleo", "bob history: #legacy", "gil history: #client",
	"gil history: #ops => 67", "bob pins: #ops", "cleo threads", "cleo threads: --all", "cleo mentions",
	"bob files: #ops", "bob download: #ops 14 graph.png --output OUTPUT", "bob export: OUTPUT",
	"bob people", "gil people", "cleo me", "bob device list",
	"cleo notifications", "cleo notifications: #ops", "cleo quiet", "cleo previews",
	"gil room members: client", "gil room list", "ada2 room list", "ada2 room list: --all",
	"bob room info: ops", "bob room info: secret", "gil room info: client",
	"ada2 actions: --limit 0", "ada2 reports", "bob reports => 77", "ada2 retention", "ada2 settings",
	"ada2 user list", "ada2 user devices: bob", "ada2 bot list", "ada2 hook list", "ada2 invite list",
	"parleyd health: --data n1", "parleyd domain: --data n1 => 1", "parleyd retention: --data n1",
	"parleyd files: --data n1", "parleyd files bucket: --data n1", "parleyd backup schedule: --data n1",
	"parleyd bot list: --data n1", "parleyd invite list: --data n1", "parleyd room list: --data n1",
	"parleyd user devices: ada --data n1",
	"parleyd import slack: slack.zip --match match.txt --dry-run --data n1",
	"hal factor list", "kim factor list", "bob room info: news", "bob room members: builds",
	"bob room list: --archived", "ada2 user offboard: bob --dry-run",
	"parleyd user offboard: ada --dry-run --data n1", "parleyd sso: --data n1", "parleyd backup delete: --data n1",
	"parleyd import slack: slack-later.zip --match match.txt --verify --data n1",
	"cleo search: --forgiving is:thread deplo", "cleo search: --forgiving has:file bro",
	"bob history: #alerts", "cleo history: #board", "bob history: #design", "ada2 history: #parley",
	"ada2 user offboard: bob --to cleo --end-invites --refuse-address bob@example.com --dry-run",
	"parleyd found check: --keep SERVERS",
	"ugo later", "ugo history: ugo", "ugo history: #duty", "ugo mentions", "ugo emoji list",
	"ugo usergroup list", "ugo usergroup show: oncall",
	"tom later", "tom history: tom", "tom hook list: pings", "ava email", "ben email", "cyd email", "dot email",
	"ada2 invite list: --emailed", "ada2 email failures",
	"abe keywords", "abe history: #launch", "abe hook list: launch", "abe bot command list", "bea history: #vault",
	"parleyd bot command list: --data n1", "parleyd reports: --data n1",
	// These are last, because they change what waits for a device.
	"cleo read: --peek", "cleo watch => 130",
}

// notCompared has the commands that are neither among the readings nor in the story: by the reason, and then by the
// command above them.
var notCompared = map[string]map[string]string{
	"it runs servers": {"parley": "demo", "parleyd": "dev found serve"},

	"it needs a terminal, and no script reads it": {"parley": "tui"},

	"it is a dialogue with somebody who signs in at the provider": {"parleyd sso": "test"},

	"it prints help, which TestReleasedCommandsAndFlags compares": {
		"parley":  "bot completion device emoji factor help hook mark room user usergroup",
		"parleyd": "backup bot completion help import log room user",

		"parley bot":  "command",
		"parleyd bot": "command",
	},
	"it prints a script of package cobra, which only a shell reads": {
		"parley completion":  "bash fish powershell zsh",
		"parleyd completion": "bash fish powershell zsh",
	},
}

// split returns the parts of "WHO COMMAND: ARGUMENTS => OUTCOME".
func (r reading) split() (who, command, arguments, outcome string) {
	line, outcome, _ := strings.Cut(string(r), " => ")
	line, arguments, _ = strings.Cut(line, ": ")
	who, command, _ = strings.Cut(line, " ")
	return who, command, arguments, outcome
}

// command returns, for example, "parley room members", or "chat.update" for a request of the story.
func (r reading) command() string {
	who, command, _, _ := r.split()
	switch {
	case r.isRequest():
		return command
	case who == "parleyd":
		return "parleyd " + command
	}
	return "parley " + command
}

// name identifies the reading in a difference, as in "parley room members (bob: ops)".
func (r reading) name() string {
	who, _, arguments, _ := r.split()
	return fmt.Sprintf("%s (%s)", r.command(), strings.TrimSuffix(fmt.Sprintf("%s: %.50s", who, arguments), ": "))
}

// commandsOf returns the commands of some readings, each once.
func commandsOf(list []reading) (commands []string) {
	for _, r := range list {
		commands = append(commands, r.command())
	}
	slices.Sort(commands)
	return slices.Compact(commands)
}

// commandsBelow reads the help, which each program makes from its table of commands.
func (b binaries) commandsBelow(t *testing.T, parents ...string) (commands []string) {
	for _, parent := range parents {
		for _, name := range b.help(t, parent).commands {
			commands = append(commands, parent+" "+name)
		}
	}
	return commands
}

// Each command of the latest release is compared, as a reading or in the story, or has a reason why it is not. A command
// that is only in the story must succeed there once.
func TestEveryCommandIsCompared(t *testing.T) {
	tier.Slow(t)
	old := latest(t).commands(t)
	succeeding := slices.DeleteFunc(comparedLines(), func(r reading) bool { return !r.expects(0) })
	listed := storyCommands(slices.Concat(stoppedReadings, runningReadings, succeeding))
	for reason, parents := range notCompared {
		for parent, names := range parents {
			for name := range strings.FieldsSeq(names) {
				if slices.Contains(listed, parent+" "+name) {
					t.Errorf("%s %s is listed twice, once under %q", parent, name, reason)
				}
				listed = append(listed, parent+" "+name)
			}
		}
	}
	var commands []string
	for next := []string{"parley", "parleyd"}; len(next) > 0; {
		next = old.commandsBelow(t, next...)
		commands = append(commands, next...)
	}
	for _, command := range without(commands, listed) {
		t.Errorf("%s: add it to readings if it only reads, to the story if it writes, or else to notCompared", command)
	}
	for _, command := range without(listed, commands) {
		t.Errorf("%s is listed, but the help has no such command", command)
	}
}
