package sqlite

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"

	"parley/internal/sys/disk"
)

// SQLite begins a WAL that was copied whole anew at its front, over the old frames. That costs a save half as much
// processor as a file that is cut and grows again, for which the file system keeps a journal of its own.
//
// But if power fails while the new head is written, what is left of it stands before old frames, and that is what rot
// looks like before frames that were promised. So the WAL's head is kept, synced, before anything of the WAL is copied
// into the database. SQLite syncs a new head before the first frame behind it. Hence, as long as the first frame has
// the salts of the head that was kept, that head is the right one: it is put back, and the WAL read as if it had never
// been begun anew.
//
// The copy is in the marker's file, behind its slots: the head, 32 bytes, and a CRC32C of it. Older versions kept only the
// salts, 8 bytes and their CRC32C, and only once all of that WAL was in the database.

const (
	keptAt    = 2 * slotStep
	keptSize  = walHeaderSize + 4
	saltsAt   = 16 // in a WAL's head
	frameSalt = 8  // in a frame's
	saltSize  = 8
)

type walHead [walHeaderSize]byte

func (h *walHead) salts() []byte { return h[saltsAt : saltsAt+saltSize] }

// copyWAL copies the WAL into the database, over one of the connections. Saves beside it cannot begin the WAL anew before
// its head is kept: they do so only where all of it is copied, and it holds a save that is not.
func (s *Store) copyWAL(c *conn, mode string) (busy bool, err error) {
	if size, err := s.walSize(); err != nil || size == 0 { // a purge has cut it
		return false, err
	}
	if err := s.keepHead(); err != nil {
		return false, err
	}
	_, busy, err = c.checkpoint(mode)
	return busy, err
}

// keepHead keeps the head of the WAL, unless that was done.
func (s *Store) keepHead() error {
	f, err := s.disk.Open(s.path+walSuffix, os.O_RDONLY)
	if err != nil {
		return err
	}
	var head walHead
	if err := errors.Join(readFull(f, head[:], 0), f.Close()); err != nil || head == s.kept {
		return err
	}
	b := binary.BigEndian.AppendUint32(head[:], crc32.Checksum(head[:], castagnoli))
	if _, err := s.marker.f.WriteAt(b, keptAt); err != nil {
		return err
	}
	if err := s.disk.Sync(filepath.Join(s.dir, markerName)); err != nil {
		return err
	}
	s.kept = head
	return nil
}

// keptHead gives the head that is kept in dir: zeros, if there is none, or it is no longer legible; zeros around its
// salts, if an older version kept it.
func keptHead(d disk.Disk, dir string) (head walHead, err error) {
	f, err := d.Open(filepath.Join(dir, markerName), os.O_RDONLY)
	if missing(err) {
		return head, nil
	}
	if err != nil {
		return head, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	var b [keptSize]byte
	n, err := f.ReadAt(b[:], keptAt)
	if err != nil && err != io.EOF {
		return head, err
	}
	summed := func(size int) bool {
		return n >= size+4 && crc32.Checksum(b[:size], castagnoli) == binary.BigEndian.Uint32(b[size:])
	}
	switch {
	case summed(walHeaderSize):
		head = walHead(b[:])
	case summed(saltSize):
		copy(head.salts(), b[:])
	}
	return head, nil
}

// belongs says whether the first frame of a WAL was written behind this head.
func (h *walHead) belongs(f io.ReaderAt, size int64) (bool, error) {
	if *h == (walHead{}) || size < walHeaderSize+frameHeaderSize {
		return false, nil
	}
	var first [saltSize]byte
	err := readFull(f, first[:], walHeaderSize+frameSalt)
	return err == nil && string(first[:]) == string(h.salts()), err
}
