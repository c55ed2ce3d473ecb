package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/safe"
	"parley/realnet/trust"
)

// ConfirmKey shows the key of a server on another machine that the profile has never spoken to, and asks whether it is
// right. If nobody is there to ask, the hint names the parley join that does what c was to do.
func (s *Session) ConfirmKey(ctx context.Context, c Login, passwordFlag string) error {
	if s.Settings.Insecure || !slices.ContainsFunc(s.Settings.Servers, s.Keyring.Unknown) {
		return nil
	}
	var p *problem.Error
	if _, err := s.AnyServer(ctx); !errors.As(err, &p) || p.TLS == nil || p.TLS.Problem != trust.UnknownKey {
		return nil // whatever else is wrong is told by what follows
	}
	if !s.StdinIsTerminal() {
		switch d := s.Profile.Device; {
		case d.Known() && !d.Over: // the login stays
		case c.Browser:
			p.Hint += " --browser"
		case c.Signup:
			p.Hint += " --name " + c.Name + passwordFlag
		default:
			p.Hint += " --login --name " + c.Name + passwordFlag
		}
		return p
	}
	fmt.Fprintf(s.Stderr, "This is the first contact with %s. Its key is\n\n  %v\n\n"+
		"Whoever runs it sees the key in parleyd status. ", safe.Text(p.TLS.Server), p.TLS.Got)
	if err := s.Confirm(ctx, "Is it the same?"); err != nil {
		return err
	}
	s.Trust(problem.InvitationTo(p.TLS).ClusterKeys())
	_, err := s.AnyServer(ctx) // it tells the keys of the others
	return err
}
