// Package pushworker sends the Web Push notifications that the replica requests.
package pushworker

import (
	"context"
	"fmt"
	"sync"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/internal/logfilter"
	"parley/realnet/internal/timezone"
	"parley/realnet/internal/webpush"
	"parley/realnet/internal/worker"
	"parley/realnet/wire"
)

// Worker hands notifications to push services and reads the wall clock, as the replica decides
// (core/replica/internal/notify). Nothing here waits in the loop, and no error here stops the server.
type Worker struct {
	host   worker.Host
	zones  *timezone.Cache
	sender *webpush.Sender

	ctx     context.Context // ends with the loop
	stop    context.CancelFunc
	working sync.WaitGroup // a goroutine for each notification. The replica bounds those of each service

	mu     sync.Mutex
	logged map[string]loggedFailure // by service
}

// loggedFailure is the last line that the log has of a push service's failures.
type loggedFailure struct {
	until time.Duration // no other is logged before, in the time of Host.Now
	open  bool          // no success is logged since
}

// warnOfPushAfter is how long a service must fail before status warns of it. A restart of the service takes less.
const warnOfPushAfter = 15 * time.Minute

// New returns a worker that is ready for jobs.
func New(h worker.Host, zones *timezone.Cache) *Worker {
	n := &Worker{host: h, zones: zones, sender: webpush.NewSender(), logged: map[string]loggedFailure{}}
	n.ctx, n.stop = context.WithCancel(context.Background())
	return n
}

// Close cancels all requests, and waits for their goroutines. The loop has ended. The next leader sends
// what was not accepted.
func (n *Worker) Close() {
	n.stop()
	n.working.Wait()
	n.sender.Close()
}

// Start begins what the replica asks for. Each job is answered once.
func (n *Worker) Start(o *replica.Output) {
	for _, job := range o.Notifications {
		n.working.Go(func() { n.send(job) })
	}
	if o.Clock != nil {
		q := *o.Clock
		n.working.Go(func() { // loading a zone reads the disk
			n.host.Post(n.zones.Read(q, n.host.WallDate))
		})
	}
}

func (n *Worker) send(job replica.Notification) {
	done := n.sender.Send(n.ctx, job)
	if n.ctx.Err() != nil {
		return
	}
	switch {
	case !n.isNews(job.Service, done.Outcome, n.host.Now()):
	case done.Outcome == replica.Failed:
		n.host.Log().Warn("a push service has not accepted a notification", "service", job.Service, "reason", done.Why)
	default:
		n.host.Log().Info("a push service accepts notifications again", "service", job.Service)
	}
	n.host.Post(done)
}

// isNews says whether to log an outcome: a service's failure once in logfilter.Age, and the first success
// after each such line.
func (n *Worker) isNews(service string, outcome replica.NotificationOutcome, now time.Duration) bool {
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

// Describe puts Web Push into a status. Only the leader warns, because the others send nothing but tests.
func Describe(reply *wire.StatusReply, st *replica.WebPushStatus) {
	reply.WebPush = wire.EncodeWebPushStatus(st)
	if reply.Role != wire.Role_ROLE_LEADER || st.Off {
		return
	}
	warn := func(topic, text string) { worker.AddClusterWarning(reply, topic, text) }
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

// WithValidKey takes the public key out of a Subscribe if it is no point of P-256. The replica knows no curves, and
// refuses a subscription without a key.
func WithValidKey(cmd chat.Command) chat.Command {
	if s, ok := cmd.(chat.Subscribe); ok && !webpush.ValidKey(s.PublicKey) {
		s.PublicKey = ""
		return s
	}
	return cmd
}
