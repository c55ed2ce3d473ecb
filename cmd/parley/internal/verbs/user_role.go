package verbs

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/departure"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
)

func roleCommand(a *app.App) *cobra.Command {
	var rooms []string
	cmd := &cobra.Command{
		Long: `Change a user's role to administrator, member or guest. A demoted administrator
is removed from #parley, and their invites are revoked.

` + departure.GuestHelp,
		RunE: func(cmd *cobra.Command, list []string) error {
			if len(list) != 2 || !overview.IsRole(list[1]) {
				return &problem.Error{Exit: exit.Usage, Text: "missing or invalid arguments\nusage: parley user " + cmd.Use,
					Hint: helpHint(cmd)}
			}
			hasRooms := cmd.Flags().Changed("rooms")
			if hasRooms && list[1] != "guest" {
				return problem.Usage("--rooms requires the role guest")
			}
			return runForUser(cmd.Context(), a, list[0], func(name string) cluster.Job {
				if list[1] == "admin" {
					return promote(name)
				}
				return demotion{name: name, role: list[1], rooms: departure.RoomList(rooms), hasRooms: hasRooms}.job
			})
		},
	}
	cmd.Flags().StringSliceVar(&rooms, "rooms", nil, departure.RoomsUsage)
	return cmd
}

func promote(name string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		meant, err := confirmPerson(ctx, s, name, "Make the new account an administrator?")
		if err != nil {
			return r, err
		}
		grant := accessGrant{name, meant, "parley user role " + name + " member"}
		reply, namesake, err := grant.decide(ctx, s, func() (replica.Reply, error) {
			return administer(ctx, s, chat.SetRole{Name: name, Admin: true}, problem.Details{Name: name})
		})
		if err != nil {
			return r, err
		}
		warning, notes := reusedNameWarning(s, name, namesake)
		r.Add(struct {
			render.AccountJSON
			reusedNameJSON
		}{render.AccountJSON{V: 1, T: "account", Name: name, UID: uint64(reply.Result.UID), State: "role set",
			Role: "admin"}, warning}, name+" is now an administrator.")
		r.Notes = notes
		return r, nil
	}
}

// demotion is a change to the member or guest role.
type demotion struct {
	name, role string
	rooms      []string // the rooms that a new guest stays in
	hasRooms   bool     // --rooms was passed, possibly empty
}

func (o demotion) job(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
	before := s.Belongings(ctx, o.name)
	becomesGuest, err := o.makesNewGuest(ctx, s)
	if err == nil && becomesGuest {
		o.rooms, err = o.chooseRooms(ctx, s, before)
	}
	if err != nil {
		return r, err
	}
	notes := consequencesFor(ctx, s, before, departure.Demotion)
	r, err = changeUser(ctx, s, chat.SetRole{Name: o.name, Guest: o.role == "guest", Rooms: strings.Join(o.rooms, ",")},
		render.AccountJSON{Name: o.name, State: "role set", Role: o.role}, "%s is now a "+o.role+".")
	if problem.HasCode(err, string(chat.NoSuchRoom)) {
		p := problem.From(err)
		p.Text = "one of these rooms does not exist, so nothing was changed: " + strings.Join(o.rooms, ", ")
		p.Hint = "run parley room list --all to see all rooms"
	}
	if err != nil {
		return r, err
	}
	r.Notes = notes
	stopped := effectsOf(ctx, s, r.Stopped, o.name)
	if becomesGuest {
		stopped.AddLeftRooms(before, s.Belongings(ctx, o.name))
	}
	return withEffects(s, r, stopped), nil
}

func (o demotion) makesNewGuest(ctx context.Context, s *cluster.Session) (bool, error) {
	if o.role != "guest" {
		return false, nil
	}
	page, err := directoryPage(ctx, s, replica.ListPeople{Only: o.name})
	if err != nil {
		return false, err
	}
	isGuest := slices.ContainsFunc(page.List, func(p chat.Person) bool { return p.Guest })
	if isGuest && o.hasRooms {
		return false, &problem.Error{Exit: exit.Usage, Text: o.name + " is already a guest, so --rooms has no effect",
			Hint: "run parley room invite ROOM NAME or parley room remove ROOM NAME instead"}
	}
	return !isGuest, nil
}

// chooseRooms returns the rooms that a new guest stays in. A mistyped name is an error, because leaving a private room
// is hard to undo.
func (o demotion) chooseRooms(ctx context.Context, s *cluster.Session, b *chat.Belongings) ([]string, error) {
	rooms := o.rooms
	if plan := safeLines(departure.GuestPlan(b)); len(plan) > 0 && !o.hasRooms && s.CanAsk() {
		fmt.Fprintln(s.Stderr, strings.Join(plan, "\n"))
		line, err := s.Prompt(ctx, departure.RoomsPrompt)
		if err != nil {
			return nil, err
		}
		rooms = departure.RoomList([]string{line})
	}
	for _, room := range rooms {
		if err := checkRoomName(room); err != nil {
			return nil, err
		}
		isIn := func(name string) bool { return strings.EqualFold(name, room) }
		if b != nil && len(b.MemberOf) > 0 && b.OtherRooms == 0 && !slices.ContainsFunc(b.MemberOf, isIn) {
			return nil, &problem.Error{Exit: exit.NoSuch, Code: string(chat.NoSuchRoom),
				Text: o.name + " is not in " + room + ": nothing was changed",
				Hint: "choose from " + strings.Join(b.MemberOf, ", ")}
		}
	}
	return rooms, nil
}
