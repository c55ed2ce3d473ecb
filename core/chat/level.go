package chat

import (
	"fmt"
	"slices"

	"parley/core/row"
)

// A feature level is a set of rules. Every entry of the log names the level that it was written with, and is applied
// by the rules of that level for ever: so an old log gives the same rows in every later version.
// docs/reference/compatibility.md says what that means for whoever runs a cluster, CONTRIBUTING.md how to add a level.
//
// A level is closed once a release knows it, and release 0.7 knows all up to Safeguards. A new command, field, table,
// setting, event or rule needs a level above Safeguards: see TestReleasedLevelsAreClosed in realnet/released.
const (
	// FirstLevel is known to every program there is.
	FirstLevel uint8 = 1
	// OwnIsDelivered: who writes a message has it. So nobody is told that a message which its author wrote to them was
	// never delivered to the author.
	OwnIsDelivered uint8 = 2
	// InboxIsKept: an account may block others, the last places of its queue are for those who have little in it, and a
	// reply names a message that is there.
	InboxIsKept uint8 = 3
	// Administrators: invites, roles, suspensions, and commands of operators.
	Administrators uint8 = 4
	// Members: servers, their addresses and the settings can change, and operators manage accounts.
	Members uint8 = 5
	// Rooms: rooms, read marks and edits.
	Rooms uint8 = 6
	// Teams: limits for each account, invites that can be revoked, stretches of the log, threads, reactions, pins,
	// groups, profiles and guests, files, erasure, and rooms with longer names that can be renamed, reopened and
	// shared.
	Teams uint8 = 7
	// Upkeep: what a team needs over the years. docs/reference/compatibility.md has the list.
	Upkeep uint8 = 8
	// Continuity: who has left stays out, and an outage locks nobody out. docs/reference/compatibility.md has the list.
	Continuity uint8 = 9
	// Everyday: what a team and its bots rely on from day to day. docs/reference/compatibility.md has the list.
	Everyday uint8 = 10
	// Safeguards: older bots and webhooks keep their behaviour, and scheduled items can be held for review.
	Safeguards uint8 = 11
	// Oversight: a person is notified when a bot's scheduled items are held, and the founding invite creates an
	// administrator only if the team has none.
	Oversight uint8 = 12

	// NewestLevel is the highest level that this program knows.
	NewestLevel = Oversight
)

// LevelOf is the level that a command needs: see Info.Level.
func LevelOf(cmd Command) uint8 {
	if cmd == nil {
		return FirstLevel
	}
	return cmd.info().Level
}

// Raise is the leader's: from the next entry on this level is in force. It never falls.
type Raise struct {
	Level uint8
	// NoLegacy lists the legacy settings that existing bots and webhooks do not keep. It needs level Safeguards, and
	// only affects a cluster below level Everyday.
	NoLegacy LegacySet
}

// The level of a Raise is the new one, so that a program which does not know it stops here, and not somewhere behind.
func (c Raise) info() Info {
	level := c.Level
	if c.NoLegacy != 0 {
		level = max(level, Safeguards)
	}
	return Info{Kind: 67, Name: "raise", Level: level, From: FromLeader, Rate: Unlimited}
}

func (c Raise) appendTo(b []byte) []byte {
	return appendLater(appendNumber(b, uint64(c.Level)), byte(c.NoLegacy))
}

func (Raise) decode(r *reader) Command {
	return Raise{Level: r.level(), NoLegacy: LegacySet(r.later(byte(allLegacy)))}
}

func (c Raise) apply(s *State, x execution) {
	before := s.level
	if before < Everyday && c.Level >= Everyday {
		s.botOptions.storeLegacy(s, c)
	}
	s.raise(x.at, c.Level)
	if before < Continuity { // for those who were demoted until now
		s.dismissFromWarningRooms(x)
	}
}

// Level is the one in force.
func (s *State) Level() uint8 { return max(s.level, FirstLevel) }

func (s *State) raise(at Stamp, level uint8) {
	if level >= Rooms && s.level < Rooms {
		s.openGeneral(at)
	}
	// what was replaced or taken back is still in the servers' files
	if level >= Teams && s.level < Teams && s.anyEdited() {
		s.beginWalk(at)
	}
	if level >= Safeguards && s.level < Safeguards {
		s.ThreadIndex().startBacklog()
	}
	if level > s.Level() {
		s.level = level
		s.changed.level = true
	}
}

// The level is a row among the settings. There is none as long as the first level is in force: versions that know no
// other find their own rows, and compare digests with ours.
const levelName = "feature_level"

func levelRow(level uint8) row.Row {
	return row.Row{Table: settingTable, Values: []row.Value{row.S(levelName), row.I(int64(level))}}
}

// StoredLevel finds the level in force among hot rows. All else in them may be of a version that this one
// does not know.
func StoredLevel(hot []row.Row) uint8 {
	for _, r := range hot {
		if r.Table == settingTable && len(r.Values) == len(settingTable.Columns) && r.Values[0].Str == levelName {
			return uint8(min(max(r.Values[1].Int, int64(FirstLevel)), 255))
		}
	}
	return FirstLevel
}

// loadLevel takes the level from among the settings, and gives the others.
func (s *State) loadLevel(settings []row.Row) ([]row.Row, error) {
	i := slices.IndexFunc(settings, func(r row.Row) bool {
		return len(r.Values) == len(settingTable.Columns) && r.Values[0].Str == levelName
	})
	if i < 0 {
		return settings, nil
	}
	level := settings[i].Values[1].Int
	if level <= int64(FirstLevel) || level > int64(NewestLevel) {
		return nil, fmt.Errorf("feature level %d stored, want %d to %d", level, FirstLevel+1, NewestLevel)
	}
	s.level = uint8(level)
	return slices.Concat(settings[:i], settings[i+1:]), nil
}
