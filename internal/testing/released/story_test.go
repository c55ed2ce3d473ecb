package released

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"image"
	"image/png"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"

	"parley/internal/testing/tier"
)

// story has the longest chapters first, because they run side by side.
var story = []chapter{upgradeChapter, clusterChapter, backupsChapter, directChapter, accountsChapter, operatorsChapter,
	roomsChapter, messagesChapter, webAPIChapter, webhooksChapter, servicesChapter, socketChapter, everydayChapter,
	emailChapter, continuousBackupChapter}

const storyPassword = "correct horse"

// storyFiles are in the directory in which a chapter runs.
func storyFiles() fstest.MapFS {
	var picture bytes.Buffer
	_ = png.Encode(&picture, image.NewGray(image.Rect(0, 0, 8, 8))) // a buffer takes everything
	files := fstest.MapFS{}
	for name, content := range map[string]string{
		"pw":        storyPassword + "\n",
		"new-pw":    "battery staple\n",
		"both-pw":   storyPassword + "\nbattery staple\n",
		"lines.txt": "first line\nsecond line\n",
		"plan.txt":  "the plan",
		"dot.png":   picture.String(),
		"match.txt": "U1 ada\nU2 bob\n",

		"slack/users.json":    `[{"id":"U1","name":"ada"},{"id":"U2","name":"bob"},{"id":"U3","name":"zoe"}]`,
		"slack/channels.json": `[{"id":"C1","name":"plans","creator":"U1","members":["U1","U2","U3"]}]`,
		"slack/plans/2023-11-14.json": `[
			{"ts":"1700000001.000100","user":"U1","text":"*hello* <@U3>","reactions":[{"name":"tada","users":["U2"]}]},
			{"ts":"1700000002.000100","user":"U3","text":"a reply","thread_ts":"1700000001.000100"}]`,
	} {
		files[name] = &fstest.MapFile{Data: []byte(content)}
	}
	return files
}

// One fixed story of writes, rejections, webhooks, the Web API and a socket gives a script what the latest release's
// manual promises. That also holds while only the client or only the servers are upgraded.
//
// story_steps_test.go says how a chapter is written.
func TestReleasedStory(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	r := latest(t)
	old := r.commands(t)
	m := r.manual(t)
	was := r.cachedOutputs(t, "story", func() []output { return tellStory(t, "released", old, old, old) })
	t.Run("today", func(t *testing.T) {
		reportBreaks(t, m.compareOutputs(was, tellStory(t, "chapters", old, today, today)))
	})
	t.Run("old-client", func(t *testing.T) {
		reportBreaks(t, m.compareOutputs(was, tellStory(t, "chapters", old, old, today)))
	})
	t.Run("old-servers", func(t *testing.T) {
		tier.NightlyCase(t, "old-servers")
		reportBreaks(t, m.compareOutputs(was, tellStory(t, "chapters", old, today, old)))
	})
	steps := comparedLines()
	t.Logf("compared %d steps, with %d commands and %d methods",
		len(steps), len(storyCommands(steps)), len(storyMethods(steps)))
}

// cachedOutputs returns what run returned in an earlier test, if the story and the readings are unchanged since then.
// The release's programs never change, so this saves running them. The nightly tier always calls run.
func (r release) cachedOutputs(t *testing.T, name string, run func() []output) (outputs []output) {
	sum := sha256.New()
	for _, pattern := range []string{"story*_test.go", "compare*_test.go", "../oidctest/*.go"} {
		sources, err := filepath.Glob(pattern)
		check(t, err)
		for _, source := range sources {
			fmt.Fprintf(sum, "%q\n", textOf(t, source))
		}
	}
	path := filepath.Join(r.Commands(t), fmt.Sprintf("%s-%.8x.json", name, sum.Sum(nil)))
	text, err := os.ReadFile(path)
	if err == nil && !tier.Size(*printsStory, true) && json.Unmarshal(text, &outputs) == nil {
		t.Log("the release's outputs are from", path)
		return outputs
	}
	outputs = run()
	if t.Failed() {
		t.FailNow()
	}
	text, err = json.Marshal(outputs)
	check(t, err)
	check(t, os.WriteFile(path, text, 0o644))
	return outputs
}

func storyCommands(lines []reading) []string {
	return commandsOf(slices.DeleteFunc(slices.Clone(lines), reading.isRequest))
}

func storyMethods(lines []reading) []string {
	return commandsOf(slices.DeleteFunc(slices.Clone(lines), func(r reading) bool {
		return !r.callsMethod() || strings.HasSuffix(string(r), " => unknown_method")
	}))
}

// Each method of the latest release's Web API has a step in which it succeeds, and one in which it is refused.
// TestEveryCommandIsCompared does the same for commands.
func TestStoryCallsEveryMethod(t *testing.T) {
	tier.Slow(t)
	var succeed, refused []reading
	for _, line := range comparedLines() {
		if _, _, _, outcome := line.split(); outcome == "" {
			succeed = append(succeed, line)
		} else {
			refused = append(refused, line)
		}
	}
	methods := latest(t).apiMethods(t)
	const neverSucceeds = "users.lookupByEmail" // bots cannot see email addresses
	for _, method := range without(methods, append(storyMethods(succeed), neverSucceeds)) {
		t.Errorf("%s needs a step in story_programs_test.go in which it succeeds", method)
	}
	for _, method := range without(methods, storyMethods(refused)) {
		t.Errorf("%s needs a step in story_programs_test.go in which it is refused", method)
	}
	for _, method := range without(storyMethods(slices.Concat(succeed, refused)), methods) {
		t.Errorf("the story calls %s, but the table has no such method", method)
	}
}

// apiMethods reads the source, because the package is internal to package web.
func (r release) apiMethods(t *testing.T) (methods []string) {
	path := filepath.Join(r.Source(t), "realnet/web/internal/webapi/methods.go")
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
	check(t, err)
	for node := range ast.Preorder(file) {
		if table, ok := node.(*ast.ValueSpec); ok && table.Names[0].Name == "apiMethods" {
			for _, row := range table.Values[0].(*ast.CompositeLit).Elts {
				name, err := strconv.Unquote(row.(*ast.KeyValueExpr).Key.(*ast.BasicLit).Value)
				check(t, err)
				methods = append(methods, name)
			}
		}
	}
	return methods
}
