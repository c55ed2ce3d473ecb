package mailtest

import (
	"parley/core/chat"
	"parley/internal/server/mailconfig"
)

// From is the sender's address in Config and SetArgs.
const From = "chat@example.test"

// Config returns the configuration that makes a cluster use the relay.
func (r *Relay) Config(publicURL string) chat.MailRelay {
	options := mailconfig.Options{ImplicitTLS: r.options.ImplicitTLS, User: r.options.User, CA: r.CA}
	return chat.MailRelay{Server: r.Address, From: From, PublicURL: publicURL, Options: options.String()}
}

// SetArgs returns the parleyd arguments that make a cluster use a relay with the default Options.
func (r *Relay) SetArgs() []string {
	return []string{"mail", "set", "--relay", r.Address, "--ca-file", r.CAFile, "--from", From}
}
