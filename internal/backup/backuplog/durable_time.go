package backuplog

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"parley/internal/sys/disk"
)

// unsealedPrefix starts the name of the timestamp file that exists while a server has changes that are not in a segment
// yet.
const unsealedPrefix = "unsealed-since-"

// durableTime is a timestamp that survives a crash, because it is stored as the name of an empty file. Errors are
// ignored, because losing it only resets the reported lag to zero.
type durableTime struct {
	disk        disk.Disk
	dir, prefix string
	at          time.Time // zero if there is no file
}

// loadDurableTime reads a timestamp from the disk. If a crash has left two files, it keeps the later one.
func loadDurableTime(d disk.Disk, dir, prefix string) durableTime {
	s := durableTime{disk: d, dir: dir, prefix: prefix}
	names, _ := d.Names(dir)
	slices.Sort(names)
	for _, name := range names {
		if digits, is := strings.CutPrefix(name, prefix); is {
			s.remove()
			s.at = time.UnixMilli(int64(parseNumber(digits)))
		}
	}
	return s
}

func (s *durableTime) path(at time.Time) string {
	return filepath.Join(s.dir, fmt.Sprint(s.prefix, at.UnixMilli()))
}

// set replaces the time. The zero time removes it.
func (s *durableTime) set(at time.Time) {
	if at.UnixMilli() == s.at.UnixMilli() {
		return
	}
	if !at.IsZero() {
		f, err := s.disk.Open(s.path(at), os.O_CREATE|os.O_WRONLY)
		if err != nil || f.Close() != nil {
			return
		}
		_ = s.disk.Sync(s.dir)
	}
	s.remove()
	s.at = at
}

func (s *durableTime) remove() {
	if !s.at.IsZero() {
		_ = s.disk.Remove(s.path(s.at))
	}
}
