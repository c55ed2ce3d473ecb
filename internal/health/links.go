package health

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/raft"
	"parley/realnet/wire"
)

const (
	// heardLatelyMs is how recently a peer must have been heard from to count as running. It is shorter than the
	// response timeout of parleyd status, so that a server that hung when it was queried doesn't count.
	heardLatelyMs = 1000
	// A server that has just started connects to its peers within linkWithinMs, plus the time for syncsBeforeLink
	// syncs.
	linkWithinMs    = 5000
	syncsBeforeLink = 4
	// longestSyncMs caps the sync time that is allowed for. A longer sync is a stall, which must not hide a broken
	// link.
	longestSyncMs = 5000

	flappingReconnects = 3
	lossyLinkPercent   = 5
	slowRoundTripMs    = 250
)

// TimeToLinkMs returns how long after starting a server may take to connect to a peer, if a sync at either end takes
// syncUs.
func TimeToLinkMs(syncUs uint64) int64 {
	return linkWithinMs + syncsBeforeLink*int64(min(syncUs/1000, longestSyncMs))
}

// isConnected reports whether there are links in both directions, direct or not.
func isConnected(m *wire.MemberStatus) bool {
	return (m.GetLinked() && m.GetLinkError() == "") || m.GetDetoured()
}

// hasHeardFrom reports whether a server is connected to a peer and has just heard from that peer.
func hasHeardFrom(r *wire.StatusReply, peer raft.ID) bool {
	m := memberStatusIn(r, peer)
	return isConnected(m) && HasRecentContact(m)
}

// HasRecentContact reports whether a message from a peer has arrived recently. It allows for retransmissions on a slow
// link.
func HasRecentContact(m *wire.MemberStatus) bool {
	return m.GetHeardMs() >= 0 && m.GetHeardMs() < heardLatelyMs+3*m.GetRoundTripMs()
}

// NamesAsTooOld reports whether a link's error is replica.OlderProgram for the given server. It matches the message,
// because only the error's text is sent over the wire.
func NamesAsTooOld(linkError, server string) bool {
	return strings.Contains(linkError, "the program on "+server+" knows only level")
}

// link is the connection between two running servers. The lower ID is first.
type link [2]raft.ID

func (l link) String() string { return fmt.Sprintf("%v and %v", l[0], l[1]) }

// linkFindings returns one finding for each cause, because a single machine often affects all of its links.
func (c *cluster) linkFindings() (list []Finding) {
	var running []raft.ID
	for _, m := range c.Reports.Members() {
		if id := raft.ID(m.GetId()); c.isRunning(id) {
			running = append(running, id)
		}
	}
	links := map[Cause][]link{}
	first := map[Cause]string{}
	for i, a := range running {
		for _, b := range running[i+1:] {
			if cause, text := c.checkLink(link{a, b}); cause != "" {
				links[cause] = append(links[cause], link{a, b})
				if first[cause] == "" {
					first[cause] = text
				}
			}
		}
	}
	for _, cause := range Causes {
		if affected := links[cause]; len(affected) > 0 {
			list = append(list, Finding{Cause: cause, Servers: endpointsOf(affected),
				Text: first[cause] + otherLinksText(affected[1:])})
		}
	}
	return append(list, c.locallyUnreachableFindings(running, endpointsOf(slices.Concat(links[PacketLoss], links[SlowLink])))...)
}

func endpointsOf(links []link) (ids []raft.ID) {
	for _, l := range links {
		ids = append(ids, l[:]...)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

func otherLinksText(links []link) string {
	switch len(links) {
	case 0:
		return ""
	case 1:
		return fmt.Sprintf(". The link between %v is also affected", links[0])
	}
	return fmt.Sprintf(". %d other links are also affected", len(links))
}

// checkLink returns the most serious problem that either end reports, if any.
func (c *cluster) checkLink(l link) (Cause, string) {
	a := c.Reports.Of(l[0])
	b := c.Reports.Of(l[1])
	ab := memberStatusIn(a, l[1])
	ba := memberStatusIn(b, l[0])
	graceMs := TimeToLinkMs(max(a.GetFsyncP99Us(), b.GetFsyncP99Us()))
	isSettled := (a == nil || a.GetUptimeMs() > graceMs) && (b == nil || b.GetUptimeMs() > graceMs)
	for _, m := range []*wire.MemberStatus{ab, ba} {
		switch why := m.GetLinkError(); {
		case why == "" || !isSettled:
		case m.GetTlsError() != "" || NamesAsTooOld(why, l[0].String()) || NamesAsTooOld(why, l[1].String()):
			return Rejected, fmt.Sprintf("%v reject each other: %s", l, why)
		default:
			return BrokenLink, fmt.Sprintf("the link between %v is broken: %s", l, why)
		}
	}
	reconnects := max(ab.GetReconnects(), ba.GetReconnects())
	loss := max(ab.GetLossPercent(), ba.GetLossPercent())
	roundTripMs := max(ab.GetRoundTripMs(), ba.GetRoundTripMs())
	switch {
	case reconnects >= flappingReconnects:
		return FlappingLink, fmt.Sprintf("the link between %v has broken %d times in five minutes", l, reconnects)
	case loss >= lossyLinkPercent:
		return PacketLoss, fmt.Sprintf("the link between %v is losing about %d%% of its traffic", l, loss)
	case roundTripMs >= slowRoundTripMs:
		return SlowLink, fmt.Sprintf("the link between %v is slow: a round trip takes %d ms", l, roundTripMs)
	}
	return "", ""
}

// locallyUnreachableFindings reports running servers that this machine cannot reach, unless DNS or a slow link explains
// that.
func (c *cluster) locallyUnreachableFindings(running, slow []raft.ID) []Finding {
	hidden := filter(running, func(id raft.ID) bool {
		isUnresolved := slices.Contains(c.DNSFailing, memberStatusIn(c.Reports.Newest(), id).GetAddress())
		return c.Reports.Of(id) == nil && !isUnresolved && !slices.Contains(slow, id)
	})
	if len(hidden) == 0 {
		return nil
	}
	return []Finding{{Cause: BrokenLink, Servers: hidden, IsLocal: true,
		Text: "this machine cannot reach " + JoinIDs(hidden) + ", although other servers can"}}
}
