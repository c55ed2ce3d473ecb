package chat

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat/tlsdomain"
	"parley/internal/testing/tier"
)

const testDomain = "chat.example.test"

func withDomain(t *testing.T) *world {
	w := newWorld(t)
	w.raiseToTeams()
	equal(t, "set", w.operate(SetDomain{Name: testDomain, Directory: "https://ca.test", AccountKey: "key"}).Code, OK)
	return w
}

func (w *world) issue(name string, order uint64) {
	w.t.Helper()
	for _, cmd := range []Command{
		BeginOrder{Name: name, Server: 1, Order: order},
		UpdateOrder{Name: name, Order: order, Chain: "chain", Key: "k", NotAfterMs: 90 * 86400e3},
	} {
		if code := w.operate(cmd).Code; code != OK {
			w.t.Fatalf("%+v: %s", cmd, code)
		}
	}
}

// Only DNS names are domains.
func TestDomainNames(t *testing.T) {
	for _, name := range []string{"chat.example.com", "a-1.b.xn--p1ai", "1.example"} {
		equal(t, name, SetDomain{Name: name}.Check(), nil)
	}
	for _, name := range []string{"chat", "10.0.0.1", "*.example.com", "a..b", "a.b:443", "a.b/c", "-a.b", "A.b",
		"é.fr", "a b.c", "a_b.c", "a.b\n",
		strings.Repeat("a", 64) + ".com", strings.Repeat("a.", 120) + "com"} {
		equal(t, name, withDomain(t).operate(SetDomain{Name: name, AccountKey: "key"}).Code, BadDomain)
	}
}

// A new name or CA keeps the certificates, a name alone keeps the CA, and turning the domain off leaves no row.
func TestChangingTheDomain(t *testing.T) {
	w := withDomain(t)
	w.issue(testDomain, 1)
	before := w.s.certificates.Domain()
	w.operate(SetDomain{Name: "other.test", AccountKey: "second"})
	d := w.reload().certificates.Domain()
	equal(t, "new name", fmt.Sprint(d.Name, d.Directory, d.AccountKey, d.Certificate(testDomain).Chain),
		"other.testhttps://ca.testkeychain")
	equal(t, "what others still read", before.Name, testDomain)

	w.operate(SetDomain{Name: testDomain, AccountKey: "third"})
	equal(t, "back at the first name", w.operate(BeginOrder{Name: testDomain, Server: 1, Order: 2}).Code, OrderNotDue)
	w.operate(BeginOrder{Name: "n1." + testDomain, Server: 1, Order: 3})
	w.operate(SetDomain{Name: testDomain, Directory: "https://next.test", AccountKey: "fourth"})
	equal(t, "an order at the old CA",
		w.operate(UpdateOrder{Name: "n1." + testDomain, Order: 3, Chain: "late"}).Code, OrderEnded)
	equal(t, "new CA", w.s.certificates.Domain().AccountKey+w.s.certificates.Domain().Certificate(testDomain).Chain,
		"fourthchain")
	w.issue(testDomain, 4)

	w.operate(SetDomain{})
	equal(t, "off", w.reload().certificates.Domain(), nil)
	equal(t, "renew", w.operate(RenewCertificates{}).Code, NoDomain)
	w.operate(SetDomain{Name: testDomain, AccountKey: "key"})
	equal(t, "on again", fmt.Sprint(w.s.certificates.Domain().Directory, w.s.certificates.Domain().Certificates),
		tlsdomain.LetsEncrypt+"[]")
}

// One server orders at a time, only for its own names, and each step can be repeated.
func TestOneOrderAtATime(t *testing.T) {
	w := withDomain(t)
	for i, step := range []struct {
		cmd  Command
		want Code
	}{
		{BeginOrder{Name: "n2." + testDomain, Server: 1, Order: 1}, OrderNotDue},
		{BeginOrder{Name: testDomain, Server: 1, Order: 1}, OK},
		{BeginOrder{Name: testDomain, Server: 1, Order: 1}, OK},
		{BeginOrder{Name: testDomain, Server: 2, Order: 2}, OrderNotDue},
		{BeginOrder{Name: "n2." + testDomain, Server: 2, Order: 3}, OK},
		{UpdateOrder{Name: testDomain, Order: 2, Token: "foreign"}, OrderEnded},
		{UpdateOrder{Name: testDomain, Order: 1, Token: "t"}, OK},
		{UpdateOrder{Name: testDomain, Order: 1, Token: "t"}, OK},
		{UpdateOrder{Name: testDomain, Order: 1, Error: "no"}, OK},
		{UpdateOrder{Name: testDomain, Order: 1, Error: "no"}, OrderEnded},
		{BeginOrder{Name: testDomain, Server: 2, Order: 4}, OrderNotDue},
		{RenewCertificates{}, OK},
		{BeginOrder{Name: testDomain, Server: 1, Order: 1}, OrderNotDue},
		{BeginOrder{Name: testDomain, Server: 2, Order: 4}, OK},
	} {
		equal(t, fmt.Sprint("step ", i), w.operate(step.cmd).Code, step.want)
	}
	equal(t, "validations", w.reload().certificates.Domain().Certificate(testDomain).Validations[1], 0)
}

// orderer runs the orders for the shared name on a clock that jumps to the next one, with the rows loaded
// anew after each.
type orderer struct {
	*world
	now         time.Duration
	order       uint64
	validations []time.Duration
}

func (o *orderer) give(cmd Command) Code {
	at := o.next()
	at.Time = int64(o.now)
	o.s.ApplyInternal(at, ByOperator{Seq: o.s.admin.OperatorSeq() + 1, Command: cmd}, &o.out)
	o.flush()
	o.s = o.reload()
	return o.out.Result.Code
}

// begin waits until an order is due, and says how long that took. DateMs is how far the server's clock is ahead.
func (o *orderer) begin(c BeginOrder) time.Duration {
	o.order++
	ahead := c.DateMs
	from := o.now
	for c.Name, c.Order = testDomain,
		o.order; ; o.now += max(time.Second,
		o.s.certificates.Domain().OrderDelay(tlsdomain.Order(c), int64(o.now))/2).Truncate(time.Second) {
		c.DateMs = o.now.Milliseconds() + ahead
		if o.s.certificates.Domain().OrderDelay(tlsdomain.Order(c), int64(o.now)) <= 0 {
			break
		}
	}
	if code := o.give(c); code != OK {
		o.t.Fatalf("an order that is due: %s", code)
	}
	return o.now - from
}

func (o *orderer) validate() {
	o.give(UpdateOrder{Name: testDomain, Order: o.order, Token: fmt.Sprint(o.order)})
	o.validations = append(o.validations, o.now)
}

func (o *orderer) end(c UpdateOrder) {
	c.Name = testDomain
	c.Order = o.order
	o.give(c)
}

func (o *orderer) succeed(life time.Duration) {
	o.end(UpdateOrder{Chain: "chain", Key: "key", NotBeforeMs: o.now.Milliseconds(),
		NotAfterMs: (o.now + life).Milliseconds()})
}

const day = 24 * time.Hour

// Each letter is how an order goes: s and S succeed for a minute and for 90 days, f fails its validation, a finds the
// CA away, h is told to hold for a day, and the servers of d and z die and freeze. Before an order, c changes the
// addresses, u brings a server up, b makes the records look bad or good, r is an operator's renew, and + puts the clock
// a year ahead.
// The result lists the pause before each order.
func TestPausesBetweenOrders(t *testing.T) {
	for script, want := range map[string]string{
		"SSS":        "0s 1440h0m0s 1440h0m0s",
		"ffffffffSS": "0s 15s 2m0s 10m0s 50m0s 1h0m0s 2h0m0s 4h0m0s 4h0m0s 1440h0m0s",
		"ffffcfcf":   "0s 15s 2m0s 10m0s 2s 47m43s",
		"fuff":       "0s 2s 2m0s",
		"bfffcf":     "0s 15s 2m0s 57m45s",
		"bfffbcfrf":  "0s 15s 2m0s 2s 0s",
		"aaaaaaaaff": "0s 7s 12s 22s 42s 1m22s 2m42s 5m2s 5m2s 15s",
		"hrS":        "0s 24h0m0s",
		"dzS":        "0s 10s 2m0s",
		"SrSrS":      "0s 0s 0s",
		"S+SS":       "0s 1h0m0s 1h0m0s",
		"sfffs":      "0s 40s 3s 3s 3s",
	} {
		o := &orderer{world: withDomain(t), now: time.Hour}
		next := BeginOrder{Server: 1}
		var pauses []string
		for _, letter := range script {
			if !strings.ContainsRune("cubr+", letter) {
				pauses = append(pauses, o.begin(next).String())
				next.Down = 0
			}
			switch letter {
			case 'c':
				next.Addresses += "x"
			case 'u':
				next.Up++
			case 'b':
				next.BadRecords = !next.BadRecords
			case 'r':
				o.give(RenewCertificates{})
			case '+':
				next.DateMs = (365 * day).Milliseconds()
			case 's':
				o.succeed(time.Minute)
			case 'S':
				o.succeed(90 * day)
			case 'f':
				o.validate()
				o.end(UpdateOrder{Error: "invalid"})
			case 'a':
				o.end(UpdateOrder{Error: "away", Away: true})
			case 'h':
				o.end(UpdateOrder{Error: "rate limit", HoldNs: int64(day)})
			case 'd':
				next.Down = 1
			}
		}
		equal(t, script, strings.Join(pauses, " "), want)
	}
}

// For two years, most orders fail or lose their server, while addresses change and operators are impatient. No hour has
// more than five validations, and the name is never without a certificate.
func TestYearsOfOrders(t *testing.T) {
	tier.Slow(t)
	for seed := range uint64(8) {
		o := &orderer{world: withDomain(t), now: time.Hour}
		random := rand.New(rand.NewPCG(seed, 0))
		for o.now < 730*day {
			server := 1 + random.Uint64N(3)
			o.begin(BeginOrder{Server: server, Up: 1 + random.Uint64N(3), Down: random.Uint64N(4),
				Addresses: fmt.Sprint(random.IntN(2))})
			if cert := o.s.certificates.Domain().Certificate(testDomain); cert.Chain != "" &&
				cert.NotAfterMs < o.now.Milliseconds() {
				t.Fatalf("seed %d: the certificate has ended at %v", seed, o.now)
			}
			how := random.IntN(12)
			if how > 1 {
				o.validate()
			}
			switch {
			case how == 11:
				o.succeed(90 * day)
			case how > 3 || how == 0:
				o.end(UpdateOrder{Error: "no", Away: how < 5})
			}
			if random.IntN(5) == 0 {
				o.give(RenewCertificates{})
			}
		}
		for i, at := range slices.Backward(o.validations) {
			if i >= 5 && at-o.validations[i-5] < time.Hour {
				t.Fatalf("seed %d: six validations from %v to %v", seed, o.validations[i-5], at)
			}
		}
	}
}

// The certificate of a removed server goes when it has ended, and not because one server's clock says so.
func TestEndedCertificatesGo(t *testing.T) {
	o := &orderer{world: withDomain(t), now: time.Hour}
	o.issue("n1."+testDomain, 1)
	o.now += 2 * day
	o.begin(BeginOrder{Server: 2, DateMs: (365 * day).Milliseconds()})
	equal(t, "with a wrong clock", len(o.s.certificates.Domain().Certificates), 2)
	o.now += 90 * day
	o.begin(BeginOrder{Server: 2})
	equal(t, "after its end", len(o.s.certificates.Domain().Certificates), 1)
}
