//go:build linux && (slow || nightly)

package storm

import (
	"fmt"
	"math/bits"
	"math/rand/v2"
	"slices"
	"time"

	"parley/cmd/parleystorm/internal/virtual"
)

// conditions is a point in the operating envelope. All bounds of a degraded run derive from it, and none
// from Parley's timeouts.
type conditions struct {
	syncs      []time.Duration // for each server
	link       virtual.Link    // between servers
	dnsDown    bool            // for servers and Go clients
	cutClients bool            // after the incident, clients cannot reach the leader
	onset      onset
	incident   incident
	pick       uint64 // chooses servers and directions
}

// onset is when disks and links become slow.
type onset string

const (
	atFirstStart   onset = "from the first start"
	beforeIncident onset = "suddenly"
	withIncident   onset = "together with the incident"
)

// incident is an additional fault, which lasts as long as the conditions.
type incident string

const (
	leaderKilled  incident = "leader-killed" // these three take down the largest possible minority
	leaderSilent  incident = "leader-loses-power"
	followerLost  incident = "follower-loses-power"
	allRestart    incident = "all-restart"
	linkBreaks    incident = "link-breaks"
	needsSnapshot incident = "needs-snapshot"
	disksFull     incident = "disks-full"
)

var incidents = []incident{leaderKilled, leaderSilent, followerLost, allRestart, linkBreaks, needsSnapshot, disksFull}

// The limits of the envelope.
const (
	slowestSync      = 5 * time.Second
	longestRoundTrip = time.Second
	thinnestLink     = 1e6 / 8 // bytes per second
	highestLoss      = 0.1
)

// drawConditions uses its own random stream, so it does not affect the seed's rounds.
func drawConditions(seed uint64) conditions {
	random := rand.New(rand.NewPCG(seed, 'd'))
	k := conditions{
		syncs:    make([]time.Duration, oneOf(random, 3, 3, 3, 3, 5)),
		onset:    oneOf(random, atFirstStart, beforeIncident, withIncident),
		incident: oneOf(random, incidents...),
		pick:     random.Uint64(),
	}
	upTo := func(limit time.Duration) time.Duration { return min(limit, between(random, limit/20, 2*limit)) }
	thinLink := func() { k.link.Bottleneck = thinnestLink * oneOf(random, 1, 1, 2, 8) }
	draws := []func(){
		func() { k.syncs[random.IntN(len(k.syncs))] = upTo(slowestSync) },
		func() {
			shared := upTo(slowestSync)
			for i := range k.syncs {
				k.syncs[i] = oneOf(random, shared, upTo(slowestSync))
			}
		},
		func() {
			oneWay := upTo(longestRoundTrip) / 2
			k.link.Jitter = oneOf(random, 0, oneWay/10, oneWay/2)
			k.link.Delay = oneWay - k.link.Jitter
		},
		thinLink,
		func() { k.link.Loss = highestLoss / oneOf(random, 1.0, 2, 10) },
		func() { k.dnsDown = true },
		func() { k.cutClients = true },
	}
	for _, i := range random.Perm(len(draws))[:oneOf(random, 1, 1, 2, 3, 4, len(draws))] {
		draws[i]()
	}
	if k.incident == needsSnapshot && random.IntN(2) == 0 {
		thinLink()
	}
	return k
}

func oneOf[T any](random *rand.Rand, list ...T) T { return list[random.IntN(len(list))] }

func (k conditions) String() string {
	return fmt.Sprintf("syncs %v, round trip %v + jitter %v, loss %g, bottleneck %d bytes/s", k.syncs,
		2*k.link.Delay, 2*k.link.Jitter, k.link.Loss, k.link.Bottleneck)
}

const (
	healthyDelay = time.Millisecond // of links and syncs
	// healthyFailover is how long one election may take on healthy hardware, including failure detection.
	healthyFailover = 500 * time.Millisecond
	// waitForSilentPeer is the documented pause when a server starts while another is unreachable.
	waitForSilentPeer = 10 * time.Second
	// leastWindow is how many bytes TCP sends per round trip without window scaling.
	leastWindow = 64 << 10
)

func (k conditions) timeToSend(bytes int) time.Duration {
	if k.link.Bottleneck == 0 {
		return 0
	}
	return time.Duration(bytes) * time.Second / time.Duration(k.link.Bottleneck)
}

// roundTrip includes two retransmissions on a lossy link, and one queued window on a thin link.
func (k conditions) roundTrip() time.Duration {
	trip := 2 * (healthyDelay + k.link.Delay + k.link.Jitter)
	if k.link.Loss > 0 {
		trip += 2 * (200*time.Millisecond + trip)
	}
	return trip + k.timeToSend(leastWindow)
}

// exchange is how long a peer takes to store and acknowledge something. Its sync may have to wait for an earlier sync.
func (k conditions) exchange() time.Duration {
	return k.roundTrip() + 2*(healthyDelay+slices.Max(k.syncs))
}

// timeToRespond allows for a read index and a commit, each forwarded by a follower.
func (k conditions) timeToRespond() time.Duration {
	return healthyFailover + 2*(k.roundTrip()+k.exchange())
}

// mostElections allows one election for each doubling that a healthy timeout needs to cover an exchange, and four more
// for split votes and handovers.
func (k conditions) mostElections() uint64 {
	return 4 + uint64(bits.Len64(uint64(2*k.exchange()/healthyFailover)))
}

// timeToAdapt allows four exchanges per election, and the usual time for clients to find another server.
func (k conditions) timeToAdapt() time.Duration {
	return answerWithin + time.Duration(k.mostElections())*(healthyFailover+4*k.exchange())
}

// timeToCatchUp allows a snapshot to travel one window at a time.
func (k conditions) timeToCatchUp(bytes int) time.Duration {
	return k.timeToAdapt() + time.Duration(bytes/leastWindow)*k.roundTrip()
}

// timeToStart allows a new process a dozen syncs to recover its store.
func (k conditions) timeToStart() time.Duration { return 12 * slices.Max(k.syncs) }

// timeToReroute is the extra time for a server outside the connected majority to serve again. It must notice a link
// that still acknowledges data, and then needs four handshakes of two round trips each across two hops.
func (k conditions) timeToReroute() time.Duration { return 2*answerWithin + 16*k.roundTrip() }
