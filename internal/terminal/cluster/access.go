package cluster

import (
	"context"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/departure"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
)

// Access returns the connection that package departure uses to complete and report a change to an account's access.
func (s *Session) Access(ctx context.Context) (departure.Cluster, error) {
	level, hasSSO, err := s.levelInForce(ctx)
	return departure.Cluster{
		Level: level, HasSSO: hasSSO,
		Command: func(words string) string { return "parley " + words },
		Belongings: func(ctx context.Context, name string) *chat.Belongings {
			return s.withOwnAddress(ctx, s.Belongings(ctx, name), level)
		},
		Submit: func(ctx context.Context, cmd chat.Command) (chat.Result, error) {
			reply, err := s.SubmitAndWait(ctx, cmd, problem.Details{})
			return reply.Result, err
		},
	}, err
}

// levelInForce returns the highest feature level that a server reports, because a server may be lagging or isolated.
func (s *Session) levelInForce(ctx context.Context) (level uint8, hasSSO bool, _ error) {
	brief, cancel := context.WithTimeout(ctx, s.Settings.Scaled(time.Second))
	defer cancel()
	for _, server := range s.Link.Status(brief) {
		if server.Err == nil && server.Level > level {
			level = server.Level
			hasSSO = server.Policy.SignInPage != ""
		}
	}
	if level != 0 {
		return level, hasSSO, nil
	}
	server, err := s.AnyServerOf(ctx, s.Link)
	return server.Level, server.Policy.SignInPage != "", err
}

// Belongings returns what an account owns, such as rooms and webhooks, or nil if the server is slow.
func (s *Session) Belongings(ctx context.Context, name string) *chat.Belongings {
	ctx, cancel := context.WithTimeout(ctx, min(s.Settings.Timeout, s.Settings.Scaled(departure.QueryTimeout)))
	defer cancel()
	reply, _ := s.Link.Ask(ctx, replica.ListBelongings{Name: name}, false)
	return reply.Belongings
}

// withOwnAddress adds the user's email address to their belongings, which a 0.8 server leaves out.
func (s *Session) withOwnAddress(ctx context.Context, b *chat.Belongings, level uint8) *chat.Belongings {
	mayBeMissing := level < chat.Level13
	if b == nil || b.Address != "" || !mayBeMissing || !format.SameName(b.Name, s.Profile.Device.Account) {
		return b
	}
	if email, err := s.Email(ctx); err == nil && !email.FromSSO {
		b.Address = email.Address
	}
	return b
}

// EndPasswordOnlyDevices signs out the account's other devices after it has enrolled its first second factor. From
// feature level chat.Level13 on, the cluster has already done that.
func (s *Session) EndPasswordOnlyDevices(ctx context.Context) {
	level, _, err := s.levelInForce(ctx)
	if err == nil && level < chat.Level13 {
		_, err = s.SubmitAndWait(ctx, chat.EndDevices{All: true}, problem.Details{})
	}
	s.Warn("your other devices may still be signed in without 2FA; run parley device end others", err)
}
