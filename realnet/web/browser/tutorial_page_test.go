//go:build slow || nightly

package browser

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// This file reads docs/tutorial.md, and tutorial_linux_test.go follows it. Each block of the page is one of these:
//
//   - Commands behind a prompt such as "n1$ ", each with all of its output. "…" stands for a part of a line that
//     varies, or alone for any lines. A command must exit with 0, unless "echo $?" follows it and shows another code.
//   - A file, whose first line is a comment such as "# /etc/default/parleyd on n1".

const tutorialPage = "../../../docs/tutorial.md"

// tutorialStep is a command, a file to write, or the heading of a section.
type tutorialStep struct {
	heading, machine, command, file string
	text                            string // the output of the command, or the contents of the file
	exit                            string
}

var (
	headingOrBlock = regexp.MustCompile("(?ms)^## ([^\n]*)|^ *```\\w*\n(.*?)^ *```")
	shellPrompt    = regexp.MustCompile(`^(n\d|laptop)\$ (.*)`)
	fileComment    = regexp.MustCompile(`^# (/\S+) on (n\d)\n`)
)

// parseTutorial gives the steps of a page, and the blocks that are none.
func parseTutorial(page string) (steps []tutorialStep, others []string) {
	for _, m := range headingOrBlock.FindAllStringSubmatch(page, -1) {
		switch block, file := m[2], fileComment.FindStringSubmatch(m[2]); {
		case m[1] != "":
			steps = append(steps, tutorialStep{heading: m[1]})
		case file != nil:
			steps = append(steps, tutorialStep{machine: file[2], file: file[1], text: block})
		case shellPrompt.MatchString(block):
			steps = append(steps, parseCommands(block)...)
		default:
			others = append(others, block)
		}
	}
	return steps, others
}

func parseCommands(block string) (steps []tutorialStep) {
	var into *string
	for line := range strings.Lines(block) {
		switch m := shellPrompt.FindStringSubmatch(line); {
		case m == nil:
			*into += line
		case m[2] == "echo $?" && len(steps) > 0:
			into = &steps[len(steps)-1].exit
			*into = ""
		default:
			steps = append(steps, tutorialStep{machine: m[1], command: m[2], exit: "0\n"})
			into = &steps[len(steps)-1].text
		}
	}
	return steps
}

// isShown reports whether the page's text stands for this output. Empty lines and the widths of columns do not count.
func isShown(output, shown string) bool {
	pattern := ""
	for line := range strings.Lines(withoutLayout(shown)) {
		if line == "…\n" {
			pattern += `(?:.*\n)*`
		} else {
			pattern += strings.ReplaceAll(regexp.QuoteMeta(line), "…", ".*")
		}
	}
	return regexp.MustCompile("^" + pattern + "$").MatchString(withoutLayout(output))
}

func withoutLayout(text string) (plain string) {
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); len(words) > 0 {
			plain += strings.Join(words, " ") + "\n"
		}
	}
	return plain
}

func readTutorial(t *testing.T) string {
	page, err := os.ReadFile(tutorialPage)
	check(t, err)
	return string(page)
}

// Each block of the tutorial is run.
func TestTutorialSkipsNoBlock(t *testing.T) {
	page := readTutorial(t)
	if _, others := parseTutorial(page); others != nil {
		t.Errorf("nothing runs these blocks, so give their commands a prompt: %q", others)
	}
	for name, planted := range map[string]string{
		"a block without a prompt": page + "```sh\nparleyd status\n```\n",
		"an indented block":        page + "1. Run this:\n   ```\n   n1$ parleyd status\n   ```\n",
	} {
		if _, others := parseTutorial(planted); others == nil {
			t.Errorf("%s goes unnoticed", name)
		}
	}
}

// Output may differ from the tutorial only where that has "…".
func TestTutorialOutputIsComparedWhole(t *testing.T) {
	const output = "n1  leader  12 ms\n\nn2  follower\nall is well\n"
	for shown, want := range map[string]bool{
		"n1 leader … ms\nn2 follower\nall is well\n": true,
		"…\nall is well\n":                           true,
		"n1 leader … ms\nall is well\n":              false,
		"n1 … well\n":                                false,
		"…\nall is\n":                                false,
		"…\nall is well\nand more\n":                 false,
		"":                                           false,
	} {
		if isShown(output, shown) != want {
			t.Errorf("%q stands for the output: %v", shown, !want)
		}
	}
}
