package check

import (
	"slices"
	"strconv"

	"parley/core/chat"
	"parley/core/raft"
	"parley/sim/internal/describe"
	"parley/sim/plan"
)

// More of the checker "accounts": a command is refused exactly when docs/limits.md says so, and by the limit that is named there.

// The marks of limits.
const (
	RoomLimitReached  plan.Mark = "room or membership refused by a limit"
	DailyLimitReached plan.Mark = "text refused by the daily limit"
	RoomsCleaned      plan.Mark = "room archived by cleaning up"
	InvitationUndone  plan.Mark = "membership ended by cleaning up"
)

// dayRecord is what an account has written since an entry.
type dayRecord struct {
	since raft.Index
	bytes int
}

// limitOf is the value of a limit. A world reaches none that was not set.
func (k *Checks) limitOf(name string) (n int, set bool) {
	n, err := strconv.Atoi(k.Ledger.Rights.Settings[name])
	return n, err == nil
}

// exceeds says that the limit of that name is in force, and does not allow so many.
func (k *Checks) exceeds(name string, many int) bool {
	onWriting := slices.Contains([]string{"max-rooms", "max-created", "max-added", "max-added-room", "daily-bytes"}, name)
	n, set := k.limitOf(name)
	return set && many > n && !(onWriting && k.setting("send-rate") == "0")
}

func (k *Checks) atTeams(at raft.Index) bool {
	req, _ := k.RequestAt(at)
	return req.Level >= chat.Teams
}

// withinLimits looks at the result of an account's command, before the ledger of rooms follows it.
func (k *Checks) withinLimits(at raft.Index, by chat.UID, cmd chat.Command) {
	result := &k.Ledger.outcome.Result
	if result.Code == chat.Fenced || !k.atTeams(at) {
		return
	}
	k.Rooms.AtTeams = true
	want := ""
	c, isChange := cmd.(chat.ChangeRoom)
	switch {
	case !k.writes(at, k.Rooms.account(by), cmd):
		want = "daily-bytes"
		k.mark(DailyLimitReached)
	case isChange && (result.Code == chat.OK || result.Code == chat.TooManyRooms || result.Code == chat.RoomFull):
		want = k.roomLimit(by, &c)
		k.markIf(want != "", RoomLimitReached)
	case result.Code != chat.DailyLimit:
		return
	}
	k.Looked(ofAccounts)
	if want != "" {
		want += "=" + k.Ledger.Rights.Settings[want]
	}
	if result.Label != want || (want == "") != (result.Code == chat.OK) {
		k.fail(ofAccounts, "entry %d, %s, comes to %q %q; the limit that it reaches is %q", at, describe.Command(cmd), result.Code, result.Label, want)
	}
}

// writes counts the text of a command, and says whether the account's day has room for it.
func (k *Checks) writes(at raft.Index, a *Account, cmd chat.Command) bool {
	text, notices := "", 0
	switch c := cmd.(type) {
	case chat.Send:
		text = c.Body
	case chat.Edit:
		text = c.Body
	case chat.ChangeRoom:
		text, notices = c.Topic, int(bit(c.Op == chat.SetTopic))
		if v := k.named(a.UID, c.Room); c.Op == chat.InviteMember && v != nil && v.private && v.Member(a.UID) != nil {
			notices = 2
		}
	}
	if text == "" && notices == 0 || k.setting("send-rate") == "0" {
		return true
	}
	today := a.today
	if today.since == 0 || k.between(today.since, at) >= Day {
		today = dayRecord{since: at}
	}
	today.bytes += len(text) + 128*max(1, notices)
	if k.Ledger.outcome.Result.Code == chat.OK {
		a.today = dayRecord{today.since, today.bytes + 10*len(k.Ledger.outcome.Events)}
	}
	return !k.exceeds("daily-bytes", today.bytes)
}

// roomLimit names the first limit that forbids the room or the membership that a command asks for, if one does.
func (k *Checks) roomLimit(by chat.UID, c *chat.ChangeRoom) string {
	v, user := k.named(by, c.Room), by
	var order []string
	switch c.Op {
	case chat.CreateRoom:
		v, order = nil, []string{"max-rooms", "max-created", "cluster-rooms", "max-joined"}
	case chat.JoinRoom:
		order = []string{"max-members", "max-joined"}
	case chat.InviteMember:
		user, _ = k.Ledger.Chat.Lookup(c.User)
		order = []string{"max-members", "max-added-person", "max-added-room", "max-added"}
	}
	if order == nil || v != nil && v.Member(user) != nil {
		return ""
	}
	have := k.Rooms.usage(by, user, v)
	if c.Op == chat.InviteMember && k.manages(by, v) {
		have["max-added-room"] = 0
	}
	for _, name := range append(order, "cluster-memberships") {
		if k.exceeds(name, have[name]+1) {
			return name
		}
	}
	return ""
}

// usage counts, for each limit, what stands against a command of by that would put user into a room.
func (b *Rooms) usage(by, user chat.UID, into *Conversation) map[string]int {
	have := map[string]int{}
	add := func(name string, counts bool) { have[name] += int(bit(counts)) }
	for _, v := range b.Conversations {
		if v.IsDirect() {
			continue
		}
		add("cluster-rooms", v.isActive())
		add("max-rooms", v.Creator == by && v.isActive())
		add("max-created", v.Creator == by)
		for _, m := range v.Present() {
			invited := m.maker == by && m.UID != by
			add("cluster-memberships", true)
			add("max-members", v == into)
			add("max-joined", m.UID == by && v.isActive() && (m.maker == by || m.maker == 0 && len(m.Own) > 0 && !v.isGeneral()))
			add("max-added", invited)
			add("max-added-person", invited && m.UID == user)
			add("max-added-room", invited && v == into)
		}
	}
	return have
}

func (v *Conversation) isGeneral() bool { return v.Name == chat.General }

// isActive is false, too, for a private room that has lost its last member.
func (v *Conversation) isActive() bool {
	return !v.IsDirect() && !v.Archived && (!v.private || len(v.Present()) > 0)
}

// generalHasPlace says that a new account gets into the room.
func (k *Checks) generalHasPlace(v *Conversation) bool {
	have := k.Rooms.usage(0, 0, v)
	return !k.exceeds("max-members", have["max-members"]+1) && !k.exceeds("cluster-memberships", have["cluster-memberships"]+1)
}

// cleaned follows a CleanRooms that has succeeded.
func (k *Checks) cleaned(at raft.Index, c chat.CleanRooms) {
	b := &k.Rooms
	living, _ := k.Ledger.Chat.Lookup(c.Name)
	meant := func(uid chat.UID) bool {
		return b.Names[uid] == c.Name && (uid == living) == (living != 0 && !c.Deleted)
	}
	archived, ended := uint64(0), uint64(0)
	for _, v := range b.Conversations {
		switch {
		case v.Creator == 0, c.Name != "" && !meant(v.Creator), c.Name == "" && (b.account(v.Creator) != nil || len(v.Present()) > 0):
			continue
		case v.isActive():
			v.Archived, archived = true, archived+1
			k.mark(RoomsCleaned)
		}
		ended += k.dismissSilent(at, v, func(m *Member) bool { return m.maker != m.UID && meant(m.maker) })
	}
	k.cleanedAs(at, c, archived, ended)
}

// leftRooms follows a LeaveRooms that has succeeded.
func (k *Checks) leftRooms(at raft.Index, by chat.UID, c chat.LeaveRooms) {
	ended := uint64(0)
	for _, v := range k.Rooms.Conversations {
		ended += k.dismissSilent(at, v, func(m *Member) bool {
			return m.UID == by && (c.InvitedBy == "" && v.Archived || m.maker != 0 && m.maker != by && k.Rooms.Names[m.maker] == c.InvitedBy)
		})
	}
	k.cleanedAs(at, c, 0, ended)
}

// dismissSilent takes out those members who are due and have written nothing, and counts them.
func (k *Checks) dismissSilent(at raft.Index, v *Conversation, due func(*Member) bool) (n uint64) {
	for _, m := range v.Present() {
		if due(m) && len(m.Own) == 0 {
			m.until, n = at, n+1
			k.mark(InvitationUndone)
		}
	}
	return n
}

func (k *Checks) cleanedAs(at raft.Index, cmd chat.Command, archived, ended uint64) {
	k.Looked(ofAccounts)
	if r := &k.Ledger.outcome.Result; r.Seq != archived || r.Discarded != ended {
		k.fail(ofAccounts, "entry %d, %s, archives %d rooms and ends %d memberships instead of %d and %d",
			at, describe.Command(cmd), r.Seq, r.Discarded, archived, ended)
	}
}

// archiveExcess follows the deletion of an account that has left its rooms.
func (k *Checks) archiveExcess(uid chat.UID) {
	if n, set := k.limitOf("max-rooms"); !set || k.Rooms.usage(uid, 0, nil)["max-rooms"] <= n {
		return
	}
	for _, v := range k.Rooms.Conversations {
		v.Archived = v.Archived || v.Creator == uid && len(v.Present()) == 0
	}
}
