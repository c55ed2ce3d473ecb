package profile

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"parley/internal/textfile"
)

// Edited is a draft that parley tui has given to an editor. It has a folder of its own, which stays until the text is
// among the SavedPlaces. So neither a hangup nor a kill loses it.
type Edited struct {
	Place SavedPlace // its Draft is what stands before Text
	Text  string     // as it was read last

	dir         string // empty: there is nothing to drop
	interrupted bool   // the editor was killed, and may have left a file for recovery
}

const (
	editedText  = "message.md"
	editedPlace = "place.json"
)

func (p *Profile) editedPattern() string { return fmt.Sprintf("editor-*.of-%d", p.Device.UID) }

// BeginEditing writes the file for the editor.
func (p *Profile) BeginEditing(at SavedPlace, text string) (Edited, error) {
	dir, err := os.MkdirTemp(p.Path(""), p.editedPattern())
	if err != nil {
		return Edited{Text: text}, err
	}
	e := Edited{Place: at, Text: text, dir: dir}
	place, _ := json.Marshal(at) // plain data
	if err := ReplaceFile(filepath.Join(dir, editedPlace), place); err != nil {
		return e, err
	}
	return e, os.WriteFile(e.Path(), []byte(text), 0o600)
}

// Path is the file that the editor opens.
func (e *Edited) Path() string { return filepath.Join(e.dir, editedText) }

// Read takes the text that the editor has saved. After an error, Drop leaves the file.
func (e *Edited) Read(interrupted bool) error {
	e.interrupted = interrupted
	data, err := os.ReadFile(e.Path())
	if err != nil {
		e.dir = ""
		return err
	}
	e.Text = textfile.Decode(data)
	return nil
}

// Drop removes the folder. It keeps what a killed editor has left there, such as a swap file with unsaved text.
func (e *Edited) Drop() error {
	switch {
	case e.dir == "":
		return nil
	case !e.interrupted:
		return os.RemoveAll(e.dir)
	}
	err := errors.Join(removeFiles(e.dir, editedText), removeFiles(e.dir, editedPlace))
	_ = os.Remove(e.dir) // it fails if something is left
	return err
}

// LeftInEditors lists the drafts that were in an editor when an earlier run ended. rescued names the other files that
// those editors have left.
func (p *Profile) LeftInEditors() (list []Edited, rescued []string, err error) {
	names, _ := fs.Glob(os.DirFS(p.Path("")), p.editedPattern())
	for _, name := range names {
		e := Edited{dir: p.Path(name)}
		files, _ := os.ReadDir(e.dir)
		for _, f := range files {
			if f.Name() != editedText && f.Name() != editedPlace {
				rescued = append(rescued, filepath.Join(e.dir, f.Name()))
			}
		}
		place, _ := os.ReadFile(filepath.Join(e.dir, editedPlace))
		_ = json.Unmarshal(place, &e.Place) // without its place, the text goes to the first conversation
		switch failed := e.Read(true); {
		case failed == nil:
			list = append(list, e)
		case !errors.Is(failed, fs.ErrNotExist):
			err = errors.Join(err, fmt.Errorf("read the editor's text: %w", failed))
		}
	}
	return list, rescued, err
}
