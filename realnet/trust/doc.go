// Package trust determines which servers a client trusts, and parses and formats invitations.
//
// There is no certificate authority. Each server generates a key pair, and a [Key] is the fingerprint of its public
// key. An [Invitation] contains a cluster's addresses and keys, and optionally a sign-up code. [ParseInvitation] parses
// an invitation, and [ResolveInvitation] also accepts a link to a cluster's web app.
//
// A [Keyring] starts with the keys from an invitation, or with the [ClusterKeys] that a program has saved. A client
// with a keyring accepts only those keys, and learns the keys of new servers from servers that it already trusts:
//
//	invite, err := trust.ParseInvitation(text)
//	…
//	cfg := client.Config{Servers: invite.Servers, Keys: trust.NewKeyring(invite.ClusterKeys(), save)}
//
// Connecting to an untrusted server returns a [TLSError] that gives the reason.
package trust
