package mcp

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
)

// MaxRooms limits Options.Rooms, because a search runs once for each room.
const MaxRooms = 20

// scope decides which conversations the tools can reach.
//
// A limited scope only ever sends the user's own room names to the servers. An agent therefore can't reach another
// conversation through an address such as #ops:57, where the ID counts, or learn from an error that it exists.
type scope struct {
	session *cluster.Session
	names   []string // empty if the scope is unlimited
}

// room is a room of a limited scope.
type room struct {
	chat.Summary
	address string // its name in scope.names, which still works after a rename
}

func (s scope) isLimited() bool { return len(s.names) > 0 }

// check rejects a mistyped room. It accepts the rooms if no server responds, so that an agent can start while offline.
func (s scope) check(ctx context.Context) error {
	ctx, cancel := s.session.Briefly(ctx)
	defer cancel()
	for _, name := range s.names {
		if _, err := s.session.Summary(ctx, name); isOutOfReach(err) {
			return err
		}
	}
	return nil
}

func isOutOfReach(err error) bool {
	return problem.HasCode(err, string(chat.NoSuchRoom)) || problem.HasCode(err, string(chat.NotMember))
}

// rooms returns the rooms of a limited scope that the account can still see.
func (s scope) rooms(ctx context.Context) ([]room, error) {
	var list []room
	for _, name := range s.names {
		summary, err := s.session.Summary(ctx, name)
		if err != nil && !isOutOfReach(err) {
			return nil, err
		}
		if err == nil && !slices.ContainsFunc(list, func(r room) bool { return r.ID == summary.ID }) {
			list = append(list, room{summary, name})
		}
	}
	return list, nil
}

// address returns the name to send to the servers for a conversation that the agent named.
func (s scope) address(ctx context.Context, typed string) (string, error) {
	if !s.isLimited() {
		name := format.NormalRoom(format.Bare(typed))
		return s.session.WholeName(name), cluster.CheckConversation(name)
	}
	if i := slices.IndexFunc(s.names, func(name string) bool { return format.SameName(name, typed) }); i >= 0 {
		return s.names[i], nil
	}
	rooms, err := s.rooms(ctx)
	if err != nil {
		return "", err
	}
	if i := slices.IndexFunc(rooms, func(r room) bool { return format.SameName(r.Name, typed) }); i >= 0 {
		return rooms[i].address, nil
	}
	return "", fmt.Errorf("%.100q is not available, because --rooms allows only %s", typed, strings.Join(s.names, ", "))
}

// find returns a conversation that the agent named. Its ID is 0 if it has no messages yet.
func (s scope) find(ctx context.Context, typed string) (chat.Summary, error) {
	name, err := s.address(ctx, typed)
	if err != nil {
		return chat.Summary{}, err
	}
	return s.session.Summary(ctx, name)
}

// summaries returns the rooms of a limited scope, or else the result of all.
func (s scope) summaries(ctx context.Context, all func(context.Context) ([]chat.Summary, error)) ([]chat.Summary, error) {
	if !s.isLimited() {
		return all(ctx)
	}
	rooms, err := s.rooms(ctx)
	list := make([]chat.Summary, len(rooms))
	for i, r := range rooms {
		list[i] = r.Summary
	}
	return list, err
}
