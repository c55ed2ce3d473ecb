package profile

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"parley/core/chat"
	"parley/internal/sys/bounded"
	"parley/internal/text/textfile"
)

// SavedPlace is a conversation or thread that parley tui restores at its next start. It is identified by name, because
// IDs may be reused after a cluster restore.
type SavedPlace struct {
	Name      string   `json:"name"`
	Recipient chat.UID `json:"recipient,omitempty"` // ID of the DM partner or room
	Members   int      `json:"members,omitempty"`
	Root      uint64   `json:"root,omitempty"`
	Draft     string   `json:"draft,omitempty"`
	Open      bool     `json:"open,omitempty"` // it was on screen at exit
}

func (p *Profile) placesPath() string { return p.Path(fmt.Sprintf("tui.of-%d", p.Device.UID)) }

// SavedPlaces returns the saved places of the signed-in account.
func (p *Profile) SavedPlaces() (list []SavedPlace, _ error) {
	data, err := bounded.ReadFile(p.placesPath(), bounded.Journal)
	if err == nil {
		err = json.Unmarshal(data, &list)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the drafts in %s: %w", p.placesPath(), err)
	}
	return list, nil
}

// SavePlaces replaces the saved places. It does nothing once the device has been removed from the profile, because the
// account may have been erased.
func (p *Profile) SavePlaces(list []SavedPlace) error {
	if !exists(p.Path("device")) {
		return nil
	}
	data, _ := json.Marshal(list) // cannot fail for this type
	if err := replaceCopies(p.placesPath(), append(data, '\n')); err != nil {
		return fmt.Errorf("save the drafts: %w", err)
	}
	return nil
}

func (p *Profile) openedPath() string { return p.Path(fmt.Sprintf("opened.of-%d", p.Device.UID)) }

// OpenedDir creates the directory for attachments that parley tui opens in other programs, and returns its absolute
// path.
func (p *Profile) OpenedDir() (string, error) {
	if err := os.MkdirAll(p.openedPath(), 0o700); err != nil {
		return "", err
	}
	return filepath.Abs(p.openedPath())
}

// DropOpened deletes the directory of OpenedDir, so that no copies remain if the attachments are later erased.
func (p *Profile) DropOpened() error { return os.RemoveAll(p.openedPath()) }

// maxKeysFileBytes limits the key bindings file. It is far more than one line per action needs.
const maxKeysFileBytes = 64 << 10

// KeysFile reads the optional key bindings file of parley tui, which all profiles share. text is empty if the file does
// not exist.
func (p *Profile) KeysFile() (path, text string, _ error) {
	if p.dirs.config == "" {
		return "", "", nil
	}
	path = filepath.Join(p.dirs.config, "tui-keys")
	switch info, err := os.Stat(path); {
	case errors.Is(err, fs.ErrNotExist):
		return path, "", nil
	case err == nil && !info.Mode().IsRegular():
		return path, "", fmt.Errorf("read the keys: %s is not a file", path)
	case err == nil && info.Size() > maxKeysFileBytes:
		return path, "", fmt.Errorf("read the keys: %s has more than %d KiB", path, maxKeysFileBytes>>10)
	}
	data, err := bounded.ReadFile(path, maxKeysFileBytes)
	if err != nil {
		return path, "", fmt.Errorf("read the keys: %w", err)
	}
	if text, err = textfile.Decode(data); err != nil {
		return path, "", fmt.Errorf("read the keys in %s: %w", path, err)
	}
	return path, text, nil
}
