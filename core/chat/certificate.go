package chat

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// Servers coordinate their certificate orders through the log.
//
// The CA may send its challenge for a shared name to any server, and it limits how often a name may fail validation. If
// servers ordered independently, they could not respond to each other's challenges and would soon exceed that limit.
//
// Each name has its own certificate, so a failing name does not delay the others. A server orders the certificate for
// its own name, and any server may order the certificate for the shared name. An order takes up to three entries:
//
//  1. BeginOrder opens the order. Apply accepts it only when an order is due, so one of several concurrent servers
//     wins.
//  2. UpdateOrder publishes the challenge token to all servers. Only then does the server ask the CA to validate the
//     name.
//  3. UpdateOrder stores the certificate or the error, and closes the order.
//
// If the ordering server fails, another server takes over after a timeout. Every UpdateOrder names its order, so a late
// update from the first server is rejected. A validation counts towards the CA's limit as soon as its token is
// published, because the server may crash before it reports the result. The delays between attempts are measured in
// cluster time, so they persist across restarts and leader changes instead of depending on one server's memory.

// Certificate is the certificate for one DNS name, together with the state of its last order.
type Certificate struct {
	Name string

	Chain, Key              string // PEM; empty until a certificate is issued
	NotBeforeMs, NotAfterMs int64  // validity period, in Unix milliseconds
	Directory               string // directory URL of the issuing CA
	// ValidatedAddresses holds the IP addresses that the name resolved to when the CA last validated it.
	ValidatedAddresses string
	RenewalRequested   bool // an operator has requested renewal

	// The remaining fields describe the last order.

	Order, Server, Up uint64 // Up is the number of reachable servers when the order began
	// Addresses holds the name's IP addresses as the ordering server resolved them.
	Addresses string
	Open      bool
	Token     string // the challenge token, while the order is open
	Time      int64  // cluster time at which the order began or ended
	Error     string
	Away      bool // the order failed without a response from the CA
	// Failures counts consecutive failed orders. It restarts when failures change between a CA error and no response
	// (Away).
	Failures uint64
	HoldNs   int64 // retry delay requested by the CA

	id          uint64 // row key
	validations validationTimes
}

// validationTimes holds the cluster times of the last validation attempts for a name, newest first. Unused slots are 0.
// Let's Encrypt allows five failures per hour.
type validationTimes [5]int64

func (v *validationTimes) add(time int64) {
	copy(v[1:], v[:])
	v[0] = max(time, 1)
}

// Certificate returns the certificate for a name, or the zero value if none was ever ordered.
func (d *Domain) Certificate(name string) Certificate {
	if i := d.find(name); i >= 0 {
		return d.Certificates[i]
	}
	return Certificate{}
}

func (d *Domain) find(name string) int {
	return slices.IndexFunc(d.Certificates, func(c Certificate) bool { return c.Name == name })
}

// RenewAtMs returns the Unix time in milliseconds at which two thirds of the certificate's lifetime have passed.
func (c Certificate) RenewAtMs() int64 { return c.NotBeforeMs + (c.NotAfterMs-c.NotBeforeMs)/3*2 }

// The errors for orders.
const (
	// OrderNotDue means that a server tried to order a certificate too early, or for a name that it is not responsible
	// for. Only servers receive this error.
	// Rejected: no action is needed. The server orders the certificate when it is due.
	OrderNotDue Code = "E_ORDER_NOT_DUE"
	// OrderEnded means that a certificate order has already finished or been replaced. Only servers receive this error.
	// Rejected: no action is needed. `parleyd status` shows the certificates.
	OrderEnded Code = "E_ORDER_ENDED"
)

// BeginOrder starts a server's ACME certificate order for a DNS name. It is rejected unless Domain.OrderDelay says that an
// order is due.
type BeginOrder struct {
	Name      string
	Server    uint64
	Order     uint64 // random ID chosen by the server, which makes retries idempotent
	DateMs    int64  // the server's wall clock
	Addresses string // the name's addresses as the server resolves them; empty if none or unknown
	Up        uint64 // number of servers that it is connected to, including itself
	// Down is the server that placed the name's last order, if that server is now unreachable. Otherwise it is 0.
	Down uint64

	BadRecords bool // DNS records are missing or wrong, so the order is likely to fail
}

func (c BeginOrder) info() Info {
	return Info{Kind: 45, Name: "beginorder", Level: Teams, From: FromOperators, Rate: Unlimited,
		WhenDiskIsShort: true, Background: true}
}

func (c BeginOrder) fields(v *codec.Visitor) Command {
	v.Text(&c.Name)
	v.Number(&c.Server, &c.Order)
	v.Signed(&c.DateMs)
	v.Text(&c.Addresses)
	v.Number(&c.Up, &c.Down)
	v.Flag(&c.BadRecords)
	return c
}

func (c BeginOrder) audit(*Outcome) string {
	return fmt.Sprintf("began to order a certificate for %s, on n%d", c.Name, c.Server)
}

func (c BeginOrder) apply(s *State, x execution) {
	if s.domain == nil {
		x.out.Result.Code = NoDomain
		return
	}
	cert := s.domain.Certificate(c.Name)
	switch {
	case cert.Open && cert.Order == c.Order: // a retry
	case c.Name != s.domain.Name && c.Name != s.domain.ServerName(c.Server), c.Order == cert.Order,
		s.domain.OrderDelay(c, x.at.Time) > 0:
		x.out.Result.Code = OrderNotDue
	default:
		cert.Name = c.Name
		cert.Order = c.Order
		cert.Server = c.Server
		cert.Up = c.Up
		cert.Addresses = c.Addresses
		cert.Open = true
		cert.Token = ""
		cert.Time = x.at.Time
		s.putDomain(s.domain.withCertificate(cert).withoutExpired(x.at.Time, c.DateMs))
	}
}

// withCertificate returns a copy of the domain with cert added or replaced.
func (d *Domain) withCertificate(cert Certificate) *Domain {
	next := d.clone()
	if i := d.find(cert.Name); i >= 0 {
		next.Certificates[i] = cert
		return next
	}
	if n := len(d.Certificates); n > 0 {
		cert.id = d.Certificates[n-1].id + 1
	}
	next.Certificates = append(next.Certificates, cert)
	return next
}

// withoutExpired removes expired certificates that are no longer renewed, such as those of removed servers and earlier
// domains. One server's clock is not trusted, so the certificate's lifetime must also have passed in cluster time.
func (d *Domain) withoutExpired(now, dateMs int64) *Domain {
	d.Certificates = slices.DeleteFunc(d.Certificates, func(c Certificate) bool {
		return c.NotAfterMs < dateMs && time.Duration(now-c.Time) > max(c.lifetime(), 24*time.Hour)
	})
	return d
}

// OrderTimeout is how long a server may work on an order. Another server may take over shortly afterwards.
const OrderTimeout = 90 * time.Second

// retryBackoff is the backoff after the first, second and later consecutive failures.
var retryBackoff = [...]time.Duration{15 * time.Second, 2 * time.Minute, 10 * time.Minute, 50 * time.Minute, time.Hour,
	2 * time.Hour, 4 * time.Hour}

// OrderDelay returns how long a server must wait, from cluster time now, before it may order a certificate. The result is 0
// or less if an order is due.
func (d *Domain) OrderDelay(c BeginOrder, now int64) time.Duration {
	cert := d.Certificate(c.Name)
	if cert.Name == "" {
		return 0
	}
	since := time.Duration(now - cert.Time)
	current := cert.Chain != "" && cert.Directory == d.Directory
	wait := cert.retryWait(c, now)
	// A CA with short-lived certificates expects more orders, and a long backoff would outlast the certificate.
	if current {
		wait = min(wait, max(cert.lifetime()/20, milliseconds(c.DateMs-cert.NotAfterMs)/2)-since)
	}
	if current && !cert.RenewalRequested {
		wait = max(wait, milliseconds(cert.RenewAtMs()-c.DateMs))
		if cert.Error == "" && !cert.Open { // otherwise a server whose clock is far ahead would renew endlessly
			wait = max(wait, min(cert.lifetime()/3, time.Hour)-since)
		}
	}
	switch {
	case cert.Open && c.Down != cert.Server:
		return max(wait, OrderTimeout+30*time.Second-since)
	case cert.Open:
		return max(wait, 10*time.Second-since)
	}
	return max(wait, time.Duration(cert.HoldNs)-since)
}

// retryWait returns the part of OrderDelay that is caused by failures. Of the five validations allowed per hour, one is
// reserved for a change in the name's addresses, in the reachable servers, or an operator's renewal request. Two are
// reserved while the DNS records look wrong.
func (c Certificate) retryWait(next BeginOrder, now int64) time.Duration {
	again := next.Server == c.Server // another server's resolver may return other addresses
	changed := again && ((next.Addresses != "" && next.Addresses != c.Addresses) || next.Up > c.Up)
	pause := time.Duration(0)
	anHour := len(c.validations)
	switch {
	case c.Failures == 0:
	case c.Away:
		pause = min(5*time.Second<<min(c.Failures-1, 6), 5*time.Minute)
		if again {
			pause += 2 * time.Second // lets another server, which may reach the CA, try first
		}
	case changed:
		pause = 2 * time.Second
	default:
		pause = retryBackoff[min(c.Failures, uint64(len(retryBackoff)))-1]
		anHour = len(c.validations) - 1
	}
	if next.BadRecords && c.Failures > 0 {
		anHour = len(c.validations) - 2
	}
	wait := pause - time.Duration(now-c.Time)
	if counted := c.validations[anHour-1]; counted != 0 {
		wait = max(wait, time.Hour-time.Duration(now-counted))
	}
	return wait
}

func (c Certificate) lifetime() time.Duration { return milliseconds(c.NotAfterMs - c.NotBeforeMs) }

// milliseconds converts ms to a Duration, clamped to about 30 years so that sums do not overflow.
func milliseconds(ms int64) time.Duration {
	return time.Duration(min(max(ms, -1e12), 1e12)) * time.Millisecond
}

// UpdateOrder reports progress on an open certificate order. It closes the order if Chain or Error is set, and
// otherwise publishes the ACME challenge Token to all servers.
type UpdateOrder struct {
	Name  string
	Order uint64

	Token string

	Chain, Key              string
	NotBeforeMs, NotAfterMs int64

	Error  string
	Away   bool  // the CA did not respond
	HoldNs int64 // retry delay requested by the CA
}

func (c UpdateOrder) info() Info {
	return Info{Kind: 46, Name: "updateorder", Level: Teams, From: FromOperators, Rate: Unlimited,
		WhenDiskIsShort: true, Background: true,
		Bytes: len(c.Chain) + len(c.Key) + len(c.Error)}
}

func (c UpdateOrder) fields(v *codec.Visitor) Command {
	v.Text(&c.Name)
	v.Number(&c.Order)
	v.Text(&c.Token, &c.Chain, &c.Key)
	v.Signed(&c.NotBeforeMs, &c.NotAfterMs)
	v.Text(&c.Error)
	v.Flag(&c.Away)
	v.Signed(&c.HoldNs)
	return c
}

func (c UpdateOrder) audit(*Outcome) string {
	switch {
	case c.Chain != "":
		return "got a certificate for " + c.Name
	case c.Error != "":
		return "got no certificate for " + c.Name + ": " + c.Error
	}
	return ""
}

// maxHold caps the retry delay that a CA can request. Let's Encrypt requests at most a week.
const maxHold = 7 * dayNs

func (c UpdateOrder) apply(s *State, x execution) {
	if s.domain == nil {
		x.out.Result.Code = NoDomain
		return
	}
	cert := s.domain.Certificate(c.Name)
	switch {
	case !cert.Open || cert.Order != c.Order:
		x.out.Result.Code = OrderEnded
		return
	case c.Chain != "":
		cert.Chain = c.Chain
		cert.Key = c.Key
		cert.NotBeforeMs = c.NotBeforeMs
		cert.NotAfterMs = c.NotAfterMs
		cert.Directory = s.domain.Directory
		cert.RenewalRequested = false
		cert.Failures = 0
		// Without a challenge token, the CA reused an earlier validation and did not check these addresses.
		if cert.Token != "" {
			cert.ValidatedAddresses = cert.Addresses
		}
		cert.end(x.at.Time, UpdateOrder{})
	case c.Error != "":
		if cert.Token == "" && !c.Away {
			cert.validations.add(x.at.Time)
		}
		if c.Away != cert.Away {
			cert.Failures = 0
		}
		cert.Failures++
		cert.end(x.at.Time, c)
	case c.Token != cert.Token: // count the validation now, because the server may crash before it reports the result
		cert.Token = c.Token
		cert.validations.add(x.at.Time)
	}
	s.putDomain(s.domain.withCertificate(cert))
}

func (c *Certificate) end(now int64, how UpdateOrder) {
	c.Open = false
	c.Token = ""
	c.Time = now
	c.Error = how.Error
	c.Away = how.Away
	c.HoldNs = min(max(how.HoldNs, 0), maxHold)
}

// RenewCertificates makes the servers order new certificates as soon as the CA's rate limits allow.
type RenewCertificates struct{}

func (RenewCertificates) info() Info {
	return Info{Kind: 47, Name: "renewcertificates", Level: Teams, From: FromOperators, Rate: Unlimited,
		WhenDiskIsShort: true}
}
func (c RenewCertificates) fields(*codec.Visitor) Command { return c }

func (RenewCertificates) audit(*Outcome) string { return "asked for new certificates" }

func (RenewCertificates) apply(s *State, x execution) {
	if s.domain == nil {
		x.out.Result.Code = NoDomain
		return
	}
	next := s.domain.clone()
	for i := range next.Certificates {
		next.Certificates[i].RenewalRequested = true
		next.Certificates[i].Failures = 0
	}
	s.putDomain(next)
}

var certificateTable = &row.Table{
	Name: "certificate", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(Certificate)),
}

func (cert *Certificate) columns(c *columnVisitor) {
	c.number("id", &cert.id)
	c.number("last_order", &cert.Order)
	c.number("server", &cert.Server)
	c.number("up", &cert.Up)
	c.number("failures", &cert.Failures)
	c.number("not_before", &cert.NotBeforeMs)
	c.number("not_after", &cert.NotAfterMs)
	c.number("time", &cert.Time)
	c.number("hold", &cert.HoldNs)
	c.number("validation1", &cert.validations[0])
	c.number("validation2", &cert.validations[1])
	c.number("validation3", &cert.validations[2])
	c.number("validation4", &cert.validations[3])
	c.number("validation5", &cert.validations[4])
	c.flag("wanted", &cert.RenewalRequested)
	c.flag("open", &cert.Open)
	c.flag("away", &cert.Away)
	c.blob("name", &cert.Name)
	c.blob("chain", &cert.Chain)
	c.blob("private_key", &cert.Key)
	c.blob("directory", &cert.Directory)
	c.blob("proven", &cert.ValidatedAddresses)
	c.blob("addresses", &cert.Addresses)
	c.blob("token", &cert.Token)
	c.blob("error", &cert.Error)
}

func (c Certificate) row() row.Row { return rowOf(certificateTable, &c) }

func (s *State) loadCertificate(values []row.Value) error {
	var c Certificate
	readRow(values, &c)
	d := s.domain
	conflicts := func(o Certificate) bool { return o.Name == c.Name || o.id >= c.id }
	if d == nil || c.Name == "" || c.id > maxKey || slices.ContainsFunc(d.Certificates, conflicts) {
		return fmt.Errorf("certificate %d has no domain, no name of its own, or is out of order", c.id)
	}
	d.Certificates = append(d.Certificates, c) // safe because the domain is not shared yet
	return nil
}

var certificateState = &table{
	// Rows are validated on load, so the consistency check skips this table.
	Table: certificateTable, forget: outlivesAccounts, check: checkedElsewhere,
	loadRow: (*State).loadCertificate,
	rows: func(s *State, each func(row.Row)) {
		for _, c := range s.certificates() {
			each(c.row())
		}
	},
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		for _, c := range s.certificates() {
			if c.id == key[0] {
				return c.row(), true
			}
		}
		return row.Row{}, false
	},
	restore: restoresOnceConfirmed,
}

func (s *State) certificates() []Certificate {
	if s.domain == nil {
		return nil
	}
	return s.domain.Certificates
}
