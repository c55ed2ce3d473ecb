package world

import (
	"fmt"
	"time"

	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/disk"
	"parley/sim/plan"
)

// In this incident, the followers restart one at a time after a long uptime. A restarted server's counters and clocks begin
// again, while its peers remember the old ones. Harm from that lasts about as long as the uptime did, which is less than
// the other phases' deadlines, so this deadline is shorter than the uptime.

const (
	longUptime        = 6 * time.Second
	afterRestartLimit = 2 * time.Second
)

func (n *incident) restartAfterUptime() {
	w := n.w
	if n.variant%4 != 0 {
		return
	}
	n.victim().uploadAsOperator(n.r, func(*replica.Reply) {}) // servers exchange file reports only once there is a file
	w.run(w.now + longUptime)
	if !w.waitUntilCaughtUp() {
		return
	}
	lead := w.leader()
	for _, s := range w.Servers {
		if s != lead && w.waitUntilCaughtUp() {
			w.announce("n%d restarts after a long uptime", s.ID)
			s.crash()
			s.start()
		}
	}
	if !w.waitUntilCaughtUp() {
		return
	}
	sent := n.submit(1)[0]
	upload := replica.Reply{Code: "no response"}
	n.victim().uploadAsOperator(n.r, func(r *replica.Reply) { upload = *r })
	if !w.runUntil(afterRestartLimit, func() bool { return sent.code == "" && upload.Class == session.Applied }) {
		w.fail("liveness", "a message or an upload has not succeeded %v after the followers restarted\n"+
			"the message has the outcome %q, and the upload the code %q", afterRestartLimit, sent.code, upload.Code)
	}
}

// uploadAsOperator sends the server a small file with random contents, and passes the response to then.
func (s *Server) uploadAsOperator(r *plan.Roll, then func(*replica.Reply)) {
	bytes := fmt.Sprintf("%016x", r.Next())
	q := replica.Upload{Key: r.Next(), Temp: r.Next(), Size: int64(len(bytes)), Sum: disk.FakeChecksum(bytes),
		Name: bytes, ByOperator: true}
	s.w.files.uploaded[q.Sum] = bytes
	s.transfers.temps[q.Temp] = bytes
	s.callOnNewConn(replica.Call{Query: q}, then)
}
