package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
	"parley/realnet/trust"
)

// ConfirmKey implements trust on first use. If the profile has never contacted a remote server, it shows the server's
// public key and asks the user to confirm it. Without a terminal, it returns an error whose hint is the parley join
// command that is equivalent to c.
func (s *Session) ConfirmKey(ctx context.Context, c Login, passwordFlag string) error {
	if s.Settings.Insecure || !slices.ContainsFunc(s.Settings.Servers, s.Keyring.Unknown) {
		return nil
	}
	isSignedIn := s.Profile.Device.Known() && !s.Profile.Device.Over
	_, err := s.AnyServer(ctx)
	var p *problem.Error
	if !errors.As(err, &p) || p.TLS == nil || p.TLS.Problem != trust.UnknownKey {
		isUnreachable := p != nil && p.Exit == exit.NotApplied
		if isUnreachable && s.StdinIsTerminal() && !isSignedIn {
			p.Hint = s.NoServerHint()
			return p // stop before any prompt, because the key can't be confirmed later
		}
		return nil // the next request reports any other error
	}
	if !s.StdinIsTerminal() {
		switch {
		case isSignedIn:
		case c.Browser:
			p.Hint += " --browser"
		case c.Signup:
			p.Hint += " --name " + c.Name + passwordFlag
		default:
			p.Hint += " --login --name " + c.Name + passwordFlag
		}
		return p
	}
	fmt.Fprintf(s.Stderr, "This is your first connection to %s. Its key is\n\n  %v\n\n"+
		"The server operator can see the key with parleyd status. ", safe.Text(p.TLS.Server), p.TLS.Got)
	if err := s.Confirm(ctx, "Do the keys match?"); err != nil {
		return err
	}
	s.Trust(problem.InvitationTo(p.TLS).ClusterKeys())
	_, err = s.AnyServer(ctx) // fetches the other servers' keys
	return err
}
