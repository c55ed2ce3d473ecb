package service

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/cluster"
	"parley/sim/internal/describe"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// This file simulates push services, their faults, and a server's I/O for notifications. An endpoint is just a string
// here. Runs without subscriptions skip all of this, and give their replicas no spare key.

// pushFailureMode is the way in which a push service fails.
type pushFailureMode uint64

// The failure modes.
const (
	PushHangs          pushFailureMode = iota // never responds
	PushFails                                 // responds with 500 immediately
	pushThrottles                             // responds with 429 and a retry delay
	pushIsSlow                                // accepts after a long delay
	pushLosesResponses                        // accepts, but the response is lost
	pushRejectsSize                           // responds with 413, however short the request is
	pushFailureModes
)

// PushHosts returns the hosts of the simulated push services. The last two are allowed only if the push-hosts setting
// is AddedPushHosts.
func PushHosts() []string {
	return []string{"fcm.googleapis.com", "updates.push.services.mozilla.com", "web.push.apple.com",
		"db5.notify.windows.com", "push.example.org", "eu.example.net"}
}

// AddedPushHosts is the value of the push-hosts setting that allows all simulated services.
const AddedPushHosts = "push.example.org,*.example.net"

// Push is the state of a run's simulated push services.
type Push struct {
	*cluster.Cluster
	partial       *PartialOutages
	enabled       bool
	outages       []PushServiceOutage
	goneEndpoints []string // endpoints for which services respond with 410
	draws         uint64
}

// PushServiceOutage is a failure of some or all push endpoints.
type PushServiceOutage struct {
	Host            string // empty means all hosts
	Endpoint        string // empty means all endpoints
	Mode            pushFailureMode
	Until           time.Duration
	SurvivesHealing bool // the outage continues after the fault phase
}

func (ps *Push) pushRoll() *plan.Roll {
	ps.draws++
	return ps.Roll("push", ps.draws)
}

// sendNotifications starts the push requests  that a step requested.
func (ps *Push) sendNotifications(s *cluster.Server, out *replica.Output) {
	for i := range out.Notifications {
		n := &out.Notifications[i]
		if ps.Tape != nil {
			ps.Say(tape.Node(s.ID), "sends %s", describe.Notification(n))
		}
		done, after := ps.pushResponse(n)
		done.ID = n.ID
		s.Later(after, "notification-done", func() { s.Take(done) })
	}
}

// pushResponse returns the outcome of a push request and its latency. An endpoint that ends in "-small" accepts only
// short requests.
func (ps *Push) pushResponse(n *replica.Notification) (replica.NotificationDone, time.Duration) {
	r := ps.pushRoll()
	after := r.Between(time.Millisecond, 60*time.Millisecond)
	failed := func(why string) replica.NotificationDone {
		return replica.NotificationDone{Outcome: replica.Failed, Why: why}
	}
	if how, ails := ps.pushFailureFor(n.Endpoint); ails {
		switch how {
		case PushHangs:
			return failed("no answer"), n.Timeout()
		case PushFails:
			return failed("500"), after
		case pushThrottles:
			return replica.NotificationDone{Outcome: replica.Failed, Why: "429",
				RetryAfter: r.Between(0, 4*time.Second)}, after
		case pushIsSlow:
			after = r.Between(300*time.Millisecond, 2500*time.Millisecond)
		case pushLosesResponses:
			return failed("the connection broke after the request"), r.Between(after, time.Second)
		case pushRejectsSize:
			return replica.NotificationDone{Outcome: replica.TooLong, Why: "413"}, after
		}
	}
	switch address, _, _ := strings.Cut(n.Endpoint, "?"); {
	case slices.Contains(ps.goneEndpoints, address):
		return replica.NotificationDone{Outcome: replica.Gone, Why: "410"}, after
	case strings.HasSuffix(n.Endpoint, "-small") && !n.Short:
		return replica.NotificationDone{Outcome: replica.TooLong, Why: "413"}, after
	}
	return replica.NotificationDone{Outcome: replica.Accepted}, after
}

// pushFailureFor returns the current failure mode for an endpoint, and whether there is one.
func (ps *Push) pushFailureFor(endpoint string) (pushFailureMode, bool) {
	for _, o := range ps.outages {
		hit := strings.HasPrefix(endpoint, "https://"+o.Host) && (o.Endpoint == "" || o.Endpoint == endpoint)
		if hit && ps.Now() < o.Until && (o.SurvivesHealing || !ps.Healed()) {
			return o.Mode, true
		}
	}
	way, fails := ps.partial.partialOutageFor(PartialPushOutage, PushPartlyAvailable, uint64(pushFailureModes), endpoint)
	return pushFailureMode(way), fails
}

// Subscription returns a subscription for an endpoint. It is valid if the cluster has a Web Push key.
func (ps *Push) Subscription(host, path string) chat.Subscribe {
	secret := fmt.Sprintf("%016x", plan.HashText(path))
	return chat.Subscribe{Endpoint: "https://" + host + "/" + path,
		PublicKey: "\x04" + strings.Repeat(secret, 4), Auth: secret,
		ServerKey: ps.Model().PushKey(chatmodel.Now).Public, Page: "https://chat.example.org"}
}

// MixInNotificationOp replaces a third of an epilogue's operations with ones that cause notifications, if the run has
// push services.
func (ps *Push) MixInNotificationOp(op plan.Op) plan.Op {
	if ps.enabled && ps.pushRoll().UpTo(3) == 0 {
		op.Kind = plan.DoAlert
	}
	return op
}

// FailService makes one or all push services fail for the duration of f. Arg selects the service and the failure mode.
func (ps *Push) FailService(f plan.Fault) {
	hosts := append(PushHosts(), "", "", "", "")
	ps.outages = append(ps.outages, PushServiceOutage{Host: hosts[f.Arg/uint64(pushFailureModes)%10],
		Mode: pushFailureMode(f.Arg) % pushFailureModes, Until: ps.Now() + time.Duration(f.For)})
}

// LongestRetryPause is a leader's maximum backoff for a failed service. The backoff also never exceeds the time for
// which the failures have lasted.
const LongestRetryPause = 5 * time.Minute

// NotificationOverdue is the first line of the failure for a notification that was not sent in time.
const NotificationOverdue = "a message is due and unread, and not handed to its push service"

// AwaitNotifications requires all pending notifications to be sent within limit, apart from those for the service or
// endpoint except.
func (ps *Push) AwaitNotifications(limit time.Duration, except, since string) {
	ps.Checks.Looked("notifications")
	began := ps.LeadersDate() // a quiet period that ends during the wait leaves less than the full limit
	owed := func() string { return ps.Checks.PendingNotification(chatmodel.Now, except, began, ps.LeadersDate()) }
	logged := len(ps.Checks.Log)
	for end := ps.Now() + limit; !ps.Failed() && !ps.Atlas.Excused() &&
		owed() != ""; ps.Run(ps.Now() + 100*time.Millisecond) {
		if ps.Now() > end && ps.Now() > end+timeForScheduled(ps.Checks.Log[logged:]) {
			ps.Fail("notifications", NotificationOverdue+"\n%s\nthis is still the case %v after %s",
				owed(), limit, since)
		}
	}
}

// timeForScheduled allows for the scheduled messages and notices among the entries. A device gets one notification per
// second, so each of them can delay the others by that long.
func timeForScheduled(entries []raft.Entry) (extra time.Duration) {
	for i := range entries {
		request, _ := store.DecodeRequest(entries[i].Data) // other kinds of entries have no command
		switch request.Command.(type) {
		case chat.Fire, chat.TellWriter:
			extra += time.Second
		}
	}
	return extra
}

// Reset ends all outages, and enables the services if the plan has notifications.
func (ps *Push) Reset() {
	*ps = Push{Cluster: ps.Cluster, partial: ps.partial, enabled: ps.Plan.HasNotifications()}
}

// ForgetEndpoint makes the services respond with 410 for an endpoint from now on.
func (ps *Push) ForgetEndpoint(endpoint string) {
	ps.goneEndpoints = append(ps.goneEndpoints, endpoint)
}

// SetOutage replaces all outages with o.
func (ps *Push) SetOutage(o PushServiceOutage) { ps.outages = []PushServiceOutage{o} }

// EndOutages ends all outages.
func (ps *Push) EndOutages() { ps.outages = nil }

// Enabled reports whether users subscribe to notifications in this run.
func (ps *Push) Enabled() bool { return ps.enabled }
