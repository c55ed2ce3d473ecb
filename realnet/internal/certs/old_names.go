package certs

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/realnet/wire"
)

// After a change of the domain, the earlier names work until their certificates end. Programs and installed pages keep
// using them, so each server notes when that last happened.

// User is who has made a request.
type User uint8

// The kinds of User. Crawlers visit every name that has had a certificate, so Other causes no warning.
const (
	Other   User = iota
	Program      // a webhook, or a bot of the Web API
	Page
)

type use struct {
	name string
	by   User
}

const (
	warnBeforeEnd = 14 * 24 * time.Hour
	inUseFor      = 8 * 24 * time.Hour // after a request, so that a weekly job counts
)

var serverLabel = regexp.MustCompile(`^n\d+\.`)

// isOld says that a certificate is for an earlier domain, or for a server under one.
func isOld(d *chat.Domain, cert chat.Certificate) bool {
	return cert.Chain != "" && cert.Name != d.Name && serverLabel.ReplaceAllString(cert.Name, "") != d.Name
}

// NoteUse records a request under a name, if that is an old one.
func (c *Cluster) NoteUse(name string, by User) {
	if d, _ := c.Domain(); d != nil && name != d.Name {
		if cert := d.Certificate(strings.ToLower(name)); isOld(d, cert) {
			c.uses.Store(use{cert.Name, by}, time.Now().UnixMilli())
		}
	}
}

func (c *Cluster) lastUseMs(name string, by User) int64 {
	stored, _ := c.uses.Load(use{name, by})
	ms, _ := stored.(int64)
	return ms
}

// describeOldNames puts the old names into a status, with a warning for each that is in use near its end. It leaves out
// the names of single servers that no program or page has used.
func (c *Cluster) describeOldNames(status *wire.StatusReply, d *chat.Domain, now time.Time) {
	for _, cert := range d.Certificates {
		if !isOld(d, cert) {
			continue
		}
		old := &wire.OldName{Name: cert.Name, NotAfterMs: cert.NotAfterMs,
			WebhookMs: c.lastUseMs(cert.Name, Program), PageMs: c.lastUseMs(cert.Name, Page),
			OtherMs: c.lastUseMs(cert.Name, Other)}
		used := max(old.WebhookMs, old.PageMs)
		end := time.UnixMilli(cert.NotAfterMs)
		isDomain := func(o chat.Certificate) bool {
			return cert.Name == (&chat.Domain{Name: o.Name}).ServerName(cert.Server)
		}
		if used == 0 && slices.ContainsFunc(d.Certificates, isDomain) {
			continue
		}
		status.Domain.OldNames = append(status.Domain.OldNames, old)
		if old.Urgent = now.Sub(time.UnixMilli(used)) < inUseFor && end.Sub(now) < warnBeforeEnd; old.Urgent {
			status.WarningTopics = append(status.WarningTopics, "cluster old name "+cert.Name)
			status.Warnings = append(status.Warnings,
				fmt.Sprintf("the old name %s is still used, and does not work after %s. "+
					"Put %s into the URLs of all webhooks and bots, and have people sign in there", cert.Name,
					end.UTC().Format("2006-01-02 15:04 UTC"), d.Name))
		}
	}
}
