// Package trust decides which servers a client speaks to, and reads and writes invitations.
//
// There is no certificate authority. Each server makes a key pair, and a [Key] is the short name of its public half. An
// [Invitation] has the addresses and keys of a cluster, and may have a code with which a person can sign up. [ParseInvitation]
// reads one; [ResolveInvitation] also takes the link to a cluster's page.
//
// A [Keyring] begins with the keys of an invitation, or with the [ClusterKeys] that a program has kept. A client that has it
// accepts only those keys, and learns the keys of new servers from the servers that it knows:
//
//	invite, err := trust.ParseInvitation(text)
//	…
//	cfg := client.Config{Servers: invite.Servers, Keys: trust.NewKeyring(invite.ClusterKeys(), save)}
//
// A server that is not accepted gives a [TLSError], which says why.
package trust
