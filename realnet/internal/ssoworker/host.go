// Package ssoworker makes a server's requests to the SSO identity provider.
//
// The replica can't use the network or verify signatures, so it asks the worker to exchange a sign-in's authorisation
// code for claims (core/replica/admission_proofs.go) or to use a refresh token (core/replica/internal/refresh). The
// worker returns the claims, and the replica decides whether they admit the user. Package openid implements the
// protocol.
//
// The worker also builds the redirects for browsers, handles back-channel logout, and runs the tests of parleyd sso.
package ssoworker

import (
	"context"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/internal/worker"
)

// Host contains the operations that the SSO worker needs from its server.
type Host interface {
	worker.Host
	// Ask submits a query or an operator's command, and retries until its result is final or ctx is done.
	Ask(context.Context, replica.Query) (replica.Reply, error)
	// Inspect queues a call of read on the event loop, and doesn't wait for it. The state may be stale. The call is
	// skipped if the replica has discarded its state or the event loop has exited.
	Inspect(read func(*chat.State))
}

// Replica is the part of replica.Machine that Worker.Describe reads.
type Replica interface {
	Chat() *chat.State
	ProviderTrouble() string
}

// Config is the part of the SSO configuration that is not replicated.
type Config struct {
	Dir        string // the server's data directory
	SecretFile string // contains the client secret; if empty, the default file in Dir does
}
