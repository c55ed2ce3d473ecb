package profile

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"parley/core/chat"
)

// Unsent is a message that had no answer when its device's session ended. It waits for the account's next login.
type Unsent struct {
	Key     string `json:"key"` // under which it is sent again, so that this happens once
	Command []byte `json:"command"`
}

// NewUnsent names a message by the number that a device gave it.
func NewUnsent(d *Device, dseq uint64, cmd chat.Command) Unsent {
	command := chat.EncodeCommand(cmd)
	return Unsent{fmt.Sprintf("parley-unsent %x %d %x", d.ID, dseq, chat.Fingerprint(command)), command}
}

// Message is a chat.Send or a chat.Schedule. It is an empty Send if the file was damaged.
func (u Unsent) Message() chat.Command {
	cmd, _ := chat.DecodeCommand(u.Command)
	if scheduled, ok := cmd.(chat.Schedule); ok {
		return scheduled
	}
	send, _ := cmd.(chat.Send)
	return send
}

func (p *Profile) unsentPath(uid chat.UID) string { return p.Path(fmt.Sprintf("unsent.of-%d", uid)) }

// Unsent lists those of an account, the oldest first.
func (p *Profile) Unsent(uid chat.UID) (list []Unsent, _ error) {
	data, err := os.ReadFile(p.unsentPath(uid))
	if err == nil {
		err = json.Unmarshal(data, &list)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the unsent messages in %s: %w", p.unsentPath(uid), err)
	}
	return list, nil
}

// KeepUnsent adds a message to those of an account.
func (p *Profile) KeepUnsent(uid chat.UID, u Unsent) error { return p.replaceUnsent(uid, u.Key, u) }

// DropUnsent removes one.
func (p *Profile) DropUnsent(uid chat.UID, u Unsent) error { return p.replaceUnsent(uid, u.Key) }

func (p *Profile) replaceUnsent(uid chat.UID, key string, by ...Unsent) error {
	return p.locked("unsent", func() error {
		list, err := p.Unsent(uid)
		if err != nil {
			return err
		}
		if list = append(slices.DeleteFunc(list, func(u Unsent) bool { return u.Key == key }), by...); len(list) == 0 {
			return removeFiles(p.Path(""), fmt.Sprintf("unsent.of-%d", uid))
		}
		data, _ := json.Marshal(list) // plain data
		return replaceCopies(p.unsentPath(uid), append(data, '\n'))
	})
}
