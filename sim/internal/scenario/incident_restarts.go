package scenario

import (
	"time"

	"parley/core/replica"
	"parley/core/session"
)

// In this incident, the followers restart one at a time after a long uptime. A restarted server's counters and clocks
// start from new values, while its peers remember the old ones. A bug here would stall work for about as long as the
// uptime, which the other phases' deadlines would tolerate. This incident's deadline is therefore shorter than the
// uptime.

const (
	longUptime        = 6 * time.Second
	afterRestartLimit = 2 * time.Second
)

func (n *incident) restartAfterUptime() {
	w := n.w
	if n.variant%4 != 0 {
		return
	}
	w.Files.UploadAsOperator(n.victim(), n.r, func(*replica.Reply) {}) // servers exchange file reports only once there is a file
	w.Run(w.Now() + longUptime)
	if !w.WaitUntilCaughtUp() {
		return
	}
	lead := w.Leader()
	for _, s := range w.Servers {
		if s != lead && w.WaitUntilCaughtUp() {
			w.RecordScenarioStep("n%d restarts after a long uptime", s.ID)
			s.Crash()
			s.Start()
		}
	}
	if !w.WaitUntilCaughtUp() {
		return
	}
	sent := n.sendFromClient(1)[0]
	upload := replica.Reply{Code: "no response"}
	w.Files.UploadAsOperator(n.victim(), n.r, func(r *replica.Reply) { upload = *r })
	if !w.RunUntil(afterRestartLimit, func() bool { return sent.code == "" && upload.Class == session.Applied }) {
		w.Fail("liveness", "a message or an upload has not succeeded %v after the followers restarted\n"+
			"the message has the outcome %q, and the upload the code %q", afterRestartLimit, sent.code, upload.Code)
	}
}
