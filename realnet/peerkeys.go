package realnet

import (
	"context"
	"crypto/hmac"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"net"

	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/transport"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// How servers learn each other's keys. In the handshake of a link both ends name their key, under a second proof made
// with the cluster's secret. The first key that a member proves is kept, and no other is accepted for it.
//
// Over TLS the key that is named must be the one that was shown, so nobody can stand between two founders that meet for
// the first time. In clear text the link ends after the handshake, and is dialled again with TLS. Only a link with a
// version that has no key carries messages in clear text.

// errUseTLS ends a link in clear text on which keys were exchanged.
var errUseTLS = errors.New("both servers have keys: the link is made again with TLS")

// secure makes a connection to a peer ready for a link.
func (p *peer) secure(ctx context.Context, conn net.Conn) (*transport.Conn, error) {
	s := p.server
	want := s.keys.of(p.id)
	if !fingerprint.Known(want) && (!s.home.TLS || p.keyless.Load()) {
		return &transport.Conn{Conn: conn}, nil
	}
	c, err := startTLS(ctx, conn, p.address(), want, func(certs []*x509.Certificate) error {
		if fingerprint.Known(want) && fingerprint.Of(certs[0]) != want {
			return wrongKey(p.address(), certs[0], want, hex.EncodeToString(s.home.Cluster[:]))
		}
		return nil
	}, s.keys.cert)
	var wrong *trust.TLSError
	if errors.As(err, &wrong) {
		p.noLink(wrong.Error())
	}
	p.tlsError.Store(wrong)
	return c, err
}

// ownKey names this server's key in a hello or welcome with the given proof.
func (s *Server) ownKey(proof []byte) *wire.PeerKey {
	key := fingerprint.Bytes(s.keys.of(s.home.ID))
	return &wire.PeerKey{Key: key, Proof: wire.ProveKey(s.home.Secret, proof, key)}
}

// takeKey checks and keeps the key that a peer names in a hello or welcome whose proof is right. shown is
// its key in TLS.
func (p *peer) takeKey(named *wire.PeerKey, proof []byte, encrypted bool, shown trust.Key) error {
	s := p.server
	key := fingerprint.From(named.GetKey())
	switch {
	case named != nil && !hmac.Equal(named.GetProof(), wire.ProveKey(s.home.Secret, proof, named.GetKey())):
		return fmt.Errorf("the key of %s was changed on its way here", NodeName(p.id))
	case encrypted && (!fingerprint.Known(shown) || shown != key):
		return fmt.Errorf("%s does not show the key that it names: is a proxy between the servers ending TLS?",
			NodeName(p.id))
	}
	if err := s.keys.set(p.id, key); err != nil {
		return err
	}
	p.keyless.Store(!fingerprint.Known(key))
	if fingerprint.Known(key) && !encrypted {
		return errUseTLS
	}
	return nil
}

// acceptKey is takeKey for the end that listens.
func (p *peer) acceptKey(c *guestConn, h *wire.PeerHello) error {
	if c != nil && c.encrypted {
		return p.takeKey(h.GetKey(), h.GetProof(), true, c.key)
	}
	if h.GetKey() == nil {
		if err := p.server.checkClear(c); err != nil {
			return err
		}
	}
	return p.takeKey(h.GetKey(), h.GetProof(), false, trust.Key{})
}
