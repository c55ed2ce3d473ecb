package realnet

import (
	"cmp"

	"parley/realnet/internal/transport"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// Servers may reach each other at addresses that clients can't use, as in Kubernetes. ServerConfig.PublicAddresses then
// supplies the addresses that clients see in hellos, redirects, the public status and invitations.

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
	status = transport.Copy(status) // the original is shared between callers
	for _, m := range status.Members {
		m.Address = s.publicAddress(m.Address)
	}
	return status
}

// Invitation returns the members' keys and public addresses, without an invite code.
func (g *Gateway) Invitation() trust.Invitation {
	in := g.Keys().Invitation(nil)
	for i, address := range in.Servers {
		in.Servers[i] = g.server.publicAddress(address)
	}
	return in
}
