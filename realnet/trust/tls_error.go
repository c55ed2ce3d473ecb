package trust

import (
	"crypto/x509"
	"fmt"

	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/transport"
)

// TLSError explains why the client refuses to communicate with a reachable server.
type TLSError struct {
	Server    string
	Problem   TLSProblem
	Got, Want Key // the key that the server presented, and the key expected
}

// TLSProblem classifies a TLSError.
type TLSProblem uint8

// The values of TLSProblem.
const (
	NoTLS        TLSProblem = iota + 1 // the server supports only plaintext
	UnknownKey                         // no key is known for the server
	ChangedKey                         // the server's key differs from the known one
	OtherCluster                       // the key differs, and the server belongs to another cluster
)

func (e *TLSError) Error() string { return e.Server + ": " + e.Reason() }

// Reason returns the error text without the server's address.
func (e *TLSError) Reason() string {
	switch {
	case e.Problem == NoTLS && fingerprint.IsSet(e.Want):
		return "it doesn't use TLS, although it did before; another program may be using that port"
	case e.Problem == NoTLS:
		return "it doesn't use TLS"
	case e.Problem == UnknownKey:
		return fmt.Sprintf("its key %v is not known here", e.Got)
	case e.Problem == OtherCluster:
		return fmt.Sprintf("it belongs to another cluster, and has the key %v instead of %v", e.Got, e.Want)
	}
	return fmt.Sprintf("its key has changed from %v to %v", e.Want, e.Got)
}

// keyMismatchError returns the error for a server that presents an unaccepted key. cluster is the expected cluster ID.
func keyMismatchError(server string, cert *x509.Certificate, want Key, cluster string) *TLSError {
	e := &TLSError{Server: server, Problem: ChangedKey, Got: fingerprint.Of(cert), Want: want}
	switch {
	case !fingerprint.IsSet(want):
		e.Problem = UnknownKey
	case transport.IsOtherCluster(cert, cluster):
		e.Problem = OtherCluster
	}
	return e
}
