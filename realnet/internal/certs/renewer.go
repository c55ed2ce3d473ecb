package certs

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/acme"

	"parley/core/chat"
	"parley/core/chat/tlsdomain"
	"parley/realnet/wire"
)

// Renewer manages one server's certificates for a domain. A change of the domain's name requires a new Renewer.
type Renewer struct {
	cluster             *Cluster
	sharedName, ownName string // the cluster-wide name and this server's own name

	listening    atomic.Bool // whether the server is listening on its HTTPS port
	lastDNSCheck atomic.Pointer[dnsCheckResult]
	// probes tracks this server's test connections to its own DNS addresses. It maps each one's random TLS server name
	// to whether the connection has arrived.
	probes       sync.Map
	parsedCerts  sync.Map // maps a name to its most recently parsed *parsedCert
	renewalInfos sync.Map // maps a name to its latest renewalInfo

	// catchUpSlot lets only one ACME challenge at a time wait for this server to catch up with the Raft log, because
	// any client can pretend to be the CA and trigger such a wait.
	catchUpSlot chan struct{}
}

type parsedCert struct {
	chain string
	cert  *tls.Certificate
}

// NewRenewer returns a Renewer for the current name of d.
func NewRenewer(c *Cluster, d *tlsdomain.Domain) *Renewer {
	return &Renewer{cluster: c, sharedName: d.Name, ownName: d.ServerName(c.Self), catchUpSlot: make(chan struct{}, 1)}
}

// MarkListening records that the server is listening on its HTTPS port. No certificate is ordered before then, because
// the CA couldn't validate the name.
func (k *Renewer) MarkListening() { k.listening.Store(true) }

// Run orders certificates, checks the DNS records and updates the status and warnings until ctx is cancelled.
func (k *Renewer) Run(ctx context.Context) {
	var work sync.WaitGroup
	work.Go(func() { k.watchDNS(ctx) })
	work.Go(func() { k.poll(ctx, func(d *tlsdomain.Domain, now ClusterView) { k.orderIfDue(ctx, d, now) }) })
	work.Go(func() {
		k.poll(ctx, func(d *tlsdomain.Domain, _ ClusterView) { k.checkRenewalInfo(ctx, d, time.Now()) })
	})
	k.poll(ctx, k.updateStatus)
	work.Wait()
	k.cluster.status.Store(nil)
	for topic := range k.warnings(&tlsdomain.Domain{}, nil, &dnsCheckResult{}) {
		k.cluster.Warn(topic, "")
	}
}

func (k *Renewer) names() []string { return []string{k.sharedName, k.ownName} }

// poll calls f every second and whenever the domain changes, until ctx is cancelled.
func (k *Renewer) poll(ctx context.Context, f func(*tlsdomain.Domain, ClusterView)) {
	for {
		d, changed := k.cluster.Domain()
		if now, ok := k.servingView(ctx); ok && d != nil && d.Name == k.sharedName {
			f(d, now)
		}
		if !sleepOrWake(ctx, time.Second, changed) {
			return
		}
	}
}

// servingView returns the cluster's state, omitting the members that don't serve the domain.
func (k *Renewer) servingView(ctx context.Context) (ClusterView, bool) {
	now, ok := k.cluster.View(ctx)
	now.Members = slices.DeleteFunc(now.Members, func(m Member) bool { return m.SharedOrigin != "https://"+k.sharedName })
	return now, ok
}

// newBeginOrder returns the command that this server would propose to begin an order for name now.
func (k *Renewer) newBeginOrder(d *tlsdomain.Domain, name string, now ClusterView) chat.BeginOrder {
	begin := chat.BeginOrder{Name: name, Server: k.cluster.Self, Order: rand.Uint64(), DateMs: time.Now().UnixMilli()}
	begin.Down = d.Certificate(name).Server
	for _, m := range now.Members {
		if m.Up {
			begin.Up++
		}
		if m.Up && m.ID == begin.Down {
			begin.Down = 0
		}
	}
	if dns := k.lastDNSCheck.Load(); dns != nil {
		begin.Addresses = dns.addresses[name]
		begin.BadRecords = len(dns.badRecords(name)) > 0
	}
	return begin
}

// orderIfDue places one certificate order, if one is due.
func (k *Renewer) orderIfDue(ctx context.Context, d *tlsdomain.Domain, now ClusterView) {
	if dns := k.lastDNSCheck.Load(); dns == nil || !dns.wasListening {
		return
	}
	// A test restore shares the original cluster's ACME account, so its orders would use up the original's rate limit.
	if d.Inherited(k.cluster.RestoreIndex) {
		return
	}
	for _, name := range k.names() {
		// Close an order that an interrupted attempt of this server has left open.
		if cert := d.Certificate(name); cert.Open && cert.Server == k.cluster.Self {
			_, _ = k.cluster.Propose(ctx, chat.UpdateOrder{Name: name, Order: cert.Order, Away: true,
				Error: "the certificate request was interrupted. The servers will retry"})
			return
		}
		if begin := k.newBeginOrder(d, name, now); d.OrderDelay(tlsdomain.Order(begin), now.Time) <= 0 {
			if code, err := k.cluster.Propose(ctx, begin); err == nil && code == chat.OK {
				k.runOrder(ctx, begin)
				return
			}
		}
	}
}

func (k *Renewer) runOrder(ctx context.Context, begin chat.BeginOrder) {
	// If the order is still open, d still names the CA that was configured when the order began.
	d, _ := k.cluster.Domain()
	if d == nil || d.Certificate(begin.Name).Order != begin.Order || !d.Certificate(begin.Name).Open {
		return
	}
	limited, cancel := context.WithTimeout(ctx, tlsdomain.OrderTimeout)
	defer cancel()
	end, err := orderCertificate(limited, d, begin.Name, func(token string) error {
		code, err := k.cluster.Propose(limited, chat.UpdateOrder{Name: begin.Name, Order: begin.Order, Token: token})
		if err != nil || code != chat.OK {
			return permanentError("the challenge did not reach the other servers. Check that a majority is running")
		}
		return nil
	})
	if err != nil {
		end = describeOrderFailure(err, d.Directory, begin.Name)
	}
	end.Name = begin.Name
	end.Order = begin.Order
	// Propose waits for a majority. If it fails, orderIfDue closes the order later.
	_, _ = k.cluster.Propose(ctx, end)
}

// updateStatus publishes the state of the certificates and DNS records, and the related warnings.
func (k *Renewer) updateStatus(d *tlsdomain.Domain, now ClusterView) {
	dns := cmp.Or(k.lastDNSCheck.Load(), &dnsCheckResult{})
	r := &statusReport{records: dns.records}
	for _, name := range k.names() {
		cert := d.Certificate(name)
		status := &wire.CertificateStatus{Name: name, NotBeforeMs: cert.NotBeforeMs, NotAfterMs: cert.NotAfterMs,
			RenewAtMs: cert.RenewAtMs(), Ordering: cert.Open, Error: cert.Error}
		if d.Inherited(k.cluster.RestoreIndex) {
			status.Ordering = false // the open order belongs to the cluster that was backed up
		} else if !cert.Open && (cert.Error != "" || cert.RenewalRequested) {
			order := tlsdomain.Order(k.newBeginOrder(d, name, now))
			status.RetryInMs = max(0, d.OrderDelay(order, now.Time).Milliseconds())
		}
		r.certificates = append(r.certificates, status)
	}
	for topic, text := range k.warnings(d, now.Members, dns) {
		k.cluster.Warn(topic, text)
	}
	k.cluster.status.Store(r)
}

// warnings returns the text for each of the Renewer's warning topics, which is empty if there is no problem.
// Cluster-wide problems are reported only by the first server that is up, so that they appear in the status once. Their
// topics begin with "cluster", which stops parleyd from adding a server name, so administrators aren't warned again
// when another server takes over.
func (k *Renewer) warnings(d *tlsdomain.Domain, members []Member, dns *dnsCheckResult) map[string]string {
	advice := func(name string, server uint64) string {
		var list []string
		for _, record := range dns.badRecords(name) {
			if record.GetServer() == server {
				list = append(list, recordAdvice(record))
			}
		}
		return strings.Join(list, "; ")
	}
	var sharedCertificate, strayRecords, unconfirmed string
	if first := slices.IndexFunc(members, func(m Member) bool { return m.Up }); first < 0 ||
		members[first].ID == k.cluster.Self {
		sharedCertificate = certificateWarning(d.Certificate(k.sharedName), members, time.Now())
		strayRecords = advice(k.sharedName, 0)
		if d.Inherited(k.cluster.RestoreIndex) {
			unconfirmed = "certificates for " + k.sharedName + " are not requested or renewed, because this cluster was restored. Once the old cluster is permanently shut down, run parleyd confirm-restore"
		}
	}
	return map[string]string{
		"cluster certificate of " + k.sharedName: sharedCertificate,
		"cluster restore of " + k.sharedName:     unconfirmed,
		"cluster recall of " + k.sharedName:      k.earlyRenewalWarning(d.Certificate(k.sharedName), time.Now()),
		"recall of " + k.ownName:                 k.earlyRenewalWarning(d.Certificate(k.ownName), time.Now()),
		"cluster records of " + k.sharedName:     strayRecords,
		"certificate of " + k.ownName:            certificateWarning(d.Certificate(k.ownName), nil, time.Now()),
		"records of " + k.sharedName:             advice(k.sharedName, k.cluster.Self),
		"records of " + k.ownName:                advice(k.ownName, k.cluster.Self),
	}
}

// certificateWarning returns the warning about a certificate, or "" if there is none. servers lists the members that
// the CA may reach under the certificate's name.
func certificateWarning(cert tlsdomain.Certificate, servers []Member, now time.Time) string {
	end := time.UnixMilli(cert.NotAfterMs)
	date := end.UTC().Format("2006-01-02 15:04 UTC")
	overdue := cert.Chain != "" && now.UnixMilli() > (cert.RenewAtMs()+cert.NotAfterMs)/2
	state := fmt.Sprintf("the certificate for %s has not been renewed and expires on %s", cert.Name, date)
	switch {
	case cert.Error == "" && !overdue:
		return ""
	case cert.Chain == "":
		state = cert.Name + " has no certificate"
	case now.After(end):
		state = fmt.Sprintf("the certificate for %s expired on %s, so browsers reject it", cert.Name, date)
	}
	var text strings.Builder
	text.WriteString(state + ": " + cmp.Or(cert.Error,
		"renewal requires a majority of the servers and port 443. Check both, and this server's clock"))
	for _, m := range servers {
		if !m.Up && cert.Error != "" && !cert.Away {
			fmt.Fprintf(&text, ". The CA may have contacted n%d, which is down. If it stays down, delete its DNS record for %s",
				m.ID, cert.Name)
		}
	}
	return text.String()
}

// TLSConfig returns a configuration that selects certificates by server name and responds to ACME challenges. It offers
// only HTTP/1.1, as the web app always does.
func (k *Renewer) TLSConfig() *tls.Config {
	return &tls.Config{NextProtos: []string{"http/1.1"}, GetCertificate: k.selectCertificate,
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			if k.probes.CompareAndSwap(hello.ServerName, false, true) {
				return nil, errors.New("a probe of this server has arrived")
			}
			if slices.Equal(hello.SupportedProtos, []string{acme.ALPNProto}) {
				return &tls.Config{NextProtos: []string{acme.ALPNProto}, GetCertificate: k.challengeCertificate}, nil
			}
			return nil, nil
		}}
}

// selectCertificate selects the certificate for a TLS handshake. It falls back to the shared name's certificate if the
// requested name has none or belongs to another server.
func (k *Renewer) selectCertificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	d, _ := k.cluster.Domain()
	if d == nil {
		return nil, errors.New("the domain is off")
	}
	cert := d.Certificate(strings.ToLower(hello.ServerName))
	if another := cert.Name != k.ownName && cert.Name == d.ServerName(cert.Server); cert.Chain == "" || another {
		cert = d.Certificate(k.sharedName)
	}
	if cert.Chain == "" {
		return nil, fmt.Errorf("%s has no certificate yet", k.sharedName)
	}
	if p, ok := k.parsedCerts.Load(cert.Name); ok && p.(*parsedCert).chain == cert.Chain {
		return p.(*parsedCert).cert, nil
	}
	parsed, err := tls.X509KeyPair([]byte(cert.Chain), []byte(cert.Key))
	if err != nil {
		return nil, err
	}
	k.parsedCerts.Store(cert.Name, &parsedCert{cert.Chain, &parsed})
	return &parsed, nil
}

const catchUpTimeout = 3 * time.Second

// challengeCertificate returns the certificate for a TLS-ALPN-01 challenge. Another server may have only
// just published the token, so this server first catches up with the log.
func (k *Renewer) challengeCertificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	ctx, cancel := context.WithTimeout(hello.Context(), catchUpTimeout)
	defer cancel()
	select {
	case k.catchUpSlot <- struct{}{}:
		k.cluster.CatchUp(ctx)
		<-k.catchUpSlot
	case <-ctx.Done():
	}
	d, _ := k.cluster.Domain()
	name := strings.ToLower(hello.ServerName)
	if d == nil || d.Certificate(name).Token == "" {
		return nil, fmt.Errorf("no challenge is open for %q", name)
	}
	key, err := parseKey(d.AccountKey)
	if err != nil {
		return nil, err
	}
	cert, err := (&acme.Client{Key: key}).TLSALPN01ChallengeCert(d.Certificate(name).Token, name)
	return &cert, err
}
