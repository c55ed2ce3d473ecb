package world

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/check"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
	"parley/sim/internal/tape"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// This file simulates push services, their faults, and a server's I/O for notifications. An endpoint is just a string
// here. Runs without subscriptions skip all of this, and give their replicas no spare key.

const (
	pushOutage  plan.FaultKind = "push-outage"  // a push service fails; Arg selects the service and the failure mode
	pushForgets plan.FaultKind = "push-forgets" // a push service permanently responds with 410 for an endpoint
	// pushOversleep pauses and isolates the leader for seconds. When it resumes, it handles an input before its timers
	// fire.
	pushOversleep plan.FaultKind = "oversleep"
)

// pushFailureMode is the way in which a push service fails.
type pushFailureMode uint64

const (
	pushHangs          pushFailureMode = iota // never responds
	pushFails                                 // responds with 500 immediately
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

// notifyDateShift offsets the wall clock so that a minute boundary falls in the fault phase, where quiet hours can then
// start and end.
const notifyDateShift = 55 * time.Second

// pushServices is the state of a run's simulated push services.
type pushServices struct {
	enabled       bool
	outages       []pushServiceOutage
	goneEndpoints []string // endpoints for which services respond with 410
	draws         uint64
}

type pushServiceOutage struct {
	host            string // empty means all hosts
	endpoint        string // empty means all endpoints
	how             pushFailureMode
	until           time.Duration
	survivesHealing bool // the outage continues after the fault phase
}

// NotificationFaults returns the feature that makes push services fail. Only plans with subscriptions get these faults.
func NotificationFaults() Feature {
	faults := notificationFaultTypes()
	for i := range faults {
		faults[i].Spec.ByHand = true
		faults[i].Spec.Mixed = true
	}
	return Feature{Name: "notification faults", Mix: addNotificationFaults, Faults: faults,
		Epilogue: &Epilogue{Due: func(w *World) bool { return w.push.enabled && !w.Plan.AllRules },
			Run: (*World).runNotificationScenarios}}
}

func notificationFaultTypes() []FaultType {
	anOutage := func(r *plan.Roll, _ *plan.Plan, f *plan.Fault) {
		f.Arg = uint64(r.UpTo(1000))
		if r.UpTo(2) == 0 { // wait for an alert, because other faults may leave a run with few messages
			f.When = coverage.AlertRaised
			f.Nth = r.LogUpTo(32)
			f.At = 0
		}
	}
	return []FaultType{
		{plan.FaultSpec{Kind: pushOutage, Aim: anOutage, Chance: 900_000, Times: 3, Shortest: time.Second,
			Longest: 4 * time.Second, Lasting: 1},
			func(w *World, f plan.Fault) {
				hosts := append(PushHosts(), "", "", "", "")
				w.push.outages = append(w.push.outages, pushServiceOutage{host: hosts[f.Arg/uint64(pushFailureModes)%10],
					how: pushFailureMode(f.Arg) % pushFailureModes, until: w.now + time.Duration(f.For)})
			}},
		{plan.FaultSpec{Kind: pushForgets, Aim: nobody}, func(w *World, f plan.Fault) {
			if list := w.model().Subscriptions(); len(list) > 0 {
				w.push.goneEndpoints = append(w.push.goneEndpoints, list[f.ID%uint64(len(list))].Endpoint)
			}
		}},
		{plan.FaultSpec{Kind: pushOversleep, Aim: func(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
			at([]plan.Mark{coverage.AlertRaised, check.NotificationSent}[r.UpTo(2)], 8)(r, p, f)
			f.On = plan.TheLeader
		}, Once: true, Chance: 750_000, Shortest: 500 * time.Millisecond,
			Longest: 3 * time.Second}, func(w *World, f plan.Fault) {
			if s := w.serverOf(f); s.Up && !s.Paused {
				s.oversleep(max(time.Duration(f.For), 1))
				w.isolate(s, f)
			}
		}},
	}
}

// addNotificationFaults adds the push faults, and crashes and partitions between a message, its notification and the
// commit of its progress. A notification needs a leader that is stable for a second, so two thirds of the plans lose
// most of their other faults.
func addNotificationFaults(p *plan.Plan, r *plan.Roll) {
	if !p.HasNotifications() {
		return
	}
	if r.UpTo(3) > 0 {
		kept := []plan.FaultKind{plan.BackupRestore, plan.ClusterRollback, plan.ReplaceServer, plan.RemoveServer,
			plan.AddServer, plan.ClockJump}
		p.Faults = slices.DeleteFunc(p.Faults, func(f plan.Fault) bool {
			return !slices.Contains(kept, f.Kind) && r.UpTo(6) > 0
		})
	}
	var c plan.Catalog
	for _, f := range notificationFaultTypes() {
		c.Faults = append(c.Faults, f.Spec)
	}
	c.AddFaults(p)
	for _, m := range []plan.Mark{check.NotificationSent, check.NotificationAccepted} {
		if r.UpTo(2) == 0 {
			p.Faults = append(p.Faults,
				plan.Fault{Kind: []plan.FaultKind{plan.CrashWhen, plan.IsolateWhen, plan.PauseWhen}[r.UpTo(3)],
					On:   plan.ThatOne,
					When: m, Nth: r.LogUpTo(8), For: plan.Span(r.Between(100*time.Millisecond, 1500*time.Millisecond))})
		}
	}
	if !slices.ContainsFunc(p.Faults, func(f plan.Fault) bool { return f.Kind == plan.BackupRestore }) &&
		r.UpTo(5) == 0 {
		p.Faults = append(p.Faults, plan.Fault{Kind: plan.BackupRestore, On: "n1", At: p.Chaos * 3 / 4})
	}
	for i := range p.Faults {
		p.Faults[i].ID = uint64(i + 1)
	}
}

// oversleep pauses a server. On resuming, it handles one input before its timers reveal that its peers are silent, as a
// real server might.
func (s *Server) oversleep(d time.Duration) {
	w := s.w
	healed := s.w.healed
	w.pause(s, d)
	s.later(d-1, "oversleep", func() {
		if s.Paused && s.frozenAt == 0 && w.healed == healed {
			s.Paused = false
			s.WokeAt = w.now
			s.markImpaired(0)
			s.giveSpareKey()
			s.Paused = s.Up
		}
	})
}

func (w *World) pushRoll() *plan.Roll {
	w.push.draws++
	return w.Roll("push", w.push.draws)
}

// giveSpareKey gives the replica a Web Push key for this incarnation.
func (s *Server) giveSpareKey() {
	if s.w.push.enabled && s.Up {
		name := fmt.Sprintf("%s.%d", s.Name, s.Life)
		s.take(replica.SpareKey{Key: chat.PushKey{Private: "private-" + name, Public: "public-" + name}})
	}
}

// sendNotifications starts the push requests and wall-clock reads that a step requested.
func (s *Server) sendNotifications(out *replica.Output) {
	w := s.w
	for i := range out.Notifications {
		n := &out.Notifications[i]
		if w.tape.Tape != nil {
			w.say(tape.Node(s.ID), "sends %s", describe.Notification(n))
		}
		done, after := w.pushResponse(n)
		done.ID = n.ID
		s.later(after, "notification-done", func() { s.take(done) })
	}
	if q := out.Clock; q != nil {
		s.later(s.shellDelay(), "clock-read", func() {
			s.take(replica.ClockRead{Date: s.date(), Offsets: s.zoneOffsets(q)})
		})
	}
}

// pushResponse returns the outcome of a push request and its latency. An endpoint that ends in "-small" accepts only
// short requests.
func (w *World) pushResponse(n *replica.Notification) (replica.NotificationDone, time.Duration) {
	r := w.pushRoll()
	after := r.Between(time.Millisecond, 60*time.Millisecond)
	failed := func(why string) replica.NotificationDone {
		return replica.NotificationDone{Outcome: replica.Failed, Why: why}
	}
	if how, ails := w.pushFailureFor(n.Endpoint); ails {
		switch how {
		case pushHangs:
			return failed("no answer"), n.Timeout()
		case pushFails:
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
	case slices.Contains(w.push.goneEndpoints, address):
		return replica.NotificationDone{Outcome: replica.Gone, Why: "410"}, after
	case strings.HasSuffix(n.Endpoint, "-small") && !n.Short:
		return replica.NotificationDone{Outcome: replica.TooLong, Why: "413"}, after
	}
	return replica.NotificationDone{Outcome: replica.Accepted}, after
}

// pushFailureFor returns the current failure mode for an endpoint, and whether there is one.
func (w *World) pushFailureFor(endpoint string) (pushFailureMode, bool) {
	for _, o := range w.push.outages {
		hit := strings.HasPrefix(endpoint, "https://"+o.host) && (o.endpoint == "" || o.endpoint == endpoint)
		if hit && w.now < o.until && (o.survivesHealing || !w.healed) {
			return o.how, true
		}
	}
	way, fails := w.partialOutageFor(pushUneven, pushServesSome, uint64(pushFailureModes), endpoint)
	return pushFailureMode(way), fails
}

// Subscription returns a subscription for an endpoint. It is valid if the cluster has a Web Push key.
func (w *World) Subscription(host, path string) chat.Subscribe {
	secret := fmt.Sprintf("%016x", plan.HashText(path))
	return chat.Subscribe{Endpoint: "https://" + host + "/" + path,
		PublicKey: "\x04" + strings.Repeat(secret, 4), Auth: secret,
		ServerKey: w.model().PushKey(chatmodel.Now).Public, Page: "https://chat.example.org"}
}

// Date returns the true wall-clock time, unaffected by clock faults, in Unix milliseconds.
func (w *World) Date() int64 {
	return timing.WallClockStart + w.now.Milliseconds() + int64(bit(w.push.enabled))*notifyDateShift.Milliseconds() +
		w.skippedMs
}

// withNotifications replaces a third of an epilogue's operations with ones that cause notifications, if the run has
// push services.
func (w *World) withNotifications(op plan.Op) plan.Op {
	if w.push.enabled && w.pushRoll().UpTo(3) == 0 {
		op.Kind = plan.DoAlert
	}
	return op
}
