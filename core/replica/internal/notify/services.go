package notify

import (
	"cmp"
	"slices"
	"time"

	"parley/core/chat"
)

// serviceStats counts this replica's requests to one push service, and their results.
type serviceStats struct {
	name                   string
	inFlight               int
	startedInRound         int
	accepted, gone, failed uint64

	// The following fields describe the failures since the last success. There were none if lastFailure is empty.
	lastFailure             string
	firstFailed, lastFailed time.Duration
	failingAccount          chat.UID // the account that had all the failures; 0 if several accounts did
}

// failureExpiry is the time without a failure after which a service no longer counts as failing. It exceeds the longest
// backoff, so a service that keeps failing is retried before then, unless its Retry-After asks for a longer delay.
const failureExpiry = 2 * maxBackoff

// findOrAddService returns the statistics of a service, and creates them if necessary.
func (n *Notifier) findOrAddService(name string) *serviceStats {
	i, found := slices.BinarySearchFunc(n.services, name, func(s serviceStats, name string) int {
		return cmp.Compare(s.name, name)
	})
	if !found {
		n.services = slices.Insert(n.services, i, serviceStats{name: name})
	}
	return &n.services[i]
}

func (s *serviceStats) recordOutcome(account chat.UID, in *NotificationDone, now time.Duration) {
	s.inFlight--
	switch in.Outcome {
	case Accepted:
		s.accepted++
		s.lastFailure = ""
	case Gone:
		s.gone++
	case Dropped: // a device may refuse notifications while the service works
		s.failed++
	case Failed:
		if !s.isFailing(now) {
			s.firstFailed = now
			s.failingAccount = account
		} else if account != s.failingAccount {
			s.failingAccount = 0
		}
		s.failed++
		s.lastFailure = cmp.Or(in.Why, "no reason is known")
		s.lastFailed = now
	}
}

func (s *serviceStats) isFailing(now time.Duration) bool {
	return s.lastFailure != "" && now-s.lastFailed < failureExpiry
}

// Status describes the waiting alerts and the results from each push service.
func (n *Notifier) Status(h Host) WebPushStatus {
	status := WebPushStatus{Off: h.Chat().Notifications().WebPush().Off, Unconfirmed: IsUnconfirmed(h),
		Waiting: h.Chat().Notifications().AlertCount()}
	line := func(name string) *ServiceStatus {
		for i := range status.Services {
			if status.Services[i].Name == name {
				return &status.Services[i]
			}
		}
		if status.Services == nil {
			status.Services = make([]ServiceStatus, 0, 4) // about one service per browser vendor
		}
		i, _ := slices.BinarySearchFunc(status.Services, name, func(s ServiceStatus, name string) int {
			return cmp.Compare(s.Name, name)
		})
		status.Services = slices.Insert(status.Services, i, ServiceStatus{Name: name})
		return &status.Services[i]
	}
	for _, s := range n.services {
		l := line(s.name)
		l.Accepted = s.accepted
		l.Gone = s.gone
		l.Failed = s.failed
		if s.isFailing(h.Now()) {
			l.FailingFor = s.lastFailed - s.firstFailed
			l.Failure = s.lastFailure
		}
	}
	for _, uid := range h.Chat().Notifications().Subscribers() {
		for _, sub := range h.Chat().Notifications().Subscriptions(uid) {
			l := line(sub.Service.Name)
			l.Subscriptions++
			onlyAnother := func(s serviceStats) bool {
				return s.name == l.Name && s.failingAccount != 0 && s.failingAccount != uid
			}
			// One account's broken endpoint is not an outage of the service.
			if l.FailingFor > 0 && slices.ContainsFunc(n.services, onlyAnother) {
				l.FailingFor = 0
			}
		}
	}
	return status
}
