package main

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/proctest"
	"parley/realnet"
	"parley/realnet/realnettest"
	"parley/realnet/wire"
)

// notOurs is an address for documentation, which no machine has. Tests only try to listen there.
const notOurs = "192.0.2.1"

// A server waits for its address, says so each minute, and keeps systemd from ending it. One that was just typed is given up.
func TestWaitForAddress(t *testing.T) {
	for _, c := range []struct {
		comes, limit time.Duration
		lines, code  int
		last         string // that systemd is told of the wait
	}{
		{30 * time.Second, 0, 1, exitOK, "EXTEND_TIMEOUT_USEC=1800000000\nSTATUS=waiting: cannot listen at " + notOurs},
		{2 * time.Hour, 0, 120, exitOK, "READY=1\nSTATUS=waiting: "},
		{5 * time.Second, newAddressWithin, 1, exitOK, "EXTEND"},
		{time.Minute, newAddressWithin, 1, exitConfig, "EXTEND"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log bytes.Buffer
			var states []string
			missing, begin := &realnet.MissingAddressError{Address: notOurs + ":2056", Err: syscall.EADDRNOTAVAIL}, time.Now()
			w := addressWait{advertised: missing.Address, limit: c.limit, log: slog.New(slog.NewTextHandler(&log, nil)),
				notify: func(state string) error { states = append(states, state); return nil },
				try: func(context.Context, string) (bool, error) {
					if time.Since(begin) < c.comes {
						return false, missing
					}
					return false, nil
				}}
			code, lines := report(w.await(t.Context(), missing), &log), strings.Count(log.String(), "waits for its address")
			if code != c.code || lines != c.lines || code == exitOK && time.Since(begin) != c.comes || !strings.HasPrefix(states[len(states)-2], c.last) {
				t.Errorf("%+v: code %d after %v, %d lines, systemd was told %q", c, code, time.Since(begin), lines, states[len(states)-2])
			}
		})
	}
}

// Behind NAT a server lacks its advertised address. init says so, serve waits until it is told to stop, and join keeps its token.
func TestAdvertisedAddressIsNotOurs(t *testing.T) {
	t.Parallel()
	s := &servers{t: t, addresses: realnettest.FreeAddresses(t, 1), dirs: []string{t.TempDir()}, running: []*proctest.Process{nil}}
	_, port, _ := net.SplitHostPort(s.addresses[0])
	outside := net.JoinHostPort(notOurs, port)
	hint := "--advertise " + outside + " --listen :" + port
	says(t, exitOK, hint, "init", "--name", "n1", "--peers", "n1="+outside, "--data", s.dirs[0])
	serve := []string{"serve", "--data", s.dirs[0], "--ballast", "0", "--metrics", "off", "--web", "off"}
	s.launch(0, parleyd(serve...))
	s.logs(0, "this machine does not have the address "+notOurs)
	s.logs(0, hint)
	s.signal(0, syscall.SIGTERM)
	if code := s.wait(0); code != exitOK {
		t.Errorf("exit code %d after SIGTERM", code)
	}
	s.launch(0, parleyd(append(serve, "--advertise", outside, "--listen", s.addresses[0])...)) // as the hint says, but on loopback
	s.logs(0, "server started")

	_, err := joinAddress(t.Context(), realnet.JoinToken{Servers: s.addresses}, "", outside)
	if exit, ok := errors.AsType[*exitError](err); !ok || !strings.Contains(exit.hint, hint) {
		t.Errorf("join: %+v", exit)
	}
}

// A member behind NAT is also asked where it listens.
func TestLocalAddresses(t *testing.T) {
	two := []realnet.Member{{ID: 1, Address: "a.test:1"}, {ID: 2, Address: "b.test:1"}}
	for listen, want := range map[string][]string{"a.test:1": nil, ":2": {"127.0.0.1:2"}, "[::]:1": {"127.0.0.1:1"}, "inside.test:2": {"inside.test:2"}} {
		h := realnet.Home{Birth: realnet.Birth{Members: two}, ID: 1, Listen: listen}
		if got := localAddresses(&h); !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", listen, got, want)
		}
		if h.Members = two[:1]; localAddresses(&h) != nil {
			t.Errorf("%s: a server that is alone would look well though nobody reaches it", listen)
		}
	}
}

// join blames the majority only if it has reached a server.
func TestJoinHintNamesTheCause(t *testing.T) {
	refused := errors.Join(realnet.ErrNoMember, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED})
	for _, c := range []struct {
		server string
		err    error
		want   string
	}{
		{"a.test:1", realnet.ErrNoMember, "a majority must run"},
		{"a.test:1", refused, "firewall"},
		{"localhost:1", refused, "--advertise"},
	} {
		if got := noMemberRemedy(realnet.JoinToken{Servers: []string{c.server}}, c.err); !strings.Contains(got, c.want) {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

// members shows whom a learner replaces, also if it was never heard or is down.
func TestMembersShowsReplacement(t *testing.T) {
	for _, m := range []memberView{{State: "joining"}, {State: "down", NeverHeard: true}, {State: "down", HeardMs: 1000}} {
		m.Role, m.InsteadOf = "learner", "n3"
		if got := new(view).remark(&m); !strings.Contains(got, "replaces n3") || m.State == "down" && !strings.Contains(got, "heard") {
			t.Errorf("%+v: %q", m, got)
		}
	}
}

// A member that does not answer, though it has a link to another, is told from one that is down.
func TestStatusNamesOneWayLink(t *testing.T) {
	for _, linked := range []bool{true, false} {
		v := new(view)
		v.noteLink(&memberView{ID: "n2", Address: "b.test:1", State: "down"}, &memberView{ID: "n1"}, &wire.MemberStatus{Linked: linked, LinkError: "refused"})
		if got := strings.Join(v.Wrong, ""); strings.Contains(got, "n1 has a link from n2, but cannot reach it at b.test:1") != linked {
			t.Errorf("linked %t: %q", linked, got)
		}
	}
}
