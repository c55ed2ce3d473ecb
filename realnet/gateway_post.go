package realnet

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/wire"
)

// Post stores a message from a webhook or bot at the given address. If q.Key, the idempotency key, is zero, a random
// one is used.
//
// A nil error means that the outcome is final: the reply's code is empty, or is the reason for the rejection. Post
// retries transient failures, and returns an error when ctx is done or retrying can't help. The reply then has the
// reason and a retry delay. The message may still be stored after an error, but at most once per key.
func (g *Gateway) Post(ctx context.Context, conn *GatewayConn, from netip.Addr, q replica.Post) (replica.Reply, error) {
	if q.Key == [len(q.Key)]byte{} {
		rand.Read(q.Key[:]) // never fails
	}
	s := g.server
	conn.guest.keepPace(ctx, 1)
	r := s.postUntilDecided(ctx,
		replica.Call{Origin: networkOf(net.TCPAddrFromAddrPort(netip.AddrPortFrom(from, 0))), Query: q})
	switch {
	case r.Class == session.Applied && q.CheckOnly:
	case r.Class == session.Applied && r.Replayed:
		s.posts.repeated.Add(1)
	case r.Class == session.Applied:
		s.posts.stored.Add(1)
	case r.Class == session.Rejected:
		s.posts.refused.Add(1)
		return r, nil
	default:
		s.posts.failed.Add(1)
		return r, fmt.Errorf("post a message: %s", cmp.Or(r.Why, r.Code))
	}
	s.guests.connLoggedIn(conn.guest)
	return r, nil
}

// ExplainMissedMentions explains why the user groups mentioned in a bot's new post don't reach all their members, or returns "".
// It reads this server's possibly stale state, and also returns "" on failure, because the post must still be reported
// as stored.
func (g *Gateway) ExplainMissedMentions(ctx context.Context, token chat.InviteHash, in chat.ConversationID, body string) string {
	if !strings.Contains(body, "@") {
		return ""
	}
	missed := make(chan string, 1)
	g.server.post(happening{reached: func() {
		s := g.server.machine.Chat()
		sender, _ := s.FindPost(token, chat.PostKey{})
		missed <- s.ExplainMissedMentions(sender.UID, in, body)
	}})
	select {
	case text := <-missed:
		return text
	case <-ctx.Done():
	case <-g.server.over:
	}
	return ""
}

// postUntilDecided makes a call, retries it after transient failures, and returns the last reply.
func (s *Server) postUntilDecided(ctx context.Context, call replica.Call) replica.Reply {
	for {
		asked := s.now()
		r, ok := s.callForClient(ctx, call)
		if !ok {
			return replica.Reply{Class: session.Unknown, Code: string(replica.Unavailable)}
		}
		if !s.awaitRetry(ctx, &r, asked) {
			return r
		}
	}
}

// postCounts counts the calls of Gateway.Post by outcome.
type postCounts struct{ stored, repeated, refused, failed atomic.Uint64 }

func (c *postCounts) describe() *wire.PostCounts {
	return &wire.PostCounts{Stored: c.stored.Load(), Repeated: c.repeated.Load(), Refused: c.refused.Load(),
		Failed: c.failed.Load()}
}
