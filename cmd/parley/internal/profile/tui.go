package profile

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"parley/core/chat"
	"parley/internal/textfile"
)

// SavedPlace is a conversation or a thread that parley tui keeps for its next start. It goes by its name, because a
// restore may give its id to another.
type SavedPlace struct {
	Name      string   `json:"name"`
	Recipient chat.UID `json:"recipient,omitempty"` // see chat.Send.ToUID
	Members   int      `json:"members,omitempty"`
	Root      uint64   `json:"root,omitempty"`
	Draft     string   `json:"draft,omitempty"`
	Open      bool     `json:"open,omitempty"` // it was on the screen
}

func (p *Profile) placesPath() string { return p.Path(fmt.Sprintf("tui.of-%d", p.Device.UID)) }

// SavedPlaces lists those of the account that is logged in.
func (p *Profile) SavedPlaces() (list []SavedPlace, _ error) {
	data, err := os.ReadFile(p.placesPath())
	if err == nil {
		err = json.Unmarshal(data, &list)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the drafts in %s: %w", p.placesPath(), err)
	}
	return list, nil
}

// SavePlaces replaces them. It does nothing once the device is forgotten, because the account may be erased.
func (p *Profile) SavePlaces(list []SavedPlace) error {
	if !exists(p.Path("device")) {
		return nil
	}
	data, _ := json.Marshal(list) // plain data
	if err := replaceCopies(p.placesPath(), append(data, '\n')); err != nil {
		return fmt.Errorf("save the drafts: %w", err)
	}
	return nil
}

func (p *Profile) openedPath() string { return p.Path(fmt.Sprintf("opened.of-%d", p.Device.UID)) }

// OpenedDir makes the folder for the files that parley tui opens in other programs, and returns its absolute path.
func (p *Profile) OpenedDir() (string, error) {
	if err := os.MkdirAll(p.openedPath(), 0o700); err != nil {
		return "", err
	}
	return filepath.Abs(p.openedPath())
}

// DropOpened removes that folder, because the files may be erased later.
func (p *Profile) DropOpened() error { return os.RemoveAll(p.openedPath()) }

// mostKeysBytes is far more than a line for each action takes.
const mostKeysBytes = 64 << 10

// KeysFile reads the file in which people change the keys of parley tui. There need be none. All profiles share it.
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
	case err == nil && info.Size() > mostKeysBytes:
		return path, "", fmt.Errorf("read the keys: %s has more than %d KiB", path, mostKeysBytes>>10)
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return path, "", fmt.Errorf("read the keys: %w", err)
	}
	return path, textfile.Decode(data), nil
}
