package chat

import (
	"slices"
	"strings"
	"time"
)

// WarningDebouncer debounces warnings and their resolutions. Every server has one and passes it the cluster's status once
// per Interval, so a new leader knows how long a problem has lasted. Only the leader submits the resulting commands,
// except for the report after an outage.
//
// A warning is posted once its problem has lasted for After, and is resolved once the problem has been absent for a
// tenth of that. Shorter gaps are ignored, so a flapping server produces a single warning.
type WarningDebouncer struct {
	After time.Duration

	watching       bool
	lastLook       time.Duration
	problems       []observedProblem
	outageDuration time.Duration // how long the latest calls to Observe have seen no majority
}

// maxLookGap is the longest gap between calls to Observe across which a problem counts as continuous.
const maxLookGap = time.Minute

// observedProblem records when a problem that may still exist was first and last observed.
type observedProblem struct {
	topic       string
	since, last time.Duration
}

// HealthSample is the cluster's status at one moment.
type HealthSample struct {
	Now      time.Duration // read from this server's monotonic clock
	Problems []Warn        // current problems. A topic starts with its server's name and a space, if it has a server
	// Silent lists the servers that did not respond, or that are still catching up or crashing repeatedly. Their
	// warnings stay open, because a server's crash does not resolve a problem such as a full disk.
	Silent     []string
	OpenTopics []string // topics of the open warnings, from State.Warnings
	IsLeader   bool     // this server leads, and a majority follows it

	NoMajority bool          // no leader has a majority
	LeaderFor  time.Duration // how long the current leader has led, unless NoMajority is set
}

// Interval returns how often Observe should be called.
func (w *WarningDebouncer) Interval() time.Duration { return min(w.After/40, maxLookGap/4) }

// Observe takes one observation of the cluster's status, and returns the Warn commands that should now be submitted to
// post or resolve warnings. A command that has no effect is returned again: a warning after another period of After,
// and a resolution at the next call.
func (w *WarningDebouncer) Observe(l HealthSample) (due []Warn) {
	if !w.watching || l.Now-w.lastLook > maxLookGap { // earlier observations are missing or too old
		w.problems = nil
		w.lastLook = l.Now
		for _, topic := range l.OpenTopics {
			w.observe(topic, l.Now)
		}
	}
	due = w.reportOutage(l)
	w.watching = true
	w.lastLook = l.Now
	for _, topic := range l.OpenTopics {
		if server, _, _ := strings.Cut(topic, " "); slices.Contains(l.Silent, server) {
			w.observe(topic, l.Now)
		}
	}
	for _, seen := range l.Problems {
		if s := w.observe(seen.Topic, l.Now); l.IsLeader && l.Now-s.since >= w.After &&
			!slices.Contains(l.OpenTopics, seen.Topic) {
			due = append(due, seen)
			s.since = l.Now
		}
	}
	w.problems = slices.DeleteFunc(w.problems, func(s observedProblem) bool { return l.Now-s.last >= w.After/10 })
	for _, topic := range l.OpenTopics {
		if l.IsLeader && w.find(topic) == nil {
			due = append(due, Warn{Topic: topic})
		}
	}
	return due
}

// minReportedOutage is the minimum outage that is reported. It is longer than an election takes.
const minReportedOutage = 10 * time.Second

// reportOutage reports a period without a majority after it has ended, because no warning could be committed during it.
// Any server may report it, because the new leader may have been down. If the leader has led for more than half of that
// period, only this server was disconnected, and nothing is reported.
func (w *WarningDebouncer) reportOutage(l HealthSample) []Warn {
	lasted := w.outageDuration
	if l.NoMajority {
		w.outageDuration += l.Now - w.lastLook
		return nil
	}
	w.outageDuration = 0
	if lasted < max(w.After, minReportedOutage) || l.LeaderFor > lasted/2 {
		return nil
	}
	return []Warn{{Topic: "cluster outage",
		Text: "the cluster had no majority for " + lasted.Round(time.Second).String() +
			", so nobody could send, and the posts of webhooks were refused. The logs of the servers say why"}}
}

func (w *WarningDebouncer) find(topic string) *observedProblem {
	if i := slices.IndexFunc(w.problems, func(s observedProblem) bool { return s.topic == topic }); i >= 0 {
		return &w.problems[i]
	}
	return nil
}

func (w *WarningDebouncer) observe(topic string, now time.Duration) *observedProblem {
	if w.find(topic) == nil {
		w.problems = append(w.problems, observedProblem{topic: topic, since: now})
	}
	s := w.find(topic)
	s.last = now
	return s
}
