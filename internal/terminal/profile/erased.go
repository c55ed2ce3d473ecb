package profile

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"parley/core/chat"
	"parley/internal/sys/bounded"
	"parley/internal/terminal/editor"
	"parley/internal/terminal/event"
	"parley/realnet/client"
)

// Text that the cluster has replaced or erased must also be removed from the profile's receipts, inbox and input
// history. Each file is rewritten in its usual format and renamed into place. The ErasureCheckpoint is written last, so the
// work is repeated after a crash. The outbox removes the text of completed commands automatically.

// ErasureCheckpoint records the log position up to which erasures have been applied to the profile's files. The inbox has its
// own position, because another process may have it open.
type ErasureCheckpoint struct {
	UID      chat.UID `json:"uid"`
	Epoch    uint64   `json:"epoch"`
	Receipts uint64   `json:"receipts"`
	Inbox    uint64   `json:"inbox"`
}

// ErasureCheckpoint returns the log positions up to which erasures have been applied to the account's local files. If none are
// stored, it returns zero positions, so all erasures are applied again.
func (p *Profile) ErasureCheckpoint(uid chat.UID) (m ErasureCheckpoint) {
	data, _ := bounded.ReadFile(p.Path("erased"), bounded.Record)
	if json.Unmarshal(data, &m) != nil || m.UID != uid {
		return ErasureCheckpoint{UID: uid}
	}
	return m
}

// SetErasureCheckpoint saves the log positions up to which erasures have been applied.
func (p *Profile) SetErasureCheckpoint(m ErasureCheckpoint) error {
	data, err := json.Marshal(m)
	if err != nil {
		return err
	}
	return ReplaceFile(p.Path("erased"), append(data, '\n'))
}

// HasCopies reports whether the profile has receipts or an inbox, which may contain message text.
func (p *Profile) HasCopies() bool { return exists(p.Path("receipts")) || exists(p.Path("inbox")) }

func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// DropSent deletes the receipts of erased messages.
func (p *Profile) DropSent(x *event.Erased) error {
	return p.rewriteReceipts(nil, func(r Receipt) bool {
		return x.Has(&event.Event{Epoch: r.Epoch, Pos: r.Pos, Conversation: chat.ConversationID(r.Conversation),
			Seq: r.Seq, From: r.From})
	})
}

// ChangeInbox opens the inbox and calls change, for a process that is not reading the feed. If another process is
// reading the feed, it does nothing and done is false.
func (p *Profile) ChangeInbox(change func(*Inbox) error) (done bool, err error) {
	if !exists(p.Path("inbox")) {
		return true, nil
	}
	err = p.locked("inbox", func() error {
		feed, err := p.LockFeed()
		if err != nil {
			return err
		}
		defer feed.Close()
		if done, err = feed.TryLock(); !done {
			return err
		}
		in, err := OpenInbox(p.Path("inbox"))
		if err != nil {
			return err
		}
		defer in.Close()
		return change(in)
	})
	return done && err == nil, err
}

// TryLockFeed tries to acquire the lock returned by LockFeed. It waits for any running ChangeInbox, so it fails only if
// another process is reading the feed.
func (p *Profile) TryLockFeed(lock *client.FileLock) (mine bool, err error) {
	if mine, err = lock.TryLock(); mine || err != nil {
		return mine, err
	}
	err = p.locked("inbox", func() (err error) {
		mine, err = lock.TryLock()
		return err
	})
	return mine, err
}

func (p *Profile) locked(what string, do func() error) error {
	lock, err := p.dirs.lock(p.name, what)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := lock.Lock(); err != nil {
		return err
	}
	return do()
}

// DropKeys deletes the files that are kept for an account's next device, once the account is erased. It keeps a corrupt
// outbox, which may contain messages that were never sent.
func (p *Profile) DropKeys(uid chat.UID) error {
	return errors.Join(removeFiles(p.Path("uploads"), fmt.Sprintf("%d-*", uid)),
		removeFiles(p.Path(""), fmt.Sprintf("*.of-%d", uid)))
}

// removeFiles removes the files and folders of a directory whose names match a pattern.
func removeFiles(dir, pattern string) (err error) {
	names, _ := fs.Glob(os.DirFS(dir), pattern)
	for _, name := range names {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, name)))
	}
	return err
}

// draftsOf returns the glob pattern for the temporary files used to replace path, including those left by older
// versions.
func draftsOf(path string) string { return filepath.Base(path) + ".*.new" }

// replaceCopies is like ReplaceFile, for a file that contains message text. It also deletes temporary files that
// a crash left behind, since they contain text too.
func replaceCopies(path string, data []byte) error {
	if err := removeFiles(filepath.Dir(path), draftsOf(path)); err != nil {
		return err
	}
	return ReplaceFile(path, data)
}

// dropTyped removes the lines that sent any of texts from line mode's input history. The text may be the
// whole line, or follow a name or command.
func (p *Profile) dropTyped(texts map[string]bool) error {
	if len(texts) == 0 {
		return nil
	}
	return editor.DropHistory(p.dirs.HistoryFile(), replaceCopies, func(line string) bool {
		if line == "" || !strings.Contains(`@#\/`, line[:1]) {
			return texts[line]
		}
		found := texts[line] || texts[line[1:]]
		for i := 0; i < len(line) && !found; i++ {
			found = (line[i] == ' ' || line[i] == '\n') && texts[line[i+1:]]
		}
		return found
	})
}
