package realnet

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"sync"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/internal/sys/bounded"
	"parley/internal/sys/disk"
	"parley/realnet/internal/datadir"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
	"parley/realnet/wire"
)

// lives is what others may have seen of the store here: how much it holds, and what was drawn each time a
// server opened it. Who opened it for another purpose has drawn nothing.
//
// The file has a slot for each opening: what was drawn, and a CRC32C of it. Slot 0 holds the first opening
// that the file knows of, for there are directories from before there was such a file.
type lives struct {
	disk  disk.Disk
	path  string
	since uint64
	life  replica.Life // the present one

	mu   sync.Mutex
	kept replica.Kept
}

const lifeSlot = int64(len(replica.Life{}) + 4)

// openLives draws the life that begins, and keeps it before anybody can hear of it.
func openLives(d disk.Disk, dir string, rec *store.Recovered) (*lives, error) {
	l := &lives{disk: d, path: filepath.Join(dir, datadir.LivesName), since: rec.Boot, kept: replica.KeptBy(rec)}
	rand.Read(l.life[:]) // never fails
	f, err := d.Open(l.path, os.O_RDWR|os.O_CREATE)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(l.begin(f), f.Close()); err != nil {
		return nil, err
	}
	return l, d.Sync(dir)
}

func (l *lives) begin(f disk.File) error {
	boot := l.kept.Boot
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if info.Size() > int64(boot)*lifeSlot {
		return sqlite.RolledBack(fmt.Sprintf("its directory records %d starts, but the store is at start %d",
			(info.Size()-1)/lifeSlot, boot))
	}
	first, known, err := readLife(f, 0)
	if err != nil {
		return err
	}
	if known {
		l.since = binary.BigEndian.Uint64(first[:])
	} else {
		binary.BigEndian.PutUint64(first[:], l.since)
		err = writeLife(f, 0, first)
	}
	return errors.Join(err, writeLife(f, boot, l.life), f.Sync())
}

func writeLife(f disk.File, slot uint64, life replica.Life) error {
	b := binary.BigEndian.AppendUint32(bytes.Clone(life[:]), crc32.Checksum(life[:], castagnoli))
	_, err := f.WriteAt(b, int64(slot)*lifeSlot)
	return err
}

// readLife gives what a slot holds: nothing, if it was left out. Not known: it is damaged.
func readLife(f disk.File, slot uint64) (life replica.Life, known bool, err error) {
	var b [lifeSlot]byte
	if n, err := f.ReadAt(b[:], int64(slot)*lifeSlot); err != nil && !errors.Is(err, io.EOF) {
		return life, false, err
	} else if n < len(b) || b == [lifeSlot]byte{} {
		return life, slot != 0, nil
	}
	copy(life[:], b[:])
	return life, crc32.Checksum(life[:], castagnoli) == binary.BigEndian.Uint32(b[len(life):]), nil
}

// previous returns the last life before the present one. It is zero if there was none, or if its slot is damaged.
func (l *lives) previous() (life replica.Life, err error) {
	f, err := l.disk.Open(l.path, os.O_RDONLY)
	if err != nil {
		return life, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	for slot := l.kept.Boot; slot > max(l.since, 1); slot-- {
		life, known, err := readLife(f, slot-1)
		if err != nil || !known {
			return replica.Life{}, err
		}
		if life != (replica.Life{}) {
			return life, nil
		}
	}
	return life, nil
}

// saved is told of each Save before the machine is.
func (l *lives) saved(s *store.Save) {
	l.mu.Lock()
	l.kept.Saved(s)
	l.mu.Unlock()
}

// forgot says what the store here has forgotten of what a peer has seen of it.
func (l *lives) forgot(by raft.ID, seen *replica.Seen) (string, error) {
	var then *replica.Life
	if seen.Boot >= l.since {
		f, err := l.disk.Open(l.path, os.O_RDONLY)
		if err != nil {
			return "", err
		}
		life, known, err := readLife(f, seen.Boot)
		if err = errors.Join(err, f.Close()); err != nil {
			return "", err
		}
		if known {
			then = &life
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.kept.Forgot(by, seen, then), nil
}

// recall compares what a peer has seen of the store here with what it holds. If anything is missing, this
// server is silent for good.
func (s *Server) recall(by raft.ID, w *wire.PeerSeen) error {
	seen, err := wire.DecodeSeen(w)
	if err != nil {
		return err
	}
	why, err := s.lives.forgot(by, &seen)
	if err != nil {
		s.fail("read the record of earlier starts", err)
		return err
	}
	if why == "" {
		return nil
	}
	if err := retire(s.cfg.disk(), s.cfg.Dir, why); err != nil {
		s.log.Error("cannot mark this server's database as unusable", "err", err)
	}
	s.fail("contact the other servers", sqlite.RolledBack(why))
	return fmt.Errorf("%s has lost data: %s", serverdir.NodeName(s.home.ID), why)
}

// retire keeps a store from serving ever again.
func retire(d disk.Disk, dir, why string) error {
	f, err := d.Open(filepath.Join(dir, datadir.RestoredName), os.O_CREATE|os.O_TRUNC|os.O_WRONLY)
	if err != nil {
		return err
	}
	_, err = f.WriteAt([]byte(why+"\n"), 0)
	return errors.Join(err, f.Sync(), f.Close(), d.Sync(dir))
}

// MayServe refuses a server in dir that must not run any more.
func MayServe(dir string) error { return mayServe(disk.System{}, dir) }

func mayServe(d disk.Disk, dir string) error {
	if h, err := serverdir.LoadHomeOn(d, dir); err == nil && h.Configuration().Removed(h.ID) {
		return ErrRemoved
	}
	if _, err := superseded(d, dir); err != nil {
		return err
	}
	why, err := disk.ReadFile(d, filepath.Join(dir, datadir.RestoredName), bounded.Record)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return sqlite.RolledBack(string(bytes.TrimSpace(why)))
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)
