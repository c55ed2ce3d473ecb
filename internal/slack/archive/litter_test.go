package archive

import (
	"bytes"
	"io/fs"
	"testing"
	"testing/fstest"
)

// Litter is no loss, and takes the place of no upload. A shared file may have such a name, though.
func TestLitterIsLeftOut(t *testing.T) {
	all := with(files{
		"ops/.gitkeep": "", "ops/Thumbs.db": "x", dayName + ":Zone.Identifier": "x", dayName + "~": "x",
		".git/refs/heads/main":   "x",
		"@eaDir/2020-09-13.json": "x", "__uploads/F1/a.txt": "a", "__uploads/F1/desktop.ini": "larger",
		"__uploads/F2/desktop.ini": "x",
		"__uploads/F3/Thumbs.db":   "shared", "__uploads/F3/._Thumbs.db": "x", "ops/attachments/F4-notes~": "shared",
		"ops/attachments/F5-b.txt": "b", "ops/attachments/F5-b.txt:Zone.Identifier": "larger",
	})
	folder := fstest.MapFS{"ops/.#2020-09-13.json": {Mode: fs.ModeSymlink}}
	for name, text := range all {
		folder[name] = &fstest.MapFile{Data: []byte(text)}
	}
	data := zipped(all)
	for form, open := range map[string]func() (*Archive, error){
		"folder": func() (*Archive, error) { return FromFolder(folder) },
		"zip":    func() (*Archive, error) { return FromZip(bytes.NewReader(data), int64(len(data))) },
	} {
		a, err := open()
		if err != nil {
			t.Fatalf("%s: %v", form, err)
		}
		days := a.TakeDays("ops", true)
		if others := a.OtherFiles(map[string]bool{"F1": true, "F5": true}); len(days) != 1 ||
			len(others)+len(a.RemainingFolders()) > 0 {
			t.Errorf("%s: %d days, and %q and %q are left", form, len(days), others, a.RemainingFolders())
		}
		for shared, want := range map[Attachment]string{
			{ID: "F1", Name: "a.txt"}: "a", {ID: "F2", Name: "lost.txt"}: "", {ID: "F3", Name: "Thumbs.db"}: "shared",
			{ID: "F4", Name: "notes~"}: "shared", {ID: "F5", Name: "b.txt"}: "b",
		} {
			got := ""
			if f := a.UploadOf(&shared); f != nil {
				got = all[f.Name]
			}
			if got != want {
				t.Errorf("%s: %s has %q, want %q", form, shared.Name, got, want)
			}
		}
	}
}
