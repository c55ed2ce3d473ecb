package realnet

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize"

	"parley/core/replica"
	"parley/internal/sys/disk"
	"parley/realnet/internal/datadir"
	"parley/realnet/sqlite"
)

// Room on the disk. The machine is told how much there is and decides (core/replica/space.go); what is
// done here is to look, and to keep a ballast: a file that holds a place. On a disk that somebody
// filled to the brim a server could not even start to make room. Then the ballast goes, and what it held
// is for elections and for copying the log, not for messages: as long as it is missing, the machine is
// told of so much less. The only voter also asks for parts of it, to erase (core/replica/disk_space.go).

const (
	softSpace  = 64 << 20 // below this commands are refused …
	ofDisk     = 16       // … or below this part of a disk that is small; the ballast is twice that at most
	ampleSpace = 1 << 30
	lookEvery  = time.Second
	startNeeds = 256 << 10 // with fewer bytes free a start is not worth trying
)

// space is the room under a server's directory.
type space struct {
	disk    disk.Disk
	dir     string
	log     *slog.Logger
	soft    int64        // as replica.Config has it
	ballast int64        // how large the ballast is to be
	missing atomic.Int64 // … and how much of it is not there

	wanted  chan struct{} // the machine has asked for ballast
	looking sync.Mutex    // no look sees a ballast that is half released
}

func newSpace(d disk.Disk, dir string, ballast int64, log *slog.Logger) *space {
	s := &space{disk: d, dir: dir, log: log, soft: softSpace, ballast: ballast, wanted: make(chan struct{}, 1)}
	if _, total, err := d.Space(dir); err == nil {
		s.soft, s.ballast = min(s.soft, total/ofDisk), min(s.ballast, 2*total/ofDisk)
	}
	s.missing.Store(max(0, s.ballast-s.has()))
	return s
}

func (s *space) path() string { return filepath.Join(s.dir, datadir.BallastName) }

// has is how large the ballast is.
func (s *space) has() int64 {
	info, err := os.Stat(s.path())
	if err != nil {
		return 0
	}
	return info.Size()
}

// drop lets the ballast go, and what is not needed, if there is too little room to start with: a start
// copies the WAL.
func (s *space) drop() {
	free, _, err := s.disk.Space(s.dir)
	if err == nil && free < s.soft/4+sqlite.WALSize(datadir.StorePath(s.dir)) {
		s.release(free)
	}
}

func (s *space) release(free int64) {
	_ = os.RemoveAll(filepath.Join(datadir.StorePath(s.dir), sqlite.StageName)) // a snapshot that was arriving comes again
	_ = os.RemoveAll(filepath.Join(s.dir, datadir.SearchName))                  // and the index is built again
	if has := s.has(); has > 0 && os.Remove(s.path()) == nil {
		s.log.Warn("the disk is full: the ballast file was deleted so that the server can start", "free", free, "ballast", has)
		s.missing.Store(s.ballast)
	}
}

// load makes the ballast what it is to be, if that leaves enough.
func (s *space) load() {
	has := s.has()
	free, _, err := s.disk.Space(s.dir)
	if err != nil || has == s.ballast || free+has < s.ballast+2*s.soft {
		return
	}
	if err := datadir.MakeBallast(s.path(), s.ballast); err != nil {
		s.log.Warn("cannot create the ballast file, so this server may be unable to start if the disk fills up", "err", err)
		s.looking.Lock()
		s.ballast = s.has()
		s.looking.Unlock()
	}
	s.missing.Store(max(0, s.ballast-s.has()))
}

// free is what there is beyond the reserve; not ok: this system does not say.
func (s *space) free() (free int64, ok bool) {
	d, ok := s.look()
	return d.Free, ok
}

// look is free, with the state of the reserve.
func (s *space) look() (d replica.Disk, ok bool) {
	s.looking.Lock()
	defer s.looking.Unlock()
	free, _, err := s.disk.Space(s.dir)
	missing := s.missing.Load()
	return replica.Disk{Free: free - missing, Ballast: s.ballast - missing, Released: missing}, err == nil
}

// want passes the machine's wish for ballast on to watchSpace, so that the loop does not wait for the disk.
func (s *space) want() {
	select {
	case s.wanted <- struct{}{}:
	default:
	}
}

// halve releases half of the ballast, or all of a small one. The rest is for a start, should another program take this half.
func (s *space) halve() {
	s.looking.Lock()
	defer s.looking.Unlock()
	keep := s.has() / 2
	if keep < s.soft/8 {
		keep = 0
	}
	if err := os.Truncate(s.path(), keep); err != nil {
		s.log.Warn("the disk is full, and the ballast file cannot be shrunk", "err", err)
	} else {
		s.log.Warn("the disk is full: shrank the ballast file so that you can erase data", "left", keep)
	}
	s.missing.Store(max(0, s.ballast-s.has()))
}

// ample says that one look a second is enough. A look asks for the size of the WAL. Linux then stamps the next write with a new
// time, and the next sync has to write the inode as well.
func (s *space) ample() bool {
	free, ok := s.free()
	return ok && free > ampleSpace
}

// FreeSpace is how much may still be written to the disk that path is on; not ok: this system does not say.
func FreeSpace(path string) (free int64, ok bool) {
	free, _, err := sqlite.DiskSpace(path)
	return free, err == nil
}

// lookAtDisk tells the loop how much room there is, and the store how long its log may get. The loop need
// not hear each time of plenty. It returns by how many bytes the disk is short.
func (s *Server) lookAtDisk(tell bool) (lacking int64) {
	d, ok := s.space.look()
	if store, is := s.store.(*sqlite.Store); ok && is {
		var reserve int64 // the only voter's store may use it to erase, but not for snapshots
		if len(s.roster.now().Voters) == 1 {
			reserve = d.Released
		}
		d.Free = store.Room(d.Free+reserve, 2*s.space.soft+reserve) - reserve
	}
	if !ok || !tell && d.Free > 2*s.space.soft {
		return 0
	}
	s.post(happening{input: d})
	return max(0, s.space.soft-d.Free)
}

// watchSpace looks when nothing is saved, too: others write to the disk. It ends with ctx.
func (s *Server) watchSpace(ctx context.Context) {
	again := time.NewTicker(lookEvery)
	defer again.Stop()
	for {
		s.space.load()
		if lacking := s.lookAtDisk(true); lacking > 0 {
			s.warn("disk space", fmt.Sprintf("free another %s on the disk of %s, so that the server can accept messages again",
				humanize.IBytes(uint64(lacking)), s.cfg.Dir))
		} else if free, total, err := s.space.disk.Space(s.cfg.Dir); err == nil {
			s.warn("disk space", lowSpace(s.cfg.Dir, free, total, "writes"))
		}
		select {
		case <-again.C:
		case <-s.space.wanted:
			s.space.halve()
		case <-ctx.Done():
			return
		}
	}
}
