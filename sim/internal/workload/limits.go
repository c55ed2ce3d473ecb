package workload

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"parley/core/chat"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// limitsFeature makes operators set per-account limits so low that users reach them, and then clean up.

func limitsFeature() world.Feature {
	return world.Feature{
		Name: "limits",
		// addRooms calls addLimits, so this feature needs no Mix.
		Ops: []world.Operation{
			{Kind: plan.DoLimit, Do: approachLimits},
		},
	}
}

// doLiftDailyLimit raises the daily limit if it is low. DoLimit lowers it only briefly, but faults can drop the command
// that raises it again. Most sends would then fail with an error that the linearizability checker doesn't model.
const doLiftDailyLimit plan.OpKind = "lift-daily-limit"

func dailyLimitFeature() world.Feature {
	lift := func(c *world.Client, r *plan.Roll, _ plan.Op) {
		const plenty = 100_000
		if bytes, err := strconv.Atoi(model(c).Setting("daily-bytes")); err == nil && bytes > 0 && bytes < plenty {
			c.World.AskServer(r, chat.Set{Name: "daily-bytes", Value: strconv.Itoa(plenty)})
		}
	}
	mix := func(p *plan.Plan, r *plan.Roll) {
		for i := range p.Ops {
			if p.Ops[i].Kind == plan.DoLimit && r.UpTo(4) == 0 {
				p.Ops[i].Kind = doLiftDailyLimit
			}
		}
	}
	return world.Feature{Name: "daily limit", Mix: mix, Ops: []world.Operation{{Kind: doLiftDailyLimit, Do: lift}}}
}

// addLimits replaces a third of the operations in a third of the plans with rooms.
func addLimits(p *plan.Plan, r *plan.Roll) {
	if !r.Ppm(333_000) {
		return
	}
	for i := range p.Ops {
		if r.Ppm(333_000) {
			p.Ops[i].Kind = plan.DoLimit
		}
	}
}

func approachLimits(c *world.Client, r *plan.Roll, op plan.Op) {
	k := c.World.Checks
	if len(k.Ledger.Settings) < 4 || r.UpTo(4) == 0 {
		sets := []chat.Set{drawLimit(r), {Name: "send-rate", Value: []string{"0", "1000"}[min(1, r.UpTo(6))]},
			drawLimit(r)}
		if r.UpTo(3) == 0 { // only briefly, because the linearizability checker doesn't model this limit
			sets = append(sets, chat.Set{Name: "daily-bytes", Value: fmt.Sprint(130 * r.LogUpTo(16))},
				drawLimit(r),
				chat.Set{Name: "daily-bytes", Value: "100000"})
		}
		// Space them out, because only one of several concurrent operator commands takes effect.
		for i, set := range sets {
			c.World.After(time.Duration(i+1)*50*time.Millisecond, "limit", uint64(c.Number), func() {
				c.World.AskServer(r, set)
			})
		}
	}
	made := slices.DeleteFunc(slices.Clone(k.Ledger.Model.Conversations()), func(v *chatmodel.Conversation) bool {
		return v.Creator == nil
	})
	whom := []string{world.AccountName(op.To), ""}[r.UpTo(2)]
	if len(made) > 0 && r.UpTo(4) > 0 {
		whom = made[r.UpTo(len(made))].Creator.Name
	}
	switch kind := r.UpTo(4); {
	case kind > 1 || len(made) == 0:
		createAndPopulateRoom(c, r, op)
	case kind == 0:
		c.Send(chat.LeaveRooms{InvitedBy: whom})
	case isAdmin(c):
		c.Send(chat.CleanRooms{Name: whom, Spam: r.UpTo(2) == 0})
	default:
		c.World.AskServer(r, chat.CleanRooms{Name: whom, Deleted: r.UpTo(6) == 0})
	}
}

// drawLimit returns a command that sets a random limit.
func drawLimit(r *plan.Roll) chat.Set {
	choices := [][]string{
		{"max-rooms", "2", "4"}, {"max-rooms", "1"}, {"max-created", "3", "100"}, {"max-joined", "2", "4"},
		{"max-joined", "3"}, {"max-added", "2", "5"},
		{"max-added-person", "1"}, {"max-added-room", "1"}, {"max-members", "2", "1000"}, {"cluster-rooms", "8", "100"},
		{"cluster-memberships", "16", "100"}, {"daily-bytes", "100000"},
	}
	choice := choices[r.UpTo(len(choices))]
	return chat.Set{Name: choice[0], Value: choice[1+r.UpTo(len(choice)-1)]}
}

// createAndPopulateRoom creates a room, usually invites a user, and may leave or archive the room, without waiting for
// responses.
func createAndPopulateRoom(c *world.Client, r *plan.Roll, op plan.Op) {
	in := chat.Where{Name: fmt.Sprintf("#r%d.%d", c.Number, op.ID)}
	steps := []chat.ChangeRoom{{Op: chat.CreateRoom, Room: in, Private: r.UpTo(4) == 0}}
	if r.UpTo(4) > 0 {
		steps = append(steps, chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: world.AccountName(op.To)})
	}
	if r.UpTo(2) == 0 {
		steps = append(steps,
			chat.ChangeRoom{Op: []chat.RoomOp{chat.LeaveRoom, chat.LeaveRoom, chat.ArchiveRoom}[r.UpTo(3)], Room: in})
	}
	for _, cmd := range steps[:min(len(steps), c.World.Plan.Knobs.Window)] {
		c.Send(cmd)
	}
}
