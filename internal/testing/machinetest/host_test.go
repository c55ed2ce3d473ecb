//go:build nightly && linux

package machinetest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
)

// This file has what tests use on the host, which is the machine that runs qemu.

const (
	repository = "../../.."

	// patience only keeps a failing test from hanging. Under emulation, no time means anything.
	patience = 5 * time.Minute
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// host runs a command that must succeed.
func host(t *testing.T, name string, args ...string) string {
	t.Helper()
	return proctest.Output(t, exec.Command(name, args...))
}

// await polls until obstacle returns nil.
func await(t *testing.T, what string, obstacle func() error) {
	t.Helper()
	for end := time.Now().Add(patience); ; <-time.After(time.Second) {
		err := obstacle()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("waited %v for %s: %v", patience, what, err)
		}
	}
}

// provided returns the only file that matches a pattern, in a directory that .ci/with names in an environment variable.
func provided(t *testing.T, variable, pattern string) string {
	t.Helper()
	dir := os.Getenv(variable)
	if dir == "" {
		tier.Lacks(t, "%s: run it through .ci/nightly", variable)
	}
	files, _ := filepath.Glob(filepath.Join(dir, pattern))
	if len(files) != 1 {
		t.Fatalf("%s has %d files that match %s, want one", dir, len(files), pattern)
	}
	return files[0]
}

// packaged returns one of today's packages.
func packaged(t *testing.T, pattern string) string {
	t.Helper()
	return provided(t, "PARLEY_DIST", pattern)
}

const archivePattern = "*_linux_amd64.tar.gz"

// program returns one of today's programs, as it is packaged.
func program(t *testing.T, name string) string {
	return unpackProgram(t, packaged(t, archivePattern), name)
}

func unpackProgram(t *testing.T, archive, name string) string {
	dir := t.TempDir()
	host(t, "tar", "-xzf", archive, "-C", dir, "--strip-components=2", "--wildcards", "*/bin/"+name)
	return filepath.Join(dir, name)
}

// find returns the first match of a pattern, which text must have.
func find(t *testing.T, pattern, text string) string {
	t.Helper()
	found := regexp.MustCompile(pattern).FindString(text)
	if found == "" {
		t.Fatalf("there is no %s in:\n%s", pattern, text)
	}
	return found
}

// page holds the commands of a page of the manual: the lines of its blocks, and the code in its sentences.
type page struct {
	t        *testing.T
	name     string
	commands []string
}

var (
	blockOrCode   = regexp.MustCompile("(?s)```\\w*\n(.*?)```|`([^`]+)`")
	continuedLine = regexp.MustCompile(`\\\n *`)
)

func manual(t *testing.T, name string) page {
	text, err := os.ReadFile(filepath.Join(repository, "docs", name))
	check(t, err)
	p := page{t: t, name: name}
	for _, m := range blockOrCode.FindAllStringSubmatch(continuedLine.ReplaceAllString(string(text), ""), -1) {
		for line := range strings.Lines(m[1] + m[2]) {
			command, _, _ := strings.Cut(line, "  # ")
			p.commands = append(p.commands, strings.TrimSpace(command))
		}
	}
	return p
}

// command returns the first command that contains text.
func (p page) command(text string) string {
	p.t.Helper()
	for _, command := range p.commands {
		if strings.Contains(command, text) {
			return command
		}
	}
	p.t.Fatalf("%s has no command with %q", p.name, text)
	return ""
}
