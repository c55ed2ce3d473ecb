package chat

import (
	"fmt"
	"slices"

	"parley/core/chat/internal/codec"
	"parley/core/chat/tlsdomain"
	"parley/core/row"
)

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
	case c.Name != s.certificates.domain.Name && c.Name != s.certificates.domain.ServerName(c.Server), c.Order == cert.Order,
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
	d.Certificates = append(d.Certificates, c) // safe because the domain is not shared yet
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
