//go:build linux

package storm

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"time"

	"parley/realnet"
)

// fault is one kind of injected fault. begin injects it and returns the function that ends it.
type fault struct {
	name           string
	begin          func(*storm, *round) (end func() error, err error)
	mayCauseOutage bool // users may get no responses during it
	victimStaysUp  bool // the victim still counts towards a majority

	// beginSecond injects a round's second fault. If it is nil, the second fault is a kill.
	beginSecond func(r *round, other *server) (end func() error, err error)
}

const (
	addFault    = "add"
	removeFault = "remove"
)

var faults = []fault{
	{name: "kill", begin: func(s *storm, r *round) (func() error, error) { return s.stopServers(syscall.SIGKILL, r.victim) }},
	{name: "kill-all", mayCauseOutage: true, begin: func(s *storm, _ *round) (func() error, error) {
		return s.stopServers(syscall.SIGKILL, s.members()...)
	}},
	{name: "stop", begin: func(s *storm, r *round) (func() error, error) { return s.stopServers(syscall.SIGTERM, r.victim) }},
	{name: "freeze", begin: func(s *storm, r *round) (func() error, error) { return s.freeze(r.victim), nil }},
	{name: "isolate", begin: partitionFault(func(r *round, from, to endpointID) bool {
		return r.isVictim(from) || r.isVictim(to)
	})},
	{name: "cut-peers", begin: partitionFault(func(r *round, from, to endpointID) bool {
		return from != clients && to != clients && (r.isVictim(from) || r.isVictim(to))
	})},
	{name: "cut-link", begin: partitionFault(func(r *round, from, to endpointID) bool {
		return (r.isVictim(from) && to == r.partner.endpointID()) || (r.isVictim(to) && from == r.partner.endpointID())
	})},
	{name: "cut-outgoing", begin: partitionFault(func(r *round, from, to endpointID) bool {
		return r.isVictim(from) && (to != clients || r.affectsClients)
	})},
	{name: "cut-incoming", begin: partitionFault(func(r *round, from, to endpointID) bool {
		return r.isVictim(to) && (from != clients || r.affectsClients)
	})},
	{name: "damage", victimStaysUp: true, begin: (*storm).corruptFileCopies},
	{name: "replace-dead", begin: func(s *storm, r *round) (func() error, error) {
		return s.awaitMembers, errors.Join(s.signalAndWait(syscall.SIGKILL, r.victim), s.join(r.partner, r.victim))
	}},
	{name: "replace-running", begin: func(s *storm, r *round) (func() error, error) {
		return s.awaitMembers, s.join(r.partner, r.victim)
	}},
	// Add two servers, because a single extra server would not become a voter.
	{name: addFault, victimStaysUp: true, begin: func(s *storm, r *round) (func() error, error) {
		return s.awaitMembers, errors.Join(s.join(r.victim, nil), s.join(r.partner, nil))
	}},
	{name: removeFault, begin: func(s *storm, r *round) (func() error, error) {
		return s.awaitMembers, s.remove(r.victim, r.partner)
	}},
}

func allFaults() (list []*fault) {
	for i := range faults {
		list = append(list, &faults[i])
	}
	return list
}

// partitionFault returns a fault that holds back traffic in the directions for which blocks returns true.
func partitionFault(blocks func(r *round, from, to endpointID) bool) func(*storm, *round) (func() error, error) {
	return func(s *storm, r *round) (func() error, error) {
		heal := s.partition(r, func(from, to endpointID) bool { return blocks(r, from, to) })
		return func() error {
			r.noEffect = !heal()
			return nil
		}, nil
	}
}

// round is one occurrence of a fault, with all of its random parameters. The seed selects servers by role, because it
// does not control which server is the leader.
type round struct {
	fault          *fault
	minDuration    time.Duration // the fault lasts at least this long
	targetsLeader  bool          // the victim is the leader
	pickSeed       uint64        // seed for choosing the other servers
	secondFault    bool          // a second server also fails, so there may be no majority
	affectsClients bool          // a one-way partition also affects clients
	// resetsConnections makes a partition end by breaking its connections. Otherwise the held data arrives late.
	resetsConnections bool

	// These three fields are used only in virtual time.
	hitsAllServers bool   // the fault affects every server
	endsOnTime     bool   // the fault ends on time, even if users have made no progress
	victimClient   string // the user whose machine is affected; "" for a server fault

	victim, partner *server // set when the round begins; equal only in a single-server cluster
	keepsMajority   bool    // also set when the round begins
	noEffect        bool
}

func (r *round) isVictim(p endpointID) bool { return p == r.victim.endpointID() }

// leavesMajority reports whether a majority of a cluster of the given size keeps working throughout the round.
func (r *round) leavesMajority(members int) bool {
	switch {
	case r.fault.victimStaysUp:
		return true
	case r.fault.mayCauseOutage || r.hitsAllServers || members == 1:
		return false
	}
	return !r.secondFault || (members == 5 && r.fault.name != removeFault)
}

// targetName returns the name of the server or client that the round affects, or "all".
func (r *round) targetName() string {
	if r.hitsAllServers {
		return "all"
	}
	return cmp.Or(r.victimClient, r.victim.String())
}

// schedule returns an endless sequence of rounds. Each pass contains every fault once, in a new order.
func schedule(seed uint64, kinds []*fault) iter.Seq[round] {
	return func(yield func(round) bool) {
		random := rand.New(rand.NewPCG(seed, 0))
		for pass := 0; ; pass++ {
			for _, f := range shuffled(random, kinds) {
				r := round{fault: f, minDuration: 100*time.Millisecond + time.Duration(random.Int64N(2000))*time.Millisecond,
					targetsLeader: random.IntN(3) > 0,
					pickSeed:      random.Uint64(), secondFault: random.IntN(4) == 0, affectsClients: random.IntN(2) == 0,
					resetsConnections: random.IntN(2) == 0}
				if pass > 0 && random.IntN(10) == 0 {
					// This is long enough for keepalives to close connections, and for the leader to stop retaining log
					// entries for an absent server.
					r.minDuration += 13 * time.Second
				}
				if !yield(r) {
					return
				}
			}
		}
	}
}

// shuffled returns the faults in random order, except that "add" precedes "remove", so that the cluster always has
// three or five servers.
func shuffled(random *rand.Rand, kinds []*fault) []*fault {
	list := slices.Clone(kinds)
	random.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	add := slices.IndexFunc(list, func(f *fault) bool { return f.name == addFault })
	if remove := slices.IndexFunc(list, func(f *fault) bool { return f.name == removeFault }); remove < add {
		list[add], list[remove] = list[remove], list[add]
	}
	return list
}

// runRound injects a fault and ends it. Users must make progress afterwards, and also during the fault if a majority
// remains.
func (s *storm) runRound(r round) error {
	leader, err := s.leader()
	if err != nil {
		return err
	}
	random := rand.New(rand.NewPCG(r.pickSeed, 0))
	choose := func(but *server) *server {
		list := slices.DeleteFunc(s.members(), func(v *server) bool { return v == but })
		if len(list) == 0 {
			return but
		}
		return list[random.IntN(len(list))]
	}
	switch {
	case r.victim != nil: // preset by the file storage test
	case r.targetsLeader:
		r.victim = leader
	default:
		r.victim = choose(leader)
	}
	r.partner = choose(r.victim)
	r.keepsMajority = r.leavesMajority(len(s.members()))
	what := r.fault.name + " " + r.targetName()
	s.logStep("%-20s leader %v, partner %v, for %v", what, leader, r.partner, r.minDuration)
	end, err := r.fault.begin(s, &r)
	if err != nil {
		return err
	}
	if err := s.holdFault(&r, choose(r.victim), what); err != nil {
		return err
	}
	if err := end(); err != nil {
		return err
	}
	if !r.noEffect {
		s.effectiveFaults[r.fault.name]++
	}
	s.updateClients()
	return s.awaitAllProgress("after " + what)
}

// updateClients passes the current members' addresses to new devices and webhook senders.
func (s *storm) updateClients() {
	// On error, the old keys still include some member.
	if keys, err := realnet.ReadKeys(s.members()[0].dir); err == nil {
		s.team.keys.Store(&keys)
	}
	s.updateWebhookURLs()
}

// awaitAllProgress is like awaitProgress, but also waits for an upload and a webhook post.
func (s *storm) awaitAllProgress(when string) error {
	uploads := s.team.fileProgress()
	posts := s.team.postProgress()
	// The file storage test tracks its own uploads.
	if err := s.awaitProgress(when); err != nil || s.Files > 0 {
		return err
	}
	return s.await("progress "+when, func() error { return errors.Join(uploads(), posts()) })
}

// holdFault keeps a fault in place for the round's duration, injecting the second fault if there is one.
func (s *storm) holdFault(r *round, other *server, what string) error {
	until := time.Now().Add(r.minDuration)
	endSecond := func() error { return nil }
	if r.secondFault && !r.fault.mayCauseOutage {
		var err error
		if endSecond, err = s.beginSecondFault(r, other); err != nil {
			return err
		}
	}
	if r.keepsMajority && !r.endsOnTime {
		if err := s.awaitAllProgress("during " + what); err != nil {
			return err
		}
	}
	if err := s.waitDuringFault(time.Until(until)); err != nil {
		return err
	}
	return endSecond()
}

func (s *storm) beginSecondFault(r *round, other *server) (end func() error, err error) {
	if r.fault.beginSecond != nil {
		return r.fault.beginSecond(r, other)
	}
	s.logStep("  and kill %v", other)
	return s.stopServers(syscall.SIGKILL, other)
}

// formatCounts formats counts by name, such as "3 edit, 5 send".
func formatCounts(byName map[string]int) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		parts = append(parts, fmt.Sprint(byName[name], " ", name))
	}
	return strings.Join(parts, ", ")
}
