package verbs

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"parley/internal/terminal/app"
	"parley/internal/testing/tier"
)

var (
	// invocation captures the arguments in a shell line, up to a pipe, a redirection or a comment.
	invocation = regexp.MustCompile(`\bparley((?: (?:'[^']*'|[^\s'|<>)#][^\s)]*))+)`)
	shellWord  = regexp.MustCompile(`'([^']*)'|(\S+)`)
)

// parseExample validates an example's command, flags and arguments as Run does, without running the command.
func parseExample(path, line string) error {
	var words []string
	if found := invocation.FindStringSubmatch(line); found != nil {
		for _, word := range shellWord.FindAllStringSubmatch(found[1], -1) {
			words = append(words, word[1]+word[2])
		}
	}
	root := newRoot(&app.App{})
	cmd, rest, err := root.Find(separate(root, words))
	if err != nil {
		return err
	}
	if !strings.HasPrefix(cmd.CommandPath()+" ", "parley "+path+" ") {
		return fmt.Errorf("it runs %s", cmd.CommandPath())
	}
	if err := cmd.ParseFlags(rest); err != nil {
		return err
	}
	if err := cmd.ValidateFlagGroups(); err != nil {
		return err
	}
	return cmd.ValidateArgs(cmd.Flags().Args())
}

// Every command that takes arguments has an example, and every example is a valid use of its command.
func TestExamples(t *testing.T) {
	tier.Slow(t)
	for _, v := range table {
		if v.use != v.path() && len(v.examples) == 0 && !v.command(&app.App{}).Hidden {
			t.Errorf("the row of %s has no examples", v.path())
		}
		for _, line := range v.examples {
			if strings.HasPrefix(line, "curl ") { // it uses the output of the previous line
				continue
			}
			if err := parseExample(v.path(), line); err != nil {
				t.Errorf("example for %s: %s: %v", v.path(), line, err)
			}
		}
	}
}

// TestExamples rejects a wrong command, flag, flag value or argument count, and an unquoted room.
func TestBrokenExamplesAreRejected(t *testing.T) {
	for _, line := range []string{
		"parley pins bob", "parley histroy bob", "parley history bob --last", "parley history bob --limit many",
		"parley history", "parley history ada bob", "parley history #ops",
	} {
		if parseExample("history", line) == nil {
			t.Errorf("%s was accepted", line)
		}
	}
}
