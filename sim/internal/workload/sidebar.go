package workload

import (
	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// doSidebar rearranges a user's sidebar, often from several devices of one account.

const doSidebar plan.OpKind = "sidebar"

func sidebarFeature() world.Feature {
	return world.Feature{Name: "sidebar", Mix: addSidebars, Ops: []world.Operation{{Kind: doSidebar, Do: changeSidebar}}}
}

// addSidebars replaces a tenth of the operations in a fifth of the plans with rooms.
func addSidebars(p *plan.Plan, r *plan.Roll) {
	if !p.HasRooms() || !r.Ppm(200_000) {
		return
	}
	// The linearizability checker doesn't model a full sidebar. The swarm epilogue reaches these limits.
	p.Knobs.Sizes.Sections = 0
	p.Knobs.Sizes.SectionConversations = 0
	for i := range p.Ops {
		if r.Ppm(100_000) && p.Ops[i].Kind != doCrowd {
			p.Ops[i].Kind = doSidebar
		}
	}
}

func changeSidebar(c *world.Client, r *plan.Roll, op plan.Op) {
	a := account(c)
	if a == nil {
		return
	}
	if own := c.Roll("section", op.ID); own.UpTo(2) == 0 {
		editSection(c, own, chat.ChangeSidebar{Op: chat.CreateSection, Name: "New"}, 6)
		return
	}
	sections := a.Sidebar(chatmodel.Now)
	c.Send(chat.ChangeSidebar{Op: chat.SidebarOp(max(1, r.UpTo(8))), Section: pick(r, sections...).ID,
		Name: pick(r, "Work", "Späße"), Before: pick(r, sections...).ID, Conversation: chat.ConversationID(r.UpTo(4))})
	c.QueryAsync(r, replica.ListChoices{})
}

// editSection submits a change, followed by more changes to the same section. Independent changes rarely affect one
// section twice, so they would not show that one change undoes another.
func editSection(c *world.Client, r *plan.Roll, change chat.ChangeSidebar, more int) {
	c.Submit(change, false, func(reply *replica.Reply, code string) {
		if code == "" && c.IsIdle() {
			c.QueryAsync(r, replica.ListChoices{})
			if change.Op == chat.CreateSection {
				change.Section = chat.SectionID(reply.Result.Seq)
			}
			change.Op = pick(r, chat.RenameSection, chat.MoveSection, chat.CollapseSection, chat.ExpandSection,
				chat.MoveToSection)
			change.Name = pick(r, "Work", "Späße")
			change.Before = chat.SectionID(r.UpTo(4))
			change.Conversation = chat.ConversationID(1 + r.UpTo(3))
			if more > 0 {
				editSection(c, r, change, more-1)
			}
		}
		c.Answered(reply, code)
	})
}
