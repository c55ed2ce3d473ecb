package hinttest

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"parley/internal/testing/tier"
)

var placeholder = regexp.MustCompile(`'[^']*'|\b[A-Z][A-Z_:]+\b`)

// Command extracts a command from a program's output and returns its arguments as a shell would split them. It takes
// the first match of where, as in "parleyd set .* shows". The command ends at the end of the sentence, or before the
// word that follows ".* ". Placeholders are replaced with their values in fill, and nothing else is changed.
func Command(t testing.TB, printed, where string, fill map[string]string) []string {
	t.Helper()
	begin, end, _ := strings.Cut(where, ".* ")
	at := regexp.MustCompile(`\b` + begin).FindStringIndex(printed)
	if at == nil {
		t.Fatalf("no %q in:\n%s", begin, printed)
	}
	line, _, _ := strings.Cut(printed[at[0]:], "\n")
	if end != "" {
		line, _, _ = strings.Cut(line, " "+end)
	}
	command := ""
	for line = " " + line; shellWord.MatchString(line); {
		next := shellWord.FindString(line)
		command += next
		line = line[len(next):]
	}
	command = placeholder.ReplaceAllStringFunc(command, func(name string) string {
		if value, ok := fill[name]; ok {
			return `"` + value + `"`
		}
		return name
	})
	if _, err := exec.LookPath("sh"); err != nil {
		tier.Lacks(t, "a shell to split the command: %v", err)
	}
	out, err := exec.Command("sh", "-c", `printf '%s\n'`+command).Output()
	if err != nil {
		t.Fatalf("a shell does not take%s: %v", command, err)
	}
	return strings.Split(strings.TrimSuffix(string(out), "\n"), "\n")[1:]
}
