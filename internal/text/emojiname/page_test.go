//go:build slow || nightly

package emojiname

import (
	"os"
	"strings"
	"testing"

	"github.com/dop251/goja"
)

// The page names the files of a folder as the terminal does.
func TestPageAgrees(t *testing.T) {
	source, err := os.ReadFile("../../../realnet/web/page/parts/team_emoji/emoji_names.js")
	if err != nil {
		t.Fatal(err)
	}
	vm := goja.New()
	if _, err := vm.RunString(strings.ReplaceAll(string(source), "export ", "")); err != nil {
		t.Fatal(err)
	}
	var ofFile func(string) string
	if err := vm.ExportTo(vm.Get("emojiNameOfFile"), &ofFile); err != nil {
		t.Fatal(err)
	}
	for file, want := range namesOfFiles {
		if got := ofFile(file); got != want {
			t.Errorf("%q gives %q, want %q", file, got, want)
		}
	}
}
