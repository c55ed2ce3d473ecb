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

// Certificates Certificates returns the cluster's domain and certificates.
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
	case len(c.Name) > maxDomainName || len(labels) < 2 || slices.ContainsFunc(labels, badLabel) ||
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

func badLabel(label string) bool {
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
	c.zero("id")
	c.blob("name", &d.Name)
	c.blob("directory", &d.Directory)
	c.blob("root", &d.Root)
	c.blob("account_key", &d.AccountKey)
	c.number("since", &d.Since)
}

var domainState = &table{
	// The row is validated when it is set or loaded, so the consistency check skips this table.
	Table: domainTable, forget: outlivesAccounts, check: checkedElsewhere,
	rowAt: func(s *State, key rowKey) (row.Row, bool) { return s.certificates.domainRow(key) }, loadRow: func(s *State, v []row.Value) error { return s.certificates.loadDomain(v) }, level: Teams,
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
