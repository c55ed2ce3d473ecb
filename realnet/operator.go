package realnet

import (
	"context"
	"errors"
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/wire"
)

// Operate implements wire.AdminServer.
func (a *admin) Operate(ctx context.Context, w *wire.OperatorCommand) (*wire.Reply, error) {
	cmd, err := chat.DecodeCommand(w.GetCommand())
	if err != nil { // the command is from a newer version
		return nil, status.Error(codes.Unimplemented, err.Error())
	}
	if cmd, err = a.server.completeCommand(cmd, w.GetNewPassword()); err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	r, err := a.server.askUntilDecided(ctx, replica.Operate{Command: cmd})
	if err != nil {
		return nil, err
	}
	return wire.EncodeReply(&r, ""), nil
}

// completeCommand fills in the parts of an operator's command that the deterministic replica can't compute: a password
// hash, a random link or the current date.
func (s *Server) completeCommand(cmd chat.Command, password string) (chat.Command, error) {
	switch c := cmd.(type) {
	case chat.MailInvite, chat.ResendInvite:
		return s.mailer.WithRandomLink(c), nil
	case chat.DeleteUser:
		c.Date = s.cfg.WallDate()
		return c, nil
	case chat.ResetPassword:
		switch {
		case s.settings.Load().OpenAuth:
			return nil, errors.New("this cluster doesn't use passwords, because it was created with --auth open")
		case password == "":
			return nil, errors.New("it is empty")
		case tooShort(c, &wire.Secrets{NewPassword: password}, s.minPassword()):
			return nil, fmt.Errorf("it needs at least %d characters", s.minPassword())
		}
		return chat.SetPassword{Name: c.Name, Hash: s.cfg.Argon.hash(password), Keep: c.Keep}, nil
	}
	return cmd, nil
}
