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

// This file has the gateway methods for the Web API, whose callers authenticate with a bot token instead of a device.

// ReadStateAsBot authenticates a bot token and calls look on the loop's goroutine. On failure it returns an error code
// instead: one from chat.State.BotOf, E_OLDER_SERVER or E_UNAVAILABLE. look must be fast, must not modify the state,
// and must check the bot's permissions itself.
//
// If current is set, the read is linearizable. A token is only ever rejected after a linearizable read, because it may
// have just been created.
func (g *Gateway) ReadStateAsBot(
	ctx context.Context, conn *GatewayConn, hash chat.InviteHash, current bool, look func(*replica.Machine, chat.UID),
) string {
	s := g.server
	try := func(state *chat.State) string {
		bot, code := state.BotOf(hash)
		if code != chat.OK {
			return string(code)
		}
		look(s.machine, bot)
		return ""
	}
	conn.guest.keepPace(ctx, 1)
	if current || !s.testLocalState(func(state *chat.State) bool { return try(state) == "" }) {
		if code, err := readChat(ctx, s, try); err != nil {
			return string(replica.Unavailable)
		} else if code != "" {
			return code
		}
	}
	s.guests.connLoggedIn(conn.guest)
	return ""
}

// testLocalState calls test on the loop's goroutine with this server's state, which may be stale, and returns the
// result. It returns false if the replica has no state or the loop has exited.
func (s *Server) testLocalState(test func(*chat.State) bool) bool {
	answer := make(chan bool, 1)
	s.said(happening{reached: func() { answer <- s.machine.Settings() != (chat.Settings{}) && test(s.machine.Chat()) }})
	select {
	case holds := <-answer:
		return holds
	case <-s.over:
		return false
	}
}

// AskAsBot runs a query as a bot and returns the last reply. It retries transient failures until ctx is done. The reply
// is E_RATE only if no attempt can still take effect. Every query except Post is served from this server's possibly
// stale state, so call ReadStateAsBot first.
func (g *Gateway) AskAsBot(ctx context.Context, hash chat.InviteHash, q replica.Query) replica.Reply {
	// An attempt is never cancelled. A cancelled post would have an unknown outcome, and a long reply holds memory
	// until the replica is told that it was consumed.
	s := g.server
	attempt := context.WithoutCancel(ctx)
	_, posts := q.(replica.Post)
	unknown := replica.Reply{Class: session.Unknown, Code: string(replica.Unavailable)}
	for underWay := false; ; {
		asked := s.now()
		r, ok := s.callForClient(attempt, replica.Call{Token: session.Token(hash), Bot: true, Stale: !posts, Query: q})
		if !ok {
			return unknown
		}
		if r.Long {
			s.taken.add(replica.Taken{Conn: r.Conn, ID: r.ID})
		}
		underWay = underWay || r.Class == session.Unknown
		if s.awaitRetry(ctx, &r, asked) {
			continue
		}
		if underWay && r.Class == session.NotApplied {
			return unknown
		}
		return r
	}
}

// awaitRetry waits until a call that failed transiently should be retried. It returns false if r is not a transient
// failure or if there isn't enough time left.
func (s *Server) awaitRetry(ctx context.Context, r *replica.Reply, asked time.Duration) bool {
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

// ClusterSecret is like Secret, but derives a key that is the same on all servers of the cluster.
func (g *Gateway) ClusterSecret(purpose string) []byte {
	mac := hmac.New(sha256.New, g.server.home.Secret)
	mac.Write([]byte("gateway " + purpose))
	return mac.Sum(nil)
}
