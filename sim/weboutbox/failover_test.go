//go:build slow || nightly

package weboutbox

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/dop251/goja"

	"parley/internal/testing/tier"
)

func failoverSource() string {
	return strings.ReplaceAll(string(must(os.ReadFile("../../realnet/web/page/net/failover.js"))), "\nexport ", "\n")
}

// outage is a kind of failure of the tab's server or of its network link.
type outage int

const (
	noOutage     outage = iota
	killed              // connections are refused
	frozen              // the server never responds, as if all packets were dropped
	noMajority          // the server reports that within a second, and doesn't learn of new members
	slowResponse        // a response takes 12 s to arrive, and delays everything behind it
	outageKinds
)

const (
	sharedAddress = "https://chat"
	never         = math.MaxInt32
	failsAtMs     = 6000
)

// browserTab drives failover.js in the same way as connection.js and servers.js do. Times are in milliseconds.
type browserTab struct {
	vm     *goja.Runtime
	random *rand.Rand
	now    int
	events []event

	outage          outage
	roundTripMs     int
	writes, visible bool
	proxy           bool              // sharedAddress is the only address and leads to any server, instead of always to n1
	cookies         map[string]string // the device whose cookie each address has
	sendsHeartbeats bool              // the servers send heartbeats
	noStandby       bool              // askStandby has found no standby server that knows the device
	failed          bool              // the outage has hit n1

	memory, watch, search goja.Value // search is nil unless a search is running
	currentAddress        string
	leaving, standby      bool // standby means that a working socket has just been closed
	socket                int  // the current socket's number; 0 if there is none
	server                int  // the current socket's server
	open                  bool
	linkFreeAt            int // when the last frame arrives, which keeps the frames in order
	busySince             int
	retryAt               int

	sockets, probes int
	standbyChecks   int
	recoveredAt     int // when a server first responded to a call that was made after the outage began
	violation       error
}

type event struct {
	at int
	do func()
}

var serverAddresses = []string{"https://n1.chat", "https://n2.chat", "https://n3.chat"}

// newBrowserTab returns the tab for a seed. Each block of 60 seeds covers every combination of outage, latency and
// usage, and every second block has heartbeats.
func newBrowserTab(script *goja.Program, seed uint64) *browserTab {
	p := &browserTab{vm: goja.New(), random: rand.New(rand.NewPCG(seed, 0)), currentAddress: sharedAddress,
		busySince: never, recoveredAt: never,
		outage: outage(seed % uint64(outageKinds)), roundTripMs: []int{20, 700}[seed/5%2], writes: seed/10%3 == 0,
		visible: seed/10%3 != 2,
		proxy:   seed/30%2 == 1,
		cookies: map[string]string{sharedAddress: "ada", serverAddresses[0]: "ada", serverAddresses[1]: "ada",
			serverAddresses[2]: "ada"}}
	p.sendsHeartbeats = seed/60%2 == 1
	must(p.vm.RunProgram(script))
	p.watch = goja.Null()
	p.memory = must(p.vm.RunString("({servers: [], device: '', outdated: []})"))
	return p
}

func (p *browserTab) call(name string, args ...any) goja.Value {
	f, _ := goja.AssertFunction(p.vm.Get(name))
	values := make([]goja.Value, len(args))
	for i, a := range args {
		values[i] = p.vm.ToValue(a)
	}
	return must(f(nil, values...))
}

func (p *browserTab) field(v goja.Value, name string) goja.Value { return v.ToObject(p.vm).Get(name) }
func (p *browserTab) after(ms int, do func())                    { p.events = append(p.events, event{p.now + ms, do}) }

// roundTrips returns the duration of n round trips, which take up to 50% longer than the base round trip.
func (p *browserTab) roundTrips(n int) int {
	return n * (p.roundTripMs + p.random.IntN(p.roundTripMs/2))
}

func (p *browserTab) serverAt(address string) int {
	// The proxy's health check has not detected the failure yet.
	if p.proxy && p.failed && p.search != nil && p.now < failsAtMs+2000 {
		return 0
	} else if p.proxy && p.failed && p.outage != slowResponse {
		return 1
	}
	return max(0, slices.Index(serverAddresses, address))
}

func (p *browserTab) outageOf(server int) outage {
	if server == 0 && p.failed {
		return p.outage
	}
	return noOutage
}

func (p *browserTab) runUntil(end int) {
	for p.violation == nil {
		next := event{end, nil}
		consider := func(at int, do func()) {
			if at < next.at {
				next = event{at, do}
			}
		}
		for i, e := range p.events {
			consider(e.at, func() { p.events = slices.Delete(p.events, i, i+1); e.do() })
		}
		if p.socket != 0 {
			consider(p.callInt("watchDue", p.watch, map[string]any{"busySince": p.busySince, "visible": p.visible}),
				p.checkSocket)
		} else if p.search == nil && p.standby {
			consider(p.retryAt, p.connectToStandby)
		} else if p.search == nil {
			consider(p.retryAt, p.reconnect)
		}
		if p.search != nil {
			consider(p.callInt("searchDue", p.search), p.stepSearch)
		}
		p.now = max(p.now, next.at)
		if next.do == nil {
			return
		}
		next.do()
	}
}

func (p *browserTab) callInt(name string, args ...any) int {
	return int(p.call(name, args...).ToInteger())
}

func (p *browserTab) reconnect() {
	if p.search == nil {
		p.search = p.call("newSearch", p.memory, sharedAddress, p.currentAddress, p.leaving || p.socket != 0, p.now)
	}
}

func (p *browserTab) stepSearch() {
	search := p.search
	asked := p.now
	if p.now >= p.callInt("searchEnd", search) {
		p.search = nil
		p.useSearchResult(p.field(search, "best"))
		return
	}
	for _, a := range p.call("toAsk", search, p.now).Export().([]any) {
		address := a.(string)
		var answer any
		ms := p.roundTrips(1 + p.random.IntN(3)) // a new connection needs extra round trips
		said := map[string]any{"code": "", "ready": true, "device": p.cookies[address],
			"servers": p.vm.NewArray(serverAddresses[0], serverAddresses[1], serverAddresses[2])}
		if p.proxy {
			said["servers"] = p.vm.NewArray()
		}
		if p.cookies[address] == "" {
			said["code"] = "E_NO_SESSION"
		}
		switch p.outageOf(p.serverAt(address)) {
		case frozen:
			continue
		case noMajority:
			said["ready"] = false
			said["servers"] = p.vm.NewArray(serverAddresses[0])
			answer = said
			ms = ms + 1000*p.random.IntN(2)
		case noOutage, slowResponse:
			answer = said
		}
		p.after(ms, func() { p.call("answered", search, address, answer, asked, p.now) })
	}
}

func (p *browserTab) useSearchResult(found goja.Value) {
	if goja.IsNull(found) {
		p.retryAt = p.now + 100
		return
	}
	p.currentAddress = p.field(found, "address").String()
	if !p.proxy && !p.field(found, "ready").ToBoolean() {
		p.violation = fmt.Errorf("the page settles for %s, which has no majority", p.currentAddress)
	}
	p.call("learn", p.memory, sharedAddress, found)
	p.closeSocket()
	if !p.field(found, "ready").ToBoolean() || !p.field(found, "trusted").ToBoolean() {
		return
	}
	if device := p.cookies[p.currentAddress]; device != "ada" {
		p.violation = fmt.Errorf("the page takes the cookie %q of %s", device, p.currentAddress)
	}
	p.connect(p.field(found, "tripMs"))
}

// connectToStandby connects to the standby server after the socket to n1 has closed. n1 has told the tab its own
// address.
func (p *browserTab) connectToStandby() {
	p.standby = false
	address := p.call("standby", p.memory, serverAddresses[0], p.random.Float64())
	if goja.IsUndefined(address) {
		return
	}
	if p.currentAddress = address.String(); p.serverAt(p.currentAddress) == 0 {
		p.violation = fmt.Errorf("the standby is %s, which has failed", p.currentAddress)
	}
	p.connect(p.field(p.watch, "tripMs"))
}

func (p *browserTab) connect(tripMs goja.Value) { p.connectIn(p.roundTrips(3), tripMs) }

// connectIn opens a socket whose handshake takes ms milliseconds.
func (p *browserTab) connectIn(ms int, tripMs goja.Value) {
	p.sockets++
	p.socket = p.sockets
	p.server = p.serverAt(p.currentAddress)
	p.leaving = true
	p.linkFreeAt = 0
	p.watch = p.call("newWatch", p.now, tripMs, p.watch)
	p.deliver(ms, func() {
		if p.cookies[p.currentAddress] != "ada" { // the server rejects the socket
			p.closeSocket()
			return
		}
		p.call("opened", p.watch, p.now)
		p.open = true
		p.search = nil
		p.leaving = false
		p.sendCall()
		p.requestHeartbeats()
	})
}

func (p *browserTab) closeSocket() {
	p.socket = 0
	p.open = false
	p.busySince = never
	p.retryAt = p.now + 100
}

// deliver runs do when a frame arrives on the socket, unless the socket or its server has failed by then.
func (p *browserTab) deliver(ms int, do func()) {
	socket := p.socket
	p.linkFreeAt = max(p.linkFreeAt, p.now+ms)
	p.after(p.linkFreeAt-p.now, func() {
		if p.socket != socket {
			return
		}
		switch p.outageOf(p.server) {
		case killed:
			p.standby = p.open
			p.closeSocket()
		case frozen:
		default:
			do()
		}
	})
}

func (p *browserTab) deliverFrame(ms int, do func()) {
	p.deliver(ms, func() {
		p.call("heard", p.watch, p.now)
		p.search = nil
		do()
	})
}

// sendCall sends a call. A server without a majority never responds to it.
func (p *browserTab) sendCall() {
	ms := p.roundTrips(1)
	late := p.failed
	p.busySince = p.now
	if late && p.outage == slowResponse {
		ms += 12000
	}
	if p.outageOf(p.server) != noMajority {
		p.deliverFrame(ms, func() {
			p.busySince = never
			if late {
				p.recoveredAt = min(p.recoveredAt, p.now)
			}
		})
	}
}

func (p *browserTab) checkSocket() {
	switch p.call("watchStep", p.watch, p.now).String() {
	case "ask":
		p.askStandby()
	case "search":
		p.reconnect()
	case "leave":
		p.leaving = true
		p.closeSocket()
	case "probe":
		p.probes++
		code := "E_NO_SESSION"
		ms := p.roundTrips(1)
		if p.outageOf(p.server) == noMajority {
			code = "E_UNAVAILABLE"
			ms = ms + 1000
		}
		p.deliverFrame(ms, func() {
			if !p.call("probeAnswered", p.watch, p.now, code, p.busySince != never).ToBoolean() {
				p.leaving = true
				p.closeSocket()
			}
		})
	}
}

// runOutage injects the outage, and returns an error if the tab doesn't recover correctly.
func (p *browserTab) runOutage() error {
	p.runUntil(failsAtMs + p.random.IntN(2000))
	for !p.open || p.busySince != never {
		p.runUntil(p.now + 1000)
		if p.now > 2*failsAtMs || p.violation != nil {
			return fmt.Errorf("the page never connects: %v", p.violation)
		}
	}
	if !p.proxy { // n2 may have been down when Ada signed in, or when another user signed out
		p.cookies[serverAddresses[1]] = []string{"ada", "", "eve"}[p.random.IntN(3)]
	}
	began := p.now
	p.failed = true
	if p.outage == killed {
		p.deliver(p.roundTrips(1), nil)
	}
	if p.writes || p.outage == slowResponse {
		p.sendCall()
	}
	hasTimeLeft := func() bool { return p.now < began+90_000 && (p.outage != noOutage || p.now < began+20_000) }
	for p.recoveredAt == never && p.violation == nil && hasTimeLeft() {
		p.runUntil(p.now + 5000)
	}
	return p.checkRecovery(p.recoveredAt - began)
}

func (p *browserTab) checkRecovery(tookMs int) error {
	within := 32_000
	if p.writes {
		within = 2000
	} else if p.visible {
		within = 3600
	}
	within += 15 * p.roundTripMs
	if p.proxy {
		within += 1600
	}
	switch servers := p.field(p.memory, "servers").Export().([]any); {
	case p.violation != nil:
		return p.violation
	case !p.proxy && len(servers) != 3:
		return fmt.Errorf("the page has forgotten servers: %v", servers)
	case p.outage == noOutage && p.sockets > 1:
		return fmt.Errorf("the page flaps: %d sockets", p.sockets)
	case p.outage == noOutage && !p.visible && p.probes > 3:
		return fmt.Errorf("a hidden page has sent %d probes", p.probes)
	case p.outage != noOutage && p.recoveredAt == never:
		return fmt.Errorf("the page never works again, after %d sockets", p.sockets)
	case p.outage != noOutage && p.outage != slowResponse && tookMs > within:
		return fmt.Errorf("too slow: %d ms, want %d", tookMs, within)
	}
	return p.checkWithHeartbeats(tookMs)
}

// A tab leaves a failed server in time. It stays with a working server, even on a slow link, and never uses an outdated
// cookie.
func TestPageFollowsTheCluster(t *testing.T) {
	tier.Again(t, "sweeps")
	t.Parallel()
	script := compile(failoverSource())
	for seed := range *seeds {
		p := newBrowserTab(script, seed)
		if err := p.runOutage(); err != nil {
			t.Fatalf("seed %d, outage %d, round trip %d ms, proxy %t: %v", seed, p.outage, p.roundTripMs, p.proxy, err)
		}
	}
}

// The has Ada sign in at another address while the shared address is unreachable. The shared address still has Eve's
// cookie, which the tab must not use.
func (p *browserTab) signInElsewhere() error {
	p.runUntil(failsAtMs)
	p.call("setDevice", p.memory, sharedAddress, serverAddresses[1], "ada")
	p.cookies[sharedAddress] = "eve"
	p.closeSocket()
	p.runUntil(2 * failsAtMs)
	if p.violation == nil && !p.open {
		return fmt.Errorf("the page never connects")
	}
	return p.violation
}

func TestOutdatedCookieAtTheSharedName(t *testing.T) {
	right := failoverSource()
	for text, fails := range map[string]bool{
		right: false, strings.Replace(right, " && !memory.outdated.includes(hostOf(home))", "", 1): true,
	} {
		if err := newBrowserTab(compile(text), 0).signInElsewhere(); (err != nil) != fails {
			t.Errorf("with the bug %t: %v", fails, err)
		}
	}
}

// The simulation detects each of these bugs in failover.js.
func TestFailoverPlantedBugs(t *testing.T) {
	t.Parallel()
	for _, bug := range []struct {
		name, right, wrong, noticed string
		seed                        uint64 // the first seed with the outage that reveals the bug
	}{
		{"an open call brings no probe", "Math.max(busySince, watch.heard) + BUSY_MS", "Infinity", "too slow", 2},
		{"a reader asks rarely", "visible ? VISIBLE_MS : HIDDEN_MS", "HIDDEN_MS", "too slow", 12},
		{"a hidden page asks often", "visible ? VISIBLE_MS : HIDDEN_MS", "VISIBLE_MS", "hidden page", 20},
		{"patience ignores the line", "PATIENCE_MS + trips * watch.tripMs", "PATIENCE_MS", "flaps", 5},
		{"patience never grows", " * 2 ** watch.strikes", "", "never works", 4},
		{"any answer to a probe will do", "refused = code === 'E_UNAVAILABLE' || ", "refused = ", "never works", 3},
		{"a server without a majority will do", "if (ready && (trusted", "if ((trusted", "settles", 8},
		{"every cookie is trusted", "trusted: atHome || ", "trusted: true || ", "takes the cookie", 2},
		{"the search waits for all servers", "(best && rank(best, memory) === GOOD) || ", "", "too slow", 2},
		{"a silent proxy is asked once", "SILENT_MS * 2 ** c.tries", "GIVE_UP_MS * 2 ** c.tries", "too slow", 32},
		{"a late beat goes unnoticed", "watch.beatMs = watch.wantedMs", "", "too slow with beats", 22},
		{"no standby is asked", "return 'ask'", "return ''", "too slow with beats", 12},
		{"beats are expected of an older server", "watch.beatMs = 0", "watch.beatMs = 700", "hidden page", 20},
		{"beats replace no probes", "!current || ", "true || ", "needless doubt", 10},
		{"any beat will do", "!current || ", "", "never works", 13},
		{"a beat may not be late", "LATE_MS + watch.tripMs", "0", "needless doubt", 15},
		{"servers are not remembered", "memory.servers = answer.servers", ";", "forgotten", 1},
	} {
		if strings.Count(failoverSource(), bug.right) != 1 {
			t.Fatalf("%s: failover.js does not have %q once", bug.name, bug.right)
		}
		script := compile(strings.Replace(failoverSource(), bug.right, bug.wrong, 1))
		found := false
		for n := uint64(0); n < 50 && !found; n++ {
			if err := newBrowserTab(script, 60*n+bug.seed).runOutage(); err != nil &&
				strings.Contains(err.Error(), bug.noticed) {
				t.Logf("%s: world %d: %v", bug.name, n+1, err)
				found = true
			}
		}
		if !found {
			t.Errorf("%s: not noticed", bug.name)
		}
	}
}
