package chat

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
)

// The part of roomTwin that is docs/operating/limits.md. It counts anew for every command.

type twinLimits struct {
	teams   bool           // level 7 is in force
	set     map[string]int // a limit that was not set is out of reach
	written map[string][]twinText
	reached string // by the last command, with its value
}

type twinText struct {
	time  int64
	bytes int
}

func (tw *roomTwin) over(name string, n int) bool {
	most, set := tw.set[name]
	off := tw.set["send-rate"] == 0 && slices.Contains([]string{"max-rooms", "max-created", "max-added", "max-added-room", "daily-bytes"}, name)
	if set && !off && n > most {
		tw.reached = fmt.Sprint(name, "=", most)
	}
	return tw.reached != ""
}

// applyLimited is apply with the daily limit.
func (tw *roomTwin) applyLimited(at Stamp, who string, cmd Command) Code {
	tw.reached = ""
	bytes := 0
	switch c := cmd.(type) {
	case Send:
		bytes = 128 + len(c.Body)
	case Edit:
		bytes = 128 + len(c.Body)
	case ChangeRoom:
		bytes = 128 * int(bit(c.Op == SetTopic))
		if r := tw.find(c.Room); c.Op == InviteMember && r != nil && r.private && r.members[who] != nil {
			bytes = 256
		}
	case CleanRooms:
		return tw.clean(who, c)
	case LeaveRooms:
		return tw.leaveRooms(who, c)
	}
	if bytes == 0 || !tw.teams || tw.set["send-rate"] == 0 {
		return tw.apply(at, who, cmd)
	}
	day := tw.written[who]
	if len(day) > 0 && at.Time >= day[0].time+24*3600*second {
		day = nil
	}
	sum := bytes
	for _, text := range day {
		sum += text.bytes
	}
	if tw.over("daily-bytes", sum) {
		return DailyLimit
	}
	code := tw.apply(at, who, cmd)
	if code == OK {
		tw.written[who] = append(day, twinText{at.Time, bytes + 10*len(tw.told)})
	}
	return code
}

func (r *twinRoom) wrote(who string) bool {
	return slices.ContainsFunc(r.said[r.members[who].joined:], func(s twinSaid) bool { return s.author == who })
}

// refuseMore checks a new membership of user, in a new room if into is nil.
func (tw *roomTwin) refuseMore(who, user string, into *twinRoom) Code {
	n := map[string]int{"cluster-rooms": 1, "cluster-memberships": len(people)} // #general
	for _, r := range tw.rooms {
		add := func(name string, counts bool) { n[name] += int(bit(counts)) }
		add("cluster-rooms", !r.archived)
		add("max-created", r.creator == who)
		add("max-rooms", r.creator == who && !r.archived)
		for name, m := range r.members {
			add("cluster-memberships", true)
			add("max-members", r == into)
			add("max-joined", name == who && !r.archived && (m.maker == who || m.maker == "" && r.wrote(who)))
			add("max-added", name != who && m.maker == who)
			add("max-added-person", name == user && m.maker == who)
			add("max-added-room", name != who && m.maker == who && r == into && into.refuse(who, ChangeRoom{Op: SetTopic}) != OK)
		}
	}
	order := []string{"max-members", "max-added-person", "max-added-room", "max-added", "cluster-memberships"}
	if into == nil {
		order = []string{"max-rooms", "max-created", "cluster-rooms", "max-joined", "cluster-memberships"}
	} else if who == user {
		order = []string{"max-members", "max-joined", "cluster-memberships"}
	}
	for _, name := range order {
		if tw.over(name, n[name]+1) {
			return map[bool]Code{true: RoomFull, false: TooManyRooms}[name == "max-members"]
		}
	}
	return OK
}

// knownCreator is also who has left below level 7, if the room has nothing but its first and last notice by that account.
func (r *twinRoom) knownCreator() string {
	first, last := r.said[0], r.said[len(r.said)-1]
	if len(r.said) == 1 || len(r.said) == 2 && last.body == "archived" && last.author == first.author {
		return first.author
	}
	return r.creator
}

func (r *twinRoom) isUnwanted(who, by string) bool {
	m := r.members[who]
	return m != nil && !r.wrote(who) && (m.maker == by && who != by || m.maker == "" && r.knownCreator() == by)
}

func (tw *roomTwin) clean(who string, c CleanRooms) Code {
	switch {
	case who != "eve":
		return NotAdmin
	case c.Name == "nobody":
		return NoSuchUser
	}
	for _, r := range tw.rooms {
		if c.Name == "" {
			r.archived = r.archived || r.creator == "" && len(r.members) == 0
		} else if r.knownCreator() == c.Name {
			r.archived = true
			for _, other := range slices.Sorted(maps.Keys(r.members)) {
				if r.isUnwanted(other, c.Name) {
					tw.dismiss(r, other, RemovedEvent)
				}
			}
		}
	}
	return OK
}

func (tw *roomTwin) leaveRooms(who string, c LeaveRooms) Code {
	if c.InvitedBy == "nobody" {
		return NoSuchUser
	}
	for _, r := range tw.rooms {
		if c.InvitedBy == "" && r.archived && r.members[who] != nil && !r.wrote(who) || c.InvitedBy != "" && r.isUnwanted(who, c.InvitedBy) {
			tw.dismiss(r, who, LeftEvent)
		}
	}
	return OK
}

// randomLimitedCommand draws what reaches limits, or cleans up.
func randomLimitedCommand(s *State, who UID, draw func(int) int) Command {
	name := []string{"ada", "bob", "eve", "nobody", ""}[draw(5)]
	mine := s.byUID(who).rooms
	switch kind := draw(8); {
	case kind < 2:
		return []Command{CleanRooms{Name: name}, LeaveRooms{name}}[kind]
	case kind < 4 || len(mine) == 1:
		return ChangeRoom{Op: CreateRoom, Room: Where{Name: fmt.Sprint("#", draw(9))}, Private: kind == 2}
	}
	return ChangeRoom{Op: InviteMember, Room: Where{ID: mine[1+draw(len(mine)-1)].room.thread.id}, User: people[draw(3)]}
}

// limitSomething raises the level to 7, or sets a limit.
func (tw *roomTwin) limitSomething(w *world, draw func(int) int) {
	if !tw.teams {
		w.raiseToTeams()
		tw.teams, tw.set, tw.written = true, map[string]int{"send-rate": 5}, map[string][]twinText{}
	}
	c := []struct {
		name         string
		least, above int
	}{
		{"send-rate", 0, 2}, {"daily-bytes", 500, 3000}, {"max-rooms", 1, 2}, {"max-created", 1, 4}, {"max-joined", 1, 2},
		{"max-added", 1, 4}, {"max-added-person", 1, 1}, {"max-added-room", 1, 1}, {"max-members", 2, 2},
		{"cluster-rooms", 2, 4}, {"cluster-memberships", 6, 9},
	}[draw(11)]
	tw.set[c.name] = c.least + draw(c.above)
	w.operate(Set{c.name, strconv.Itoa(tw.set[c.name])})
}

// A cluster makes rooms at level 6, and goes on at level 7 with low limits. It refuses and cleans up as the twin does, whatever
// restarts and clones come between. Every limit is reached, and private rooms announce their members.
func TestLimitsAgreeWithTwin(t *testing.T) {
	met := map[any]bool{}
	for seed := range uint64(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { runRoomTwin(t, rand.New(rand.NewPCG(seed, 7)).IntN, met, true) })
	}
	for _, want := range []string{"daily-bytes", "max-rooms", "max-created", "max-joined", "max-added", "max-added-person",
		"max-added-room", "max-members", "cluster-rooms", "cluster-memberships", "added", "left"} {
		equal(t, want+" was reached", met[want], true)
	}
}
