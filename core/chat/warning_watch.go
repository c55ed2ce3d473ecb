package chat

import (
	"slices"
	"strings"
	"time"
)

// WarningWatch decides when administrators hear of a warning, and of its end. Every server has one, and shows it the
// cluster's status once per Interval. So a new leader knows how long a warning has lasted. Only the leader gives the
// commands that result, except after an outage.
//
// A warning is told once it has lasted for After. It has ended once it was absent for a tenth of that. Shorter gaps do
// not count, so a server that fails again and again is one warning.
type WarningWatch struct {
	After time.Duration

	watching  bool
	looked    time.Duration
	sightings []sighting
	outage    time.Duration // for how long the last looks have found no majority
}

// longestBlindness is the longest time between two looks over which a warning counts as lasting.
const longestBlindness = time.Minute

// sighting is a warning that may not have ended.
type sighting struct {
	topic       string
	since, last time.Duration
}

// WarningLook is the cluster's status at one moment.
type WarningLook struct {
	Now  time.Duration // by this server's monotonic clock
	Seen []Warn        // a topic begins with the name of its server and a space, if it has one
	// Silent names the servers that did not answer. A full disk has not ended because its server has died, so their
	// warnings stay.
	Silent []string
	Told   []string // State.Warnings
	Leads  bool     // this server leads, and a majority follows it

	NoMajority bool          // no leader has one. Otherwise …
	LeaderFor  time.Duration // … the leader has led for so long
}

// Interval is how often to call Look.
func (w *WarningWatch) Interval() time.Duration { return min(w.After/40, longestBlindness/4) }

// Look returns the commands that are due. One that has no effect comes again: a warning after another After, an end at
// the next look.
func (w *WarningWatch) Look(l WarningLook) (due []Warn) {
	if !w.watching || l.Now-w.looked > longestBlindness { // nothing is known of the time before
		w.sightings = nil
		w.looked = l.Now
		for _, topic := range l.Told {
			w.sight(topic, l.Now)
		}
	}
	due = w.followOutage(l)
	w.watching = true
	w.looked = l.Now
	for _, topic := range l.Told {
		if server, _, _ := strings.Cut(topic, " "); slices.Contains(l.Silent, server) {
			w.sight(topic, l.Now)
		}
	}
	for _, seen := range l.Seen {
		if s := w.sight(seen.Topic, l.Now); l.Leads && l.Now-s.since >= w.After &&
			!slices.Contains(l.Told, seen.Topic) {
			due = append(due, seen)
			s.since = l.Now
		}
	}
	w.sightings = slices.DeleteFunc(w.sightings, func(s sighting) bool { return l.Now-s.last >= w.After/10 })
	for _, topic := range l.Told {
		if l.Leads && w.find(topic) == nil {
			due = append(due, Warn{Topic: topic})
		}
	}
	return due
}

// shortestOutage is more than an election takes.
const shortestOutage = 10 * time.Second

// followOutage tells of a time without a majority when it is over, because no warning could be stored meanwhile. Any
// server does that: the new leader may have been down. If the leader has led for much of that time, only this server
// was cut off.
func (w *WarningWatch) followOutage(l WarningLook) []Warn {
	lasted := w.outage
	if l.NoMajority {
		w.outage += l.Now - w.looked
		return nil
	}
	w.outage = 0
	if lasted < max(w.After, shortestOutage) || l.LeaderFor > lasted/2 {
		return nil
	}
	return []Warn{{Topic: "cluster outage",
		Text: "the cluster had no majority for " + lasted.Round(time.Second).String() +
			", so nobody could send, and the posts of webhooks were refused. The logs of the servers say why"}}
}

func (w *WarningWatch) find(topic string) *sighting {
	if i := slices.IndexFunc(w.sightings, func(s sighting) bool { return s.topic == topic }); i >= 0 {
		return &w.sightings[i]
	}
	return nil
}

func (w *WarningWatch) sight(topic string, now time.Duration) *sighting {
	if w.find(topic) == nil {
		w.sightings = append(w.sightings, sighting{topic: topic, since: now})
	}
	s := w.find(topic)
	s.last = now
	return s
}
