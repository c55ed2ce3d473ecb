package check

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/chat/tlsdomain"
	"parley/sim/internal/describe"
)

const ofCertificates = "certificates"

// certificatesChecker verifies the rules in docs/reference/proxies.md. Backoffs that are longer than a simulation run
// are tested in core/chat instead.
func certificatesChecker() Checker {
	return Checker{
		Name:   ofCertificates,
		Demand: "only one server at a time orders a TLS certificate, when it is due and within the CA's rate limits, and no certificate is lost",
		Begin: func(k *Checks) Hooks {
			var m domainModel
			return Hooks{Applied: func(a AppliedCommand) {
				op, ok := a.Command.(chat.ByOperator)
				if !ok || a.Outcome.Result.Code == chat.Retry {
					return
				}
				violation, isRelevant := m.apply(op.Command, time.Duration(a.Entry.Time), a.Outcome.Result.Code == chat.OK)
				if !isRelevant {
					return
				}
				k.Looked(ofCertificates)
				if violation == "" {
					violation = m.describeDifference(k.Ledger.Chat.Certificates().Domain())
				}
				if violation != "" {
					k.fail(ofCertificates, "entry %d (%s) has the wrong result %q: %s",
						a.Entry.Index, describe.Command(op), a.Outcome.Result.Code, violation)
				}
			}}
		},
	}
}

// domainModel is the expected state of the domain and its certificates, according to the committed log.
type domainModel struct {
	// name is the cluster's domain, and ca is the directory URL of its certificate authority. Both are empty if no
	// domain is configured.
	name, ca string
	names    []*hostnameModel
}

type hostnameModel struct {
	name             string
	current          chat.UpdateOrder // the command that delivered the current certificate
	issuer           string           // the CA that issued the current certificate
	lastOrder        chat.BeginOrder
	orderInProgress  bool
	token            string
	lastOrderEventAt time.Duration     // when the last order began or ended
	lastFailure      *chat.UpdateOrder // the command that reported the last order's failure, or nil
	renewRequested   bool              // an operator has requested a new certificate
	skipBackoff      bool              // an operator has requested a new certificate since the last failure
	validations      []time.Duration
}

func (n *hostnameModel) certLifetime() time.Duration {
	return time.Duration(n.current.NotAfterMs-n.current.NotBeforeMs) * time.Millisecond
}

func (m *domainModel) findOrAdd(name string) *hostnameModel {
	if i := slices.IndexFunc(m.names, func(n *hostnameModel) bool { return n.name == name }); i >= 0 {
		return m.names[i]
	}
	m.names = append(m.names, &hostnameModel{name: name})
	return m.names[len(m.names)-1]
}

// apply updates the model with a command, and describes the violation if the command's success or failure contradicts
// the rules. isRelevant is false for commands that are unrelated to certificates.
func (m *domainModel) apply(cmd chat.Command, now time.Duration, succeeded bool) (violation string, isRelevant bool) {
	switch c := cmd.(type) {
	case chat.SetDomain:
		m.setDomain(c)
	case chat.RenewCertificates:
		for _, n := range m.names {
			n.renewRequested = n.lastOrder.Order != 0
			n.skipBackoff = true
		}
	case chat.BeginOrder:
		return m.beginOrder(c, now, succeeded), true
	case chat.UpdateOrder:
		return m.updateOrder(c, now, succeeded), true
	default:
		return "", false
	}
	return "", true
}

func (m *domainModel) setDomain(c chat.SetDomain) {
	m.name = c.Name
	switch {
	case c.Name == "":
		*m = domainModel{}
	case c.Directory == "" && m.ca == "":
		m.ca = tlsdomain.LetsEncrypt
	case c.Directory != "" && c.Directory != m.ca:
		m.ca = c.Directory
		for _, n := range m.names {
			n.orderInProgress = false
			n.token = ""
			n.lastFailure = nil
			n.validations = nil
		}
	}
}

func (m *domainModel) beginOrder(c chat.BeginOrder, now time.Duration, succeeded bool) string {
	n := m.findOrAdd(c.Name)
	since := now - n.lastOrderEventAt
	lifetime := n.certLifetime()
	current := n.current.Chain != "" && n.issuer == m.ca
	young := current && (c.DateMs-n.current.NotBeforeMs+2)*3 < (n.current.NotAfterMs-n.current.NotBeforeMs)*2
	old := current && (c.DateMs-n.current.NotBeforeMs)*3 >= (n.current.NotAfterMs-n.current.NotBeforeMs)*2
	slow := !current || lifetime >= Day
	entitled := m.name != "" && (c.Name == m.name || c.Name == fmt.Sprintf("n%d.%s", c.Server, m.name))
	repeat := c.Order == n.lastOrder.Order
	spent := len(n.validations) >= 5 && now-n.validations[len(n.validations)-5] < time.Hour
	// After too many domain validations, the next certificate order may be delayed by half the time since the
	// certificate expired.
	pausing := spent && since < time.Duration(c.DateMs-n.current.NotAfterMs)*time.Millisecond/2
	lastSucceeded := !n.orderInProgress && n.lastFailure == nil
	lastFailed := !n.orderInProgress && n.lastFailure != nil
	renewalDue := old && lastSucceeded && since > lifetime/2 && !pausing
	due := n.lastOrder.Order == 0 || renewalDue
	hasty := slow && !n.skipBackoff && since < 2*time.Second
	switch {
	case !succeeded && entitled && !repeat && due:
		return "the order is due"
	case !succeeded || (repeat && n.orderInProgress):
		return ""
	case !entitled || repeat:
		return "that server may not order a certificate for this name, or the order has ended"
	case n.orderInProgress && (since < 10*time.Second || (c.Down != n.lastOrder.Server && since < 90*time.Second)):
		return fmt.Sprintf("the order of n%d started only %v ago", n.lastOrder.Server, since)
	case young && !n.renewRequested:
		return "less than two thirds of the certificate's lifetime have passed"
	case lastFailed && (since < time.Duration(n.lastFailure.HoldNs) || hasty):
		return fmt.Sprintf("the last order failed only %v ago", since)
	case slow && spent:
		return "the name has already had five validations within an hour"
	}
	n.lastOrder = c
	n.orderInProgress = true
	n.token = ""
	n.lastOrderEventAt = now
	// Forget names whose certificates have expired and are not being renewed.
	m.names = slices.DeleteFunc(m.names, func(o *hostnameModel) bool {
		return o.current.NotAfterMs < c.DateMs && now-o.lastOrderEventAt > max(Day, o.certLifetime())
	})
	return ""
}

func (m *domainModel) updateOrder(c chat.UpdateOrder, now time.Duration, succeeded bool) string {
	n := m.findOrAdd(c.Name)
	switch {
	case succeeded != (n.orderInProgress && n.lastOrder.Order == c.Order):
		return "a step must succeed if and only if it belongs to the open order"
	case !succeeded:
	case c.Chain != "":
		n.current = c
		n.issuer = m.ca
		n.renewRequested = false
		n.lastFailure = nil
		n.orderInProgress = false
		n.token = ""
		n.lastOrderEventAt = now
	case c.Error != "":
		// A rejection by the CA counts as a validation.
		if n.token == "" && !c.Away {
			n.validations = append(n.validations, now)
		}
		n.lastFailure = &c
		n.skipBackoff = false
		n.orderInProgress = false
		n.token = ""
		n.lastOrderEventAt = now
	case c.Token != n.token:
		n.token = c.Token
		n.validations = append(n.validations, now)
	}
	return ""
}

// describeDifference describes the first difference between the model and the domain that servers would serve, or
// returns "".
func (m *domainModel) describeDifference(d *tlsdomain.Domain) string {
	if d == nil {
		d = &tlsdomain.Domain{}
	}
	if d.Name != m.name || d.Directory != m.ca {
		return fmt.Sprintf("the domain is %q at %q, expected %q at %q", d.Name, d.Directory, m.name, m.ca)
	}
	for _, n := range m.names {
		if got := d.Certificate(n.name); got.Chain != n.current.Chain || got.Token != n.token {
			return fmt.Sprintf("%s has the certificate %q and the challenge %q, expected %q and %q",
				n.name, got.Chain, got.Token, n.current.Chain, n.token)
		}
	}
	return ""
}
