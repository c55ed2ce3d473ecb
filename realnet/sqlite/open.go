package sqlite

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"parley/core/row"
	"parley/internal/server/longtask"
	"parley/internal/sys/disk"
)

// Open opens the store in dir, which Init made with the same tables. Fields of want that are not
// zero must be those of the store. It opens nothing halfway: after an error all is as before, but
// for what SQLite does to recover its WAL.
func Open(dir string, want Identity, tables []*row.Table) (*Store, error) {
	return OpenWithProgress(context.Background(), dir, want, tables)
}

// OpenOn is Open for a store on the disk d. It is for Parley's own server, whose tests replace the disk. Other programs cannot
// make a disk.Disk, and call Open.
func OpenOn(d disk.Disk, dir string, want Identity, tables []*row.Table) (*Store, error) {
	return OpenTracked(d, dir, want, tables, false, nil)
}

// OpenTracked is OpenOn or MendOn for a store that shows its long operations in tasks. It is for Parley's own server.
func OpenTracked(d disk.Disk, dir string, want Identity, tables []*row.Table, mend bool, tasks *longtask.Board) (*Store, error) {
	s, err := open(d, dir, want, tables, mend, tasks)
	if err != nil {
		return nil, fmt.Errorf("cannot open the database in %q: %w", dir, err)
	}
	return s, nil
}

func open(d disk.Disk, dir string, want Identity, tables []*row.Table, mend bool, tasks *longtask.Board) (s *Store, err error) {
	defer func() { err = ending(err) }()
	if dir, err = filepath.Abs(dir); err != nil {
		return nil, err
	}
	if err := findStore(d, dir); err != nil {
		return nil, err
	}
	lock, err := takeLock(d, dir)
	if err != nil {
		return nil, err
	}
	s = &Store{disk: d, dir: dir, path: filepath.Join(dir, databaseName), tables: tables, lock: lock, tasks: tasks,
		stage: stage{dir: filepath.Join(dir, StageName), out: map[string]*spool{}}, walLimit: walLimit, readers: make(chan *conn, readers)}
	s.room.Store(&unknownRoom)
	for range readers {
		s.readers <- nil
	}
	if err := s.start(want, mend); err != nil {
		return nil, errors.Join(err, s.release())
	}
	return s, nil
}

// start opens a store that is sound, or, if it may be mended, one that two looks find damaged.
func (s *Store) start(want Identity, mend bool) error {
	u, err := s.lookTwice(want, mend)
	if err == nil && s.found.Verdict != Clean {
		err = s.salvage(u)
	}
	if s.found.Aside = s.hasAside(); s.found.Condemned && !s.found.Aside {
		why := s.found.Why
		s.rotten.Store(&why)
	}
	for _, step := range []func() error{s.openPages, s.openCopier, s.tidy, s.removeDrafts, s.trust} {
		if err == nil {
			err = step()
		}
	}
	return s.quote(judged(LostTail, err))
}

// removeDrafts removes the copies that an earlier life did not finish. They hold rows, which a purge would miss.
func (s *Store) removeDrafts() error {
	names, err := s.disk.Names(s.dir)
	for _, name := range names {
		if strings.HasPrefix(name, draftName) || strings.HasPrefix(name, mendedName) || name == asideDraft {
			err = errors.Join(err, s.disk.RemoveAll(filepath.Join(s.dir, name)))
		}
	}
	return err
}

// inspect is the order of things: look at the files; let SQLite recover its WAL; compare what is there
// with what must be; make sure that what was read is on the disk, and not just in the system's cache;
// count the boot; and read everything. Whatever is not as it was written ends it.
func (s *Store) inspect(want Identity) (err error) {
	for _, step := range []func() error{
		s.look,
		func() error { s.w, err = connect(s.disk, s.path, writing); return err },
		s.checkVersion,
		func() error { return s.w.checkSchema(s.tables) },
		func() error { return s.readIdentity(want) },
		func() error { s.head, err = s.w.readHead(); return err },
		s.compareMarker,
		// A transaction whose sync failed may be visible, and lost at the next power cut.
		s.empty,
		func() error { return s.disk.Sync(s.dir) },
		s.countBoot,
		s.verify,
	} {
		if err := step(); err != nil {
			return judged(LostTail, err)
		}
	}
	return nil
}

// look reads what can be read before SQLite opens anything.
func (s *Store) look() error {
	if err := s.rereadIfSuspect(); err != nil {
		return err
	}
	w, err := scanWAL(s.disk, s.path)
	if err != nil {
		return err
	}
	return checkHeader(s.disk, s.path, w)
}

func (s *Store) compareMarker() error {
	m, said, err := openMarker(s.disk, s.dir, s.id.Store)
	if err != nil {
		return err
	}
	s.marker = m
	return said.compare(s.boot, &s.head)
}

func (s *Store) checkVersion() error {
	version, err := s.w.one("PRAGMA user_version")
	if err != nil {
		return err
	}
	switch n, _ := version[0].(int64); {
	case n > userVersion:
		return &Refused{Reason: Newer, Text: fmt.Sprintf("it has format %d, but this version supports only up to format %d",
			n, userVersion),
			MayBeCorrupt: true,
			Hint:         "use the newer version of parleyd that wrote it. If there is none, the file is corrupt: " + hints[LostTail]}
	case n > 0 && n < userVersion:
		return &Refused{Reason: Older, Text: fmt.Sprintf("it has format %d, but this version reads only format %d",
			n, userVersion),
			Hint: "use the older version of parleyd that wrote it, or create a new cluster"}
	case n <= 0:
		return damaged("format %d", n)
	}
	return nil
}

// checkSchema compares the tables there are with those there must be.
func (c *conn) checkSchema(tables []*row.Table) error {
	var want, got []string
	s, err := c.prepare("SELECT sql FROM sqlite_schema WHERE sql IS NOT NULL")
	if err != nil {
		return err
	}
	err = s.each(func(s *stmt) error {
		sql, _ := s.column(0, row.Text)
		got = append(got, sql.Str)
		return nil
	})
	if err != nil {
		return err
	}
	for _, t := range append(slices.Clone(localTables), tables...) {
		if !t.Later || slices.Contains(got, schema(t)) {
			want = append(want, schema(t))
		}
	}
	slices.Sort(want)
	slices.Sort(got)
	if !slices.Equal(want, got) {
		text := "its tables don't match this version"
		if len(got) > len(want) {
			text += ": this program is too old for some of them"
		}
		return &Refused{Reason: Newer, Text: text,
			MayBeCorrupt: true,
			Hint:         "use the version of parleyd that wrote it. If it is this one, the file is corrupt: " + hints[LostTail]}
	}
	return nil
}

func (s *Store) readIdentity(want Identity) error {
	found := false
	err := s.w.rows(identTable, allSQL(identTable), func(r row.Row) (err error) {
		if found {
			return damaged("table ident has several rows")
		}
		found = true
		s.id, s.boot, err = identityOf(r)
		return err
	})
	switch {
	case err != nil:
		return err
	case !found:
		return damaged("table ident is empty")
	}
	if err := s.id.check(want); err != nil {
		return &Refused{Reason: Foreign, Text: err.Error(), Hint: "check that this is the right directory"}
	}
	return nil
}

// countBoot makes the boot number grow, durably.
func (s *Store) countBoot() error {
	s.boot++
	if err := s.w.update(s.w.summed(s.id.row(s.boot))); err != nil {
		return err
	}
	return s.marker.write(s.mark())
}
