//go:build slow || nightly

package weboutbox

import (
	"fmt"
	"slices"
	"testing"

	"github.com/dop251/goja"
)

// requestHeartbeats has the socket's server send them for as long as the page stays.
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

// askStandby asks a standby, which confirms the loss of a frozen server.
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

// checkWithHeartbeats has the stricter demands on a page whose servers send beats.
func (p *browserTab) checkWithHeartbeats(tookMs int) error {
	within := 5500 + 15*p.roundTripMs
	if p.visible {
		within = 1300 + 15*p.roundTripMs
	}
	if p.noStandby { // it searches after all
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

// A page that leaves a crowded server gives the next one more time, until that says that all is well.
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

// A crowd does not leave at the first refusal, and a server that has lost its pages does not make it less patient.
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

// Hidden pages return within the time that their server has named, and after the visible ones.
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
