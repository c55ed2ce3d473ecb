package tlsdomain

import (
	"slices"
	"time"
)

// Servers coordinate their certificate orders through the log.
//
// The CA may send its challenge for a shared name to any server, and it limits how often a name may fail validation. If
// servers ordered independently, they could not respond to each other's challenges and would soon exceed that limit.
//
// Each name has its own certificate, so a failing name does not delay the others. A server orders the certificate for
// its own name, and any server may order the certificate for the shared name. An order takes up to three entries:
//
//  1. chat.BeginOrder opens the order. It is accepted only when an order is due, so one of several concurrent servers
//     wins.
//  2. chat.UpdateOrder publishes the challenge token to all servers. Only then does the server ask the CA to validate
//     the name.
//  3. chat.UpdateOrder stores the certificate or the error, and closes the order.
//
// If the ordering server fails, another server takes over after a timeout. Every update names its order, so a late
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

	ID          uint64          // row key
	Validations validationTimes // recent validation attempts, which the CA limits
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

// Order is a server's request to order a certificate.
type Order struct {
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

// WithOrder returns a copy of the domain in which an order has begun at cluster time now.
func (d *Domain) WithOrder(c Order, now int64) *Domain {
	cert := d.Certificate(c.Name)
	cert.Name = c.Name
	cert.Order = c.Order
	cert.Server = c.Server
	cert.Up = c.Up
	cert.Addresses = c.Addresses
	cert.Open = true
	cert.Token = ""
	cert.Time = now
	return d.withCertificate(cert).withoutExpired(now, c.DateMs)
}

// withCertificate returns a copy of the domain with cert added or replaced.
func (d *Domain) withCertificate(cert Certificate) *Domain {
	next := d.Clone()
	if i := d.find(cert.Name); i >= 0 {
		next.Certificates[i] = cert
		return next
	}
	if n := len(d.Certificates); n > 0 {
		cert.ID = d.Certificates[n-1].ID + 1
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
func (d *Domain) OrderDelay(c Order, now int64) time.Duration {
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
func (c Certificate) retryWait(next Order, now int64) time.Duration {
	again := next.Server == c.Server // another server's resolver may return other addresses
	changed := again && ((next.Addresses != "" && next.Addresses != c.Addresses) || next.Up > c.Up)
	pause := time.Duration(0)
	anHour := len(c.Validations)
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
		anHour = len(c.Validations) - 1
	}
	if next.BadRecords && c.Failures > 0 {
		anHour = len(c.Validations) - 2
	}
	wait := pause - time.Duration(now-c.Time)
	if counted := c.Validations[anHour-1]; counted != 0 {
		wait = max(wait, time.Hour-time.Duration(now-counted))
	}
	return wait
}

func (c Certificate) lifetime() time.Duration { return milliseconds(c.NotAfterMs - c.NotBeforeMs) }

// milliseconds converts ms to a Duration, clamped to about 30 years so that sums do not overflow.
func milliseconds(ms int64) time.Duration {
	return time.Duration(min(max(ms, -1e12), 1e12)) * time.Millisecond
}

// Progress is the challenge token, the certificate or the error of an open order.
type Progress struct {
	Name  string
	Order uint64

	Token string

	Chain, Key              string
	NotBeforeMs, NotAfterMs int64

	Error  string
	Away   bool  // the CA did not respond
	HoldNs int64 // retry delay requested by the CA
}

// maxHold caps the retry delay that a CA can request. Let's Encrypt requests at most a week.
const maxHold = int64(7 * 24 * time.Hour)

// WithProgress returns a copy of the domain in which an open order has progressed at cluster time now.
func (d *Domain) WithProgress(c Progress, now int64) *Domain {
	cert := d.Certificate(c.Name)
	switch {
	case c.Chain != "":
		cert.Chain = c.Chain
		cert.Key = c.Key
		cert.NotBeforeMs = c.NotBeforeMs
		cert.NotAfterMs = c.NotAfterMs
		cert.Directory = d.Directory
		cert.RenewalRequested = false
		cert.Failures = 0
		// Without a challenge token, the CA reused an earlier validation and did not check these addresses.
		if cert.Token != "" {
			cert.ValidatedAddresses = cert.Addresses
		}
		cert.end(now, Progress{})
	case c.Error != "":
		if cert.Token == "" && !c.Away {
			cert.Validations.add(now)
		}
		if c.Away != cert.Away {
			cert.Failures = 0
		}
		cert.Failures++
		cert.end(now, c)
	case c.Token != cert.Token: // count the validation now, because the server may crash before it reports the result
		cert.Token = c.Token
		cert.Validations.add(now)
	}
	return d.withCertificate(cert)
}

func (c *Certificate) end(now int64, how Progress) {
	c.Open = false
	c.Token = ""
	c.Time = now
	c.Error = how.Error
	c.Away = how.Away
	c.HoldNs = min(max(how.HoldNs, 0), maxHold)
}

// WithRenewal returns a copy of the domain in which the renewal of all certificates has been requested.
func (d *Domain) WithRenewal() *Domain {
	next := d.Clone()
	for i := range next.Certificates {
		next.Certificates[i].RenewalRequested = true
		next.Certificates[i].Failures = 0
	}
	return next
}
