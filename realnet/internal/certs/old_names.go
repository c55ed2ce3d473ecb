package certs

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"parley/core/chat/tlsdomain"
	"parley/realnet/wire"
)

// After a change of domain, the previous names keep working until their certificates expire. Bots, webhooks and
// installed web apps continue to use them, so each server records when each old name was last used.

// ClientKind is the kind of client that made a request.
type ClientKind uint8

// The kinds of ClientKind. Crawlers visit every name that has ever had a certificate, so OtherClient never triggers a
// warning.
const (
	OtherClient       ClientKind = iota
	IntegrationClient            // a webhook, or a bot that uses the Web API
	BrowserClient
)

type oldNameUse struct {
	name   string
	client ClientKind
}

const (
	warnBeforeExpiry = 14 * 24 * time.Hour
	recentUseWindow  = 8 * 24 * time.Hour // long enough for a weekly job to count as a current user
)

var serverLabel = regexp.MustCompile(`^n\d+\.`)

// isForOldDomain reports whether cert was issued for a previous domain, or for a server name under one.
func isForOldDomain(d *tlsdomain.Domain, cert tlsdomain.Certificate) bool {
	return cert.Chain != "" && cert.Name != d.Name && serverLabel.ReplaceAllString(cert.Name, "") != d.Name
}

// RecordOldNameUse records a request for name, if name belongs to a previous domain.
func (c *Cluster) RecordOldNameUse(name string, by ClientKind) {
	if d, _ := c.Domain(); d != nil && name != d.Name {
		if cert := d.Certificate(strings.ToLower(name)); isForOldDomain(d, cert) {
			c.oldNameUses.Store(oldNameUse{cert.Name, by}, time.Now().UnixMilli())
		}
	}
}

func (c *Cluster) lastUseMs(name string, by ClientKind) int64 {
	stored, _ := c.oldNameUses.Load(oldNameUse{name, by})
	ms, _ := stored.(int64)
	return ms
}

// describeOldNames adds the previous names to status, with a warning for each one that is still in use shortly before
// its certificate expires. It omits per-server names that no bot, webhook or browser has used.
func (c *Cluster) describeOldNames(status *wire.StatusReply, d *tlsdomain.Domain, now time.Time) {
	for _, cert := range d.Certificates {
		if !isForOldDomain(d, cert) {
			continue
		}
		old := &wire.OldName{Name: cert.Name, NotAfterMs: cert.NotAfterMs,
			WebhookMs: c.lastUseMs(cert.Name, IntegrationClient), PageMs: c.lastUseMs(cert.Name, BrowserClient),
			OtherMs: c.lastUseMs(cert.Name, OtherClient)}
		used := max(old.WebhookMs, old.PageMs)
		end := time.UnixMilli(cert.NotAfterMs)
		isDomain := func(o tlsdomain.Certificate) bool {
			return cert.Name == (&tlsdomain.Domain{Name: o.Name}).ServerName(cert.Server)
		}
		if used == 0 && slices.ContainsFunc(d.Certificates, isDomain) {
			continue
		}
		status.Domain.OldNames = append(status.Domain.OldNames, old)
		if old.Urgent = now.Sub(time.UnixMilli(used)) < recentUseWindow && end.Sub(now) < warnBeforeExpiry; old.Urgent {
			status.WarningTopics = append(status.WarningTopics, "cluster old name "+cert.Name)
			status.Warnings = append(status.Warnings,
				fmt.Sprintf("the previous domain %s is still in use, but stops working after %s. Change the URLs of all webhooks and bots to %s, and ask users to sign in there", cert.Name,
					end.UTC().Format("2006-01-02 15:04 UTC"), d.Name))
		}
	}
}
