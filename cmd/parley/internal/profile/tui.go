package profile

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"parley/core/chat"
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
