//go:build slow || nightly

package accountname

import (
	"os"
	"regexp"
	"testing"

	"github.com/dop251/goja"
)

// The form for signing up proposes what the terminal and the servers propose.
func TestPageProposesTheSameNames(t *testing.T) {
	var source []byte
	for _, name := range []string{"lib/fold.js", "chat/people_signup.js"} {
		text, err := os.ReadFile("../../../realnet/web/page/" + name)
		if err != nil {
			t.Fatal(err)
		}
		source = append(source, text...)
	}
	vm := goja.New()
	script := regexp.MustCompile(`(?m)^import [^;]*;|^export `).ReplaceAllString(string(source), "")
	if _, err := vm.RunString("const on = () => {};" + script); err != nil {
		t.Fatal(err)
	}
	var propose, next func(string) string
	if vm.ExportTo(vm.Get("propose"), &propose) != nil || vm.ExportTo(vm.Get("nextName"), &next) != nil {
		t.Fatal("the script lacks a function")
	}
	for _, text := range samples {
		if want := Propose(text); propose(text) != want || next(want) != Next(want) {
			t.Errorf("%q: the page has %q and %q, want %q and %q", text, propose(text), next(want), want, Next(want))
		}
	}
}
