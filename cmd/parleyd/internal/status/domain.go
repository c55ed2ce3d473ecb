package status

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/raft"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// siteView is the part of the status that describes the domain and its HTTPS certificates.
type siteView struct {
	Domain       *domainView       `json:"domain,omitempty"`
	Certificates []certificateView `json:"certificates,omitempty"`

	OpenAccess string `json:"open_access,omitempty"` // not a health problem, because it may be intended

	// SafeDefaults names the settings that a server overrides because nobody has chosen their stored value.
	SafeDefaults     []string `json:"safe_defaults,omitempty"`
	safeDefaultNotes []string
}

// domainView describes the cluster's domain. Any problems with it also appear in the servers' warnings.
type domainView struct {
	Name      string       `json:"name"`
	Directory string       `json:"acme_directory"` // empty until the cluster has applied the domain
	Records   []recordView `json:"records"`
	// Servers that don't serve the domain because their web app is off.
	PageOff []string `json:"page_off,omitempty"`

	OldNames []oldNameView `json:"old_names,omitempty"`
	// Flags maps a server's name to its --domain flag, if that differs from the cluster's domain.
	Flags map[string]string `json:"outdated_flags,omitempty"`
}

type recordView struct {
	Name   string `json:"name"`
	Type   string `json:"type"`
	Value  string `json:"value"`
	Server string `json:"server"` // the server that the record points to; empty if none
	State  string `json:"state"`  // ok, missing, wrong or unknown
}

// certificateView describes a certificate and the servers that use it. Dates are Unix milliseconds, and are 0 if the
// certificate hasn't been issued yet.
type certificateView struct {
	Name      string   `json:"name"`
	Servers   []string `json:"servers"`
	NotBefore int64    `json:"not_before_ms"`
	NotAfter  int64    `json:"not_after_ms"`
	RenewAt   int64    `json:"renew_at_ms"` // 0 for a --web-cert certificate, which is renewed externally
	Ordering  bool     `json:"ordering"`
	Error     string   `json:"error,omitempty"` // error from the last ACME order
	RetryInMs int64    `json:"retry_in_ms,omitempty"`
}

func (v *View) findDomain(replies map[uint64]*wire.StatusReply) {
	for _, m := range v.Members {
		id, _ := serverdir.ParseNode(m.ID)
		v.addSite(m.ID, replies[uint64(id)])
	}
}

// addSite merges one server's report into the view, without duplicating identical records and certificates.
func (v *siteView) addSite(server string, r *wire.StatusReply) {
	v.OpenAccess = cmp.Or(v.OpenAccess, exposureOf(r))
	v.addSafeDefaults(r)
	for _, c := range r.GetCertificates() {
		v.addCertificate(server, c)
	}
	d := r.GetDomain()
	if d != nil && v.Domain == nil {
		v.Domain = &domainView{Name: d.GetName(), Directory: d.GetDirectory(), Records: []recordView{},
			Flags: map[string]string{}}
	}
	if d != nil {
		v.Domain.addOldNames(server, d)
	}
	if d != nil && r.GetPage() == "" {
		v.Domain.PageOff = append(v.Domain.PageOff, server)
	}
	for _, record := range d.GetRecords() {
		whose := cli.Either(record.GetServer() == 0, "", serverdir.NodeName(raft.ID(record.GetServer())))
		if next := (recordView{record.GetName(), record.GetType(), record.GetValue(), whose,
			record.GetState()}); !slices.Contains(v.Domain.Records, next) {
			v.Domain.Records = append(v.Domain.Records, next)
		}
	}
}

func (v *siteView) addCertificate(server string, c *wire.CertificateStatus) {
	i := slices.IndexFunc(v.Certificates, func(known certificateView) bool {
		return known.Name == c.GetName() && known.NotAfter == c.GetNotAfterMs()
	})
	if i < 0 {
		v.Certificates = append(v.Certificates,
			certificateView{c.GetName(), []string{server}, c.GetNotBeforeMs(), c.GetNotAfterMs(), c.GetRenewAtMs(),
				c.GetOrdering(), c.GetError(), c.GetRetryInMs()})
		return
	}
	known := &v.Certificates[i]
	known.Servers = append(known.Servers, server)
	known.RetryInMs = min(known.RetryInMs, c.GetRetryInMs())
}

// printDomain prints the domain, DNS records and certificates. It omits correct records unless all is set.
func (v *siteView) printDomain(w io.Writer, all bool) {
	if d := v.Domain; d != nil {
		fmt.Fprintf(w, "Domain: %s, %s\n", d.Name,
			cli.Either(d.Directory == "", "not active yet", "with certificates from "+d.Directory))
		for _, server := range d.PageOff {
			fmt.Fprintf(w, "%s doesn't serve the domain because its web app is off. To enable it, pass --web default.\n", server)
		}
		for _, r := range d.Records {
			if all || r.State != "ok" {
				fmt.Fprintf(w, "DNS record %s %s %s, for %s: %s\n",
					r.Name, r.Type, r.Value, cmp.Or(r.Server, "no server"),
					cli.Either(r.State == "unknown", "could not be checked from the server", r.State))
			}
		}
	}
	for _, c := range v.Certificates {
		fmt.Fprintf(w, "Certificate for %s on %s: %s\n", c.Name, strings.Join(c.Servers, ", "), c.describe(time.Now()))
	}
	if v.Domain != nil {
		v.PrintOldNames(w, v.Domain.Name)
	}
}

func (c certificateView) describe(now time.Time) string {
	text := cli.Either(c.NotAfter == 0, "none yet",
		cli.Either(c.NotAfter < now.UnixMilli(), "EXPIRED on ", "expires on ")+formatDate(c.NotAfter))
	switch {
	case c.Ordering:
		text += ", request in progress"
	case c.Error != "" || c.RetryInMs > 0:
		text += fmt.Sprintf(", next attempt in %v", (time.Duration(c.RetryInMs) * time.Millisecond).Round(time.Second))
	case c.RenewAt != 0:
		text += ", renews after " + formatDate(c.RenewAt)
	}
	return text
}

// ErrNoDomain means that the cluster has no domain.
var ErrNoDomain = cli.Fail(cli.ExitNo, errors.New("the cluster has no domain"),
	"run parleyd domain set NAME to get automatic certificates. You don't need a domain if you use your own certificate or a proxy")

// ShowDomain prints the domain, DNS records and certificates of the cluster of the server in data.
func ShowDomain(ctx context.Context, io cli.Stdio, data string) error {
	if data == "" {
		return cli.ErrNoData
	}
	addresses, keys, hint, err := new(statusFlags).serversOf(ctx, data)
	if err != nil {
		return err
	}
	v := AskWithKeys(ctx, addresses, keys)
	v.ifNobody = hint
	switch {
	case v.Size == 0:
		return v.verdict()
	case v.Domain == nil:
		return ErrNoDomain
	}
	v.printDomain(io.Out, true)
	return v.verdict()
}
