package verbs

import (
	"cmp"
	"context"
	"fmt"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
)

// optionTableEntry completes the command table entry of a command that takes a room and "on" or "off".
func optionTableEntry(option chat.RoomOption, row verb) verb {
	row.arguments = []argument{argRoom, argWord}
	row.words = []string{"on", "off"}
	return configureVerb{option: option}.complete(row)
}

func checkOnOff(word string) error {
	if word != "on" && word != "off" {
		return &problem.Error{Exit: exit.Usage,
			Text: fmt.Sprintf("expected on or off, got %.40q", word)}
	}
	return nil
}

func setRoomOption(c chat.SetRoomOption) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		sameHistory := s.SameHistory()
		l, err := s.Listing(ctx, replica.ListMembers{Room: c.Room}, c.Room.Name)
		if err = cmp.Or(err, sameHistory()); err != nil {
			return r, err
		}
		room := l.Conversations[0]
		c.Room.ID = room.ID
		reply, err := s.SubmitAndWait(ctx, c, problem.Details{Room: room.Name})
		if c.Option == chat.AutoJoin && problem.HasCode(err, string(chat.NotAllowed)) {
			explainAutoJoin(problem.From(err), room, c.On)
			return r, err
		} else if err != nil {
			return r, explainConfigureRefusal(ctx, s, chat.ConfigureRoom{}, room, err)
		}
		state, text := optionWords(c)
		out := render.RoomJSON{V: 1, T: "room", Conv: room.Name, ID: uint64(room.ID), State: state,
			Pos: uint64(reply.Pos.Index)}
		return cluster.CommittedResult(reply, out, safe.Text(fmt.Sprintf(text, room.Name))), nil
	}
}

func optionWords(c chat.SetRoomOption) (state, text string) {
	switch {
	case c.Option == chat.OwnersOnly && c.On:
		return "owners-only on", "Only owners can now post in %s. Other members can reply in threads."
	case c.Option == chat.OwnersOnly:
		return "owners-only off", "All members can now post in %s."
	case c.On:
		return "auto-join on", "New users will join %s automatically. Existing users are not added."
	}
	return "auto-join off", "New users will no longer join %s automatically."
}

func explainAutoJoin(p *problem.Error, room chat.Summary, on bool) {
	switch {
	case room.Private:
		p.Text = room.Name + " is private, and auto-join works only for public rooms"
		p.Hint = "a member can invite them"
	case format.SameName(room.Name, chat.General) && !on:
		p.Text = "auto-join cannot be turned off for " + chat.General
		p.Hint = "they can leave it"
	default:
		p.Text = "only administrators can change auto-join"
		p.Hint = "run parley people to find an administrator"
	}
}
