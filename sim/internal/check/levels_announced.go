package check

import (
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// The "levels" checker also verifies that each replica acts only on the levels that its peers have announced
// (docs/operating/upgrades.md):
//
//   - A leader proposes a level above chat.FloorLevel only when every member, including learners, has most recently announced
//     support for it.
//   - Unless the cluster was founded with that level, it needs an operator's request after those announcements. A
//     rejected request does not take effect later.
//   - Without a request, every member must have been ready since the leader last heard its announcement: it has run the
//     newest version for the whole waiting period without a downgrade, and has then taken a backup.
//   - A rejection names at least one server, and only servers that have not announced support for the level.
//   - A server neither opens nor applies data of a level that it doesn't support.

// levelFacts is what one incarnation of a replica has learned about feature levels.
type levelFacts struct {
	// supported is the highest feature level that the replica's own binary supports.
	supported uint8
	// announced is the feature level that each member last announced support for.
	announced [plan.MaxMachines + 1]uint8
	// announcedAt is when the replica received each of those announcements.
	announcedAt [plan.MaxMachines + 1]time.Duration
	// requested is the feature level that an operator has requested at a time when all members supported it.
	requested uint8
}

func (l *levelFacts) recordAnnouncement(in replica.Knows, now time.Duration) {
	l.announcedAt[in.Member] = now
	l.announced[in.Member] = in.Level
	if in.Level < l.requested {
		l.requested = 0
	}
}

// membersBelow returns the members that have not announced support for a feature level.
func (l *levelFacts) membersBelow(c *raft.Members, level uint8) (g ServerSet) {
	for _, s := range c.Servers {
		if l.announced[s.ID] < level {
			g |= GroupOf(s.ID)
		}
	}
	return g
}

// levelOfEntry returns the feature level that is needed to read an entry.
func levelOfEntry(e *raft.Entry) uint8 {
	if e.Kind == raft.Noop || len(e.Data) == 0 {
		return chat.FirstLevel
	}
	return e.Data[0]
}

// levelInLog returns the highest feature level among the entries that a replica has not applied yet.
func (k *Checks) levelInLog(s *view.Server) (level uint8) {
	for i := s.Status.Applied + 1; i <= s.Status.Raft.Last.Index; i++ {
		list, _ := s.Machine.Raft().Entries(i, 0)
		level = max(level, levelOfEntry(&list[0]))
	}
	return level
}

// checkStoredLevel verifies that a server which has just started supports the level of its stored data. A server that
// is repairing its log has not read its data yet.
func (k *Checks) checkStoredLevel(s *view.Server) {
	if k.facts[s.ID].levels.supported == chat.NewestLevel || s.Disk.Hole() != 0 {
		return
	}
	k.Looked(ofLevels)
	level := chat.FirstLevel
	if s.Disk.RowDamage() == "" {
		level = k.levels.at(s.Disk.Applied)
	}
	for i := range s.Disk.Log {
		level = max(level, levelOfEntry(&s.Disk.Log[i]))
	}
	if level > k.facts[s.ID].levels.supported {
		k.fail(ofLevels, "n%d opened data of feature level %d, but its binary supports only level %d",
			s.ID, level, k.facts[s.ID].levels.supported)
	}
}

// checkFeatureLevelStep records the upgrade requests in a replica's step, and checks the feature levels that the step
// applies or proposes.
func (k *Checks) checkFeatureLevelStep(s *view.Server, in replica.Input) {
	f := &k.facts[s.ID]
	inForce := k.levels.at(s.Status.Applied)
	// A server that is waiting for a repair applies nothing, and may have lost the row that stores the level.
	if inForce > f.levels.supported && s.Status.Quarantine+s.Status.Mending == "" {
		k.fail(ofLevels, "n%d applied entry %d at feature level %d, but its binary supports only level %d",
			s.ID, s.Status.Applied, inForce, k.facts[s.ID].levels.supported)
	}
	if inForce == chat.NewestLevel || f.members == nil {
		return
	}
	if level := levelRequested(in); level > f.levels.requested && f.levels.membersBelow(f.members, level) == 0 {
		f.levels.requested = level
	}
	for i := f.lastIndex + 1; s.LeaderTerm() != 0 && i <= s.Status.Raft.Last.Index; i++ {
		if list, _ := s.Machine.Raft().Entries(i, 0); list[0].Kind == raft.Command && levelOfEntry(&list[0]) > inForce {
			k.checkLevelProposal(s, i, levelOfEntry(&list[0]))
		}
	}
}

// levelRequested returns the feature level that an input requests, or 0.
func levelRequested(in replica.Input) uint8 {
	switch in := in.(type) {
	case replica.Peer:
		if p := in.Message.Presence; p != nil {
			return p.Level
		}
	case replica.Calls:
		if q, ok := in.List[0].Query.(replica.Require); ok {
			return q.Level
		}
	}
	return 0
}

func (k *Checks) checkLevelProposal(s *view.Server, at raft.Index, level uint8) {
	k.Looked(ofLevels)
	f := &k.facts[s.ID]
	members := s.InForce()
	if members.Index > at {
		members = f.members
	}
	switch behind := f.levels.membersBelow(members, level); {
	case level == chat.FloorLevel:
		k.markFloorProposal(s)
	case behind != 0:
		k.fail(ofLevels, "n%d proposed feature level %d as entry %d before %v announced support for it",
			s.ID, level, at, behind.IDs())
	case f.levels.requested >= level:
	case k.w.Config(s).Level >= level:
		k.allowAutomaticUpgrade()
	case k.w.Plan().Has(plan.AutomaticUpgrade):
		k.checkAutomaticUpgrade(s, members, at)
	default:
		k.fail(ofLevels,
			"n%d proposed feature level %d as entry %d, although no operator has requested it since all members began to support it",
			s.ID, level, at)
	}
	k.LevelProposed = max(k.LevelProposed, level)
}

// RecordReadyForUpgrade records that a server has run the newest version for the whole waiting period of an automatic
// upgrade, and has a backup.
func (k *Checks) RecordReadyForUpgrade(id raft.ID) { k.readyForUpgradeAt[id] = k.w.Now() }

// checkAutomaticUpgrade verifies that all members were ready for an upgrade that no operator has requested.
func (k *Checks) checkAutomaticUpgrade(s *view.Server, members *raft.Members, at raft.Index) {
	for _, id := range members.IDs() {
		if readyAt := k.readyForUpgradeAt[id]; readyAt == 0 || readyAt < k.facts[s.ID].levels.announcedAt[id] {
			k.fail(ofLevels, "n%d raised the feature level automatically as entry %d, before n%d had run the new version "+
				"for the whole waiting period and then taken a backup", s.ID, at, id)
		}
	}
	k.allowAutomaticUpgrade()
	k.markOn(true, raisedAutomatically, s.Name)
}

// allowAutomaticUpgrade records that the newest feature level may be activated without an operator's request.
func (k *Checks) allowAutomaticUpgrade() {
	k.attempts[upgradeRequestKey()] = commandAttempts{}
	k.liveCallsByIntent[upgradeIntent(chat.NewestLevel)]++
}

// UpgradeAnswered checks the response to a request for the newest feature level.
func (k *Checks) UpgradeAnswered(s *view.Server, r *replica.Reply) {
	k.Looked(ofLevels)
	if r.Code == "" && s.Status.Level < chat.NewestLevel {
		k.fail(ofLevels, "n%d reported a successful upgrade to the newest feature level, but is at level %d",
			s.ID, s.Status.Level)
	}
	if r.Code != string(replica.OlderServer) || !s.Up {
		return
	}
	behind := k.facts[s.ID].levels.membersBelow(s.InForce(), chat.NewestLevel)
	var named ServerSet
	for _, word := range strings.Fields(strings.ReplaceAll(r.Why, ",", " ")) {
		if kind, id := plan.Target(word).Place(); kind == 'n' {
			named |= GroupOf(raft.ID(id))
		}
	}
	silent := k.facts[s.ID].levels.membersBelow(s.InForce(), chat.FirstLevel)
	if named == 0 || named&^behind != 0 || (named&silent != 0 && strings.Contains(r.Why, "older version")) {
		k.fail(ofLevels,
			"n%d rejected a feature level upgrade without correctly naming the outdated servers\nresponse: %s; outdated: %v, of which %v have announced no level",
			s.ID, r.Why, behind.IDs(), silent.IDs())
	}
}
