// Package secretscope keeps a secret from being sent to a service other than the one that it was saved for.
//
// The address of the SMTP relay, the SSO provider and the attachment bucket is replicated, but each server has its own
// copy of the secret. When an operator switches to another service, the other servers still hold the previous secret.
// Each server therefore records the service of every secret that it has seen. The record is a separate file, because
// the secret's file may be read-only, and because its format is shared with other versions.
//
// A secret that has no record, such as one that was saved by an earlier version or by hand, belongs to the service that
// is configured when the server first sees it.
package secretscope

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"parley/internal/sys/bounded"
	"parley/internal/sys/durable"
)

// Record lists the services for which the secrets of one kind were saved. It is safe for concurrent use.
type Record struct {
	path string

	// Grace is how long a secret that has replaced another may still move to the next service. It suits a file that
	// the operator has to update before switching services. Set it before the first use.
	Grace time.Duration

	mu      sync.Mutex
	unsaved []entry // entries that could not be written, for example because the disk is full
}

// entry allows one secret to be sent to one service.
type entry struct {
	Mark         string    `json:"mark"` // see fingerprintOf
	Service      string    `json:"service"`
	MovableUntil time.Time `json:"movable_until,omitzero"` // see Record.Grace
}

// maxEntries limits the file when a secret is rotated often.
const maxEntries = 32

// ErrOtherService means that a secret was saved for a different service. The error doesn't name that service, because
// users may see it.
var ErrOtherService = errors.New("it was saved for a different service")

// For returns the record for the secret whose default file in the data directory dir has the given name.
func For(dir, secretFile string) *Record {
	return &Record{path: filepath.Join(dir, secretFile+".service")}
}

// Use returns an error unless secret may be sent to service, which must be the one that is currently configured. A
// secret that is not yet tied to a service is then tied to this one.
func (r *Record) Use(secret, service string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	entries, err := r.read()
	if err != nil {
		return err
	}
	next := entry{Mark: fingerprintOf(secret), Service: service}
	if slices.ContainsFunc(entries, next.isSamePair) {
		return nil
	}
	if slices.ContainsFunc(entries, next.isExcludedBy) {
		return ErrOtherService
	}
	// A secret that appears after a switch is for the new service, so only one that appears before may still move.
	isNew := !slices.ContainsFunc(entries, next.isSameSecret)
	isReplacement := isNew && len(entries) > 0 && entries[len(entries)-1].Service == service
	if isReplacement && r.Grace > 0 {
		next.MovableUntil = time.Now().Add(r.Grace)
	}
	if err := r.write(entries, next); err != nil {
		r.unsaved = append(r.unsaved, next)
	}
	return nil
}

// Check is like Use for a service that is only proposed, so it records nothing.
func (r *Record) Check(secret, service string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	entries, err := r.read()
	next := entry{Mark: fingerprintOf(secret), Service: service}
	if !slices.ContainsFunc(entries, next.isSamePair) && slices.ContainsFunc(entries, next.isExcludedBy) {
		return ErrOtherService
	}
	return err
}

// Allow records that an operator has provided secret for service. It also replaces a corrupt record.
func (r *Record) Allow(secret, service string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	entries, _ := r.read() // a corrupt record has no entries
	next := entry{Mark: fingerprintOf(secret), Service: service}
	if slices.Contains(entries, next) {
		return nil
	}
	return r.write(entries, next)
}

func (e entry) isSameSecret(other entry) bool { return e.Mark == other.Mark }

func (e entry) isSamePair(other entry) bool {
	return e.Mark == other.Mark && e.Service == other.Service
}

func (e entry) isExcludedBy(other entry) bool {
	return e.Mark == other.Mark && !time.Now().Before(other.MovableUntil)
}

// fingerprintOf returns a fingerprint that tells a server's few secrets apart. It is short because the secret may be a
// weak password that is deliberately kept out of the data directory.
func fingerprintOf(secret string) string {
	return fmt.Sprintf("%.3x", sha256.Sum256([]byte("parley secret scope "+secret)))
}

// read returns the entries, oldest first. Its errors contain no path.
func (r *Record) read() ([]entry, error) {
	var entries []entry
	text, err := bounded.ReadFile(r.path, bounded.Record)
	if err == nil {
		err = json.Unmarshal(text, &entries)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s is corrupt or unreadable, so the secret's service is unknown", filepath.Base(r.path))
	}
	return append(entries, r.unsaved...), nil
}

func (r *Record) write(entries []entry, next entry) error {
	entries = append(slices.DeleteFunc(entries, next.isSamePair), next)
	text, _ := json.MarshalIndent(entries[max(0, len(entries)-maxEntries):], "", "  ") // plain data always encodes
	// The server and an operator's command may write at the same time.
	err := durable.ReplaceShared(r.path, filepath.Base(r.path)+".*", func(draft *os.File) error {
		_, err := draft.Write(append(text, '\n'))
		return errors.Join(err, durable.ChownToDirOwner(filepath.Dir(r.path), draft))
	})
	if err == nil {
		r.unsaved = nil
	}
	return err
}
