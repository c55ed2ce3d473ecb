package realnet

import (
	"context"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/client"
	"parley/realnet/trust"
)

// This file keeps released names working that have moved to packages client and trust, where they are documented. Don't
// add new names here.

// Types of package client.
type (
	Client          = client.Client
	ClientConfig    = client.Config
	ClientPool      = client.Pool
	ClientStore     = client.Store
	Feed            = client.Feed
	FeedEndedError  = client.FeedEndedError
	FileLock        = client.FileLock
	GapError        = client.GapError
	LeaderError     = client.LeaderError
	LimitError      = client.LimitError
	NotAppliedError = client.NotAppliedError
	Note            = client.Note
	NoteKind        = client.NoteKind
	Observation     = client.Observation
	ObservationKind = client.ObservationKind
	OutboxDamage    = client.OutboxDamage
	OutboxFile      = client.OutboxFile
	Outcome         = client.Outcome
	PendingLine     = client.PendingLine
	Request         = client.Request
	ServerMember    = client.ServerMember
	ServerPolicy    = client.ServerPolicy
	ServerStatus    = client.ServerStatus
	UnknownError    = client.UnknownError
	Unreachable     = client.Unreachable
	VersionError    = client.VersionError
	WatchFrom       = client.WatchFrom
)

// Constants of package client.
const (
	DefaultPort = client.DefaultPort
	MaxKeys     = client.MaxKeys

	ServerLost    = client.ServerLost
	ServerBack    = client.ServerBack
	NoMajority    = client.NoMajority
	NeedsPassword = client.NeedsPassword
	Halted        = client.Halted
	Settled       = client.Settled
	Restored      = client.Restored
	FeedRefused   = client.FeedRefused

	Called     = client.Called
	Tried      = client.Tried
	Answered   = client.Answered
	Failed     = client.Failed
	Unsettled  = client.Unsettled
	LateAnswer = client.LateAnswer
	FeedOpened = client.FeedOpened
	Pushed     = client.Pushed
	Acked      = client.Acked
	FeedClosed = client.FeedClosed
)

// Errors of package client. They are the same values, so == and errors.Is work with either name.
var (
	ErrClosed      = client.ErrClosed
	ErrKeyUsed     = client.ErrKeyUsed
	ErrOlderEpoch  = client.ErrOlderEpoch
	ErrOutboxMoved = client.ErrOutboxMoved
)

// DefaultServers are the addresses that NewClient uses if none are configured. The initial value is
// [client.DefaultServers].
var DefaultServers = client.DefaultServers

// NewClient is [client.New], but defaults to this package's DefaultServers, which the caller may have reassigned.
func NewClient(cfg ClientConfig) (*Client, error) {
	if len(cfg.Servers) == 0 {
		cfg.Servers = DefaultServers
	}
	return client.New(cfg)
}

// NewClientPool returns a pool in which clients share connections. It is an alias of [client.NewPool].
func NewClientPool(owners, perConn int) *ClientPool { return client.NewPool(owners, perConn) }

// OpenOutbox opens the file that stores a device's pending commands. It is an alias of [client.OpenOutbox].
func OpenOutbox(path, lockPath string, device session.DeviceID) (*OutboxFile, error) {
	return client.OpenOutbox(path, lockPath, device)
}

// OpenOutboxUnder is like OpenOutbox, but uses the caller's lock. It is an alias of [client.OpenOutboxUnder].
func OpenOutboxUnder(lock *FileLock, path string, device session.DeviceID) (*OutboxFile, error) {
	return client.OpenOutboxUnder(lock, path, device)
}

// CreateOutbox recreates a missing outbox for a device that has already been used. It is an alias of
// [client.CreateOutbox].
func CreateOutbox(lock *FileLock, path string, device session.DeviceID) error {
	return client.CreateOutbox(lock, path, device)
}

// RepairOutbox repairs a corrupt outbox file. It is an alias of [client.RepairOutbox].
func RepairOutbox(lock *FileLock, path string, device session.DeviceID) (aside string, err error) {
	return client.RepairOutbox(lock, path, device)
}

// OpenFileLock opens a lock file that processes use for mutual exclusion. It is an alias of [client.OpenFileLock].
func OpenFileLock(path string) (*FileLock, error) { return client.OpenFileLock(path) }

// OpenFileLocks is like OpenFileLock for a lock that spans several files. It is an alias of [client.OpenFileLocks].
func OpenFileLocks(path string, also ...string) (*FileLock, error) {
	return client.OpenFileLocks(path, also...)
}

// ServerAddresses validates and normalises a list of server addresses. It is an alias of [client.ServerAddresses].
func ServerAddresses(list []string) ([]string, error) { return client.ServerAddresses(list) }

// WhyText explains to the user why a server ended an event feed. It is an alias of [client.WhyText].
func WhyText(why replica.Why, by string) string { return client.WhyText(why, by) }

// Types of package trust.
type (
	ClusterKeys = trust.ClusterKeys
	Invitation  = trust.Invitation
	Key         = trust.Key
	Keyring     = trust.Keyring
	Lifetime    = trust.Lifetime
	TLSError    = trust.TLSError
	TLSProblem  = trust.TLSProblem
)

// Constants of package trust.
const (
	ServersPath = trust.ServersPath

	NoTLS        = trust.NoTLS
	UnknownKey   = trust.UnknownKey
	ChangedKey   = trust.ChangedKey
	OtherCluster = trust.OtherCluster
)

// NewKeyring returns a store of the server keys that a client trusts. It is an alias of [trust.NewKeyring].
func NewKeyring(known ClusterKeys, save func(ClusterKeys)) *Keyring {
	return trust.NewKeyring(known, save)
}

// NewInvite generates an invite code and the command that registers it. It is an alias of [trust.NewInvite].
func NewInvite(uses int, life time.Duration, admin bool) (code []byte, cmd chat.CreateInvite) {
	return trust.NewInvite(uses, life, admin)
}

// ParseInvitation parses the text of an invitation to a cluster. It is an alias of [trust.ParseInvitation].
func ParseInvitation(text string) (in Invitation, err error) { return trust.ParseInvitation(text) }

// ResolveInvitation is [trust.ResolveInvitation].
func ResolveInvitation(ctx context.Context, text string) (Invitation, error) {
	return trust.ResolveInvitation(ctx, text)
}
