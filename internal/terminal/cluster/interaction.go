package cluster

import (
	"context"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/problem"
)

// freshInteraction is the age below which an interaction can only have expired because this device's clock is wrong.
const freshInteraction = 30 * time.Second

// Interact sends a click or a slash command that the user gave at the given time. The cluster rejects it a minute after
// that, so it never runs late, however long it waits for a server or in the outbox.
func (s *Session) Interact(ctx context.Context, c chat.Interact, at time.Time, d problem.Details) (replica.Reply, error) {
	reply, err := s.interact(ctx, c, at, d)
	// Below feature level 14, a command can't name its thread, and the bot answers outside it.
	if c.Thread != 0 && problem.HasCode(err, string(replica.OlderServer)) {
		c.Thread = 0
		reply, err = s.interact(ctx, c, at, d)
	}
	if err == nil {
		s.LastInteraction.Store(&reply.Result)
	}
	return reply, err
}

func (s *Session) interact(ctx context.Context, c chat.Interact, at time.Time, d problem.Details) (replica.Reply, error) {
	c.Date = at.UnixMilli()
	reply, err := s.SubmitAndWait(ctx, c, d)
	// The monotonic clock can stop while the machine sleeps, and the wall clock can be set back.
	age := max(time.Since(at), time.Since(at.Round(0)))
	if reply.Code != string(chat.InteractionExpired) || age > freshInteraction {
		return reply, err
	}
	c.Date = reply.Result.Date - age.Milliseconds()
	return s.SubmitAndWait(ctx, c, d)
}

// LookUpSlashCommands asks any server for the bots' slash commands, and reports whether it responded.
func LookUpSlashCommands(ctx context.Context, link app.Link) ([]chat.SlashCommand, bool) {
	reply, err := link.Ask(ctx, replica.ListSlashCommands{}, true)
	if err != nil || reply.SlashCommands == nil {
		return nil, false
	}
	return reply.SlashCommands.Commands, true
}
