package world

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/disk"
	"parley/sim/plan"
)

// This file simulates both the client and the server side of uploads and downloads. A transfer that gets no final
// response restarts on another server. The checkers see every response.

const uploadMoved plan.Mark = "upload acknowledged after it has moved to another server"

// firstTransferConn is the base of the connection IDs that uploads and downloads use.
const firstTransferConn = 3 * farAhead

const (
	transferTimeout     = 2500 * time.Millisecond // for each response
	maxTransferAttempts = 6                       // after the fault phase, uploads retry without limit
)

// Upload is a file that a user has chosen to upload.
type Upload struct {
	Name, Bytes, Type string
	Width             uint32
}

// transfer is an upload or a download that retries on different servers. Importers and webhook senders also use it for
// their calls.
type transfer struct {
	c              *Client
	r              *plan.Roll
	call           replica.Call // a template for its calls, without a query
	begin          func()       // starts an attempt on the current server
	end            func(*chat.File)
	retriesForever bool
	rejection      chat.Result // the rejection that ended the transfer, or zero

	tries int
	s     *Server
	leave func() // the current server's cleanup when the client disconnects
}

// callOnNewConn sends the server a call on a new connection, and passes the reply to then.
func (s *Server) callOnNewConn(call replica.Call, then func(*replica.Reply)) replica.Conn {
	s.w.calls++
	call.Conn = replica.Conn(firstTransferConn + s.w.calls)
	call.ID = s.w.Identifier(s.w.calls)
	call.Date = s.date()
	if s.transfers.waiting == nil {
		s.transfers.waiting = map[replica.Conn]func(*replica.Reply){}
	}
	s.transfers.waiting[call.Conn] = then
	s.take(replica.Calls{List: []replica.Call{call}})
	return call.Conn
}

func (c *Client) newTransfer(r *plan.Roll) *transfer {
	return &transfer{c: c, r: c.Roll("transfer", r.Next()),
		call: replica.Call{Device: c.dev.id, Token: c.dev.token, Origin: string(c.Name)}}
}

// Upload uploads files concurrently, and passes the ones that were stored to then. The client's script then continues.
func (c *Client) Upload(r *plan.Roll, list []Upload, then func([]chat.File)) {
	if !c.World.files.enabled {
		return
	}
	var stored []chat.File
	left := len(list)
	c.asking = true
	c.uploading = true
	for _, u := range list {
		c.World.files.uploaded[disk.FakeChecksum(u.Bytes)] = u.Bytes
		t := c.newTransfer(r)
		q := replica.Upload{Key: c.World.Identifier(r.Next()), Size: int64(len(u.Bytes)), Sum: disk.FakeChecksum(u.Bytes),
			Name: u.Name, Type: u.Type, Width: u.Width, Height: u.Width}
		t.retriesForever = true
		t.begin = func() { t.upload(q, u.Bytes) }
		t.end = func(f *chat.File) {
			if f != nil {
				stored = append(stored, *f)
			}
			if left--; left == 0 {
				c.asking = false
				c.uploading = false
				then(stored)
				c.next()
			}
		}
		t.tryAnotherServer()
	}
}

func (t *transfer) upload(q replica.Upload, bytes string) {
	s := t.s
	life := t.s.Life
	try := t.tries
	t.ask(replica.MayUpload{Key: q.Key, Size: q.Size, ByOperator: q.ByOperator}, func(*replica.Reply) {
		t.c.Later(s.w.fileDelay(t.r)+t.c.remainingStall(), "upload", func() {
			if !s.Up || s.Life != life {
				t.tryAnotherServer()
				return
			}
			s.w.calls++
			q.Temp = s.w.calls
			s.transfers.temps[s.w.calls] = bytes
			temps := s.transfers.temps
			t.leave = func() { delete(temps, q.Temp) }
			t.ask(q, func(r *replica.Reply) {
				s.w.MarkIf(try > 1, uploadMoved, s.Name)
				t.finish(r.File)
			})
		})
	})
}

// Download downloads a file. The script doesn't wait for it.
func (c *Client) Download(r *plan.Roll, id chat.FileID) {
	if !c.World.files.enabled {
		return
	}
	t := c.newTransfer(r)
	t.end = func(*chat.File) {}
	t.begin = func() {
		t.ask(replica.OpenFile{ID: id}, func(r *replica.Reply) {
			if t.s.serveCopy(r.File.Key()) {
				t.finish(r.File)
			} else {
				t.tryAnotherServer()
			}
		})
	}
	t.tryAnotherServer()
}

// serveCopy reads a local copy for a download, and reports whether it was good. A real server verifies every byte
// before sending it.
func (s *Server) serveCopy(key chat.FileKey) bool {
	good := s.Files.Visible.HasIntact(key)
	if !good {
		s.reportCorruptFile(key)
	}
	return good
}

func (t *transfer) leaveServer() {
	if t.leave != nil {
		t.leave()
	}
	t.leave = nil
}

func (t *transfer) finish(f *chat.File) {
	t.leaveServer()
	t.end(f)
}

// tryAnotherServer starts a new attempt on a random server that the client can reach.
func (t *transfer) tryAnotherServer() {
	c := t.c
	w := t.c.World
	t.leaveServer()
	if t.tries >= maxTransferAttempts && !(t.retriesForever && w.healed) {
		t.end(nil)
		return
	}
	pause := time.Duration(min(t.tries, maxTransferAttempts)) * 20 * time.Millisecond
	t.tries++
	c.Later(pause+c.remainingStall()+t.r.Between(0, time.Millisecond), "transfer", func() {
		reached := slices.DeleteFunc(slices.Clone(w.Servers), func(s *Server) bool {
			servesFiles := s.Up && !s.Paused
			return !servesFiles || (!w.healed && c.cut[s.ID-1] > 0)
		})
		if len(reached) == 0 {
			t.tryAnotherServer()
			return
		}
		t.s = reached[t.r.UpTo(len(reached))]
		t.begin()
	})
}

// ask sends q to the current server, and calls applied if it succeeds. Some users time out early and disconnect while
// the server is still working.
func (t *transfer) ask(q replica.Query, applied func(*replica.Reply)) {
	c := t.c
	s := t.s
	w := t.c.World
	call := t.call
	life := c.life
	serverLife := s.Life
	over := false
	patience := transferTimeout
	if !w.healed && t.r.UpTo(4) == 0 {
		patience = time.Duration(t.r.LogUpTo(500)) * time.Millisecond
	}
	call.Query = q
	conn := s.callOnNewConn(call, func(r *replica.Reply) {
		if over || !c.up || c.life != life {
			return
		}
		over = true
		switch {
		case r.Class == session.Applied:
			applied(r)
		case r.Class == session.Rejected, r.Code == string(session.NoSession), r.Code == string(replica.OlderServer):
			t.rejection = r.Result
			t.finish(nil)
		case r.Code == string(replica.Busy) && r.AfterMs == 0 && t.r.UpTo(3) > 0:
			c.Later(10*time.Millisecond, "transfer", func() {
				if s.Up && s.Life == serverLife {
					t.ask(q, applied)
				} else {
					t.tryAnotherServer()
				}
			})
		default:
			t.tryAnotherServer()
		}
	})
	c.Later(patience, "transfer-timeout", func() {
		if over {
			return
		}
		over = true
		if s.Up && s.Life == serverLife {
			s.take(replica.Hangup{Conn: conn})
		}
		t.tryAnotherServer()
	})
}

// withFiles replaces half of an epilogue's operations with attachment operations, if the run has attachments.
func (w *World) withFiles(op plan.Op) plan.Op {
	if w.files.enabled {
		op.Kind = []plan.OpKind{DoUpload, DoFileRead, DoUnshare, op.Kind, op.Kind, op.Kind}[w.fileRoll().UpTo(6)]
	}
	return op
}
