package chat

import (
	"fmt"
	"slices"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// A feature level is a version of the rules. Every log entry records the level at which it was written and is always
// applied with that level's rules, so an old log produces the same rows in every later version.
// docs/reference/compatibility.md explains the effect on operators, and docs/internals/extending.md how to add a level.
//
// A level is closed once it has been released, and release 0.9 includes all levels up to Level13. A new command, field,
// table, setting, event or rule needs a higher level (see TestReleasedLevelsAreClosed in internal/testing/released).
const (
	// FirstLevel is supported by every version.
	FirstLevel uint8 = 1
	// OwnIsDelivered counts a message as delivered to its own author, so it is never reported as undeliverable to that
	// author.
	OwnIsDelivered uint8 = 2
	// InboxIsKept adds blocking, reserves the last part of an account's queue for senders with few queued messages, and
	// requires a reply to refer to an existing message.
	InboxIsKept uint8 = 3
	// Administrators adds invites, roles, suspensions and operator commands.
	Administrators uint8 = 4
	// Members allows changes to the servers, their addresses and the settings, and lets operators manage accounts.
	Members uint8 = 5
	// Rooms adds rooms, read marks and edits.
	Rooms uint8 = 6
	// Teams adds per-account limits, revocable invites, the log summary, threads, reactions, pins, group DMs, profiles,
	// guests, files and erasure. Rooms can have longer names, and can be renamed, reopened and share their history.
	Teams uint8 = 7
	// Upkeep adds features for long-running teams, such as SSO, 2FA and offboarding.
	Upkeep uint8 = 8
	// Level9 keeps users who have left the company from signing in, and keeps an identity provider's outage from
	// locking out the others.
	Level9 uint8 = 9
	// Level10 adds scheduled messages, user groups, custom emoji and more bot features.
	Level10 uint8 = 10
	// Level11 preserves the behaviour of older bots and webhooks, and lets scheduled items be held for review.
	Level11 uint8 = 11
	// Level12 notifies a user when a bot's scheduled items are held, and lets the founding invite create an
	// administrator only if the team has none.
	Level12 uint8 = 12
	// Level13 makes revoking someone's access also revoke the credentials that they created (revocation_plan.go). It
	// also closes several leaks, and adds buttons, slash commands and reaction events for bots.
	Level13 uint8 = 13
	// Level14 is not released yet, so its rules may still change. It records who knows each credential, uses
	// revocationTable to decide what to revoke, and stores who had access to a deleted room.
	Level14 uint8 = 14

	// FloorLevel is the lowest level at which a cluster serves clients. Lower levels are only ever applied from a stored
	// log, so nothing but Apply, Load and the offline tools has to handle them.
	FloorLevel = Level13
	// NewestLevel is the highest level that this version supports.
	NewestLevel = Level14
)

// LevelOf returns the lowest feature level whose log entries may contain a command.
func LevelOf(cmd Command) uint8 {
	if cmd == nil {
		return FirstLevel
	}
	return cmd.info().Level
}

// Raise is the leader command that enables a feature level, starting with the next entry. The level never decreases.
type Raise struct {
	Level uint8
	// NoLegacy occurs only in logs of releases 0.7 and 0.8. It lists the backward-compatibility options that existing
	// bots do not get.
	NoLegacy LegacySet
}

// A Raise requires the new level itself, so that a version without that level stops at this entry instead of a later
// one.
func (c Raise) info() Info {
	level := c.Level
	if c.NoLegacy != 0 {
		level = max(level, Level11)
	}
	return Info{Kind: 67, Name: "raise", Level: level, From: FromLeader, Rate: Unlimited}
}

func (c Raise) fields(v *codec.Visitor) Command {
	level := uint64(c.Level)
	v.Number(&level)
	v.Require(level <= 255, codec.ErrTooLong)
	c.Level = uint8(level)
	v.OptionalByte(&c.NoLegacy, allLegacy)
	return c
}

func (c Raise) apply(s *State, x execution) {
	before := s.level
	if before < levelLegacyBotOptions && c.Level >= levelLegacyBotOptions {
		s.bots.storeLegacyOptions(c)
	}
	s.raiseLevel(x.at, min(c.Level, levelRevocation))
	// Administrators who were demoted below level 9 may still be members of WarningRoom.
	if before < levelWarningsForAdmins {
		s.removeNonAdminsFromWarningRooms(x)
	}
	if before < levelRevocation && c.Level >= levelRevocation {
		s.revocations.pauseOrphanedIntegrations(x)
	}
	s.raiseLevel(x.at, c.Level)
	if before < LevelRevocationTable && c.Level >= LevelRevocationTable {
		s.revocations.backfillKnowers()
	}
}

// Level returns the current feature level.
func (s *State) Level() uint8 { return max(s.level, FirstLevel) }

func (s *State) raiseLevel(at Stamp, level uint8) {
	if level >= Rooms && s.level < Rooms {
		s.rooms.createGeneralRoom(at)
	}
	// From feature level Teams on, edited and deleted text must be erased from the servers' files, so start blanking
	// what earlier levels left there.
	if level >= LevelErasure && s.level < LevelErasure && s.erasure.hasEditedMessages() {
		s.erasure.startBlankingPass(at)
	}
	if level >= levelThreadIndex && s.level < levelThreadIndex {
		s.threadIndex.startBacklog()
	}
	if level > s.Level() {
		s.level = level
		s.changed.level = true
	}
}

// The level is stored in the setting table. There is no row at the first level, so versions that know only that level
// find the rows they expect and compute the same digests.
const levelName = "feature_level"

func levelRow(level uint8) row.Row { return settingRow(levelName, int64(level)) }

// StoredLevel returns the feature level that is recorded in a store's in-memory (hot) rows. The other rows may come
// from an unknown version.
func StoredLevel(hot []row.Row) uint8 {
	for _, r := range hot {
		if r.Table == settingTable && len(r.Values) == len(settingTable.Columns) && settingName(r) == levelName {
			return uint8(min(max(settingValue(r), int64(FirstLevel)), 255))
		}
	}
	return FirstLevel
}

// loadLevel loads the level from the setting rows, and returns the remaining rows.
func (s *State) loadLevel(settings []row.Row) ([]row.Row, error) {
	i := slices.IndexFunc(settings, func(r row.Row) bool {
		return len(r.Values) == len(settingTable.Columns) && settingName(r) == levelName
	})
	if i < 0 {
		return settings, nil
	}
	level := settingValue(settings[i])
	if level <= int64(FirstLevel) || level > int64(NewestLevel) {
		return nil, fmt.Errorf("feature level %d stored, want %d to %d", level, FirstLevel+1, NewestLevel)
	}
	s.level = uint8(level)
	return slices.Concat(settings[:i], settings[i+1:]), nil
}
