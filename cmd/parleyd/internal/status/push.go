package status

import (
	"fmt"
	"io"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/realnet/wire"
)

// pushView is one server's Web Push status. The leader sends all notifications, so its view represents the cluster. A
// push service that keeps failing also appears in the leader's warnings.
type pushView struct {
	Server        string `json:"server"`
	Off           bool   `json:"off"`
	Unconfirmed   bool   `json:"unconfirmed"` // a restored cluster sends nothing until confirm-restore
	Subscriptions int64  `json:"subscriptions"`
	// Waiting counts unread messages, once for each account that hasn't been notified on all its devices.
	Waiting  int64             `json:"waiting"`
	Services []pushServiceView `json:"services"`

	hidden bool // the server withheld the counts
}

// pushServiceView counts the requests to one push service since the server started.
type pushServiceView struct {
	Name          string `json:"name"`
	Subscriptions int64  `json:"subscriptions"`
	Accepted      uint64 `json:"accepted"`
	Gone          uint64 `json:"gone"`
	Failed        uint64 `json:"failed"`
	FailingMs     int64  `json:"failing_for_ms"`
	Failure       string `json:"failure,omitempty"` // the latest error, while the service is failing
}

// pushViewOf returns a server's Web Push status, or nil if the server doesn't report it.
func pushViewOf(server string, r *wire.StatusReply) *pushView {
	p := r.GetWebPush()
	if p == nil {
		return nil
	}
	v := &pushView{Server: server, Off: p.GetOff(), Unconfirmed: p.GetUnconfirmed(), Waiting: p.GetWaiting(),
		Services: []pushServiceView{},
		hidden:   r.GetDetailsHidden()}
	for _, s := range p.GetServices() {
		v.Subscriptions += s.GetSubscriptions()
		v.Services = append(v.Services,
			pushServiceView{cli.OneLine(s.GetName()), s.GetSubscriptions(), s.GetAccepted(), s.GetGone(), s.GetFailed(),
				s.GetFailingForMs(), cli.OneLine(s.GetFailure())})
	}
	return v
}

// findLeaderStats takes the status of Web Push, scheduled messages and email from the leader, or else from the server
// with the highest applied index. v.Leader must already be set.
func (v *View) findLeaderStats() {
	var applied uint64
	for _, m := range v.Members {
		if m.ID == v.Leader || (v.Leader == "" && m.Applied > applied) {
			v.WebPush = m.push
			v.Scheduled = m.scheduled
			v.Mail = m.mail
			applied = m.Applied
		}
	}
}

// pushRemedy is the general hint printed after a push failure. The failure's own text has specific advice if the cause
// is known.
const pushRemedy = "The leader retries automatically. Check that every server can reach that host, directly or through HTTPS_PROXY; see docs/operating/web-push.md"

// print prints the Web Push status. It prints nothing if nobody has subscribed, unless Web Push is off or waiting for a
// restore to be confirmed.
func (v *pushView) print(w io.Writer) {
	switch {
	case v == nil:
		return
	case v.Off:
		fmt.Fprintln(w, "Push notifications are off. To enable them: parleyd set push on")
		return
	case v.Unconfirmed:
		fmt.Fprintln(w,
			"Push notifications are paused because this cluster was restored. If it replaces the original, run parleyd confirm-restore")
	}
	if v.hidden || len(v.Services) == 0 {
		return
	}
	fmt.Fprintf(w, "Push notifications: %s, %d waiting. Requests since %s started:\n",
		countOfSubscriptions(v.Subscriptions), v.Waiting, v.Server)
	for _, s := range v.Services {
		fmt.Fprintf(w, "  %s: %s; %d accepted, %d gone, %d failed\n",
			s.Name, countOfSubscriptions(s.Subscriptions), s.Accepted, s.Gone, s.Failed)
		if s.Failure != "" {
			fmt.Fprintf(w, "    failing for %v: %s\n    %s\n",
				(time.Duration(s.FailingMs) * time.Millisecond).Round(time.Second), s.Failure, pushRemedy)
		}
	}
}

func countOfSubscriptions(n int64) string {
	return fmt.Sprint(n, cli.Either(n == 1, " subscription", " subscriptions"))
}
