package check

import (
	"strings"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// The checker "levels" holds each replica to what it was told (docs/operating/upgrades.md):
//
//   - A leader proposes a level only when every member, learners too, has last said that it knows it.
//   - A level above Rooms needs a request from after that. One that was refused does not take effect later.
//   - A refusal names servers that are behind, and no others.
//   - A program neither opens nor applies what it does not know.

// levelFacts is what one life of a replica has heard.
type levelFacts struct {
	knows uint8                       // its own program
	told  [plan.MaxMachines + 1]uint8 // by member: the last level that it said to know
	asked uint8                       // by an operator, while all were known to know it
}

func (l *levelFacts) hear(in replica.Knows) {
	l.told[in.Member] = in.Level
	if in.Level < l.asked {
		l.asked = 0
	}
}

// behind are the members that are not known to know a level.
func (l *levelFacts) behind(c *raft.Members, level uint8) (g Group) {
	for _, s := range c.Servers {
		if l.told[s.ID] < level {
			g |= GroupOf(s.ID)
		}
	}
	return g
}

// levelOfEntry is the level that a program needs to read an entry.
func levelOfEntry(e *raft.Entry) uint8 {
	if e.Kind == raft.Noop || len(e.Data) == 0 {
		return chat.FirstLevel
	}
	return e.Data[0]
}

// levelInLog is the highest level among the entries that a replica has not applied.
func (k *Checks) levelInLog(s *view.Server) (level uint8) {
	for i := s.Status.Applied + 1; i <= s.Status.Raft.Last.Index; i++ {
		list, _ := s.Machine.Raft().Entries(i, 0)
		level = max(level, levelOfEntry(&list[0]))
	}
	return level
}

// opensLevel looks at a life that has begun. One that mends its log has not read its data yet.
func (k *Checks) opensLevel(s *view.Server) {
	if k.facts[s.ID].levels.knows == chat.NewestLevel || s.Disk.Hole() != 0 {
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
	if level > k.facts[s.ID].levels.knows {
		k.fail(ofLevels, "n%d opens data of feature level %d, and its program knows only level %d",
			s.ID, level, k.facts[s.ID].levels.knows)
	}
}

// levelsStepped looks at the requests for a level that a step has taken, and at the levels that it proposes.
func (k *Checks) levelsStepped(s *view.Server, in replica.Input) {
	f := &k.facts[s.ID]
	inForce := k.levels.at(s.Status.Applied)
	// A server that waits for a repair applies nothing, and may have lost the row that names the level.
	if inForce > f.levels.knows && s.Status.Quarantine+s.Status.Mending == "" {
		k.fail(ofLevels, "n%d has applied entry %d under feature level %d, and its program knows only level %d",
			s.ID, s.Status.Applied, inForce, k.facts[s.ID].levels.knows)
	}
	if inForce == chat.NewestLevel || f.members == nil {
		return
	}
	if level := levelRequested(in); level > f.levels.asked && f.levels.behind(f.members, level) == 0 {
		f.levels.asked = level
	}
	for i := f.last + 1; s.Leads() != 0 && i <= s.Status.Raft.Last.Index; i++ {
		if list, _ := s.Machine.Raft().Entries(i, 0); list[0].Kind == raft.Command && levelOfEntry(&list[0]) > inForce {
			k.proposesLevel(s, i, levelOfEntry(&list[0]))
		}
	}
}

// levelRequested is the level that an input asks for; 0: none.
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

func (k *Checks) proposesLevel(s *view.Server, at raft.Index, level uint8) {
	k.Looked(ofLevels)
	f := &k.facts[s.ID]
	members := s.InForce()
	if members.Index > at {
		members = f.members
	}
	k.LevelProposed = max(k.LevelProposed, level)
	switch behind := f.levels.behind(members, level); {
	case behind != 0:
		k.fail(ofLevels, "n%d proposes feature level %d as entry %d, and %v have not told it that they know it",
			s.ID, level, at, behind.IDs())
	case level > chat.Rooms && f.levels.asked < level:
		k.fail(ofLevels,
			"n%d proposes feature level %d as entry %d, and no operator has asked for it since all members know it",
			s.ID, level, at)
	}
}

// UpgradeAnswered looks at the answer to who asked for the newest level.
func (k *Checks) UpgradeAnswered(s *view.Server, r *replica.Reply) {
	k.Looked(ofLevels)
	if r.Code == "" && s.Status.Level < chat.NewestLevel {
		k.fail(ofLevels, "n%d grants the newest level, and has %d in force", s.ID, s.Status.Level)
	}
	if r.Code != string(replica.OlderServer) || !s.Up {
		return
	}
	behind := k.facts[s.ID].levels.behind(s.InForce(), chat.NewestLevel)
	var named Group
	for _, word := range strings.Fields(strings.ReplaceAll(r.Why, ",", " ")) {
		if kind, id := plan.Target(word).Place(); kind == 'n' {
			named |= GroupOf(raft.ID(id))
		}
	}
	silent := k.facts[s.ID].levels.behind(s.InForce(), chat.FirstLevel)
	if named == 0 || named&^behind != 0 || (named&silent != 0 && strings.Contains(r.Why, "older version")) {
		k.fail(ofLevels,
			"n%d refuses the newest level, and must name who is behind\nit says: %s; behind are %v, of which %v have said nothing",
			s.ID, r.Why, behind.IDs(), silent.IDs())
	}
}
