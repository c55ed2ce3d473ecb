package profile

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"parley/internal/sys/bounded"
	"parley/internal/text/textfile"
)

// ExternalDraft is a draft that parley tui has opened in an external editor. It has its own directory, which is kept until the
// text is stored in SavedPlaces, so the text survives a hangup or a kill.
type ExternalDraft struct {
	Place SavedPlace // Place.Draft is the text that precedes Text
	Text  string     // the file's content when it was last read

	dir         string // empty if Drop must not delete anything
	interrupted bool   // the editor was killed and may have left a recovery file
}

const (
	draftTextFile  = "message.md"
	draftPlaceFile = "place.json"
)

func (p *Profile) editedPattern() string { return fmt.Sprintf("editor-*.of-%d", p.Device.UID) }

// BeginEditing writes text to a file for the external editor.
func (p *Profile) BeginEditing(at SavedPlace, text string) (ExternalDraft, error) {
	dir, err := os.MkdirTemp(p.Path(""), p.editedPattern())
	if err != nil {
		return ExternalDraft{Text: text}, err
	}
	e := ExternalDraft{Place: at, Text: text, dir: dir}
	place, _ := json.Marshal(at) // cannot fail for this type
	if err := ReplaceFile(filepath.Join(dir, draftPlaceFile), place); err != nil {
		return e, err
	}
	return e, os.WriteFile(e.Path(), []byte(text), 0o600)
}

// Path returns the path of the file that the editor opens.
func (e *ExternalDraft) Path() string { return filepath.Join(e.dir, draftTextFile) }

// Read loads the text that the editor saved. If it fails, a later Drop keeps the file.
func (e *ExternalDraft) Read(interrupted bool) error {
	e.interrupted = interrupted
	data, err := bounded.ReadFile(e.Path(), bounded.Record)
	var text string
	if err == nil {
		text, err = textfile.Decode(data)
	}
	if err != nil {
		e.dir = ""
		return err
	}
	e.Text = text
	return nil
}

// Drop deletes the draft's directory. If the editor was killed, it keeps the editor's own files, such as a swap file
// with unsaved text.
func (e *ExternalDraft) Drop() error {
	switch {
	case e.dir == "":
		return nil
	case !e.interrupted:
		return os.RemoveAll(e.dir)
	}
	err := errors.Join(removeFiles(e.dir, draftTextFile), removeFiles(e.dir, draftPlaceFile))
	_ = os.Remove(e.dir) // fails if other files remain
	return err
}

// AbandonedDrafts returns the drafts that were open in an editor when an earlier process exited. rescued lists the other
// files that those editors left.
func (p *Profile) AbandonedDrafts() (list []ExternalDraft, rescued []string, err error) {
	names, _ := fs.Glob(os.DirFS(p.Path("")), p.editedPattern())
	for _, name := range names {
		e := ExternalDraft{dir: p.Path(name)}
		files, _ := os.ReadDir(e.dir)
		for _, f := range files {
			if f.Name() != draftTextFile && f.Name() != draftPlaceFile {
				rescued = append(rescued, filepath.Join(e.dir, f.Name()))
			}
		}
		place, _ := bounded.ReadFile(filepath.Join(e.dir, draftPlaceFile), bounded.Record)
		_ = json.Unmarshal(place, &e.Place) // on failure, the draft goes to the first conversation
		switch failed := e.Read(true); {
		case failed == nil:
			list = append(list, e)
		case !errors.Is(failed, fs.ErrNotExist):
			err = errors.Join(err, fmt.Errorf("read the editor's text: %w", failed))
		}
	}
	return list, rescued, err
}
