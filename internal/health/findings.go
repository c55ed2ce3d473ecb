package health

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/internal/server/latency"
	"parley/realnet/wire"
)

// Finding is one problem with the cluster.
type Finding struct {
	Cause   Cause
	Servers []raft.ID // empty if it affects no particular server, or if the server's name is unknown
	Text    string    // a sentence in lower case, without a full stop
	// IsLocal means that only the machine that collected the evidence has trouble reaching the servers.
	IsLocal bool
}

// Cause is the kind of a Finding. Its values appear in JSON and in metrics.
type Cause string

// These are the possible causes of a Finding.
const (
	Diverged     Cause = "diverged"
	DiskErrors   Cause = "disk-errors"
	DiskStalled  Cause = "disk-stalled"
	DiskFull     Cause = "disk-full"
	CrashLoop    Cause = "crash-loop"
	LearnerAhead Cause = "learner-ahead"
	RestartWait  Cause = "restart-wait"
	Down         Cause = "down"
	DNS          Cause = "dns"
	Unreachable  Cause = "unreachable"
	Rejected     Cause = "rejected"
	BrokenLink   Cause = "broken-link"
	Repairing    Cause = "repairing"
	CatchingUp   Cause = "catching-up"
	SlowDisk     Cause = "slow-disk"
	FlappingLink Cause = "flapping-link"
	PacketLoss   Cause = "packet-loss"
	SlowLink     Cause = "slow-link"
	Election     Cause = "election"
	Other        Cause = "other"
)

// Causes lists all causes, the most serious first.
var Causes = []Cause{Diverged, DiskErrors, DiskStalled, DiskFull, CrashLoop, LearnerAhead, RestartWait, Down, DNS,
	Unreachable, Rejected, BrokenLink, Repairing, CatchingUp, SlowDisk, FlappingLink, PacketLoss, SlowLink, Election,
	Other}

const (
	// A server is in a crash loop once it has crashed crashLoopThreshold times, until it stays up for stableAfterMs.
	crashLoopThreshold = 3
	stableAfterMs      = 5 * 60_000
	// maxBehindMs is how long a follower may take to save a committed entry before it counts as catching up.
	maxBehindMs = 10_000
)

func (c *cluster) findings() (list []Finding) {
	if len(c.Reports) == 0 {
		list = c.addressFindings()
	}
	for _, m := range c.Reports.Members() {
		id := raft.ID(m.GetId())
		add := func(cause Cause, format string, args ...any) {
			list = append(list, Finding{Cause: cause, Servers: []raft.ID{id}, Text: fmt.Sprintf(format, args...)})
		}
		switch {
		case !c.isCrashLooping(id):
		case c.Reports.Of(id) == nil: // the other servers cannot tell a crash from a clean restart
			add(CrashLoop, "%v keeps restarting", id)
		default:
			add(CrashLoop, "%v keeps crashing and restarting", id)
		}
		if c.Reports.Of(id) != nil {
			c.checkDisk(id, add)
			c.checkData(id, add)
		} else if !c.isRunning(id) {
			f := noResponseFinding(id.String(), c.failure(id))
			if slices.Contains(c.DNSFailing, m.GetAddress()) {
				f.Text += ", and its host name does not resolve"
			}
			add(f.Cause, "%s", f.Text)
		}
	}
	list = slices.Concat(list, c.dnsFindings(), c.linkFindings(), c.restartFindings())
	for _, id := range c.voters {
		isExplained := slices.ContainsFunc(list, func(f Finding) bool { return slices.Contains(f.Servers, id) })
		if c.leader.ID != 0 && !c.followsLeader(id, c.leader) && !isExplained {
			list = append(list, Finding{Cause: CatchingUp, Servers: []raft.ID{id},
				Text: id.String() + " is not following the leader yet"})
		}
	}
	if c.leader.ID == 0 && len(c.Reports) > 0 && len(list) == 0 {
		list = append(list, Finding{Cause: Election, Text: "the servers are electing a leader"})
	}
	slices.SortStableFunc(list, func(a, b Finding) int {
		return cmp.Compare(slices.Index(Causes, a.Cause), slices.Index(Causes, b.Cause))
	})
	return list
}

// addressFindings reports servers by address, for when none has responded and their names are therefore unknown.
func (c *cluster) addressFindings() (list []Finding) {
	for _, address := range slices.Sorted(maps.Keys(c.Failures)) {
		list = append(list, noResponseFinding("the server at "+address, c.Failures[address]))
	}
	return list
}

func noResponseFinding(server string, why Failure) Finding {
	switch why {
	case NoResponse:
		return Finding{Cause: Unreachable, Text: server + " is not responding"}
	case Unverified:
		return Finding{Cause: Unreachable, Text: server + " cannot be verified, because its address shows no known key"}
	case HasDiskErrors:
		return Finding{Cause: DiskErrors, Text: server + " is running, but its disk returns I/O errors"}
	case HasNoSpace:
		return Finding{Cause: DiskFull, Text: server + " is running, but its disk is too full to open the database"}
	}
	return Finding{Cause: Down, Text: server + " is not running"}
}

type addFinding func(cause Cause, format string, args ...any)

func (c *cluster) checkDisk(id raft.ID, add addFinding) {
	r := c.Reports.Of(id)
	stalled := time.Duration(max(r.GetStalledMs(), r.GetProbeStalledMs())) * time.Millisecond
	sync := time.Duration(r.GetMedianSyncUs()) * time.Microsecond
	switch {
	case stalled > 0:
		add(DiskStalled, "the disk of %v has not responded for %v", id, stalled.Round(time.Second))
	case r.GetFull():
		add(DiskFull, "the disk of %v is full", id)
	case r.GetShortOfSpace():
		add(DiskFull, "the disk of %v is almost full", id)
	case sync >= latency.SlowMedianSync:
		add(SlowDisk, "the disk of %v is slow: a write typically takes %.1f s", id, sync.Seconds())
	case sync == 0 && HasSlowSyncs(r):
		add(SlowDisk, "the disk of %v is slow: a write takes up to %.1f s", id, float64(r.GetFsyncP99Us())/1e6)
	}
}

func (c *cluster) checkData(id raft.ID, add addFinding) {
	switch r := c.Reports.Of(id); {
	case r.GetDiverged() && id == c.leader.ID:
		add(Diverged, "the servers' data differs, and it is not known which copy is correct")
	case r.GetQuarantine() == replica.Joining:
		add(CatchingUp, "%v is new and is still copying the data", id)
	case r.GetMending()+r.GetQuarantine() != "":
		add(Repairing, "%v is repairing its data from the other servers", id)
	case !c.isCatchingUp(id) || !c.followsLeader(id, c.leader) || r.GetFull():
		// The server is not behind, or another finding already explains why it is.
	case memberStatusIn(c.Reports.Of(c.leader.ID), id).GetSnapshot():
		// Don't show entry counts, which don't increase during a snapshot transfer.
		add(CatchingUp, "%v is catching up from a snapshot", id)
	default:
		add(CatchingUp, "%v is catching up, and has %d of %d entries", id, c.savedIndex(id), c.Reports.Commit())
	}
}

func (c *cluster) isCatchingUp(id raft.ID) bool {
	progress := memberStatusIn(c.Reports.Of(c.leader.ID), id)
	return progress.GetSnapshot() || progress.GetBehindMs() > maxBehindMs
}

// isCrashLooping reports whether a server keeps crashing. While the server is down, it relies on its peers' reports.
func (c *cluster) isCrashLooping(id raft.ID) bool {
	if r := c.Reports.Of(id); r != nil {
		return r.GetCrashes() >= crashLoopThreshold && r.GetUptimeMs() < stableAfterMs
	}
	for _, r := range c.Reports {
		if m := memberStatusIn(r, id); m.GetRestarts() >= crashLoopThreshold && m.GetHeardMs() < reliableAfterCrashMs {
			return !c.isRunning(id) && c.failure(id) == Refused
		}
	}
	return false
}

// dnsFindings reports failing DNS lookups. It ignores servers that are not running, because Kubernetes removes the DNS
// record of a stopped pod.
func (c *cluster) dnsFindings() []Finding {
	var hosts, machines []string
	note := func(machine, address string) {
		if slices.ContainsFunc(c.Reports.Members(), func(m *wire.MemberStatus) bool {
			return m.GetAddress() == address && !c.isRunning(raft.ID(m.GetId()))
		}) {
			return
		}
		host, _, _ := net.SplitHostPort(address) // an address that was looked up is well-formed
		hosts = append(hosts, host)
		if !slices.Contains(machines, machine) {
			machines = append(machines, machine)
		}
	}
	for _, address := range c.DNSFailing {
		note("this machine", address)
	}
	for _, r := range c.Reports {
		for _, m := range r.GetMembers() {
			if m.GetDnsFailing() {
				note(raft.ID(r.GetId()).String(), m.GetAddress())
			}
		}
	}
	if len(hosts) == 0 {
		return nil
	}
	slices.Sort(hosts)
	text := fmt.Sprintf("DNS lookups of %s are failing on %s", joinWords(slices.Compact(hosts)), joinWords(machines))
	return []Finding{{Cause: DNS, Text: text}}
}
