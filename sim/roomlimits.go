package sim

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
)

// The limits of one account, and cleaning up. Operators set limits so low that people reach them. The checker "accounts" demands
// that a command is refused exactly when docs/limits.md says so, and by the limit that is named there.

// DoLimit is to make a room and invite somebody, to clean up after somebody, or to leave many rooms. An operator may set a limit meanwhile.
const DoLimit OpKind = "limit"

// The marks of limits.
const (
	RoomLimitReached  Mark = "room or membership refused by a limit"
	DailyLimitReached Mark = "text refused by the daily limit"
	RoomsCleaned      Mark = "room archived by cleaning up"
	InvitationUndone  Mark = "membership ended by cleaning up"
)

// addLimits replaces a third of the ops, in a third of the plans that have rooms.
func (p *Plan) addLimits(r *roll) {
	if !r.ppm(333_000) {
		return
	}
	early := r.upTo(4) > 0 // so that the level is in force before there are rooms
	for i := range p.Ops {
		if r.ppm(333_000) || early && (i == 0 || p.Ops[i-1].Client != p.Ops[i].Client) {
			p.Ops[i].Kind = DoLimit
		}
	}
}

func (c *client) limit(r *roll, op Op) {
	k := &c.w.checks
	if k.ledger.chat.Level() < chat.Teams {
		for _, s := range c.w.servers {
			s.askAside(replica.Call{ID: r.next(), Query: replica.Require{Level: chat.Teams}})
		}
		return
	}
	// The judge takes the maker of each room and membership for known, and servers may not know those of an earlier level.
	known := k.rooms.atTeams && !k.rooms.olderRooms
	if len(k.ledger.rights.settings) < 4 || r.upTo(4) == 0 {
		sets := []chat.Set{drawLimit(r, known), {Name: "send-rate", Value: []string{"0", "1000"}[min(1, r.upTo(6))]}, drawLimit(r, known)}
		if r.upTo(3) == 0 { // for a moment: the judge has no model of it
			sets = append(sets, chat.Set{Name: "daily-bytes", Value: fmt.Sprint(130 * r.logUpTo(16))}, drawLimit(r, known),
				chat.Set{Name: "daily-bytes", Value: "100000"})
		}
		for i, set := range sets { // of commands that operators give at once, only one takes effect
			c.w.after(time.Duration(i+1)*50*time.Millisecond, "limit", uint64(c.n), func() { c.w.askServer(r, set) })
		}
	}
	made := slices.DeleteFunc(slices.Clone(k.rooms.conversations), func(v *conversationRecord) bool { return v.creator == 0 })
	whom := []string{name(op.To), ""}[r.upTo(2)]
	if len(made) > 0 && r.upTo(4) > 0 {
		whom = k.rooms.names[made[r.upTo(len(made))].creator]
	}
	switch kind := r.upTo(4); {
	case kind > 1 || !known || len(made) == 0:
		c.gather(r, op)
	case kind == 0:
		c.submit(chat.LeaveRooms{InvitedBy: whom}, false, c.answeredOp)
	case k.ledger.rights.admins[c.uid()]:
		c.submit(chat.CleanRooms{Name: whom}, false, c.answeredOp)
	default:
		c.w.askServer(r, chat.CleanRooms{Name: whom, Deleted: r.upTo(6) == 0})
	}
}

// drawLimit leaves max-rooms alone unless every room's creator is known.
func drawLimit(r *roll, known bool) chat.Set {
	choices := [][]string{
		{"max-rooms", "2", "4"}, {"max-rooms", "1"}, {"max-created", "3", "100"}, {"max-joined", "2", "4"}, {"max-joined", "3"}, {"max-added", "2", "5"},
		{"max-added-person", "1"}, {"max-added-room", "1"}, {"max-members", "2", "1000"}, {"cluster-rooms", "8", "100"},
		{"cluster-memberships", "16", "100"}, {"daily-bytes", "100000"},
	}[2*bit(!known):]
	choice := choices[r.upTo(len(choices))]
	return chat.Set{Name: choice[0], Value: choice[1+r.upTo(len(choice)-1)]}
}

// gather creates a room, invites somebody, and may leave or archive it, all without waiting.
func (c *client) gather(r *roll, op Op) {
	in := chat.Where{Name: fmt.Sprintf("#r%d.%d", c.n, op.ID)}
	steps := []chat.ChangeRoom{{Op: chat.CreateRoom, Room: in, Private: r.upTo(4) == 0}}
	if r.upTo(4) > 0 {
		steps = append(steps, chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: name(op.To)})
	}
	if r.upTo(2) == 0 {
		steps = append(steps, chat.ChangeRoom{Op: []chat.RoomOp{chat.LeaveRoom, chat.LeaveRoom, chat.ArchiveRoom}[r.upTo(3)], Room: in})
	}
	for _, cmd := range steps[:min(len(steps), c.w.plan.Knobs.Window)] {
		c.submit(cmd, false, c.answeredOp)
	}
}

// dayRecord is what an account has written since an entry.
type dayRecord struct {
	since raft.Index
	bytes int
}

// limitOf is the value of a limit. A world reaches none that was not set.
func (k *checks) limitOf(name string) (n int, set bool) {
	n, err := strconv.Atoi(k.ledger.rights.settings[name])
	return n, err == nil
}

// exceeds says that the limit of that name is in force, and does not allow so many.
func (k *checks) exceeds(name string, many int) bool {
	onWriting := slices.Contains([]string{"max-rooms", "max-created", "max-added", "max-added-room", "daily-bytes"}, name)
	n, set := k.limitOf(name)
	return set && many > n && !(onWriting && k.setting("send-rate") == "0")
}

func (k *checks) atTeams(at raft.Index) bool {
	req, _ := k.request(at)
	return req.Level >= chat.Teams
}

// withinLimits looks at the result of an account's command, before the ledger of rooms follows it.
func (k *checks) withinLimits(at raft.Index, by chat.UID, cmd chat.Command) {
	result := &k.ledger.outcome.Result
	if result.Code == chat.Fenced || !k.atTeams(at) {
		return
	}
	k.rooms.atTeams = true
	want := ""
	c, isChange := cmd.(chat.ChangeRoom)
	switch {
	case !k.writes(at, k.rooms.account(by), cmd):
		want = "daily-bytes"
		k.w.mark(DailyLimitReached, k.w.servers[0].name)
	case isChange && (result.Code == chat.OK || result.Code == chat.TooManyRooms || result.Code == chat.RoomFull):
		want = k.roomLimit(by, &c)
		k.w.markIf(want != "", RoomLimitReached, k.w.servers[0].name)
	case result.Code != chat.DailyLimit:
		return
	}
	k.looked(ofAccounts)
	if want != "" {
		want += "=" + k.ledger.rights.settings[want]
	}
	if result.Label != want || (want == "") != (result.Code == chat.OK) {
		k.fail(ofAccounts, "entry %d, %s, comes to %q %q; the limit that it reaches is %q", at, commandText(cmd), result.Code, result.Label, want)
	}
}

// writes counts the text of a command, and says whether the account's day has room for it.
func (k *checks) writes(at raft.Index, a *accountRecord, cmd chat.Command) bool {
	text, notices := "", 0
	switch c := cmd.(type) {
	case chat.Send:
		text = c.Body
	case chat.Edit:
		text = c.Body
	case chat.ChangeRoom:
		text, notices = c.Topic, int(bit(c.Op == chat.SetTopic))
		if v := k.named(a.uid, c.Room); c.Op == chat.InviteMember && v != nil && v.private && v.member(a.uid) != nil {
			notices = 2
		}
	}
	if text == "" && notices == 0 || k.setting("send-rate") == "0" {
		return true
	}
	today := a.today
	if today.since == 0 || k.between(today.since, at) >= day {
		today = dayRecord{since: at}
	}
	today.bytes += len(text) + 128*max(1, notices)
	if k.ledger.outcome.Result.Code == chat.OK {
		a.today = dayRecord{today.since, today.bytes + 10*len(k.ledger.outcome.Events)}
	}
	return !k.exceeds("daily-bytes", today.bytes)
}

// roomLimit names the first limit that forbids the room or the membership that a command asks for, if one does.
func (k *checks) roomLimit(by chat.UID, c *chat.ChangeRoom) string {
	v, user := k.named(by, c.Room), by
	var order []string
	switch c.Op {
	case chat.CreateRoom:
		v, order = nil, []string{"max-rooms", "max-created", "cluster-rooms", "max-joined"}
	case chat.JoinRoom:
		order = []string{"max-members", "max-joined"}
	case chat.InviteMember:
		user, _ = k.ledger.chat.Lookup(c.User)
		order = []string{"max-members", "max-added-person", "max-added-room", "max-added"}
	}
	if order == nil || v != nil && v.member(user) != nil {
		return ""
	}
	have := k.rooms.usage(by, user, v)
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
func (b *roomLedger) usage(by, user chat.UID, into *conversationRecord) map[string]int {
	have := map[string]int{}
	add := func(name string, counts bool) { have[name] += int(bit(counts)) }
	for _, v := range b.conversations {
		if v.isDirect() {
			continue
		}
		add("cluster-rooms", v.isActive())
		add("max-rooms", v.creator == by && v.isActive())
		add("max-created", v.creator == by)
		for _, m := range v.present() {
			invited := m.maker == by && m.uid != by
			add("cluster-memberships", true)
			add("max-members", v == into)
			add("max-joined", m.uid == by && v.isActive() && (m.maker == by || m.maker == 0 && len(m.own) > 0 && !v.isGeneral()))
			add("max-added", invited)
			add("max-added-person", invited && m.uid == user)
			add("max-added-room", invited && v == into)
		}
	}
	return have
}

func (v *conversationRecord) isGeneral() bool { return v.name == chat.General }

// isActive is false, too, for a private room that has lost its last member.
func (v *conversationRecord) isActive() bool {
	return !v.isDirect() && !v.archived && (!v.private || len(v.present()) > 0)
}

// generalHasPlace says that a new account gets into the room.
func (k *checks) generalHasPlace(v *conversationRecord) bool {
	have := k.rooms.usage(0, 0, v)
	return !k.exceeds("max-members", have["max-members"]+1) && !k.exceeds("cluster-memberships", have["cluster-memberships"]+1)
}

// cleaned follows a CleanRooms that has succeeded.
func (k *checks) cleaned(at raft.Index, c chat.CleanRooms) {
	b := &k.rooms
	living, _ := k.ledger.chat.Lookup(c.Name)
	meant := func(uid chat.UID) bool {
		return b.names[uid] == c.Name && (uid == living) == (living != 0 && !c.Deleted)
	}
	archived, ended := uint64(0), uint64(0)
	for _, v := range b.conversations {
		switch {
		case v.creator == 0, c.Name != "" && !meant(v.creator), c.Name == "" && (b.account(v.creator) != nil || len(v.present()) > 0):
			continue
		case v.isActive():
			v.archived, archived = true, archived+1
			k.w.mark(RoomsCleaned, k.w.servers[0].name)
		}
		ended += k.dismissSilent(at, v, func(m *memberRecord) bool { return m.maker != m.uid && meant(m.maker) })
	}
	k.cleanedAs(at, c, archived, ended)
}

// leftRooms follows a LeaveRooms that has succeeded.
func (k *checks) leftRooms(at raft.Index, by chat.UID, c chat.LeaveRooms) {
	ended := uint64(0)
	for _, v := range k.rooms.conversations {
		ended += k.dismissSilent(at, v, func(m *memberRecord) bool {
			return m.uid == by && (c.InvitedBy == "" && v.archived || m.maker != 0 && m.maker != by && k.rooms.names[m.maker] == c.InvitedBy)
		})
	}
	k.cleanedAs(at, c, 0, ended)
}

// dismissSilent takes out those members who are due and have written nothing, and counts them.
func (k *checks) dismissSilent(at raft.Index, v *conversationRecord, due func(*memberRecord) bool) (n uint64) {
	for _, m := range v.present() {
		if due(m) && len(m.own) == 0 {
			m.until, n = at, n+1
			k.w.mark(InvitationUndone, k.w.servers[0].name)
		}
	}
	return n
}

func (k *checks) cleanedAs(at raft.Index, cmd chat.Command, archived, ended uint64) {
	k.looked(ofAccounts)
	if r := &k.ledger.outcome.Result; r.Seq != archived || r.Discarded != ended {
		k.fail(ofAccounts, "entry %d, %s, archives %d rooms and ends %d memberships instead of %d and %d",
			at, roomCommandText(cmd), r.Seq, r.Discarded, archived, ended)
	}
}

// archiveExcess follows the deletion of an account that has left its rooms.
func (k *checks) archiveExcess(uid chat.UID) {
	if n, set := k.limitOf("max-rooms"); !set || k.rooms.usage(uid, 0, nil)["max-rooms"] <= n {
		return
	}
	for _, v := range k.rooms.conversations {
		v.archived = v.archived || v.creator == uid && len(v.present()) == 0
	}
}
