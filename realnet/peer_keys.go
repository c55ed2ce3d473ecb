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
	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// This file implements how servers learn each other's keys. In the link handshake, each side declares its key and
// authenticates it with a second HMAC under the cluster secret. The first key that a member proves is pinned, and no
// other key is accepted for that member.
//
// Over TLS, the declared key must match the certificate, which prevents a man-in-the-middle attack on the first
// connection between two founders. A plaintext link is closed after the handshake and redialled with TLS, so no
// message is ever sent in plaintext.

// errUseTLS closes a plaintext link once keys have been exchanged on it.
var errUseTLS = errors.New("reconnecting with TLS, because both servers now have keys")

// secure starts TLS on a new connection to the peer and verifies its key, if that is known. The connection stays in
// plaintext if the key is unknown and the cluster was founded without TLS.
func (p *peer) secure(ctx context.Context, conn net.Conn) (*transport.Conn, error) {
	s := p.server
	want := s.keys.Of(p.id)
	if !fingerprint.IsSet(want) && !s.home.TLS {
		return &transport.Conn{Conn: conn}, nil
	}
	c, err := startTLS(ctx, conn, p.address(), want, func(certs []*x509.Certificate) error {
		if fingerprint.IsSet(want) && fingerprint.Of(certs[0]) != want {
			return wrongKeyError(p.address(), certs[0], want, hex.EncodeToString(s.home.Cluster[:]))
		}
		return nil
	}, s.keys.Cert)
	var wrong *trust.TLSError
	if errors.As(err, &wrong) {
		p.noLink(wrong.Error())
	}
	p.tlsError.Store(wrong)
	return c, err
}

// ownKey returns the declaration of this server's public key for a handshake message. proof is that message's HMAC,
// to which the declaration is bound.
func (s *Server) ownKey(proof []byte) *wire.PeerKey {
	key := fingerprint.Bytes(s.keys.Of(s.home.ID))
	return &wire.PeerKey{Key: key, Proof: wire.ProveKey(s.home.Secret, proof, key)}
}

// verifyAndPinKey checks and saves the key that the peer has declared in a hello or welcome. The caller has already
// verified proof, that message's HMAC. shown is the key that the peer presented in TLS.
func (p *peer) verifyAndPinKey(named *wire.PeerKey, proof []byte, encrypted bool, shown trust.Key) error {
	s := p.server
	key := fingerprint.From(named.GetKey())
	switch {
	case !fingerprint.IsSet(key):
		return fmt.Errorf("%s did not declare its key", serverdir.NodeName(p.id))
	case !hmac.Equal(named.GetProof(), wire.ProveKey(s.home.Secret, proof, named.GetKey())):
		return fmt.Errorf("the key of %s was modified in transit", serverdir.NodeName(p.id))
	case encrypted && shown != key:
		return fmt.Errorf("%s did not present its own key. Check whether a proxy between the servers terminates TLS",
			serverdir.NodeName(p.id))
	}
	if err := s.keys.Pin(p.id, key); err != nil {
		return err
	}
	if !encrypted {
		return errUseTLS
	}
	return nil
}

// acceptKey verifies and pins the public key that a peer has declared in its hello, on the accepting side of a link.
func (p *peer) acceptKey(c *guestConn, h *wire.PeerHello) error {
	if c != nil && c.encrypted {
		return p.verifyAndPinKey(h.GetKey(), h.GetProof(), true, c.key)
	}
	return p.verifyAndPinKey(h.GetKey(), h.GetProof(), false, trust.Key{})
}

// ReadKeys returns the members' keys that the server in dir knows. It includes the status key, which authorises
// detailed status requests.
func ReadKeys(dir string) (trust.ClusterKeys, error) {
	h, err := serverdir.LoadHome(dir)
	if err != nil {
		return trust.ClusterKeys{}, err
	}
	return h.ClusterKeys()
}
