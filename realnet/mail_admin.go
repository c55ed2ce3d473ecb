package realnet

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/realnet/wire"
)

// Mail implements wire.AdminServer.
func (a *admin) Mail(ctx context.Context, r *wire.MailRequest) (*wire.MailReply, error) {
	reply, err := a.server.mailer.Admin(ctx, r)
	if err != nil || !r.GetListFailures() {
		return reply, err
	}
	reply.Failures, err = readChat(ctx, a.server, func(*chat.State) *wire.MailFailureList {
		return wire.EncodeMailFailures(a.server.machine.MailFailures())
	})
	return reply, err
}

// TestMail implements wire.PeersServer.
func (s *Server) TestMail(ctx context.Context, r *wire.MailRequest) (*wire.MailTrial, error) {
	conn := connOf(ctx)
	if _, ok := s.memberWithKey(conn.shown()); !ok {
		conn.keepPace(ctx, 1)
		return nil, status.Error(codes.PermissionDenied, "only cluster members can request a test email")
	}
	s.guests.exempt(conn)
	return s.mailer.Test(ctx, r), nil
}
