package notify

import (
	"cmp"
	"slices"
	"time"

	"parley/core/chat"
)

// service is what a replica has met at one push service.
type service struct {
	name                   string
	out                    int // requests
	begun                  int // in this round
	accepted, gone, failed uint64

	// The failures since the last success. There are none if failure is empty.
	failure           string
	first, lastFailed time.Duration
	account           chat.UID // whose they all were; 0: of several accounts
}

// failureEnds is the time without a failure after which a service no longer counts as failing. A service that does fail
// is tried sooner.
const failureEnds = 2 * longestRetry

// service finds or makes one.
func (n *Notifier) service(name string) *service {
	i, found := slices.BinarySearchFunc(n.services, name, func(s service, name string) int {
		return cmp.Compare(s.name, name)
	})
	if !found {
		n.services = slices.Insert(n.services, i, service{name: name})
	}
	return &n.services[i]
}

func (s *service) count(account chat.UID, in *NotificationDone, now time.Duration) {
	s.out--
	switch in.Outcome {
	case Accepted:
		s.accepted++
		s.failure = ""
	case Gone:
		s.gone++
	case Failed:
		if !s.isFailing(now) {
			s.first = now
			s.account = account
		} else if account != s.account {
			s.account = 0
		}
		s.failed++
		s.failure = cmp.Or(in.Why, "no reason is known")
		s.lastFailed = now
	}
}

func (s *service) isFailing(now time.Duration) bool {
	return s.failure != "" && now-s.lastFailed < failureEnds
}

// Status describes the waiting alerts and the results from each push service.
func (n *Notifier) Status(h Host) WebPushStatus {
	status := WebPushStatus{Off: h.Chat().WebPush().Off, Unconfirmed: IsUnconfirmed(h), Waiting: h.Chat().AlertCount()}
	line := func(name string) *ServiceStatus {
		for i := range status.Services {
			if status.Services[i].Name == name {
				return &status.Services[i]
			}
		}
		if status.Services == nil {
			status.Services = make([]ServiceStatus, 0, 4) // about as many as there are makers of browsers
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
			l.FailingFor = s.lastFailed - s.first
			l.Failure = s.failure
		}
	}
	for _, uid := range h.Chat().Subscribers() {
		for _, sub := range h.Chat().Subscriptions(uid) {
			l := line(sub.Service.Name)
			l.Subscriptions++
			onlyAnother := func(s service) bool { return s.name == l.Name && s.account != 0 && s.account != uid }
			// one person's bad endpoint is no outage
			if l.FailingFor > 0 && slices.ContainsFunc(n.services, onlyAnother) {
				l.FailingFor = 0
			}
		}
	}
	return status
}
