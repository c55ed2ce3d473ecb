package main

import (
	"errors"
	"slices"
	"strings"

	"parley/core/session"
	"parley/realnet"
)

// noAnswer is the trouble with a server that is slow, or hangs.
const noAnswer = "no answer"

// trouble says in plain words why a server cannot be reached.
func trouble(err error) string {
	if wrong := new(realnet.TLSError); errors.As(err, &wrong) {
		return wrong.Reason()
	}
	text := cause(err)
	for _, known := range []struct{ part, plain string }{
		{"connection refused", "nobody listens there"},
		{"no route to host", "there is no route to it"},
		{"no such host", "there is no such host"},
		{"use of closed network connection", noAnswer}, // gRPC has given up waiting for one
		{"server preface", "something other than Parley answers there"},
		{"HTTP/1.1 header", "something other than Parley answers there"},
		{"i/o timeout", noAnswer},
		{"deadline exceeded", noAnswer},
	} {
		if strings.Contains(text, known.part) {
			return known.plain
		}
	}
	return text
}

// troubles names all servers and why they cannot be reached, those with the same reason together.
func troubles(list []realnet.Unreachable) string {
	var reasons []string
	servers := map[string][]string{}
	for _, u := range list {
		why := trouble(u.Err)
		if !slices.Contains(reasons, why) {
			reasons = append(reasons, why)
		}
		servers[why] = append(servers[why], u.Server)
	}
	for i, why := range reasons {
		reasons[i] = strings.Join(servers[why], ", ") + ": " + why
	}
	return "no server can be reached; " + strings.Join(reasons, "; ")
}

// noServer is the problem when none answers.
func noServer(list []realnet.Unreachable) *problem {
	for _, u := range list {
		if p := obstacle(u.Err); p != nil {
			return p
		}
	}
	p := refusal(session.NotApplied, "E_UNAVAILABLE", details{})
	p.text = troubles(list)
	return p
}

const fewerFeeds = "close Parley on another device, or ask whoever runs the servers to raise --feeds"

// feedRefused says, once, why no messages come.
func (a *app) feedRefused(n realnet.Note) {
	var limit *realnet.LimitError
	if errors.As(n.Cause, &limit) && a.noFeed.Swap(limit) == nil {
		a.note("%s; trying on. If no messages come, %s", safe(limit.Error()), fewerFeeds)
	}
}
