package bot

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"parley/core/chat"
	"parley/core/session"
	"parley/realnet/client"
	"parley/realnet/internal/datadir"
)

// directory is where a bot keeps all that it must not forget:
//
//	lock         held by the process that has it open
//	state        the login, the place in the feed, and the commands that wait: see state
//	servers      addresses and keys: see servers.go
//	outbox-ID    the client's outbox, for the device with that id
//	outbox.lock  the client's lock of it
type directory struct {
	path string
	lock *client.FileLock
}

// state is replaced as a whole. That is how an answer and the place behind its message become durable together.
type state struct {
	Format  int     `json:"format"`
	Device  *device `json:"device,omitempty"` // nil: none is drawn
	Account account `json:"account"`          // zero before the first login
	History history `json:"history"`

	Place   *place    `json:"place,omitempty"` // nil: wherever the cluster believes that the device stands
	Pending []pending `json:"pending,omitempty"`
	Keys    uint64    `json:"keys"` // how many pending commands there have been
}

const stateFormat = 1

type device struct {
	ID     session.DeviceID `json:"id"`
	Secret [32]byte         `json:"secret"`

	LoggingIn bool `json:"logging_in,omitempty"` // its login is not known to have succeeded
}

type account struct {
	Name string   `json:"name"`
	UID  chat.UID `json:"uid"`
}

// history names the history of the cluster in which Place and the numbers in Pending count. A restore or a rollback
// begins another.
type history struct {
	Epoch     uint64 `json:"epoch"`
	Crossings uint64 `json:"crossings"` // of Device
}

// place says how far the feed is handled.
type place struct {
	Event  uint64         `json:"event"`         // all up to this one
	Seq    uint64         `json:"seq,omitempty"` // of the next one, which may name many, the messages up to this number
	Anchor session.Anchor `json:"anchor"`

	// The message at position Message has got Parts parts of its answer by Flush.
	Message uint64 `json:"message,omitempty"`
	Parts   int    `json:"parts,omitempty"`
}

func openDirectory(path string) (*directory, error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, err
	}
	lock, err := client.OpenFileLock(filepath.Join(path, "lock"))
	if err != nil {
		return nil, err
	}
	mine, err := lock.TryLock()
	if err == nil && !mine {
		err = errors.New("another process has it open: stop that one first")
	}
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return &directory{path, lock}, nil
}

func (d *directory) close() error { return d.lock.Close() }

func (d *directory) file(name string) string { return filepath.Join(d.path, name) }

func (d *directory) outbox(id session.DeviceID) string {
	return d.file(fmt.Sprintf("outbox-%x", id[:]))
}

// read leaves value as it is if the file is missing.
func (d *directory) read(name string, value any) error {
	data, err := os.ReadFile(d.file(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	if err := json.Unmarshal(data, value); err != nil {
		return fmt.Errorf(
			"the file %q is damaged (%w): remove the directory, and start the bot with its server and token", name, err,
		)
	}
	return nil
}

func (d *directory) write(name string, value any) error {
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return datadir.ReplaceFile(d.file(name), append(data, '\n'))
}

func (d *directory) readState() (state, error) {
	s := state{Format: stateFormat}
	if err := d.read("state", &s); err != nil {
		return s, err
	}
	if s.Format != stateFormat {
		return s, fmt.Errorf("it has format %d, and this version reads format %d: build the bot with a newer one",
			s.Format, stateFormat)
	}
	return s, nil
}

// save makes next the state. After a failure nobody knows which of the two is on the disk, so the bot stops for good.
func (b *Bot) save(next state) error {
	if err := b.dir.write("state", next); err != nil {
		if b.hangUp != nil {
			b.hangUp()
		}
		b.closed = true
		return errors.Join(fmt.Errorf("save the bot's state: %w", err), b.dir.close())
	}
	b.state = next
	return nil
}
