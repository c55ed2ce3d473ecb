package profile

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"parley/core/chat"
	"parley/internal/sys/bounded"
)

// UnsentMessage is a message that was unacknowledged when its device was signed out. It is kept until the account signs in
// again.
type UnsentMessage struct {
	Key     string `json:"key"` // idempotency key for resending
	Command []byte `json:"command"`
}

// NewUnsent returns an Unsent whose key is derived from the device and its sequence number for the command.
func NewUnsent(d *Device, dseq uint64, cmd chat.Command) UnsentMessage {
	command := chat.EncodeCommand(cmd)
	return UnsentMessage{fmt.Sprintf("parley-unsent %x %d %x", d.ID, dseq, chat.Fingerprint(command)), command}
}

// Message returns the chat.Send or chat.Schedule command. It returns an empty Send if the stored command is corrupt.
func (u UnsentMessage) Message() chat.Command {
	cmd, _ := chat.DecodeCommand(u.Command)
	if scheduled, ok := cmd.(chat.Schedule); ok {
		return scheduled
	}
	send, _ := cmd.(chat.Send)
	return send
}

func (p *Profile) unsentPath(uid chat.UID) string { return p.Path(fmt.Sprintf("unsent.of-%d", uid)) }

// Unsent returns an account's unsent messages, oldest first.
func (p *Profile) Unsent(uid chat.UID) (list []UnsentMessage, _ error) {
	data, err := bounded.ReadFile(p.unsentPath(uid), bounded.Journal)
	if err == nil {
		err = json.Unmarshal(data, &list)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the unsent messages in %s: %w", p.unsentPath(uid), err)
	}
	return list, nil
}

// KeepUnsent adds a message to an account's unsent messages.
func (p *Profile) KeepUnsent(uid chat.UID, u UnsentMessage) error {
	return p.replaceUnsent(uid, u.Key, u)
}

// DropUnsent removes a message from an account's unsent messages.
func (p *Profile) DropUnsent(uid chat.UID, u UnsentMessage) error { return p.replaceUnsent(uid, u.Key) }

func (p *Profile) replaceUnsent(uid chat.UID, key string, by ...UnsentMessage) error {
	return p.locked("unsent", func() error {
		list, err := p.Unsent(uid)
		if err != nil {
			return err
		}
		if list = append(slices.DeleteFunc(list, func(u UnsentMessage) bool { return u.Key == key }), by...); len(list) == 0 {
			return removeFiles(p.Path(""), fmt.Sprintf("unsent.of-%d", uid))
		}
		data, _ := json.Marshal(list) // cannot fail for this type
		return replaceCopies(p.unsentPath(uid), append(data, '\n'))
	})
}
