package realnet

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
)

// What the Web API needs of a server. Its caller has a bot's token, and no device.

// LookAsBot has the server's loop call look, unless it returns a code: that of chat.State.BotOf, E_OLDER_SERVER or
// E_UNAVAILABLE. look must be quick, change nothing, and check the bot's rights itself. With current it sees all that
// was acknowledged before the call. It always waits for that state before it refuses a token, which may be new.
func (g *Gateway) LookAsBot(
	ctx context.Context, conn *GatewayConn, hash chat.InviteHash, current bool, look func(*replica.Machine, chat.UID),
) string {
	s := g.server
	try := func(state *chat.State) string {
		bot, code := state.BotOf(hash)
		switch {
		case code != chat.OK:
			return string(code)
		case state.Level() < chat.Upkeep:
			return string(replica.OlderServer)
		}
		look(s.machine, bot)
		return ""
	}
	conn.guest.keepPace(ctx, 1)
	if current || !s.holdsNow(func(state *chat.State) bool { return try(state) == "" }) {
		if code, err := readChat(ctx, s, try); err != nil {
			return string(replica.Unavailable)
		} else if code != "" {
			return code
		}
	}
	s.guests.connLoggedIn(conn.guest)
	return ""
}

// holdsNow has the loop test its state, however old that is. It returns false if there is none.
func (s *Server) holdsNow(test func(*chat.State) bool) bool {
	answer := make(chan bool, 1)
	s.said(happening{reached: func() { answer <- s.machine.Settings() != (chat.Settings{}) && test(s.machine.Chat()) }})
	select {
	case holds := <-answer:
		return holds
	case <-s.over:
		return false
	}
}

// AskAsBot repeats a query while it fails for a passing reason, until ctx ends, and returns the last reply. That has
// E_RATE only if no attempt can still take effect. All but a Post are answered from this server's state, however old:
// call LookAsBot first.
func (g *Gateway) AskAsBot(ctx context.Context, hash chat.InviteHash, q replica.Query) replica.Reply {
	// An attempt runs to its end: a post's outcome would be unknown, and a long answer holds memory until it is taken.
	s := g.server
	attempt := context.WithoutCancel(ctx)
	_, posts := q.(replica.Post)
	unknown := replica.Reply{Class: session.Unknown, Code: string(replica.Unavailable)}
	for underWay := false; ; {
		asked := s.now()
		r, ok := s.askFor(attempt, replica.Call{Token: session.Token(hash), Bot: true, Stale: !posts, Query: q})
		if !ok {
			return unknown
		}
		if r.Long {
			s.taken.add(replica.Taken{Conn: r.Conn, ID: r.ID})
		}
		underWay = underWay || r.Class == session.Unknown
		if s.awaitRepeat(ctx, &r, asked) {
			continue
		}
		if underWay && r.Class == session.NotApplied {
			return unknown
		}
		return r
	}
}

// awaitRepeat waits until a call that has failed for a passing reason is worth repeating. It returns
// false if it is not.
func (s *Server) awaitRepeat(ctx context.Context, r *replica.Reply, asked time.Duration) bool {
	switch replica.Code(r.Code) {
	case replica.Busy, replica.Rate, replica.Unavailable, replica.NotLeader:
		pause := max(time.Duration(r.AfterMs)*time.Millisecond, asked+askAgain-s.now())
		end, bounded := s.retryDeadline(ctx)
		if r.Class == session.Unknown {
			end, bounded = ctx.Deadline()
		}
		return (!bounded || time.Until(end) >= pause) && rest(ctx, pause)
	}
	return false
}

// ClusterSecret is Secret for a key that all servers of the cluster have.
func (g *Gateway) ClusterSecret(purpose string) []byte {
	mac := hmac.New(sha256.New, g.server.home.Secret)
	mac.Write([]byte("gateway " + purpose))
	return mac.Sum(nil)
}
