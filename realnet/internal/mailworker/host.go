// Package mailworker sends the emails that the replica requests, tests the SMTP relay, and handles password reset and
// unsubscribe requests.
//
// The replica decides what to send and when to retry (core/replica/internal/mailer), and package mail composes and
// submits a message. The worker supplies what the replica doesn't have: the SMTP password, and the secret from which
// the links in emails are derived.
package mailworker

import (
	"context"

	"google.golang.org/grpc"

	"parley/core/chat"
	"parley/core/raft"
	"parley/realnet/internal/mail"
	"parley/realnet/internal/worker"
)

// Host contains the operations that the email worker needs from its server.
type Host interface {
	worker.Host
	// Operate submits an operator's command and waits for its result. A rejection is returned as an error.
	Operate(context.Context, chat.Command) error
	// WithNetwork returns a context that makes connections use the server's network.
	WithNetwork(context.Context) context.Context
	// Members returns the servers of the cluster, including this one.
	Members() []raft.Server
	// DialMember returns a new, mutually authenticated connection to another server. The caller must close it.
	DialMember(raft.ID) (*grpc.ClientConn, error)
}

// Config is the part of the email configuration that is not replicated.
type Config struct {
	Dir          string      // the server's data directory
	PasswordFile string      // contains the SMTP password; if empty, the default file in Dir does
	Secret       mail.Secret // the cluster's secret, from which links and unsubscribe tokens are derived
}
