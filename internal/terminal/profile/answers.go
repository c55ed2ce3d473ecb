package profile

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"time"

	"parley/internal/sys/bounded"
)

// Answers holds what the user has entered in a bot's form, or chosen in the menus of a message. The servers store
// neither.
type Answers struct {
	// Date is that of the form or message. It tells apart those that have the same ID before and after a restore.
	Date    int64             `json:"date"`
	Fields  map[string]Answer `json:"fields"`
	SavedAt time.Time         `json:"saved_at"`
}

// Answer is the value of one field. The label identifies it to the user after the field has gone.
type Answer struct {
	Label string   `json:"label"`
	Value []string `json:"value"`
}

// answersLife is longer than a form's, so that the answers to one that expired over a weekend can still be copied.
const answersLife = 7 * 24 * time.Hour

func (p *Profile) answersPath() string { return p.Path(fmt.Sprintf("answers.of-%d", p.Device.UID)) }

// SavedAnswers returns the signed-in account's answers, by the ID of the form or the version of the message.
func (p *Profile) SavedAnswers() (map[uint64]Answers, error) {
	all := map[uint64]Answers{}
	data, err := bounded.ReadFile(p.answersPath(), bounded.Journal)
	if err == nil {
		err = json.Unmarshal(data, &all)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the answers in %s: %w", p.answersPath(), err)
	}
	return all, nil
}

// SaveAnswers replaces the answers for one ID, or deletes them if they have no fields. Like SavePlaces, it does nothing
// once the device has been removed from the profile.
func (p *Profile) SaveAnswers(id uint64, a Answers) error {
	return p.locked("answers", func() error {
		saved, err := p.SavedAnswers()
		if err != nil || !exists(p.Path("device")) {
			return err
		}
		a.SavedAt = time.Now()
		all := map[uint64]Answers{}
		maps.Copy(all, saved)
		all[id] = a
		maps.DeleteFunc(all, func(_ uint64, a Answers) bool { return len(a.Fields) == 0 || time.Since(a.SavedAt) > answersLife })
		data, _ := json.Marshal(all) // cannot fail for this type
		return replaceCopies(p.answersPath(), append(data, '\n'))
	})
}
