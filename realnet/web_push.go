package realnet

import (
	"context"
	"fmt"
	"sync"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/internal/logfilter"
	"parley/realnet/internal/webpush"
	"parley/realnet/wire"
)

// notifier hands notifications to push services and reads the wall clock, as the replica decides
// (core/replica/internal/notify). Nothing here waits in the loop, and no error here stops the server.
type notifier struct {
	server *Server
	sender *webpush.Sender

	ctx     context.Context // ends with the loop
	stop    context.CancelFunc
	working sync.WaitGroup // a goroutine for each notification. The replica bounds those of each service

	mu     sync.Mutex
	logged map[string]loggedFailure // by service
}

// loggedFailure is the last line that the log has of a push service's failures.
type loggedFailure struct {
	until time.Duration // no other is logged before, in the time of Server.now
	open  bool          // no success is logged since
}

// warnOfPushAfter is how long a service must fail before status warns of it. A restart of the service takes less.
const warnOfPushAfter = 15 * time.Minute

func newNotifier(s *Server) *notifier {
	n := &notifier{server: s, sender: webpush.NewSender(), logged: map[string]loggedFailure{}}
	n.ctx, n.stop = context.WithCancel(context.Background())
	return n
}

// close cancels all requests, and waits for their goroutines. The loop has ended. The next leader sends
// what was not accepted.
func (n *notifier) close() {
	n.stop()
	n.working.Wait()
	n.sender.Close()
}

// handOut begins what the replica asks for. Each job is answered once.
func (n *notifier) handOut(o *replica.Output) {
	for _, job := range o.Notifications {
		n.working.Go(func() { n.send(job) })
	}
	if o.Clock != nil {
		q := *o.Clock
		n.working.Go(func() { // loading a zone reads the disk
			n.server.post(happening{input: n.server.zones.read(q, n.server.cfg.WallDate)})
		})
	}
}

func (n *notifier) send(job replica.Notification) {
	done := n.sender.Send(n.ctx, job)
	if n.ctx.Err() != nil {
		return
	}
	switch {
	case !n.isNews(job.Service, done.Outcome, n.server.now()):
	case done.Outcome == replica.Failed:
		n.server.log.Warn("a push service has not accepted a notification", "service", job.Service, "reason", done.Why)
	default:
		n.server.log.Info("a push service accepts notifications again", "service", job.Service)
	}
	n.server.post(happening{input: done})
}

// isNews says whether to log an outcome: a service's failure once in logfilter.Age, and the first success
// after each such line.
func (n *notifier) isNews(service string, outcome replica.NotificationOutcome, now time.Duration) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch last := n.logged[service]; {
	case outcome == replica.Failed && now >= last.until:
		n.logged[service] = loggedFailure{until: now + logfilter.Age, open: true}
	case outcome == replica.Accepted && last.open:
		n.logged[service] = loggedFailure{until: last.until}
	default:
		return false
	}
	return true
}

// describeWebPush puts Web Push into a status. Only the leader warns, because the others send nothing but tests.
func describeWebPush(reply *wire.StatusReply, st *replica.WebPushStatus) {
	reply.WebPush = wire.EncodeWebPushStatus(st)
	if reply.Role != wire.Role_ROLE_LEADER || st.Off {
		return
	}
	warn := func(topic, text string) { addClusterWarning(reply, topic, text) }
	for _, s := range st.Services {
		switch {
		case s.Subscriptions == 0:
		case st.Unconfirmed:
			warn("notifications unconfirmed", "this cluster was restored, and sends no notifications to closed pages. "+
				"If the old cluster never runs again, run parleyd confirm-restore")
			return
		case s.FailingFor >= warnOfPushAfter:
			warn("push service "+s.Name,
				fmt.Sprintf("the push service %s has accepted no notification for %d minutes: %s. parleyd status says what to check",
					s.Name, s.FailingFor/time.Minute, s.Failure))
		}
	}
}

// withValidKey takes the public key out of a Subscribe if it is no point of P-256. The replica knows no curves, and
// refuses a subscription without a key.
func withValidKey(cmd chat.Command) chat.Command {
	if s, ok := cmd.(chat.Subscribe); ok && !webpush.ValidKey(s.PublicKey) {
		s.PublicKey = ""
		return s
	}
	return cmd
}
