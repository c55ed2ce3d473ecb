// Package profile keeps the files of one device: its secret, outbox, inbox and receipts.
package profile

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/sys/bounded"
	"parley/internal/terminal/event"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	"parley/realnet/client"
)

// Profile is one device of this machine: the directory with what it must not forget.
//
//	device    who it is, and its secret
//	outbox    commands whose outcome is not known (client.OutboxFile)
//	unsent.*  messages that had no answer when a session ended
//	inbox     the cursor, and what was received and not yet shown
//	receipts  where every acknowledged message stands, and its text
//	uploads   the files of messages that have a key
//	audited   the epoch in which the receipts were compared last
//	erased    how far the copies of erased messages are dropped
//	tui.*     the drafts of parley tui, and the names of its conversations
//	editor-*  a draft of parley tui while it is in an editor
//	opened.*  the files that parley tui has opened in other programs
//	withdrawn-*  withdrawals stored by version 0.6: see MigrateWithdrawals
//	notify    how line mode tells of new messages
type Profile struct {
	dirs   Dirs
	name   string
	Device *Device // nil: not logged in, and nothing under way
}

// Device is what the file of that name holds.
type Device struct {
	ID      session.DeviceID
	Secret  [32]byte
	Account string
	UID     chat.UID // 0: the first contact has no answer yet
	Label   string
	Cursor  uint64 // where its feed began: the account's cursor at the last login
	Over    bool   // another device took over: it may log in again, as the same account
	Epoch   uint64 // of Cursor
}

// deviceFile is device as JSON.
type deviceFile struct {
	V       int    `json:"v"`
	Device  string `json:"device"`
	Secret  string `json:"secret"`
	Account string `json:"account"`
	UID     uint64 `json:"uid,omitempty"`
	Label   string `json:"label,omitempty"`
	Cursor  uint64 `json:"cursor,omitempty"`
	Over    bool   `json:"over,omitempty"`
	Epoch   uint64 `json:"epoch,omitempty"`
}

// Token is what servers know the device by.
func (d *Device) Token() chat.Token { return sha256.Sum256(d.Secret[:]) }

// Known reports whether the cluster has accepted the device. d may be nil.
func (d *Device) Known() bool { return d != nil && d.UID != 0 }

// Open finds the profile's files, or makes its directory.
func Open(p Dirs, name string) (*Profile, error) {
	for _, dir := range []string{p.State, p.profile(name)} {
		if err := privateDir(dir); err != nil {
			return nil, err
		}
	}
	pr := &Profile{dirs: p, name: name}
	return pr, pr.load()
}

// Path is the path of one of the profile's files.
func (p *Profile) Path(file string) string { return p.dirs.File(p.name, file) }

func (p *Profile) load() error {
	data, err := bounded.ReadFile(p.Path("device"), bounded.Record)
	if errors.Is(err, fs.ErrNotExist) {
		p.Device = nil
		return nil
	}
	if err != nil {
		return problem.BadConfig("", "read the device: %v", err)
	}
	if err := privateFile(p.Path("device")); err != nil {
		return err
	}
	d, err := decodeDevice(data)
	if err != nil {
		return problem.BadConfig("move the file away, then run parley login NAME", "%s: %v", p.Path("device"), err)
	}
	p.Device = d
	return nil
}

func decodeDevice(data []byte) (*Device, error) {
	var f deviceFile
	if err := json.Unmarshal(data, &f); err != nil {
		return nil, err
	}
	d := &Device{Account: f.Account, UID: chat.UID(f.UID), Label: f.Label, Cursor: f.Cursor, Over: f.Over, Epoch: f.Epoch}
	id, err1 := hex.DecodeString(f.Device)
	secret, err2 := hex.DecodeString(f.Secret)
	if f.V != 1 || err1 != nil || err2 != nil || len(id) != len(d.ID) || len(secret) != len(d.Secret) {
		return nil, errors.New("this version cannot read the device file")
	}
	copy(d.ID[:], id)
	copy(d.Secret[:], secret)
	return d, nil
}

// Save puts the device on the disk.
func (p *Profile) Save() error {
	d := p.Device
	data, err := json.Marshal(deviceFile{1, hex.EncodeToString(d.ID[:]), hex.EncodeToString(d.Secret[:]),
		d.Account, uint64(d.UID), d.Label, d.Cursor, d.Over, d.Epoch})
	if err == nil {
		err = ReplaceFile(p.Path("device"), append(data, '\n'))
	}
	if err != nil {
		return fmt.Errorf("save the device: %w", err)
	}
	return nil
}

// NewDevice makes a new device for an account; its numbers begin at 1, so the old outbox must go. The
// caller has made sure that nothing in it matters.
func (p *Profile) NewDevice(account, label string) error {
	if err := p.Forget(); err != nil {
		return err
	}
	d := &Device{Account: account, Label: label}
	rand.Read(d.ID[:])
	rand.Read(d.Secret[:])
	p.Device = d
	return p.Save()
}

// Forget removes the device: it is closed, or was never opened. What was received stays.
func (p *Profile) Forget() error {
	if p.Device.Known() { // a key given to send --id counts for the account's next device too
		if err := client.RetireOutbox(p.Path("outbox"), p.keys()); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("forget the device: %w", err)
		}
	}
	p.Device = nil
	for _, file := range []string{"device", "outbox"} {
		if err := os.Remove(p.Path(file)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("forget the device: %w", err)
		}
	}
	return nil
}

// keys is the outbox of the account's last device here.
func (p *Profile) keys() string { return p.Path(fmt.Sprintf("outbox.of-%d", p.Device.UID)) }

// InheritKeys takes over the keys of the account's last device.
func (p *Profile) InheritKeys(box *client.OutboxFile) error {
	err := box.InheritKeys(p.keys())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return errors.Join(err, os.Remove(p.keys()))
}

// OpenOutbox opens the file in which the device's numbers are drawn. If it is damaged or gone, what is left goes on, and
// aside is where the damaged one is kept.
func (p *Profile) OpenOutbox() (box *client.OutboxFile, aside string, err error) {
	path, device := p.Path("outbox"), p.Device.ID
	lock, err := p.dirs.lock(p.name, "outbox")
	if err == nil && p.Device.Known() {
		err = client.CreateOutbox(lock, path, device)
	}
	if err != nil {
		return nil, "", err
	}
	box, err = client.OpenOutboxUnder(lock, path, device)
	if !errors.As(err, new(*client.OutboxDamage)) {
		return box, "", err
	}
	if err := p.load(); err != nil || p.Device == nil || p.Device.ID != device { // the outbox is in order, and another device's
		return nil, "", errors.Join(err, &problem.Error{Exit: exit.NotApplied, Class: "not applied",
			Text: fmt.Sprintf("profile %q was signed in or out by another process", p.name), Hint: "run the command again"})
	}
	if lock, err = p.dirs.lock(p.name, "outbox"); err != nil { // the first is closed
		return nil, "", err
	}
	if aside, err = client.RepairOutbox(lock, path, device); err != nil {
		return nil, "", errors.Join(err, lock.Close())
	}
	box, err = client.OpenOutboxUnder(lock, path, device)
	return box, aside, err
}

// DefaultLabel is what other devices are told of this one.
func DefaultLabel() string {
	host, err := os.Hostname()
	if err != nil || host == "" {
		return "parley"
	}
	return host
}

// LockFeed opens the lock that one holds while reading the profile's feed.
func (p *Profile) LockFeed() (*client.FileLock, error) { return p.dirs.lock(p.name, "feed") }

// Event is a message as this device shows it.
func (d *Device) Event(members [2]chat.UID, names [2]string, pos replica.Pos, m *chat.Message) event.Event {
	var files []event.File
	if m.Files != nil {
		files = event.FilesOf(m.Files.List...)
	}
	e := event.Event{
		Epoch: pos.Epoch, Pos: m.Index, Kind: event.KindMessage, Me: uint64(d.UID),
		Members: event.MembersOf(members, m.Conversation), Names: names,
		Seq: m.Seq, From: uint64(m.Author), Date: m.Date, Body: m.Body, ReplyTo: m.ReplyTo, Files: files,
		Conversation: m.Conversation, Notice: m.Notice, Edited: m.Edited != 0,
		Placement: m.Placement, Activity: m.Activity, RemovedBy: m.RemovedBy, AuthorErased: m.AuthorErased, Program: m.Program,
		MentionTold: m.Mention, MentionedAs: m.MentionedAs,
	}
	e.SetButtons(m)
	e.GuessMention(d.Account)
	return e
}
