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
	"parley/internal/sys/bounded"
	"parley/realnet/client"
	"parley/realnet/internal/datadir"
)

// stateDir is the directory that holds a bot's persistent data:
//
//	lock          held by the process that has the directory open
//	state         credentials, feed position and pending commands; see persistentState
//	servers       the servers' addresses and keys; see servers.go
//	outbox-ID     the client's outbox for the device with that ID
//	outbox.lock   the client's lock on the outbox
type stateDir struct {
	path string
	lock *client.FileLock
}

// persistentState is the content of the state file. The file is replaced atomically, so a response and the feed
// position after its message become durable together.
type persistentState struct {
	Format  int       `json:"format"`
	Device  *device   `json:"device,omitempty"` // nil until a device has been generated
	Account account   `json:"account"`          // zero before the first sign-in
	History historyID `json:"history"`

	// Place is how far the bot has handled its event feed. If it is nil, the bot resumes from the cursor that the
	// cluster keeps for the device.
	Place   *feedPosition    `json:"place,omitempty"`
	Pending []pendingCommand `json:"pending,omitempty"`
	// Keys is the counter that generates the idempotency keys of pending commands.
	Keys uint64 `json:"keys"`
}

const stateFormat = 1

type device struct {
	ID     session.DeviceID `json:"id"`
	Secret [32]byte         `json:"secret"`

	LoggingIn bool `json:"logging_in,omitempty"` // set until the sign-in is known to have succeeded
}

type account struct {
	Name string   `json:"name"`
	UID  chat.UID `json:"uid"`
}

// historyID identifies the history of the cluster to which Place and the sequence numbers in Pending refer. A restore
// or rollback starts a new history.
type historyID struct {
	Epoch     uint64 `json:"epoch"`
	Crossings uint64 `json:"crossings"` // cluster rollbacks that the device has seen
}

// feedPosition records how much of the account's event feed the bot has handled.
type feedPosition struct {
	Event uint64 `json:"event"` // all events up to this one are handled
	// Seq applies if the next event is a catch-up, which stands for many messages. It is the last of those messages
	// that was handled.
	Seq    uint64         `json:"seq,omitempty"`
	Anchor session.Anchor `json:"anchor"`

	// Message is the log index of the message that the bot is responding to. Parts counts the parts of that response
	// that Flush has already committed.
	Message uint64 `json:"message,omitempty"`
	Parts   int    `json:"parts,omitempty"`
}

func openDirectory(path string) (*stateDir, error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, err
	}
	lock, err := client.OpenFileLock(filepath.Join(path, "lock"))
	if err != nil {
		return nil, err
	}
	mine, err := lock.TryLock()
	if err == nil && !mine {
		err = errors.New("another process has it open: stop that process first")
	}
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return &stateDir{path, lock}, nil
}

func (d *stateDir) close() error { return d.lock.Close() }

func (d *stateDir) file(name string) string { return filepath.Join(d.path, name) }

func (d *stateDir) outbox(id session.DeviceID) string {
	return d.file(fmt.Sprintf("outbox-%x", id[:]))
}

// read decodes the JSON file name into value. It leaves value unchanged if the file doesn't exist.
func (d *stateDir) read(name string, value any) error {
	data, err := bounded.ReadFile(d.file(name), bounded.Journal)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	if err := json.Unmarshal(data, value); err != nil {
		return fmt.Errorf(
			"the file %q is corrupt (%w): remove the directory, and start the bot with its server and token", name, err,
		)
	}
	return nil
}

func (d *stateDir) write(name string, value any) error {
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return datadir.ReplaceFile(d.file(name), append(data, '\n'))
}

func (d *stateDir) readState() (persistentState, error) {
	s := persistentState{Format: stateFormat}
	if err := d.read("state", &s); err != nil {
		return s, err
	}
	if s.Format != stateFormat {
		return s, fmt.Errorf("it has format %d, and this version reads format %d: build the bot with a newer version",
			s.Format, stateFormat)
	}
	return s, nil
}

// save persists next and makes it the current state. After a failure, either state may be on disk, so the bot shuts
// down permanently.
func (b *Bot) save(next persistentState) error {
	if err := b.dir.write("state", next); err != nil {
		if b.disconnect != nil {
			b.disconnect()
		}
		b.closed = true
		return errors.Join(fmt.Errorf("save the bot's state: %w", err), b.dir.close())
	}
	b.state = next
	return nil
}
