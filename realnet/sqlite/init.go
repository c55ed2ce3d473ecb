package sqlite

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/core/raft"
	"parley/core/row"
	"parley/core/store"
	"parley/internal/sys/disk"
)

// Init makes a store in dir, which must be empty or not exist. A directory that is there stays what it is: a mount point, a
// link, or somebody's. The database gets its name when it is whole and synced, so that half a store never counts.
func Init(dir string, id Identity, genesis []row.Row, tables []*row.Table) error {
	return made(dir, initialise(disk.System{}, dir, id, genesis, tables))
}

// Restore makes a store in dir, like Init, that begins with the rows of a snapshot, which from reads, at its
// index and term. Its log's chain begins anew, with the identity's: nothing of the cluster that the snapshot was
// taken from continues it.
func Restore(dir string, id Identity, s store.Snapshot, from store.Pieces, tables []*row.Table) error {
	return made(dir, create(disk.System{}, dir, id, tables, func(c *conn) (head, error) {
		log := store.Restored(s, id.Chain)
		h := head{compact: log.Compact, last: log.Compact, applied: log.Applied, digest: s.Digest, hard: log.Hard}
		fill := func() error { return c.fill(tables, s, from) }
		if s.Size > largestWithoutWAL {
			return h, fill()
		}
		return h, c.withoutWAL(fill)
	}))
}

func made(dir string, err error) error {
	if err != nil {
		return fmt.Errorf("make store %q: %w", dir, err)
	}
	return nil
}

func initialise(d disk.Disk, dir string, id Identity, genesis []row.Row, tables []*row.Table) error {
	return create(d, dir, id, tables, func(c *conn) (head, error) {
		born := raft.Mark{Chain: id.Chain}
		h := head{compact: born, last: born}
		var effects []row.Effect
		for _, r := range genesis {
			effects = append(effects, row.Effect{Op: row.Insert, Row: r})
		}
		return h, c.apply(tables, effects, &h.digest)
	})
}

// create makes a store of what fill puts into its tables.
func create(d disk.Disk, dir string, id Identity, tables []*row.Table, fill func(c *conn) (head, error)) (err error) {
	if err := errors.Join(id.complete(), checkCatalogue(tables)); err != nil {
		return err
	}
	dir, err = filepath.Abs(dir)
	if err != nil {
		return err
	}
	made, err := makeDir(d, dir)
	if err == nil {
		if err = checkFree(d, dir); err == nil { // before there is a lock file in somebody's directory
			err = build(d, dir, id, tables, fill)
		}
	}
	if err != nil {
		for _, dir := range slices.Backward(made) {
			err = errors.Join(err, d.Remove(dir))
		}
	}
	return err
}

// makeDir makes dir and what is missing above it, each synced into its parent, and says what it has made.
func makeDir(d disk.Disk, dir string) (made []string, err error) {
	if _, err := d.Names(dir); !missing(err) {
		return nil, err
	}
	parent := filepath.Dir(dir)
	if made, err = makeDir(d, parent); err != nil {
		return made, err
	}
	if err := d.MkdirAll(dir); err != nil {
		return made, err
	}
	return append(made, dir), d.Sync(parent)
}

// draftName is a database that is being made.
const draftName = databaseName + ".new"

// clearDraft removes what is left of one.
func clearDraft(d disk.Disk, dir string) error {
	draft := filepath.Join(dir, draftName)
	return errors.Join(d.RemoveAll(draft), d.RemoveAll(draft+walSuffix), d.RemoveAll(draft+"-shm"))
}

// checkFree refuses a directory with anything in it but what a file system has in its root, and half a store.
func checkFree(d disk.Disk, dir string) error {
	names, err := d.Names(dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if !isHalf(name) {
			return &Refused{Reason: NotEmpty, Text: fmt.Sprintf("%q is not empty: it contains %q", dir, name),
				Hint: "choose another directory; nothing was changed"}
		}
	}
	return nil
}

// isHalf says whether a store that was not finished may have a file of that name, or an empty file system.
func isHalf(name string) bool {
	return strings.HasPrefix(name, draftName) || name == lockName || name == "lost+found"
}

// build makes all files of a store in dir and syncs them.
func build(d disk.Disk, dir string, id Identity, tables []*row.Table, fill func(c *conn) (head, error)) (err error) {
	lock, err := takeLock(d, dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	if err := checkFree(d, dir); err != nil { // another may have made one since
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, clearDraft(d, dir), d.RemoveAll(filepath.Join(dir, lockName)))
		}
	}()
	draft := filepath.Join(dir, draftName)
	if err := clearDraft(d, dir); err != nil {
		return err
	}
	c, err := create0600(d, draft)
	if err != nil {
		return err
	}
	if err = c.birth(id, tables, fill); err == nil {
		err = c.empty()
	}
	if err := errors.Join(err, c.close()); err != nil {
		return err
	}
	if err := errors.Join(d.RemoveAll(draft+walSuffix), d.RemoveAll(draft+"-shm"), // SQLite may leave them, empty
		d.Sync(draft), d.Sync(filepath.Join(dir, lockName)), d.Sync(dir)); err != nil {
		return err
	}
	return errors.Join(d.Rename(draft, filepath.Join(dir, databaseName)), d.Sync(dir))
}

// create0600 makes a database for its owner only. SQLite gives its other files the same mode.
func create0600(d disk.Disk, path string) (*conn, error) {
	f, err := d.Open(path, os.O_RDWR|os.O_CREATE)
	if err != nil {
		return nil, err
	}
	if err := f.Close(); err != nil {
		return nil, err
	}
	return connect(d, path, making)
}

// birth makes the tables and what a store begins with, in one transaction.
func (c *conn) birth(id Identity, tables []*row.Table, fill func(c *conn) (head, error)) error {
	if err := c.begin(tables); err != nil {
		return err
	}
	h, err := fill(c)
	if err != nil {
		return err
	}
	if err := errors.Join(c.insertOne(id.row(0)), c.insertOne(h.row())); err != nil {
		return err
	}
	return c.exec("COMMIT")
}

// begin makes the tables, in a transaction that stays open.
func (c *conn) begin(tables []*row.Table) error {
	statements := []string{"BEGIN IMMEDIATE"}
	for _, t := range append(localTables[:len(localTables):len(localTables)], tables...) {
		if !t.Later {
			statements = append(statements, schema(t))
		}
	}
	statements = append(statements,
		fmt.Sprintf("PRAGMA application_id = %d", applicationID), fmt.Sprintf("PRAGMA user_version = %d", userVersion))
	for _, sql := range statements {
		if err := c.exec(sql); err != nil {
			return err
		}
	}
	return nil
}
