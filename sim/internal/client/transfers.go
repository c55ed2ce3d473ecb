package client

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/cluster"
	"parley/sim/internal/disk"
	"parley/sim/plan"
)

// This file simulates both the client and the server side of uploads and downloads. A transfer that gets no final
// response restarts on another server. The checkers see every response.

// UploadMoved is a coverage point of uploads.
const UploadMoved plan.Mark = "upload acknowledged after it has moved to another server"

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

	tries        int
	s            *cluster.Server
	onDisconnect func() // the current server's cleanup when the client disconnects
}

func (c *Client) newTransfer(r *plan.Roll) *transfer {
	return &transfer{c: c, r: c.Roll("transfer", r.Next()),
		call: replica.Call{Device: c.dev.id, Token: c.dev.token, Origin: string(c.Name)}}
}

// Upload uploads files concurrently, and passes the ones that were stored to then. The client's script then continues.
func (c *Client) Upload(r *plan.Roll, list []Upload, then func([]chat.File)) {
	if !c.Pool.Files.Enabled() {
		return
	}
	var stored []chat.File
	left := len(list)
	c.asking = true
	c.uploading = true
	for _, u := range list {
		c.Pool.Files.RememberUpload(disk.FakeChecksum(u.Bytes), u.Bytes)
		t := c.newTransfer(r)
		q := replica.Upload{Key: c.Cluster.Identifier(r.Next()), Size: int64(len(u.Bytes)), Sum: disk.FakeChecksum(u.Bytes),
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
	t.sendQuery(replica.MayUpload{Key: q.Key, Size: q.Size, ByOperator: q.ByOperator}, func(*replica.Reply) {
		t.c.Later(t.c.Pool.Files.FileDelay(t.r)+t.c.remainingStall(), "upload", func() {
			if !s.Up || s.Life != life {
				t.tryAnotherServer()
				return
			}
			t.c.Cluster.AdvanceCallID()
			q.Temp = t.c.Cluster.LastCallID()
			t.onDisconnect = t.c.Pool.Files.StoreTemp(s, q.Temp, bytes)
			t.sendQuery(q, func(r *replica.Reply) {
				t.c.Cluster.MarkIf(try > 1, UploadMoved, s.Name)
				t.finish(r.File)
			})
		})
	})
}

// Download downloads a file. The script doesn't wait for it.
func (c *Client) Download(r *plan.Roll, id chat.FileID) {
	if !c.Pool.Files.Enabled() {
		return
	}
	t := c.newTransfer(r)
	t.end = func(*chat.File) {}
	t.begin = func() {
		t.sendQuery(replica.OpenFile{ID: id}, func(r *replica.Reply) {
			if c.Pool.Files.ServeCopy(t.s, r.File.Key()) {
				t.finish(r.File)
			} else {
				t.tryAnotherServer()
			}
		})
	}
	t.tryAnotherServer()
}

func (t *transfer) leaveServer() {
	if t.onDisconnect != nil {
		t.onDisconnect()
	}
	t.onDisconnect = nil
}

func (t *transfer) finish(f *chat.File) {
	t.leaveServer()
	t.end(f)
}

// tryAnotherServer starts a new attempt on a random server that the client can reach.
func (t *transfer) tryAnotherServer() {
	c := t.c
	cl := t.c.Cluster
	t.leaveServer()
	if t.tries >= maxTransferAttempts && !(t.retriesForever && cl.Healed()) {
		t.end(nil)
		return
	}
	pause := time.Duration(min(t.tries, maxTransferAttempts)) * 20 * time.Millisecond
	t.tries++
	c.Later(pause+c.remainingStall()+t.r.Between(0, time.Millisecond), "transfer", func() {
		reached := slices.DeleteFunc(slices.Clone(cl.Servers), func(s *cluster.Server) bool {
			servesFiles := s.Up && !s.Paused
			return !servesFiles || (!cl.Healed() && c.cut[s.ID-1] > 0)
		})
		if len(reached) == 0 {
			t.tryAnotherServer()
			return
		}
		t.s = reached[t.r.UpTo(len(reached))]
		t.begin()
	})
}

// sendQuery sends q to the current server, and calls applied if it succeeds. Some users time out early and disconnect while
// the server is still working.
func (t *transfer) sendQuery(q replica.Query, applied func(*replica.Reply)) {
	c := t.c
	s := t.s
	cl := t.c.Cluster
	call := t.call
	life := c.life
	serverLife := s.Life
	over := false
	patience := transferTimeout
	if !cl.Healed() && t.r.UpTo(4) == 0 {
		patience = time.Duration(t.r.LogUpTo(500)) * time.Millisecond
	}
	call.Query = q
	conn := s.CallOnNewConn(call, func(r *replica.Reply) {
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
					t.sendQuery(q, applied)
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
			s.Take(replica.Hangup{Conn: conn})
		}
		t.tryAnotherServer()
	})
}
