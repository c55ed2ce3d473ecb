package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// A user who blocks an account receives no feed events for that account's direct messages. The messages are still
// stored and appear in the history, and their author gets the usual response. docs/reference/protocol.md lists what can
// still reveal a block. The blocking user cannot send direct messages to the blocked account either, because no reply
// could arrive.
//
// The blocked account's messages in rooms are still delivered, but do not mention or notify the blocking user.

// maxBlocked is the default number of accounts that one user may block (the max-blocked setting).
const maxBlocked = 1000

// Block keeps an account's future direct messages out of the caller's feed until Unblock.
type Block struct{ Name string }

func (Block) info() Info {
	return Info{Kind: 8, Name: "block", Level: InboxIsKept, From: FromAccounts, Rate: Unlimited}
}

func (c Block) fields(v *codec.Visitor) Command {
	v.Text(&c.Name)
	return c
}

func (c Block) apply(s *State, x execution) { s.block(x.device, c.Name, x.out) }

func (s *State) block(d *device, name string, out *Outcome) {
	a := d.owner
	other := s.seen(a, name)
	switch {
	case other == nil:
		out.Result.Code = NoSuchUser
		return
	case other == a:
		out.Result.Code = Yourself
		return
	case a.blocks(other):
	case s.isAtLimit(limitBlocked, len(a.extras().blocked)):
		out.Result.Code = TooManyBlocked
		return
	default:
		s.addBlock(a, other)
		s.changed.blocks = append(s.changed.blocks, [2]UID{a.uid, other.uid})
	}
	out.Result.UID = other.uid
}

// Unblock removes a block.
type Unblock struct{ Name string }

func (Unblock) info() Info {
	return Info{Kind: 9, Name: "unblock", Level: InboxIsKept, From: FromAccounts, Rate: Unlimited}
}

func (c Unblock) fields(v *codec.Visitor) Command {
	v.Text(&c.Name)
	return c
}

func (c Unblock) apply(s *State, x execution) { s.unblock(x.device, c.Name, x.out) }

func (s *State) unblock(d *device, name string, out *Outcome) {
	a := d.owner
	other := s.recipient(name)
	switch {
	case other == nil || (!a.blocks(other) && !s.sees(a, other)):
		out.Result.Code = NoSuchUser
		return
	case !a.blocks(other):
		out.Result.Code = NotBlocked
		return
	}
	s.removeBlock(a, other)
	out.Result.UID = other.uid
}

func (a *account) blocks(other *account) bool {
	_, found := slices.BinarySearchFunc(a.extras().blocked, other.uid, compareUID)
	return found
}

func compareUID(a *account, uid UID) int { return cmp.Compare(a.uid, uid) }

func (s *State) addBlock(a, other *account) {
	i, _ := slices.BinarySearchFunc(a.extras().blocked, other.uid, compareUID)
	a.editExtras().blocked = slices.Insert(a.extras().blocked, i, other)
	i, _ = slices.BinarySearchFunc(other.extras().blockedBy, a.uid, compareUID)
	other.editExtras().blockedBy = slices.Insert(other.extras().blockedBy, i, a)
}

func (s *State) removeBlock(a, other *account) {
	is := func(it *account) func(*account) bool { return func(b *account) bool { return b == it } }
	a.editExtras().blocked = slices.DeleteFunc(a.extras().blocked, is(other))
	other.editExtras().blockedBy = slices.DeleteFunc(other.extras().blockedBy, is(a))
	s.changed.blocks = append(s.changed.blocks, [2]UID{a.uid, other.uid})
}

// forgetBlocks removes all blocks by and against a deleted account, so that they do not affect the next user of its
// name.
func (s *State) forgetBlocks(a *account) {
	for _, other := range slices.Clone(a.extras().blocked) {
		s.removeBlock(a, other)
	}
	for _, other := range slices.Clone(a.extras().blockedBy) {
		s.removeBlock(other, a)
	}
}

// Blocked returns the sorted names of the accounts that an account blocks.
func (s *State) Blocked(uid UID) []string {
	a := s.byUID(uid)
	if a == nil {
		return nil
	}
	list := slices.SortedFunc(slices.Values(a.extras().blocked), func(a, b *account) int {
		return strings.Compare(a.key, b.key)
	})
	names := make([]string, len(list))
	for i, other := range list {
		names[i] = other.name
	}
	return names
}

// Each blocked user is stored as a row of the setting table, so that the stores of all versions have the same tables.
// The row's name is blockPrefix followed by both UIDs in fixed-width hexadecimal, which sorts numerically. Its value is
// 1.
const blockPrefix = "block:"

func blockRow(a, other UID) row.Row {
	return settingRow(fmt.Sprintf("%s%016x:%016x", blockPrefix, uint64(a), uint64(other)), 1)
}

func isBlockRow(r row.Row) bool {
	return len(r.Values) == len(settingTable.Columns) && strings.HasPrefix(settingName(r), blockPrefix)
}

func (s *State) flushBlocks(eff []row.Effect) []row.Effect {
	slices.SortFunc(s.changed.blocks, func(a, b [2]UID) int {
		return cmp.Or(cmp.Compare(a[0], b[0]), cmp.Compare(a[1], b[1]))
	})
	for _, pair := range slices.Compact(s.changed.blocks) {
		e := row.Effect{Op: row.Put, Row: blockRow(pair[0], pair[1])}
		if !s.byUID(pair[0]).blocks(s.byUID(pair[1])) {
			e.Op = row.Delete
			e.Row.Values = e.Row.Values[:settingTable.Key]
		}
		eff = append(eff, e)
	}
	s.changed.blocks = s.changed.blocks[:0]
	return eff
}

// splitBlocks separates the setting rows that record blocked users, which sort first, from the other rows.
func splitBlocks(settings []row.Row) (blocks, rest []row.Row) {
	for i, r := range settings {
		if isBlockRow(r) {
			blocks = append(blocks, r)
		} else {
			rest = append(rest, settings[i])
		}
	}
	return blocks, rest
}

// loadBlocks loads the rows that record blocked users. The accounts must already be loaded.
func (s *State) loadBlocks(rows []row.Row) error {
	for i, r := range rows {
		var pair [2]uint64
		if _, err := fmt.Sscanf(settingName(r), blockPrefix+"%16x:%16x", &pair[0], &pair[1]); err != nil {
			return fmt.Errorf("block %q: %w", settingName(r), err)
		}
		a := s.byUID(UID(pair[0]))
		other := s.byUID(UID(pair[1]))
		switch {
		case !slices.Equal(r.Values, blockRow(UID(pair[0]), UID(pair[1])).Values) ||
			(i > 0 && settingName(rows[i-1]) >= settingName(r)):
			return fmt.Errorf("block %q of %d is not in its form or place", settingName(r), settingValue(r))
		case !a.isLiving() || !other.isLiving() || a == other:
			return fmt.Errorf("block %q is not between two living accounts", settingName(r))
		}
		s.addBlock(a, other)
	}
	return nil
}
