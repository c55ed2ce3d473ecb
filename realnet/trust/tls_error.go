package trust

import (
	"crypto/x509"
	"fmt"

	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/transport"
)

// TLSError says why a server that can be reached is not spoken to.
type TLSError struct {
	Server    string
	Problem   TLSProblem
	Got, Want Key // what it shows, and what is known of it
}

// TLSProblem is what is wrong with a server's encryption.
type TLSProblem uint8

// The problems of a TLSError.
const (
	NoTLS        TLSProblem = iota + 1 // it speaks clear text only
	UnknownKey                         // no key is known for it
	ChangedKey                         // another one is
	OtherCluster                       // and it says that it belongs to another cluster
)

func (e *TLSError) Error() string { return e.Server + ": " + e.Reason() }

// Reason is the error without the server's address.
func (e *TLSError) Reason() string {
	switch {
	case e.Problem == NoTLS && fingerprint.Known(e.Want):
		return "it speaks without TLS, though it has had a key: another program may have that port"
	case e.Problem == NoTLS:
		return "it speaks without TLS"
	case e.Problem == UnknownKey:
		return fmt.Sprintf("its key %v is not known here", e.Got)
	case e.Problem == OtherCluster:
		return fmt.Sprintf("another cluster answers there, with key %v instead of %v", e.Got, e.Want)
	}
	return fmt.Sprintf("its key has changed from %v to %v", e.Want, e.Got)
}

// wrongKey is the error for a server of the given cluster that shows a key which is not accepted.
func wrongKey(server string, cert *x509.Certificate, want Key, cluster string) *TLSError {
	e := &TLSError{Server: server, Problem: ChangedKey, Got: fingerprint.Of(cert), Want: want}
	switch {
	case !fingerprint.Known(want):
		e.Problem = UnknownKey
	case transport.OfOtherCluster(cert, cluster):
		e.Problem = OtherCluster
	}
	return e
}
