package chat

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// Domain is the DNS name at which a cluster serves the web app, with the certificates that it obtains by ACME (RFC
// 8555). It contains private keys, so no query returns it to a client. It is immutable: commands replace it, so other
// goroutines may read it.
type Domain struct {
	Name       string // shared by all servers. Each also has a subdomain; see ServerName
	Directory  string // URL of the CA's ACME directory
	Root       string // PEM roots for the CA's own TLS certificate, in addition to the system roots
	AccountKey string

	// Since is the log index of the entry that set this Name, or of a later ConfirmRestore. A cluster that was restored
	// from a backup which holds that entry has inherited the domain.
	Since uint64

	// Certificates has an item for each name that was ordered. Certificates for an earlier Name remain until they
	// expire.
	Certificates []Certificate
}

// Domain returns the cluster's domain, or nil.
func (s *State) Domain() *Domain { return s.domain }

// Inherited reports whether the domain was configured in the original cluster, from whose backup this one was restored.
// fork is the last log index that the two clusters share, or 0 if this cluster was not restored.
func (d *Domain) Inherited(fork uint64) bool { return d != nil && fork != 0 && d.Since <= fork }

// ServerName returns the name of one server.
func (d *Domain) ServerName(server uint64) string { return fmt.Sprintf("n%d.%s", server, d.Name) }

// LetsEncrypt is the default ACME directory.
const LetsEncrypt = "https://acme-v02.api.letsencrypt.org/directory"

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
	switch {
	case c.Check() != nil || (c.Name != "" && c.AccountKey == ""):
		x.out.Result.Code = BadDomain
	case c.Name == "":
		s.putDomain(nil)
	case s.domain == nil && c.Directory == "":
		s.putDomain(&Domain{Name: c.Name, Directory: LetsEncrypt, AccountKey: c.AccountKey, Since: x.at.Index})
	case s.domain == nil:
		s.putDomain(&Domain{Name: c.Name, Directory: c.Directory, Root: c.Root, AccountKey: c.AccountKey,
			Since: x.at.Index})
	default:
		s.putDomain(s.domain.changedBy(c, x.at.Index))
	}
}

// changedBy returns a copy of the domain with a SetDomain command applied. It keeps all certificates, so the web app
// stays reachable until the new name or CA works.
func (d *Domain) changedBy(c SetDomain, index uint64) *Domain {
	next := d.clone()
	if c.Name != d.Name { // an unchanged name must not confirm a restore: a test restore may use the same --domain
		next.Name = c.Name
		next.Since = index
	}
	if c.Directory == "" || (c.Directory == d.Directory && c.Root == d.Root) {
		return next
	}
	next.Directory = c.Directory
	next.Root = c.Root
	if c.Directory != d.Directory {
		next.AccountKey = c.AccountKey
	}
	for i := range next.Certificates {
		cert := &next.Certificates[i]
		cert.Failures = 0
		if c.Directory != d.Directory { // the old CA's errors and rate limits no longer apply
			cert.Open = false
			cert.Token = ""
			cert.Error = ""
			cert.HoldNs = 0
			cert.validations = validationTimes{}
		}
	}
	return next
}

func (d *Domain) clone() *Domain {
	next := *d
	next.Certificates = slices.Clone(d.Certificates)
	return &next
}

// putDomain replaces the domain. It rewrites all of the domain's rows, which are few and rarely change.
func (s *State) putDomain(next *Domain) {
	for _, d := range []*Domain{s.domain, next} {
		if d == nil {
			continue
		}
		s.touchRow(domainTable, rowKey{})
		for i := range d.Certificates {
			s.touchRow(certificateTable, rowKey{d.Certificates[i].id})
		}
	}
	s.domain = next
}

// domainTable has one row while the cluster has a domain.
var domainTable = &row.Table{
	Name: "domain", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(Domain)),
}

func (d *Domain) columns(c *columnVisitor) {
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
	rowAt: (*State).domainRow, loadRow: (*State).loadDomain, salvage: salvagedAtTeams((*State).loadDomain),
	rows:    singleRow((*State).domainRow),
	restore: restoresOnceConfirmed,
}

func (s *State) domainRow(rowKey) (row.Row, bool) {
	if s.domain == nil {
		return row.Row{}, false
	}
	return rowOf(domainTable, s.domain), true
}

func (s *State) loadDomain(v []row.Value) error {
	d := new(Domain)
	hasZeroKey := readRow(v, d)
	isComplete := d.Name != "" && d.Directory != "" && d.AccountKey != ""
	if !hasZeroKey || !isComplete || (SetDomain{Name: d.Name}).Check() != nil {
		return fmt.Errorf("the row of the domain %q has a bad key or name, or no CA or account key", d.Name)
	}
	s.domain = d
	return nil
}
