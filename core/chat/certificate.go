package chat

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/codec"
	"parley/core/chat/tlsdomain"
	"parley/core/row"
)

// Certificates holds the cluster's domain and the TLS certificates that were ordered for it.
type Certificates struct {
	s *State

	domain *tlsdomain.Domain // nil: none
}

// Certificates returns the cluster's domain and certificates.
func (s *State) Certificates() *Certificates { return &s.certificates }

// Domain returns the cluster's domain, or nil.
func (cs *Certificates) Domain() *tlsdomain.Domain { return cs.domain }

// The errors for the commands for domains and certificates.
const (
	// BadDomain means that the domain is not a valid DNS name, or the CA's URL or root certificate is too long.
	// Rejected: use a name such as chat.example.com, without a port, path or wildcard.
	BadDomain Code = "E_BAD_DOMAIN"
	// NoDomain means that the command manages certificates, but the cluster has no domain.
	// Rejected: run `parleyd domain set NAME` to enable automatic certificates.
	NoDomain Code = "E_NO_DOMAIN"
)

// SetDomain sets or changes the cluster's domain. An empty Name removes the domain and all its keys. An empty Directory
// keeps the current CA, or selects Let's Encrypt if there is no domain yet. AccountKey is required with a Name, but is
// stored only if there is no domain yet or the CA changes.
type SetDomain struct{ Name, Directory, Root, AccountKey string }

func (c SetDomain) info() Info {
	return Info{Kind: 44, Name: "setdomain", Level: Teams, From: FromOperators, Rate: Unlimited, WhenDiskIsShort: true,
		Bytes: len(c.Directory) + len(c.Root) + len(c.AccountKey)}
}

func (c SetDomain) fields(v *codec.Visitor) Command {
	v.Text(&c.Name, &c.Directory, &c.Root, &c.AccountKey)
	return c
}

func (c SetDomain) audit(*Outcome) string {
	if c.Name == "" {
		return "turned the domain off"
	}
	return "set the domain to " + c.Name
}

const (
	maxDomainName = 240      // leaves room for a server's label within the DNS limit of 253
	maxPEM        = 64 << 10 // bytes of a chain, a key or the roots
)

// Check returns an error if the cluster would reject the command.
func (c SetDomain) Check() error {
	labels := strings.Split(c.Name, ".")
	switch {
	case c.Name == "":
		return nil
	case len(c.Name) > maxDomainName || len(labels) < 2 || slices.ContainsFunc(labels, isInvalidDNSLabel) ||
		strings.Trim(labels[len(labels)-1], "0123456789") == "":
		return fmt.Errorf(
			"the domain is %.80q, want a DNS name such as chat.example.com, without a port, a path or a wildcard",
			c.Name,
		)
	case len(c.Directory) > maxPEM || len(c.Root) > maxPEM || len(c.AccountKey) > maxPEM:
		return fmt.Errorf("the CA's address and its root may have %d bytes each", maxPEM)
	}
	return nil
}

func isInvalidDNSLabel(label string) bool {
	return label == "" || len(label) > 63 || strings.Trim(label, "-") != label ||
		strings.Trim(label, "abcdefghijklmnopqrstuvwxyz0123456789-") != ""
}

func (c SetDomain) apply(s *State, x execution) {
	wanted := &tlsdomain.Domain{Name: c.Name, Directory: c.Directory, Root: c.Root, AccountKey: c.AccountKey,
		Since: x.at.Index}
	switch {
	case c.Check() != nil || (c.Name != "" && c.AccountKey == ""):
		x.out.Result.Code = BadDomain
	case c.Name == "":
		s.certificates.putDomain(nil)
	case s.certificates.domain == nil && c.Directory == "":
		wanted.Directory = tlsdomain.LetsEncrypt
		wanted.Root = ""
		s.certificates.putDomain(wanted)
	case s.certificates.domain == nil:
		s.certificates.putDomain(wanted)
	default:
		s.certificates.putDomain(s.certificates.domain.ChangedTo(wanted))
	}
}

// putDomain replaces the domain. It rewrites all of the domain's rows, which are few and rarely change.
func (cs *Certificates) putDomain(next *tlsdomain.Domain) {
	for _, d := range []*tlsdomain.Domain{cs.domain, next} {
		if d == nil {
			continue
		}
		cs.s.touchRow(domainTable, rowKey{})
		for i := range d.Certificates {
			cs.s.touchRow(certificateTable, rowKey{d.Certificates[i].ID})
		}
	}
	cs.domain = next
}

// domainTable has one row while the cluster has a domain.
var domainTable = &row.Table{
	Name: "domain", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(storedDomain)),
}

// storedDomain is the row of domainTable.
type storedDomain tlsdomain.Domain

func (d *storedDomain) columns(c *columnVisitor) {
	c.singletonKey("id")
	c.blob("name", &d.Name)
	c.blob("directory", &d.Directory)
	c.blob("root", &d.Root)
	c.blob("account_key", &d.AccountKey)
	c.number("since", &d.Since)
}

var domainState = &table{
	// The row is validated when it is set or loaded, so the consistency check skips this table.
	Table: domainTable, forget: outlivesAccounts, check: checkedElsewhere,
	rowAt:   func(s *State, key rowKey) (row.Row, bool) { return s.certificates.domainRow(key) },
	loadRow: func(s *State, v []row.Value) error { return s.certificates.loadDomain(v) }, level: Teams,
	rows:    singleRow(func(s *State, key rowKey) (row.Row, bool) { return s.certificates.domainRow(key) }),
	restore: restoresOnceConfirmed,
}

func (cs *Certificates) domainRow(rowKey) (row.Row, bool) {
	if cs.domain == nil {
		return row.Row{}, false
	}
	return rowOf(domainTable, (*storedDomain)(cs.domain)), true
}

func (cs *Certificates) loadDomain(v []row.Value) error {
	d := new(tlsdomain.Domain)
	hasZeroKey := readRow(v, (*storedDomain)(d))
	isComplete := d.Name != "" && d.Directory != "" && d.AccountKey != ""
	if !hasZeroKey || !isComplete || (SetDomain{Name: d.Name}).Check() != nil {
		return fmt.Errorf("the row of the domain %q has a bad key or name, or no CA or account key", d.Name)
	}
	cs.domain = d
	return nil
}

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
type BeginOrder tlsdomain.Order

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
	if s.certificates.domain == nil {
		x.out.Result.Code = NoDomain
		return
	}
	cert := s.certificates.domain.Certificate(c.Name)
	switch {
	case cert.Open && cert.Order == c.Order: // a retry
	case c.Name != s.certificates.domain.Name &&
		c.Name != s.certificates.domain.ServerName(c.Server), c.Order == cert.Order,
		s.certificates.domain.OrderDelay(tlsdomain.Order(c), x.at.Time) > 0:
		x.out.Result.Code = OrderNotDue
	default:
		s.certificates.putDomain(s.certificates.domain.WithOrder(tlsdomain.Order(c), x.at.Time))
	}
}

// UpdateOrder reports progress on an open certificate order. It closes the order if Chain or Error is set, and
// otherwise publishes the ACME challenge Token to all servers.
type UpdateOrder tlsdomain.Progress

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

func (c UpdateOrder) apply(s *State, x execution) {
	if s.certificates.domain == nil {
		x.out.Result.Code = NoDomain
		return
	}
	if cert := s.certificates.domain.Certificate(c.Name); !cert.Open || cert.Order != c.Order {
		x.out.Result.Code = OrderEnded
		return
	}
	s.certificates.putDomain(s.certificates.domain.WithProgress(tlsdomain.Progress(c), x.at.Time))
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
	if s.certificates.domain == nil {
		x.out.Result.Code = NoDomain
		return
	}
	s.certificates.putDomain(s.certificates.domain.WithRenewal())
}

var certificateTable = &row.Table{
	Name: "certificate", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(storedCertificate)),
}

// storedCertificate is a row of certificateTable.
type storedCertificate tlsdomain.Certificate

func (cert *storedCertificate) columns(c *columnVisitor) {
	c.number("id", &cert.ID)
	c.number("last_order", &cert.Order)
	c.number("server", &cert.Server)
	c.number("up", &cert.Up)
	c.number("failures", &cert.Failures)
	c.number("not_before", &cert.NotBeforeMs)
	c.number("not_after", &cert.NotAfterMs)
	c.number("time", &cert.Time)
	c.number("hold", &cert.HoldNs)
	c.number("validation1", &cert.Validations[0])
	c.number("validation2", &cert.Validations[1])
	c.number("validation3", &cert.Validations[2])
	c.number("validation4", &cert.Validations[3])
	c.number("validation5", &cert.Validations[4])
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

func certificateRow(c tlsdomain.Certificate) row.Row {
	return rowOf(certificateTable, (*storedCertificate)(&c))
}

func (cs *Certificates) load(values []row.Value) error {
	var c tlsdomain.Certificate
	readRow(values, (*storedCertificate)(&c))
	d := cs.domain
	conflicts := func(o tlsdomain.Certificate) bool { return o.Name == c.Name || o.ID >= c.ID }
	if d == nil || c.Name == "" || c.ID > maxKey || slices.ContainsFunc(d.Certificates, conflicts) {
		return fmt.Errorf("certificate %d has no domain, no name of its own, or is out of order", c.ID)
	}
	// Modifying the domain is safe, because nothing else refers to it during loading.
	d.Certificates = append(d.Certificates, c)
	return nil
}

var certificateState = &table{
	// Rows are validated on load, so the consistency check skips this table.
	Table: certificateTable, forget: outlivesAccounts, check: checkedElsewhere,
	loadRow: func(s *State, values []row.Value) error { return s.certificates.load(values) },
	rows: func(s *State, each func(row.Row)) {
		for _, c := range s.certificates.list() {
			each(certificateRow(c))
		}
	},
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		for _, c := range s.certificates.list() {
			if c.ID == key[0] {
				return certificateRow(c), true
			}
		}
		return row.Row{}, false
	},
	restore: restoresOnceConfirmed,
}

func (cs *Certificates) list() []tlsdomain.Certificate {
	if cs.domain == nil {
		return nil
	}
	return cs.domain.Certificates
}
