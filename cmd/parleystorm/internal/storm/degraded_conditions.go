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

// degradedConditions describes how slow and unreliable the disks and links of a degraded run are, within the documented
// operating envelope. All time limits of the run derive from it, and none from Parley's own timeouts.
type degradedConditions struct {
	syncTimes             []time.Duration // for each server
	link                  virtual.Link    // between servers
	dnsDown               bool            // for servers and Go clients
	cutsClientsFromLeader bool            // after the incident, clients cannot reach the leader
	onset                 degradationOnset
	incident              incident
	choiceSeed            uint64 // seed for choosing servers and link directions
}

// degradationOnset is when disks and links become slow.
type degradationOnset string

const (
	atFirstStart   degradationOnset = "from the first start"
	beforeIncident degradationOnset = "suddenly"
	withIncident   degradationOnset = "together with the incident"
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

// These are the worst conditions in the operating envelope.
const (
	slowestSync      = 5 * time.Second
	longestRoundTrip = time.Second
	thinnestLink     = 1e6 / 8 // bytes per second
	highestLoss      = 0.1
)

// drawConditions returns a seed's degraded conditions. It has its own random stream, so it does not affect the seed's
// rounds.
func drawConditions(seed uint64) degradedConditions {
	random := rand.New(rand.NewPCG(seed, 'd'))
	k := degradedConditions{
		syncTimes:  make([]time.Duration, oneOf(random, 3, 3, 3, 3, 5)),
		onset:      oneOf(random, atFirstStart, beforeIncident, withIncident),
		incident:   oneOf(random, incidents...),
		choiceSeed: random.Uint64(),
	}
	upTo := func(limit time.Duration) time.Duration { return min(limit, between(random, limit/20, 2*limit)) }
	thinLink := func() { k.link.Bottleneck = thinnestLink * oneOf(random, 1, 1, 2, 8) }
	draws := []func(){
		func() { k.syncTimes[random.IntN(len(k.syncTimes))] = upTo(slowestSync) },
		func() {
			shared := upTo(slowestSync)
			for i := range k.syncTimes {
				k.syncTimes[i] = oneOf(random, shared, upTo(slowestSync))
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
		func() { k.cutsClientsFromLeader = true },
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

func (k degradedConditions) String() string {
	return fmt.Sprintf("syncs %v, round trip %v + jitter %v, loss %g, bottleneck %d bytes/s", k.syncTimes,
		2*k.link.Delay, 2*k.link.Jitter, k.link.Loss, k.link.Bottleneck)
}

const (
	healthyDelay = time.Millisecond // latency of a healthy link or sync
	// healthyFailover is how long one election may take on healthy hardware, including failure detection.
	healthyFailover = 500 * time.Millisecond
	// waitForSilentPeer is the documented pause when a server starts while another is unreachable.
	waitForSilentPeer = 10 * time.Second
	// leastWindow is how many bytes TCP sends per round trip without window scaling.
	leastWindow = 64 << 10
)

func (k degradedConditions) timeToSend(bytes int) time.Duration {
	if k.link.Bottleneck == 0 {
		return 0
	}
	return time.Duration(bytes) * time.Second / time.Duration(k.link.Bottleneck)
}

// roundTrip returns the longest round-trip time. It includes two retransmissions on a lossy link, and one queued TCP
// window on a slow link.
func (k degradedConditions) roundTrip() time.Duration {
	trip := 2 * (healthyDelay + k.link.Delay + k.link.Jitter)
	if k.link.Loss > 0 {
		trip += 2 * (200*time.Millisecond + trip)
	}
	return trip + k.timeToSend(leastWindow)
}

// timeToReplicate returns how long a peer may take to store and acknowledge an entry. Its sync may have to wait for an
// earlier sync.
func (k degradedConditions) timeToReplicate() time.Duration {
	return k.roundTrip() + 2*(healthyDelay+slices.Max(k.syncTimes))
}

// timeToRespond returns the time limit for a request. It allows for a read index and a commit, each forwarded by a
// follower.
func (k degradedConditions) timeToRespond() time.Duration {
	return healthyFailover + 2*(k.roundTrip()+k.timeToReplicate())
}

// maxElections returns how many elections are allowed: one for each time that the election timeout must double to
// cover timeToReplicate, and four more for split votes and leadership transfers.
func (k degradedConditions) maxElections() uint64 {
	return 4 + uint64(bits.Len64(uint64(2*k.timeToReplicate()/healthyFailover)))
}

// timeToAdapt returns how long the cluster may take to become steady. It allows four replication rounds per election,
// and the usual time for clients to find another server.
func (k degradedConditions) timeToAdapt() time.Duration {
	return answerWithin + time.Duration(k.maxElections())*(healthyFailover+4*k.timeToReplicate())
}

// timeToCatchUp returns how long a lagging server may take to receive a snapshot, at one TCP window per round trip.
func (k degradedConditions) timeToCatchUp(bytes int) time.Duration {
	return k.timeToAdapt() + time.Duration(bytes/leastWindow)*k.roundTrip()
}

// timeToStart returns how long a new process may take to recover its store, which is a dozen syncs.
func (k degradedConditions) timeToStart() time.Duration { return 12 * slices.Max(k.syncTimes) }

// timeToReroute is the extra time for a server outside the connected majority to serve again. It must notice a link
// that still acknowledges data, and then needs four handshakes of two round trips each across two hops.
func (k degradedConditions) timeToReroute() time.Duration { return 2*answerWithin + 16*k.roundTrip() }
