package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"parley/realnet"
)

// confirmKey shows the key of a server on another machine that the profile has never spoken to, and asks whether it is right.
// If nobody is there to ask, the hint names the parley join that does what c was to do.
func (s *seat) confirmKey(ctx context.Context, c contact, passwordFlag string) error {
	if s.settings.insecure || !slices.ContainsFunc(s.settings.servers, s.keyring.Unknown) {
		return nil
	}
	var p *problem
	if _, err := s.anyServer(ctx); !errors.As(err, &p) || p.tls == nil || p.tls.Problem != realnet.UnknownKey {
		return nil // whatever else is wrong is told by what follows
	}
	if !s.typedAt() {
		switch d := s.profile.device; {
		case d.known() && !d.Over: // the login stays
		case c.signup:
			p.hint += " --name " + c.name + passwordFlag
		default:
			p.hint += " --login --name " + c.name + passwordFlag
		}
		return p
	}
	fmt.Fprintf(s.stderr, "This is the first contact with %s. Its key is\n\n  %v\n\n"+
		"Whoever runs it sees the key in parleyd status. ", safe(p.tls.Server), p.tls.Got)
	if err := s.confirm(ctx, "Is it the same?"); err != nil {
		return err
	}
	s.trust(invitationTo(p.tls).ClusterKeys())
	_, err := s.anyServer(ctx) // it tells the keys of the others
	return err
}
