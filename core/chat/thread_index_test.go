package chat

import (
	"slices"
	"testing"

	"parley/core/row"
)

// nextIndexStep builds the command that a leader would propose now.
func (w *world) nextIndexStep() IndexThreads {
	w.flush()
	step, err := w.s.threadIndex.NextIndexCommand(w.store.sorted().read(w.s.threadIndex.NextWindow()...))
	if err != nil {
		w.t.Fatalf("index step: %v", err)
	}
	return step
}

// wantExactThreadIndex compares the index with the unread counts that accounts are shown.
func (g *generator) wantExactThreadIndex() {
	g.flush()
	activities, _, _ := ActivitiesOf(g.store.rows(activityTable))
	var got, want [][]row.Value
	for _, r := range g.store.rows(followedTable) {
		_, root := DecodeListRow(r)
		i := slices.IndexFunc(activities, func(a StoredActivity) bool { return a.Message == root })
		if g.s.Activity(UID(r.Values[0].Int), &activities[i]).Unread > 0 {
			want = append(want, r.Values)
		}
	}
	for _, r := range g.store.rows(unreadThreadTable) {
		got = append(got, r.Values)
	}
	g.want("the index of unread threads", got, want)
}

// After an upgrade the index has exactly the unread threads, although steps arrive late or twice while people reply,
// read and unfollow, and while the room is erased.
func TestThreadIndexAfterUpgrade(t *testing.T) {
	const roots = 8
	for seed := range uint64(24) {
		w := withLimits(t)
		w.internal(Raise{Level: Level10})
		w.at.Level = Level10
		w.s.sizes.SweptMessages = 6
		w.s.sizes.SweptRows = 4
		draw := seeded(seed)
		g := &generator{world: w, t: t, draw: draw, leader: testLeader{w: w, draw: draw}}
		in := Where{Name: "#old"}
		w.inRoom("ada", in.Name, CreateRoom, InviteMember)
		var last Result
		for range roots {
			last = w.send("ada", in.Name, "@bob")
		}
		act := func() {
			root := last.Seq - uint64(draw(roots))
			reply := Send{To: in.Name, Body: "hi", ReplyTo: root, Placement: InThread}
			w.do(dev(pick(g, "ada", "bob")), pick[Command](g, reply, reply, MarkThread{In: in, Root: root, Seq: 1000},
				MarkThread{In: in, Root: root, Back: true}, Follow{In: in, Seq: root, Stop: draw(2) == 0}))
		}
		for range 30 {
			act()
		}
		w.flush()
		equal(t, "rows before the upgrade", len(w.store.rows(unreadThreadTable)), 0)
		w.internal(Raise{Level: Level11})
		act() // proposed before the Raise was applied
		w.at.Level = Level11
		var steps []IndexThreads
		for w.s.threadIndex.HasBacklog() {
			equal(t, "the list during the backlog", w.s.threadIndex.Candidates(1), FollowedList(1))
			step := w.nextIndexStep()
			steps = append(steps, step)
			act()
			if seed%4 == 0 && len(step.Threads) > 0 && step.To < roots && w.s.erasure.ErasedConversationCount() == 0 {
				w.operated(DeleteRoom{last.Conversation, in.Name}, OK)
				g.leader.finish(func() {})
			}
			w.internal(pick(g, steps...))
			w.internal(step)
		}
		g.wantExactThreadIndex()
	}
}

// Every kind of command keeps the index exact, including imports and erasures.
func TestThreadIndexFollowsAllCommands(t *testing.T) {
	eachSeed(t, 2, func(t *testing.T, seed uint64) {
		g := newGenerator(t, seeded(seed), true)
		for range 8 {
			g.steps(50)
			g.wantExactThreadIndex()
		}
	})
}
