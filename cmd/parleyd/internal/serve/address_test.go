package serve

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/servertest"
	"parley/realnet"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
)

// A server waits for its address, says so each minute, and keeps systemd from ending it. One that was
// just typed is given up.
func TestWaitForAddress(t *testing.T) {
	for _, c := range []struct {
		comes, limit time.Duration
		lines, code  int
		last         string // that systemd is told of the wait
	}{
		{30 * time.Second, 0, 1, cli.ExitOK,
			"EXTEND_TIMEOUT_USEC=1800000000\nSTATUS=waiting: cannot listen at " + servertest.MissingAddress},
		{2 * time.Hour, 0, 120, cli.ExitOK, "READY=1\nSTATUS=waiting: "},
		{5 * time.Second, newAddressTimeout, 1, cli.ExitOK, "EXTEND"},
		{time.Minute, newAddressTimeout, 1, cli.ExitConfig, "EXTEND"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log bytes.Buffer
			var states []string
			missing := &realnet.MissingAddressError{Address: servertest.MissingAddress + ":2056",
				Err: syscall.EADDRNOTAVAIL}
			begin := time.Now()
			w := addressWait{advertised: missing.Address, limit: c.limit, log: slog.New(slog.NewTextHandler(&log, nil)),
				notify: func(state string) error { states = append(states, state); return nil },
				tryListen: func(context.Context, string) (bool, error) {
					if time.Since(begin) < c.comes {
						return false, missing
					}
					return false, nil
				}}
			code := cli.Report(w.await(t.Context(), missing), &log)
			lines := strings.Count(log.String(), "waiting for the server's address")
			startsAtWrongTime := code == cli.ExitOK && time.Since(begin) != c.comes
			if code != c.code || lines != c.lines || startsAtWrongTime ||
				!strings.HasPrefix(states[len(states)-2], c.last) {
				t.Errorf("%+v: code %d after %v, %d lines, systemd was told %q",
					c, code, time.Since(begin), lines, states[len(states)-2])
			}
		})
	}
}

// join blames the majority only if it has reached a server.
func TestJoinHintNamesTheCause(t *testing.T) {
	refused := errors.Join(realnet.ErrJoinUnanswered, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED})
	for _, c := range []struct {
		server string
		err    error
		want   string
	}{
		{"a.test:1", realnet.ErrJoinUnanswered, "a majority of the servers must be running"},
		{"a.test:1", refused, "firewall"},
		{"localhost:1", refused, "--advertise"},
	} {
		if got := noMemberRemedy(
			serverdir.JoinToken{Servers: []string{c.server}}, c.err,
		); !strings.Contains(got, c.want) {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

// join refuses an advertised address that this machine lacks before it uses the token, and says what to do behind NAT.
func TestJoinAddressIsNotOurs(t *testing.T) {
	outside := net.JoinHostPort(servertest.MissingAddress, "2056")
	_, err := joinAddress(t.Context(), serverdir.JoinToken{Servers: realnettest.FreeAddresses(t, 1)}, "", outside)
	if exit, ok := errors.AsType[*cli.Error](err); !ok ||
		!strings.Contains(exit.Hint, "--advertise "+outside+" --listen :2056") {
		t.Errorf("join: %+v", exit)
	}
}
