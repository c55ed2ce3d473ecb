// Package certs obtains and renews the certificates for a cluster's domain through ACME, responds to the CA's
// challenges, and checks the DNS records. core/chat/tlsdomain decides which server places an order and when. See
// docs/operating/https.md.
//
// The time of the next order for a name depends on the result of the previous order:
//
//   - After a success: when two thirds of the certificate's lifetime have passed, or earlier if the CA requests it
//     (renewal_info.go).
//   - If the CA did not respond: after 5 s, with exponential backoff up to 5 minutes.
//   - After a rejection or a failed validation: after 15 s, then 2, 10 and 50 minutes, then 1, 2 and 4 hours. A change
//     to the name's DNS records or the return of a server shortens the delay to 2 s.
//   - After a rate limit: at the time that the CA specifies.
//
// The servers request at most five validations per name per hour, because Let's Encrypt allows five failures. The
// backoff is replicated state, so a restart or a leader change does not shorten it.
//
// Because a long backoff could outlast a short-lived certificate, the delay is capped at a twentieth of the
// certificate's lifetime. After the certificate expires, the delay may grow to half the time since expiry. A delay
// requested by the CA is always honoured.
package certs

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"parley/core/chat"
	"parley/core/chat/tlsdomain"
	"parley/realnet/wire"
)

// Cluster gives one server access to its cluster's domain settings: it holds the applied state and the callbacks that
// change it. It is safe for concurrent use.
type Cluster struct {
	Self         uint64
	RestoreIndex uint64 // log index at which the cluster was restored from a backup, or 0
	Dir          string // the server's data directory
	Log          *slog.Logger
	Warn         func(topic, text string) // sets a topic's warning; an empty text clears it

	// Propose proposes an operator command, and returns once this server has applied it.
	Propose func(context.Context, chat.Command) (chat.Code, error)
	// CatchUp waits until this server has applied every entry that was acknowledged before the call, or ctx is
	// cancelled.
	CatchUp func(context.Context)
	// View returns the current state of the cluster. It returns false only if the server is stopping.
	View func(context.Context) (ClusterView, bool)

	domain atomic.Pointer[domainVersion]
	// pendingRequest is the domain change that was requested on the command line and that the cluster hasn't committed
	// yet.
	pendingRequest atomic.Pointer[chat.SetDomain]
	status         atomic.Pointer[statusReport]
	domainFlag     atomic.Value // the value of the server's --domain flag
	oldNameUses    sync.Map     // maps an oldNameUse to its latest time, in Unix milliseconds
}

// ClusterView is one server's view of the cluster at a point in time.
type ClusterView struct {
	Time    int64 // cluster time
	Members []Member
}

// Member is a server of the cluster.
type Member struct {
	ID      uint64
	Address string // the host:port at which peers reach it
	Up      bool
	// SharedOrigin is the web app origin that this member shares with other servers, as announced in wire.PageNote.
	SharedOrigin string
}

// domainVersion is one published state of the domain. outdated is closed when a newer state replaces it.
type domainVersion struct {
	domain   *tlsdomain.Domain
	outdated chan struct{}
}

type statusReport struct {
	certificates []*wire.CertificateStatus
	records      []*wire.DNSRecord
}

// Publish makes d, the domain in the applied state, visible to other goroutines. Only one goroutine may call it, and it
// must be called before any other method.
func (c *Cluster) Publish(d *tlsdomain.Domain) {
	if old := c.domain.Load(); old == nil {
		c.domain.Store(&domainVersion{d, make(chan struct{})})
	} else if old.domain != d {
		close(c.domain.Swap(&domainVersion{d, make(chan struct{})}).outdated)
	}
}

// Domain returns the current domain, or nil if there is none, and a channel that is closed when the domain changes.
func (c *Cluster) Domain() (*tlsdomain.Domain, <-chan struct{}) {
	v := c.domain.Load()
	return v.domain, v.outdated
}

// SetExternalCertificate adds an externally managed certificate to the server's status.
func (c *Cluster) SetExternalCertificate(cert *wire.CertificateStatus) {
	c.status.Store(&statusReport{certificates: []*wire.CertificateStatus{cert}})
}

// SetDomainFlag records the value of the server's --domain flag, so that the status can show when restarting with the
// same flags would revert a change of domain.
func (c *Cluster) SetDomainFlag(flag string) { c.domainFlag.Store(flag) }

// Describe adds the domain, certificates and DNS records to status. It never includes private keys.
func (c *Cluster) Describe(status *wire.StatusReply) {
	if d, _ := c.Domain(); d != nil {
		status.Domain = &wire.DomainStatus{Name: d.Name, Directory: d.Directory}
		c.describeOldNames(status, d, time.Now())
		if flag, _ := c.domainFlag.Load().(string); flag != d.Name && c.pendingRequest.Load() == nil {
			status.Domain.Flag = flag
		}
	} else if asked := c.pendingRequest.Load(); asked != nil && asked.Name != "" {
		status.Domain = &wire.DomainStatus{Name: asked.Name}
	}
	if r := c.status.Load(); r != nil {
		status.Certificates = r.certificates
		if status.Domain != nil {
			status.Domain.Records = r.records
		}
	}
}

// sleepOrWake waits for d or until wake is closed. It returns false if ctx has been cancelled.
func sleepOrWake(ctx context.Context, d time.Duration, wake <-chan struct{}) bool {
	select {
	case <-ctx.Done():
	case <-wake:
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
