// Package pushworker sends the Web Push notifications that the replica requests.
//
// The replica decides what to send and when to retry (core/replica/internal/notify), and package webpush encrypts and
// submits a notification. The worker runs each request on its own goroutine and posts the outcome. It also answers the
// replica's clock queries, which may have to load a time zone from disk.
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

// Worker runs the replica's notification jobs and clock queries. It never blocks the event loop, and its errors never
// stop the server.
type Worker struct {
	host   worker.Host
	zones  *timezone.Cache
	sender *webpush.Sender

	ctx     context.Context // cancelled by Close
	cancel  context.CancelFunc
	running sync.WaitGroup // one goroutine per job; the replica limits the jobs per push service

	mu          sync.Mutex
	lastFailure map[string]loggedFailure // by the name of the push service
}

// loggedFailure describes the most recent log message about a push service's failures.
type loggedFailure struct {
	// quietUntil is the time, on the Host.Now clock, before which no further failure is logged.
	quietUntil time.Duration
	unresolved bool // no recovery has been logged since
}

// failureWarningDelay is how long a push service must keep failing before the status shows a warning. It is longer than
// a restart of the service.
const failureWarningDelay = 15 * time.Minute

// New returns a worker that is ready for jobs.
func New(h worker.Host, zones *timezone.Cache) *Worker {
	w := &Worker{host: h, zones: zones, sender: webpush.NewSender(), lastFailure: map[string]loggedFailure{}}
	w.ctx, w.cancel = context.WithCancel(context.Background())
	return w
}

// Close cancels all requests and waits for their goroutines. The event loop must have exited. The next leader resends
// any notification that was not accepted.
func (w *Worker) Close() {
	w.cancel()
	w.running.Wait()
	w.sender.Close()
}

// Start starts the notifications and the clock query in o. Each posts exactly one result, unless the worker is closed
// first.
func (w *Worker) Start(o *replica.Output) {
	for _, job := range o.Notifications {
		w.running.Go(func() { w.send(job) })
	}
	if o.Clock != nil {
		q := *o.Clock
		w.running.Go(func() { // loading a time zone may read the disk
			w.host.Post(w.zones.Read(q, w.host.WallDate))
		})
	}
}

func (w *Worker) send(job replica.Notification) {
	done := w.sender.Send(w.ctx, job)
	if w.ctx.Err() != nil {
		return
	}
	switch {
	case !w.shouldLog(job.Service, done.Outcome, w.host.Now()):
	case done.Outcome == replica.Failed:
		w.host.Log().Warn("a push service did not accept a notification", "service", job.Service, "reason", done.Why)
	default:
		w.host.Log().Info("a push service is accepting notifications again", "service", job.Service)
	}
	w.host.Post(done)
}

// shouldLog reports whether to log an outcome, and records that it is logged. For each push service, it allows one
// failure per logfilter.Age, and the first success after each logged failure.
func (w *Worker) shouldLog(service string, outcome replica.NotificationOutcome, now time.Duration) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch last := w.lastFailure[service]; {
	case outcome == replica.Failed && now >= last.quietUntil:
		w.lastFailure[service] = loggedFailure{quietUntil: now + logfilter.Age, unresolved: true}
	case outcome == replica.Accepted && last.unresolved:
		w.lastFailure[service] = loggedFailure{quietUntil: last.quietUntil}
	default:
		return false
	}
	return true
}

// Describe adds the state of Web Push to a status. Only the leader warns, because other servers send only test
// notifications.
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
			warn("notifications unconfirmed",
				"push notifications are paused because this cluster was restored. Once the old cluster is permanently shut down, run parleyd confirm-restore")
			return
		case s.FailingFor >= failureWarningDelay:
			warn("push service "+s.Name,
				fmt.Sprintf("the push service %s has not accepted any notifications for %d minutes: %s",
					s.Name, s.FailingFor/time.Minute, s.Failure))
		}
	}
}

// WithValidKey clears the public key of a chat.Subscribe command unless it is a point on the P-256 curve. The replica
// has no elliptic curve code, but it rejects a subscription without a key. Other commands are returned unchanged.
func WithValidKey(cmd chat.Command) chat.Command {
	if s, ok := cmd.(chat.Subscribe); ok && !webpush.ValidKey(s.PublicKey) {
		s.PublicKey = ""
		return s
	}
	return cmd
}
