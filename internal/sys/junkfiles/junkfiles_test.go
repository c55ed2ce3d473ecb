package junkfiles

import (
	"path"
	"slices"
	"testing"
)

// What systems leave behind is litter. What may be somebody's data, or stands for it, is not.
func TestLitterOfEachSystem(t *testing.T) {
	for _, name := range []string{
		"ops/.DS_Store", "__MACOSX/ops/a.json", "ops/._a.json", "ops/Icon\r", "ops/Thumbs.db",
		"ops/Desktop.ini", "ops/.gitkeep",
		"a.json:Zone.Identifier", "a.json\uf03aZone.Identifier", "a.json:Zone.Identifier:$DATA",
		"a.json:com.dropbox.attrs",
		"$RECYCLE.BIN/S-1/a", "ops/@eaDir/a.json/b", ".git/objects/ab/cd", ".Trash-1000", "ops/a.json~",
		"ops/.a.json.swp", "ops/#a.json#",
	} {
		if !Is(name) {
			t.Errorf("%q is not taken for litter", name)
		}
	}
	for _, name := range []string{
		".", "ops/a.json", "ops/.a.json.icloud", "git/a.json", "export~/users.json", "ops/notes.txt", "ops/icon",
	} {
		if Is(name) {
			t.Errorf("%q is taken for litter", name)
		}
	}
	for _, pattern := range slices.Concat(junkFolders, junkFiles) {
		if _, err := path.Match(pattern, ""); err != nil {
			t.Errorf("%q: %v", pattern, err)
		}
	}
}
