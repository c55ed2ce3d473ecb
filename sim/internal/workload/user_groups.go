package workload

import (
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// Operations that change user groups and mention them. Clients then edit, reply to and read those messages after the
// members have changed.

const (
	doUserGroup    plan.OpKind = "user-group"
	doGroupMention plan.OpKind = "group-mention"
)

func userGroupsFeature() world.Feature {
	return world.Feature{
		Name: "user groups", Mix: addUserGroups,
		Ops: []world.Operation{
			{Kind: doUserGroup, Do: withUserGroup(changeUserGroup)},
			{Kind: doGroupMention, Do: withUserGroup(mentionUserGroup)},
		},
	}
}

// addUserGroups replaces two fifths of the operations in a third of the plans with rooms.
func addUserGroups(p *plan.Plan, r *plan.Roll) {
	if !p.HasRooms() || !r.Ppm(333_000) {
		return
	}
	p.Newest = true
	for i := range p.Ops {
		if r.Ppm(400_000) && p.Ops[i].Kind != doCrowd {
			p.Ops[i].Kind = pick(r, doUserGroup, doGroupMention, doGroupMention)
		}
	}
}

// withUserGroup wraps an operation and passes it a random group. Until one exists, it requests one.
func withUserGroup(
	do func(*world.Client, *plan.Roll, plan.Op, *chatmodel.UserGroup),
) func(*world.Client, *plan.Roll, plan.Op) {
	return func(c *world.Client, r *plan.Roll, op plan.Op) {
		if groups := model(c).UserGroups(chatmodel.Now); len(groups) == 0 {
			c.World.AskServer(r,
				chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: drawGroupName(r), People: drawPeople(c, r)})
		} else {
			do(c, r, op, pick(r, groups...))
		}
	}
}

func drawGroupName(r *plan.Roll) string { return pick(r, "oncall", "OnCall", "dev", "ops") }

// drawPeople returns the comma-separated names of about half of the accounts.
func drawPeople(c *world.Client, r *plan.Roll) string {
	var names []string
	for _, a := range model(c).Accounts() {
		if a.Exists() && r.UpTo(2) == 0 {
			names = append(names, a.Name)
		}
	}
	return strings.Join(names, ",")
}

// changeUserGroup changes a group, usually its members. A user without permission usually asks an operator.
func changeUserGroup(c *world.Client, r *plan.Roll, _ plan.Op, g *chatmodel.UserGroup) {
	cmd := chat.ChangeUserGroup{Op: chat.SetUserGroupMembers, Name: g.Name(), People: drawPeople(c, r)}
	mayGive := account(c) != nil && g.MayChange(account(c), chatmodel.Now)
	switch kind := r.UpTo(16); {
	case kind < 4:
		cmd.Op = pick(r, chat.AddToUserGroup, chat.RemoveFromUserGroup)
	case kind < 7:
		cmd.Op = chat.SetUserGroupManagers
		cmd.MembersManage = r.UpTo(2) == 0
	case kind == 7:
		cmd = chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: drawGroupName(r), Description: "on duty",
			People: cmd.People}
	case kind == 8:
		cmd = chat.ChangeUserGroup{Op: pick(r, chat.RenameUserGroup, chat.DeleteUserGroup), Name: g.Name(),
			NewName: drawGroupName(r)}
	}
	if cmd.Op < chat.AddToUserGroup {
		mayGive = isAdmin(c)
	}
	if mayGive || r.UpTo(4) == 0 {
		c.Send(cmd)
	} else {
		c.World.AskServer(r, cmd)
	}
	c.QueryAsync(r, replica.ListUserGroups{})
}

// mentionUserGroup mentions a group in a new message, or edits or replies to a message that mentions one.
func mentionUserGroup(c *world.Client, r *plan.Roll, op plan.Op, g *chatmodel.UserGroup) {
	v, _ := pickHotMessage(c, r)
	cmd := chat.Send{To: conversationName(c, r, v), Body: uniqueText(c, r, op, 0) + " @" + g.Name()}
	calls := slices.DeleteFunc(slices.Clone(v.Messages), func(msg *chatmodel.Message) bool {
		return !msg.NamesUserGroup()
	})
	own := slices.DeleteFunc(slices.Clone(calls), func(msg *chatmodel.Message) bool { return msg.Author != c.UID() })
	switch kind := r.UpTo(4); {
	case kind < 2 && len(own) > 0:
		c.Send(chat.Edit{In: whereOrOld(c, r, v), Seq: pick(r, own...).Seq,
			Body: pick(r, cmd.Body, cmd.Body, cmd.Body, uniqueText(c, r, op, 0))})
	case kind == 2 && len(calls) > 0:
		cmd.ReplyTo = pick(r, calls...).Seq
		cmd.Placement = chat.InThread
		cmd.Body = pick(r, cmd.Body, uniqueText(c, r, op, 0))
		c.Send(cmd)
	default:
		c.Send(cmd)
	}
	if v.ID != 0 {
		page := replica.History{Conversation: v.ID, Latest: true, Limit: c.World.Plan.Knobs.Page}
		c.QueryAsync(r, pick[replica.Query](r, page, page, replica.ListMessages{Kind: replica.Mentions}))
	}
}
