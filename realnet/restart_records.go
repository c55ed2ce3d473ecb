package realnet

import (
	"cmp"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"time"

	"parley/core/replica"
	"parley/internal/sys/bounded"
	"parley/internal/sys/disk"
	"parley/realnet/internal/datadir"
	"parley/realnet/internal/lastcontact"
)

// The replica stops serving stale reads some time after its last contact with a majority: see
// core/replica/timeouts.go. Its monotonic clock restarts with the process, so the server saves the time of the last
// contact in a file.

// recallContact configures the replica with how long it was already cut off before this start.
func (s *Server) recallContact(cfg *replica.Config) {
	r, err := lastcontact.Read(s.cfg.disk(), s.cfg.Dir)
	if err != nil {
		s.log.Warn("cannot read the time of this server's last contact with a majority, so --stale-for counts from this start",
			"err", err)
	}
	cfg.CutOff = r.TimeWithoutQuorum(s.cfg.WallDate())
}

func (s *Server) staleFor() time.Duration {
	return cmp.Or(max(0, s.cfg.Tuning.StaleFor), replica.DefaultStaleFor)
}

// watchContact keeps a warning raised while this server has been cut off from a majority for too long to serve stale
// reads. It saves the time of the last contact at intervals of 1% of that limit, and when ctx is done. After a crash,
// the limit may therefore be reached up to 1% early.
func (s *Server) watchContact(ctx context.Context) {
	again := time.NewTicker(time.Second)
	defer again.Stop()
	for writeAt, ended := time.Duration(0), false; ; {
		var cutOff time.Duration
		var why string
		s.inspectReplica(func(m *replica.Machine) {
			cutOff = m.TimeWithoutQuorum(s.now())
			why = m.StaleReadRejection(s.now())
		})
		s.warn("stale reads", why)
		if ended || s.now() >= writeAt {
			writeAt = s.now() + s.staleFor()/100
			if err := lastcontact.Write(s.cfg.disk(), s.cfg.Dir, s.cfg.WallDate(), cutOff); err != nil &&
				s.refusals.IsNews(lastcontact.Name, s.now()) {
				s.log.Warn("cannot save the time of this server's last contact with a majority", "err", err)
			}
		}
		if ended {
			return
		}
		select {
		case <-again.C:
		case <-ctx.Done():
			ended = true
		}
	}
}

const (
	crashWindow       = 10 * time.Minute
	maxRecordedStarts = 100
)

// crashLog counts a server's recent crashes. Its file lists the start times since the last clean exit, so every start
// but the first followed a crash. The file is used only for status reports, so it isn't synced and errors are ignored.
type crashLog struct {
	path  string
	dates []int64 // the starts that followed a crash, in Unix milliseconds
}

// noteStart appends this start to the file.
func (c *crashLog) noteStart(nowMs int64) {
	var dates []int64
	if text, err := bounded.ReadFile(c.path, bounded.Record); err != nil || json.Unmarshal(text, &dates) != nil {
		dates = nil
	}
	dates = append(dates[max(0, len(dates)-maxRecordedStarts):], nowMs)
	c.dates = slices.Clone(dates[1:])
	text, _ := json.Marshal(dates) // cannot fail for this type
	_ = os.WriteFile(c.path, text, 0o600)
}

func (c *crashLog) noteCleanExit() { _ = os.Remove(c.path) }

func (c *crashLog) recentCrashes(nowMs int64) (n uint32) {
	for _, date := range c.dates {
		if date <= nowMs && date > nowMs-crashWindow.Milliseconds() {
			n++
		}
	}
	return n
}

// stateFile is a small JSON file in the data directory, in which one part of the server keeps state across restarts.
type stateFile struct {
	disk disk.Disk
	path string
}

func (cfg *ServerConfig) stateFile(name string) stateFile {
	return stateFile{cfg.disk(), filepath.Join(cfg.Dir, name)}
}

func (f stateFile) read(into any) error {
	text, err := disk.ReadFile(f.disk, f.path, bounded.Record)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

func (f stateFile) write(value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return datadir.ReplaceFileOn(f.disk, f.path, append(text, '\n'))
}
