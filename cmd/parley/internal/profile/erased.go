package profile

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"parley/cmd/parley/internal/editor"
	"parley/cmd/parley/internal/event"
	"parley/core/chat"
	"parley/realnet/client"
)

// A text that the cluster has replaced or erased must leave these files, too: the receipts, the inbox, and the lines
// that were typed. Each is written anew and renamed, in its usual format. What says that this is done is written last,
// so after a crash it is done again. The outbox drops the texts of settled commands by itself.

// ErasedMark says up to which position of the cluster's log the copies of erased messages are dropped. The inbox has a
// position of its own, because another process may have it open.
type ErasedMark struct {
	UID      chat.UID `json:"uid"`
	Epoch    uint64   `json:"epoch"`
	Receipts uint64   `json:"receipts"`
	Inbox    uint64   `json:"inbox"`
}

// ErasedMark gives the mark of an account. Without one, all erasures are looked at again.
func (p *Profile) ErasedMark(uid chat.UID) (m ErasedMark) {
	data, _ := os.ReadFile(p.Path("erased"))
	if json.Unmarshal(data, &m) != nil || m.UID != uid {
		return ErasedMark{UID: uid}
	}
	return m
}

// SetErasedMark saves the mark.
func (p *Profile) SetErasedMark(m ErasedMark) error {
	data, err := json.Marshal(m)
	if err != nil {
		return err
	}
	return ReplaceFile(p.Path("erased"), append(data, '\n'))
}

// HasCopies reports whether anything was sent or received here.
func (p *Profile) HasCopies() bool { return exists(p.Path("receipts")) || exists(p.Path("inbox")) }

func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// DropSent drops the copies of erased messages that were sent from here.
func (p *Profile) DropSent(x *event.Erased) error {
	return p.rewriteReceipts(nil, func(r Receipt) bool {
		return x.Has(&event.Event{Epoch: r.Epoch, Pos: r.Pos, Conversation: chat.ConversationID(r.Conversation),
			Seq: r.Seq, From: r.From})
	})
}

// ChangeInbox opens the inbox for a process that does not read the feed. It does nothing while another one does, and
// done is false.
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

// TakeFeed tries for the lock of LockFeed. It waits for a ChangeInbox, so only a reader keeps another one out.
func (p *Profile) TakeFeed(lock *client.FileLock) (mine bool, err error) {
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

// DropKeys removes what is kept for the next device of an account, which will have none. A damaged outbox stays: it may
// have texts that were never sent.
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

// draftsOf is the pattern for the names of a file's drafts. It also matches those that released versions have left.
func draftsOf(path string) string { return filepath.Base(path) + ".*.new" }

// replaceCopies is ReplaceFile for a file with texts. It also removes what a crash has left of an earlier replacement.
func replaceCopies(path string, data []byte) error {
	if err := removeFiles(filepath.Dir(path), draftsOf(path)); err != nil {
		return err
	}
	return ReplaceFile(path, data)
}

// dropTyped removes the lines that have sent one of these texts from those that line mode recalls: the text alone, or
// behind a name or a verb.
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
