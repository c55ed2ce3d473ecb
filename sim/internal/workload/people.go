package workload

import (
	"fmt"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/timing"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

const (
	doGroup    plan.OpKind = "group"    // send to or read a group conversation with two or three other users
	doPresence plan.OpKind = "presence" // set the profile, send a typing indicator and read the directory
	doGuest    plan.OpKind = "guest"    // make a user a guest or become one; a guest attempts forbidden actions
)

func peopleFeature() world.Feature {
	return world.Feature{
		Name: "people",
		// addConversation draws these operations.
		Ops: []world.Operation{
			{Kind: doGroup, Do: talkInGroup},
			{Kind: doPresence, Do: showPresence},
			{Kind: doGuest, Do: guestOps{searchByDate: true}.act},
		},
	}
}

// GuestsWithoutDates is the guest operation without the date filter in its searches, for comparing runs whose wall
// clocks differ. A feature that contains it replaces the usual operation when it is appended to Features.
func GuestsWithoutDates() world.Operation {
	return world.Operation{Kind: doGuest, Do: guestOps{}.act}
}

// drawGroup returns a group name made of the first three accounts in varying order, with or without the caller, and
// occasionally one more.
func drawGroup(c *world.Client, r *plan.Roll, op plan.Op) string {
	var names []string
	for i, start := 0, r.UpTo(3); i < 3; i++ {
		if n := (start + i) % 3; n != c.Account || r.UpTo(2) == 0 {
			names = append(names, world.AccountName(n))
		}
	}
	if r.UpTo(4) == 0 {
		names = append(names, "U"+world.AccountName(op.To)[1:]) // the same name in different case
	}
	return strings.Join(names, ",")
}

func talkInGroup(c *world.Client, r *plan.Roll, op plan.Op) {
	in := chat.Where{Name: drawGroup(c, r, op)}
	if r.UpTo(3) == 0 {
		c.Read(pick[replica.Query](r, replica.History{With: in.Name, Limit: c.World.Plan.Knobs.Page},
			replica.ListConversations{Only: in},
			replica.ListMembers{Room: in}, replica.ListConversations{Groups: true}))
		return
	}
	for i := range burstSize(c, r) {
		c.Send(chat.Send{To: drawGroup(c, r, op), Body: uniqueText(c, r, op, i)})
	}
}

func showPresence(c *world.Client, r *plan.Roll, op plan.Op) {
	v, _ := pickHotMessage(c, r)
	c.QueryAsync(r, replica.Typing{In: whereOrOld(c, r, v)})
	c.QueryAsync(r, replica.ListPeople{Only: pick(r, "", "", drawGroup(c, r, op)), Limit: r.UpTo(4)})
	c.Send(chat.SetProfile{Parts: chat.ProfileParts(1 + r.UpTo(7)), DisplayName: pick(r, "", "Zoë Müller", "李"),
		Title: fmt.Sprint("t", op.ID), Status: pick(r, "", "🎉 away")})
}

// guestOps performs doGuest.
type guestOps struct{ searchByDate bool }

func (g guestOps) act(c *world.Client, r *plan.Roll, op plan.Op) {
	switch a := account(c); {
	case a != nil && a.Guest():
		g.probe(c, r, op)
	case r.UpTo(2) == 0 && inviteAndRemoveGuest(c, r):
	case r.UpTo(3) > 0:
		if set := (chat.SetRole{Name: world.AccountName(op.To), Guest: true}); isAdmin(c) && op.To != c.Account {
			c.Send(set)
		} else {
			c.World.AskServer(r, set)
		}
	case r.UpTo(2) == 0:
		joinAsGuest(c, r, op)
	default:
		invite := drawInvite(c.World, r)
		invite.Admin = false
		invite.Guest = true
		invite.LifeNs = int64(time.Minute)
		c.World.AskServer(r, invite)
	}
}

// inviteAndRemoveGuest adds a guest to a room that the user doesn't manage, and removes it again. It returns false if
// there is no such room and guest.
func inviteAndRemoveGuest(c *world.Client, r *plan.Roll) bool {
	for _, v := range conversations(c) {
		isLiveRoom := !v.IsDirect() && !v.IsGroup() && v.Active(chatmodel.Now)
		if !isLiveRoom || member(c, v) == nil || v.ManagedBy(account(c), chatmodel.Now) {
			continue
		}
		for _, guest := range model(c).Accounts() {
			if guest.Guest() && v.Member(guest, chatmodel.Now) == nil {
				c.Send(chat.ChangeRoom{Op: chat.InviteMember, Room: where(c, r, v), User: guest.Name})
				c.Send(chat.ChangeRoom{Op: chat.RemoveMember, Room: where(c, r, v), User: guest.Name})
				return true
			}
		}
	}
	return false
}

// probe makes a guest query arbitrary conversations and users. The guest then leaves #general, attempts a forbidden
// action, or becomes a member again.
func (g guestOps) probe(c *world.Client, r *plan.Roll, op plan.Op) {
	v := pick(r, conversations(c)...)
	other := world.AccountName(op.To)
	in := chat.Where{Name: conversationName(c, r, v)}
	for range 3 {
		c.QueryAsync(r, pick[replica.Query](r, threadQuery(c, r, v, pickActiveMessage(r, v)), replica.ListRooms{},
			replica.ListPeople{}, replica.List{},
			replica.ListMembers{Room: in}, replica.History{With: other}, replica.Whoami{}, replica.Typing{In: in}))
	}
	q := replica.Search{Words: fmt.Sprint("m", r.Next()), In: pick(r, "", "", in.Name), From: pick(r, "", "", other)}
	if g.searchByDate {
		q.Since = pick[int64](r, 0, timing.WallClockStart+2000)
		q.Until = pick[int64](r, 0, 0, timing.WallClockStart+6000)
	}
	c.QueryAsync(r, q)
	general, _ := model(c).Find(account(c), chat.Where{Name: chat.General}, chatmodel.Now)
	switch kind := r.UpTo(6); {
	case kind == 0:
		c.World.AskServer(r, chat.SetRole{Name: world.AccountName(c.Account)})
	case kind == 1:
		c.Read(pick[replica.Query](r, replica.History{With: in.Name, Limit: 4}, replica.ListMembers{Room: in},
			replica.List{Limit: 100}))
	case general != nil:
		c.Send(chat.ChangeRoom{Op: chat.LeaveRoom, Room: chat.Where{ID: general.ID}})
	default:
		c.Send(pick[chat.Command](r, chat.ChangeRoom{Op: chat.JoinRoom, Room: chat.Where{Name: drawRoomName(r)}},
			chat.Send{To: other, Body: uniqueText(c, r, op, 0)},
			chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: drawRoomName(r)}},
			chat.Send{To: in.Name, Body: uniqueText(c, r, op, 0)}))
	}
}
