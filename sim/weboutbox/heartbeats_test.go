//go:build slow || nightly

package weboutbox

import (
	"fmt"
	"slices"
	"testing"

	"github.com/dop251/goja"
)

// requestHeartbeats makes the socket's server send heartbeats for as long as the socket stays open.
func (p *browserTab) requestHeartbeats() {
	socket := p.socket
	everyMs := p.callInt("wantBeats", p.watch, p.visible, 0)
	var send func()
	send = func() {
		if p.socket != socket || !p.sendsHeartbeats {
			return
		}
		beat := map[string]any{"current": p.outageOf(p.server) != noMajority, "lost": []any{}, "returnMs": 0}
		p.deliverFrame(p.roundTrips(1)/2, func() { p.call("beatHeard", p.watch, p.now, beat, p.busySince != never) })
		p.after(everyMs, send)
	}
	send()
}

// askStandby asks a standby server whether the current server is lost, which it confirms if that server is frozen.
func (p *browserTab) askStandby() {
	p.standbyChecks++
	socket := p.socket
	address := p.call("standby", p.memory, serverAddresses[p.server], p.random.Float64())
	if goja.IsUndefined(address) || p.cookies[address.String()] != "ada" {
		p.noStandby = true
		return
	}
	p.after(p.roundTrips(4), func() {
		if p.socket == socket && p.outageOf(p.server) == frozen {
			p.currentAddress = address.String()
			p.connectIn(0, p.field(p.watch, "tripMs"))
		}
	})
}

// checkWithHeartbeats checks the stricter limits that apply if the servers send heartbeats.
func (p *browserTab) checkWithHeartbeats(tookMs int) error {
	within := 5500 + 15*p.roundTripMs
	if p.visible {
		within = 1300 + 15*p.roundTripMs
	}
	if p.noStandby { // without a standby, the tab has to search for a server
		within += 1200 + 1600
	}
	switch {
	case !p.sendsHeartbeats:
	case p.outage == noOutage && p.standbyChecks+max(0, p.probes-3) > 0:
		return fmt.Errorf("needless doubt: %d probes and %d inquiries", p.probes, p.standbyChecks)
	case p.outage == frozen && tookMs > within:
		return fmt.Errorf("too slow with beats: %d ms, want %d", tookMs, within)
	}
	return nil
}

// A tab that leaves a busy server gives the next server a longer timeout, until that server reports that it is healthy.
func TestPatienceInARush(t *testing.T) {
	p := newBrowserTab(compile(failoverSource()), 0)
	calm := map[string]any{"current": true, "lost": []any{}, "returnMs": 1000}
	first := p.call("newWatch", 0, 0, nil)
	p.call("beatHeard", first, 0, calm, false)
	next := p.call("newWatch", 0, 0, first)
	during := p.callInt("watchDue", next, map[string]any{})
	p.call("beatHeard", next, 0, calm, false)
	if after := p.callInt("watchDue", next, map[string]any{}); during != 5200 || after != 1200 {
		t.Errorf("the page waits %d ms, and later %d", during, after)
	}
}

// On a busy server, a tab doesn't leave at the first error. It stays as patient when the server reports fewer tabs.
func TestCrowdBearsRefusals(t *testing.T) {
	p := newBrowserTab(compile(failoverSource()), 0)
	watch := p.call("newWatch", 0, 0, nil)
	p.call("beatHeard", watch, 0, map[string]any{"current": true, "lost": []any{}, "returnMs": 1000}, false)
	p.call("beatHeard", watch, 0, map[string]any{"current": false, "lost": []any{}, "returnMs": 100}, false)
	var stays []bool
	for _, now := range []int{100, 1099, 1100} {
		stays = append(stays, p.call("probeAnswered", watch, now, "E_UNAVAILABLE", false).ToBoolean())
	}
	if want := []bool{true, true, false}; !slices.Equal(stays, want) {
		t.Errorf("the page stays: %v, want %v", stays, want)
	}
}

// Hidden tabs reconnect within the time that their server has announced, and later than visible tabs.
func TestReturnDelayFollowsTheBeat(t *testing.T) {
	p := newBrowserTab(compile(failoverSource()), 0)
	watch := p.call("newWatch", 0, 0, nil)
	got := []int{p.callInt("returnDelay", watch, false, 1)}
	p.call("beatHeard", watch, 0, map[string]any{"lost": []any{}, "returnMs": 1000}, false)
	for _, visible := range []bool{true, false} {
		got = append(got, p.callInt("returnDelay", watch, visible, 0), p.callInt("returnDelay", watch, visible, 1))
	}
	if want := []int{4050, 50, 150, 250, 1050}; !slices.Equal(got, want) {
		t.Errorf("delays are %v, want %v", got, want)
	}
}
