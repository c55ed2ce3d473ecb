package realnet

import (
	"cmp"

	"parley/realnet/internal/transport"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// Servers may reach each other under names that clients cannot use, as in Kubernetes. Then clients are told other
// addresses: in a hello, a redirect, a status without details, and an invite.

func (s *Server) publicAddress(advertised string) string {
	return cmp.Or(s.cfg.PublicAddresses[advertised], advertised)
}

func (s *Server) publicHello() *wire.ServerHello {
	h := s.hello()
	for _, m := range h.Members {
		m.Address = s.publicAddress(m.Address)
	}
	return h
}

func (s *Server) withPublicAddresses(status *wire.StatusReply) *wire.StatusReply {
	status = transport.Copy(status) // callers share one
	for _, m := range status.Members {
		m.Address = s.publicAddress(m.Address)
	}
	return status
}

// Invitation has the members' keys, and the addresses at which clients reach them. It has no code.
func (g *Gateway) Invitation() trust.Invitation {
	in := g.Keys().Invitation(nil)
	for i, address := range in.Servers {
		in.Servers[i] = g.server.publicAddress(address)
	}
	return in
}
