package replica

import (
	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica/internal/files"
	"parley/core/session"
)

func newFiles(cfg *Config, boot uint64) files.State {
	return files.New(files.Config{
		ID: cfg.Raft.ID, Boot: boot, Seed: cfg.Raft.Seed,
		FileWait: cfg.FileWait, FileGrace: cfg.FileGrace, ScrubEvery: cfg.ScrubEvery,
		FileCache: cfg.FileCache, SoftSpace: cfg.SoftSpace,
		ForwardEvery: resendInterval, ExpireEvery: expireEvery,
	})
}

// filesDiskChanged handles the inputs that describe the attachment disk, and ignores all others. These inputs need no
// rows, so they are also handled while the log is being repaired.
func (m *Machine) filesDiskChanged(in Input) {
	switch in := in.(type) {
	case FilesDisk:
		if in.Away {
			m.files.MarkUnmounted()
		} else {
			m.files.SetFreeSpace(in.Room)
		}
	case FilesFound:
		m.files.HandleListing(m.filesHost(), in.List)
	case FileDamaged:
		m.files.MarkCorrupt(m.filesHost(), in.Key)
	}
}

// filesHost gives the attachment package access to the replica, by implementing files.Host. Every files.Call that it
// receives is a *Call.
type filesHost struct{ host }

func (m *Machine) filesHost() filesHost { return filesHost{host{m}} }

func (h filesHost) Raft() *raft.Machine             { return h.m.raft }
func (h filesHost) Applied() raft.Index             { return h.m.applied }
func (h filesHost) Leader() raft.ID                 { return h.m.role.Leader }
func (h filesHost) IsLeader() bool                  { return h.m.leads() }
func (h filesHost) IsQuarantined() bool             { return h.m.unfit() }
func (h filesHost) Space() (free int64, short bool) { return h.m.room.free, h.m.room.short }

func (h filesHost) RowsAreVerified() bool {
	m := h.m
	return !m.unfit() && !m.comparing.copy && !m.comparing.split && !m.aside.isKept()
}

func (h filesHost) Start(j FileJob) { h.m.out.FileJobs = append(h.m.out.FileJobs, j) }

func (h filesHost) SendReport(to raft.ID, r *FileReport) { h.send(PeerMessage{To: to, Files: r}) }

func (h filesHost) SendReservation(to raft.ID, c *chat.ReserveFile) {
	h.send(PeerMessage{To: to, Reserve: c})
}

func (h filesHost) Retry(c files.Call) { h.m.turns.await(c.(*Call)) }

func (h filesHost) Respond(c files.Call, r files.Response) {
	m := h.m
	reply := Reply{Class: session.NotApplied, Pos: m.pos(m.applied), Why: r.Why, Result: r.Result, File: r.File}
	switch {
	case r.Failure == files.StillWaiting:
		reply.Code = string(Busy)
		reply.AfterMs = 1
	case r.Failure == files.Unavailable:
		reply.Code = string(Unavailable)
	case r.Failure == files.NoSpace:
		reply.Code = string(NoSpace)
	case r.Failure == files.BucketFailed:
		reply.Code = string(BucketFailed)
	case r.Code != chat.OK:
		reply.Class = session.Rejected
		reply.Code = string(r.Code)
	default:
		invariant(r.Failure == 0, "file failure %d has no code", r.Failure)
		reply.Class = session.Applied
	}
	m.reply(c.(*Call), reply, m.out)
}
