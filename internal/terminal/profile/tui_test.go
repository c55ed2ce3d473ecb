package profile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/testing/encodingtest"
)

func openForTUI(t *testing.T) *Profile {
	dir := filepath.Join(t.TempDir(), "home")
	p, err := Open(Dirs{config: dir, State: dir}, "default")
	if err != nil {
		t.Fatal(err)
	}
	p.Device = &Device{UID: 7}
	return p
}

func writeFile(t *testing.T, path, text string) {
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// The file of keys gives the same text however it was saved, and one that cannot be such a file is named.
func TestKeysFile(t *testing.T) {
	p := openForTUI(t)
	path, text, err := p.KeysFile()
	if text != "" || err != nil {
		t.Fatalf("without a file: %q, %v", text, err)
	}
	for _, saved := range []string{
		"a=b\n", "\ufeffa=b\r\n", "a=b\r", "\xff\xfea\x00=\x00b\x00\r\x00\n\x00", "\xfe\xff\x00a\x00=\x00b\x00\n",
	} {
		writeFile(t, path, saved)
		if _, text, err := p.KeysFile(); text != "a=b\n" || err != nil {
			t.Errorf("%q: got %q, %v", saved, text, err)
		}
	}
	writeFile(t, path, strings.Repeat("x", maxKeysFileBytes+1))
	if _, _, err := p.KeysFile(); err == nil || !strings.Contains(err.Error(), path) {
		t.Errorf("a huge file gives %v", err)
	}
}

// The next run finds what an editor has saved. A file for recovery stays, until the account's files are dropped.
func TestTextLeftInAnEditor(t *testing.T) {
	p := openForTUI(t)
	at := SavedPlace{Name: "#ops", Root: 3}
	e, err := p.BeginEditing(at, "begun")
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, e.Path(), "\ufeffbegun\r\nand saved")
	writeFile(t, e.Path()+".save", "not saved")
	list, rescued, err := p.AbandonedDrafts()
	if err != nil || len(list) != 1 || len(rescued) != 1 {
		t.Fatalf("found %+v and %q: %v", list, rescued, err)
	}
	if list[0].Place != at || list[0].Text != "begun\nand saved" {
		t.Errorf("found %+v", list[0])
	}
	if err := list[0].Drop(); err != nil {
		t.Fatal(err)
	}
	if list, rescued, err := p.AbandonedDrafts(); len(list) != 0 || len(rescued) != 1 || err != nil {
		t.Errorf("after the drop, found %+v and %q: %v", list, rescued, err)
	}
	err = p.DropKeys(7)
	if err != nil || exists(rescued[0]) {
		t.Errorf("the account's folder stays: %v", err)
	}
}

// The key bindings and an edited draft may have a byte order mark, CRLF or UTF-16.
func TestKeysFileAndDraftEncodings(t *testing.T) {
	p := openForTUI(t)
	path, _, _ := p.KeysFile()
	encodingtest.Check(t, "a=b\n", func(file string) (string, error) {
		writeFile(t, path, file)
		_, text, err := p.KeysFile()
		return text, err
	})
	encodingtest.Check(t, "a Tür\nb\n", func(file string) (string, error) {
		e := ExternalDraft{dir: t.TempDir()}
		writeFile(t, e.Path(), file)
		err := e.Read(false)
		return e.Text, err
	})
}
