//go:build slow || nightly

package web

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/dop251/goja"

	"parley/internal/testing/attentiontest"
	"parley/realnet/realnettest"
)

// attentionScript is testdata/NAME.tmpl, with the page's own code wherever that has a line "// page: FILE", or
// "// page: FILE PATTERN" for a part of a file that otherwise needs a browser.
func attentionScript(t *testing.T, name string) string {
	world, err := os.ReadFile("testdata/" + name + ".tmpl")
	check(t, err)
	sources := webAppSources()
	moduleSyntax := regexp.MustCompile(`(?m)^import [^;]*;|^export `)
	return regexp.MustCompile(`// page: .*`).ReplaceAllStringFunc(string(world), func(line string) string {
		file, pattern, isPart := strings.Cut(strings.TrimPrefix(line, "// page: "), " ")
		code := moduleSyntax.ReplaceAllString(sources[file], "")
		if isPart {
			code = regexp.MustCompile(`(?ms)` + pattern).FindString(code)
		}
		if code == "" {
			t.Fatalf("nothing fits %q", line)
		}
		return code
	})
}

// The page reads and counts as the table says that line mode and parley tui follow too.
func TestAttentionCases(t *testing.T) {
	settings := realnettest.Settings()
	settings.MultiLogin = true
	c := start(t, Config{}, realnettest.Options{Size: 1, Settings: &settings, NoSearch: true}).Upgraded()
	program, err := goja.Compile("attention.js", attentionScript(t, "attention.js"), true)
	check(t, err)
	startClient := func(t *testing.T, w *attentiontest.World) attentiontest.Client {
		v := visit(t, c, 0)
		v.want(http.StatusOK, "POST", "/api/session", fmt.Sprintf(`{"login":{"name":%q},"password":%q}`,
			w.Ada.Name, attentiontest.Password))
		tab := scriptTab{t, goja.New()}
		check(t, tab.vm.Set("call", v.socket().call))
		check(t, tab.vm.Set("world",
			map[string]any{"me": int(w.Ada.UID), "id": int(w.Conversation), "root": int(w.Root)}))
		_, err := tab.vm.RunProgram(program)
		check(t, err)
		tab.run("settle()")
		return tab
	}
	attentiontest.Run(t, c.Addresses(), realnettest.NewPerson, startClient)
}

// scriptTab is the page in that script.
type scriptTab struct {
	t  *testing.T
	vm *goja.Runtime
}

func (s scriptTab) run(call string) goja.Value {
	s.t.Helper()
	value, err := s.vm.RunString(call)
	check(s.t, err)
	promise := value.Export().(*goja.Promise)
	if promise.State() != goja.PromiseStateFulfilled {
		s.t.Fatalf("%s: %v", call, promise.Result())
	}
	return promise.Result()
}

func (s scriptTab) Hear(seq uint64, _ bool) { s.run(fmt.Sprintf("hear(%d)", seq)) }
func (s scriptTab) MarkUnread(seq uint64)   { s.run(fmt.Sprintf("markAsUnread(%d)", seq)) }
func (s scriptTab) Open()                   { s.run("show(0)") }
func (s scriptTab) OpenThread()             { s.run("show(world.root)") }
func (s scriptTab) PressKey()               { s.run("pressKey()") }
func (s scriptTab) WalkAway()               { s.run("walkAway()") }

func (s scriptTab) Sign() (sign attentiontest.Badge) {
	check(s.t, s.vm.ExportTo(s.run("sign()"), &sign))
	return sign
}

// The page of somebody who has walked away reads nothing, and notifies of the open conversation. A reload
// does not change that.
func TestPresence(t *testing.T) {
	const there = "reads, silent"
	const away = "keeps, notifies"
	vm := goja.New()
	_, err := vm.RunString(attentionScript(t, "presence.js"))
	check(t, err)
	for story, want := range map[string]string{
		"navigate wait":                    there,
		"navigate wait wait":               away,
		"navigate wait wait reload":        away,
		"navigate wait wait reload reload": away,
		"navigate wait wait reload key":    there,
		"navigate wait wait navigate":      there,
		"navigate wait reload":             there,
		"navigate wait reload wait":        away,
		"reload":                           away, // by the page of a release that keeps no idle time
	} {
		got, err := vm.RunString(fmt.Sprintf("play(%q)", story))
		check(t, err)
		if got.String() != want {
			t.Errorf("after %q: %s, want %s", story, got, want)
		}
	}
}
