// Package tlsdomain contains a cluster's domain, its certificates and the rules for ordering them. Package chat replicates
// these values, so changing a rule needs a new feature level.
//
// This package carries no compatibility promise: any release may change, move or remove it.
package tlsdomain

import (
	"fmt"
	"slices"
)

// Domain is the DNS name at which a cluster serves the web app, with the certificates that it obtains by ACME (RFC
// 8555). It contains private keys, so no query returns it to a client. It is immutable: commands replace it, so other
// goroutines may read it.
type Domain struct {
	Name       string // shared by all servers. Each also has a subdomain; see ServerName
	Directory  string // URL of the CA's ACME directory
	Root       string // PEM roots for the CA's own TLS certificate, in addition to the system roots
	AccountKey string

	// Since is the log index of the entry that set this Name, or of a later chat.ConfirmRestore. A cluster that was
	// restored from a backup which holds that entry has inherited the domain.
	Since uint64

	// Certificates has an item for each name that was ordered. Certificates for an earlier Name remain until they
	// expire.
	Certificates []Certificate
}

// Inherited reports whether the domain was configured in the original cluster, from whose backup this one was restored.
// fork is the last log index that the two clusters share, or 0 if this cluster was not restored.
func (d *Domain) Inherited(fork uint64) bool { return d != nil && fork != 0 && d.Since <= fork }

// ServerName returns the name of one server.
func (d *Domain) ServerName(server uint64) string { return fmt.Sprintf("n%d.%s", server, d.Name) }

// LetsEncrypt is the default ACME directory.
const LetsEncrypt = "https://acme-v02.api.letsencrypt.org/directory"

// ChangedTo returns a copy of the domain with the name and CA of c. An empty Directory keeps the CA. It keeps all
// certificates, so the web app stays reachable until the new name or CA works.
func (d *Domain) ChangedTo(c *Domain) *Domain {
	next := d.Clone()
	if c.Name != d.Name { // an unchanged name must not confirm a restore: a test restore may use the same --domain
		next.Name = c.Name
		next.Since = c.Since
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
			cert.Validations = validationTimes{}
		}
	}
	return next
}

// Clone returns a copy that the caller may modify until it shares it.
func (d *Domain) Clone() *Domain {
	next := *d
	next.Certificates = slices.Clone(d.Certificates)
	return &next
}
