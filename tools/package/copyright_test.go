package main

import (
	"bytes"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// tree returns files with these names and contents.
func tree(files map[string]string) fstest.MapFS {
	all := fstest.MapFS{}
	for path, content := range files {
		all[path] = &fstest.MapFile{Data: []byte(content)}
	}
	return all
}

func wantTitles(t *testing.T, copyright []byte, want ...string) {
	t.Helper()
	var titles []string
	for _, match := range regexp.MustCompile(`(?m)^==> (.*) <==$`).FindAllSubmatch(copyright, -1) {
		titles = append(titles, string(match[1]))
	}
	if !slices.Equal(titles, want) {
		t.Errorf("the texts are %q, want %q", titles, want)
	}
}

// The copyright file has exactly the modules that the binaries link, once and in order. A module without a licence is
// an error, and so is one whose source has another version.
func TestLicencesOfLinkedModules(t *testing.T) {
	t.Chdir(t.TempDir())
	files := map[string]string{
		"LICENSE":        "our terms",
		"go.mod":         "module product\ngo 1.26\n",
		"client/main.go": `package main; import (_ "x.test/a"; _ "x.test/b"); func main() {}`,
		"server/main.go": `package main; import (_ "x.test/b"; _ "x.test/c"); func main() {}`,
	}
	for _, m := range []string{"a", "b", "c", "unused"} {
		files["go.mod"] += "require x.test/" + m + " v1.0.0\nreplace x.test/" + m + " => ./" + m + "\n"
		files[m+"/go.mod"] = "module x.test/" + m
		files[m+"/code.go"] = "package " + m
		files[m+"/LICENSE"] = "terms of " + m
	}
	must(t, os.CopyFS(".", tree(files)))
	_, err := output("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", "bin/", "./client", "./server")
	must(t, err)

	copyright, err := collectLicences("bin/server", "bin/client")
	must(t, err)
	wantTitles(t, copyright, "Parley: LICENSE", "Go: LICENSE", "Go: PATENTS",
		"x.test/a@v1.0.0: LICENSE", "x.test/b@v1.0.0: LICENSE", "x.test/c@v1.0.0: LICENSE", "Data")
	for _, text := range []string{"our terms", "The Go Authors", "terms of a", "UNICODE LICENSE"} {
		if !bytes.Contains(copyright, []byte(text)) {
			t.Errorf("the file lacks %q", text)
		}
	}

	must(t, os.Remove("a/LICENSE"))
	_, err = output("go", "mod", "edit", "-require=x.test/c@v1.1.0")
	must(t, err)
	for binary, want := range map[string]string{
		"bin/client": "x.test/a@v1.0.0: its top directory has no licence text",
		"bin/server": "x.test/c@v1.0.0: go.mod requires v1.1.0",
	} {
		if _, err := collectLicences(binary); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: the error is %v, want %q", binary, err, want)
		}
	}
}

// Notices and other parties' licences are collected, and code and test data are not. None of them stands in for the
// module's own licence.
func TestLicenceFileNames(t *testing.T) {
	wanted := strings.Fields(
		"AUTHORS LICENSE-3RD-PARTY.md LICENSE.libyaml LICENSE.md NOTICE.txt PATENTS gen/UNICODE-LICENSE.txt s2/LICENSE",
	)
	files := map[string]string{}
	for _, path := range append(
		strings.Fields("README.md copyright/copyright.go scripts/check_license.sh testdata/math/COPYING"), wanted...,
	) {
		files[path] = "text"
	}
	var out bytes.Buffer
	must(t, addTexts(&out, "m", tree(files)))
	wantTitles(t, bytes.ReplaceAll(out.Bytes(), []byte("m: "), nil), wanted...)

	files["LICENSE.md"] = "\n"
	if addTexts(&out, "m", tree(files)) == nil {
		t.Error("a module with an empty licence is accepted")
	}
}
