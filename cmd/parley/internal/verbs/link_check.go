package verbs

import (
	"context"
	"crypto/sha256"
	"net/http"
	"time"

	"parley/core/chat"
	"parley/core/session"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/problem"
	"parley/realnet/client"
)

// linkCheckTimeout is short because the check only saves typing.
const linkCheckTimeout = 3 * time.Second

// refuseDeadLink returns an error if a server's web app says that an invite or reset link no longer works, so that the
// user isn't asked for a name and password in vain. If the web app is unreachable, using the link reports the error.
func refuseDeadLink(ctx context.Context, s *cluster.Session, server client.ServerStatus, c cluster.Login) error {
	// An earlier attempt whose response was lost may have used up the link, and must be retried.
	isRetry := s.Profile.Device != nil && !s.Profile.Device.Known()
	wouldPrompt := c.Invite != nil && !c.Rescue && s.App.CanAsk()
	if !wouldPrompt || isRetry || !hasReachableWebApp(server) {
		return nil
	}
	hash := sha256.Sum256(c.Invite)
	link := map[string]any{"kind": "join", "hash": hash[:]}
	code := chat.NoSuchInvite
	if c.Reset {
		link["kind"] = "reset"
		link["name"] = c.Name
		code = chat.NoSuchReset
	}
	if status, _ := postToWebApp(ctx, server.Page, "/api/link", link, linkCheckTimeout); status != http.StatusGone {
		return nil
	}
	return problem.Refusal(session.Rejected, string(code), problem.Details{Name: c.Name})
}
