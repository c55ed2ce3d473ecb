// Package certs obtains and renews the certificates for a cluster's domain through ACME, responds to the CA's
// challenges, and checks the DNS records. core/chat/certificate.go decides which server places an order and when. See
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
	"parley/realnet/wire"
)

// Cluster is what one server knows of its cluster's domain, and how it changes that. It is safe for concurrent use.
type Cluster struct {
	Self uint64
	Fork uint64 // the cluster was restored from a backup at this index; 0: it was not restored
	Dir  string // the server's
	Log  *slog.Logger
	Warn func(topic, text string) // an empty text ends the topic's warning

	// Decide gives a command of an operator, and returns once this server has applied it.
	Decide func(context.Context, chat.Command) (chat.Code, error)
	// CatchUp waits until this server has applied all that was acknowledged before, or ctx ends.
	CatchUp func(context.Context)
	// Look fails only if the server is stopping.
	Look func(context.Context) (Situation, bool)

	domain    atomic.Pointer[version]
	requested atomic.Pointer[chat.SetDomain] // see TakeRequest
	report    atomic.Pointer[report]
	flag      atomic.Value // see StartedWith
	uses      sync.Map     // of use: when it last happened, in Unix milliseconds
}

// Situation is the cluster at one moment, as one server sees it.
type Situation struct {
	Time    int64 // cluster time
	Level   uint8
	Members []Member
}

// Member is a server of the cluster.
type Member struct {
	ID      uint64
	Address string // host:port, for the other servers
	Up      bool
	Shared  string // the origin that it shares with others: see wire.PageNote
}

type version struct {
	domain   *chat.Domain
	outdated chan struct{}
}

type report struct {
	certificates []*wire.CertificateStatus
	records      []*wire.DNSRecord
}

// Publish takes the domain as it is applied. One goroutine calls it, first before any other method.
func (c *Cluster) Publish(d *chat.Domain) {
	if old := c.domain.Load(); old == nil {
		c.domain.Store(&version{d, make(chan struct{})})
	} else if old.domain != d {
		close(c.domain.Swap(&version{d, make(chan struct{})}).outdated)
	}
}

// Domain gives the present domain, or nil, and a channel that is closed when anything in it changes.
func (c *Cluster) Domain() (*chat.Domain, <-chan struct{}) {
	v := c.domain.Load()
	return v.domain, v.outdated
}

// ShowCertificate puts a certificate that somebody else renews into the server's status.
func (c *Cluster) ShowCertificate(cert *wire.CertificateStatus) {
	c.report.Store(&report{certificates: []*wire.CertificateStatus{cert}})
}

// StartedWith notes the value of the server's --domain. A next start with the same flags would undo a
// change of the domain.
func (c *Cluster) StartedWith(flag string) { c.flag.Store(flag) }

// Describe fills in a status. It tells no key.
func (c *Cluster) Describe(status *wire.StatusReply) {
	if d, _ := c.Domain(); d != nil {
		status.Domain = &wire.DomainStatus{Name: d.Name, Directory: d.Directory}
		c.describeOldNames(status, d, time.Now())
		if flag, _ := c.flag.Load().(string); flag != d.Name && c.requested.Load() == nil {
			status.Domain.Flag = flag
		}
	} else if asked := c.requested.Load(); asked != nil && asked.Name != "" {
		status.Domain = &wire.DomainStatus{Name: asked.Name}
	}
	if r := c.report.Load(); r != nil {
		status.Certificates = r.certificates
		if status.Domain != nil {
			status.Domain.Records = r.records
		}
	}
}

// pause waits so long, or until wake is closed; false: ctx has ended.
func pause(ctx context.Context, d time.Duration, wake <-chan struct{}) bool {
	select {
	case <-ctx.Done():
	case <-wake:
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
