package workload

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/sim/internal/client"
	"parley/sim/internal/cluster"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// doOrderCertificates makes each server order certificates, based on its own applied state, from a CA that often fails.
// Meanwhile, operators change the domain.

const doOrderCertificates plan.OpKind = "certify"

func certificatesFeature() world.Feature {
	return world.Feature{Name: "certificates", Mix: addCertificates,
		Ops: []world.Operation{{Kind: doOrderCertificates, Do: orderCertificates}}}
}

// addCertificates replaces the first operation in a tenth of the plans. Later features may replace it again.
func addCertificates(p *plan.Plan, r *plan.Roll) {
	if len(p.Ops) > 0 && r.Ppm(100_000) {
		p.Ops[0].Kind = doOrderCertificates
	}
}

// orderCertificates makes a random server take a certificate step every 10 ms, until the fault phase ends.
func orderCertificates(c *client.Client, r *plan.Roll, _ plan.Op) {
	pool := c.Pool
	lifetime := []time.Duration{300 * time.Millisecond, 3 * time.Second, 90 * 24 * time.Hour}[r.UpTo(3)]
	var step func()
	step = func() {
		if pool.Healed() {
			return
		}
		if s := pool.Servers[r.UpTo(len(pool.Servers))]; s.Up && s.Machine.Settings() != (chat.Settings{}) {
			cmd := nextCertificateCommand(pool, s, r, lifetime)
			s.Operate(r, cmd)
			if r.UpTo(8) == 0 { // resend it, as if the response was lost
				pool.After(r.Between(0, time.Second), "certify again", uint64(s.ID), func() {
					if !pool.Healed() {
						s.Operate(r, cmd)
					}
				})
			}
		}
		pool.After(10*time.Millisecond, "certify", uint64(c.Number), step)
	}
	step()
}

// nextCertificateCommand returns a server's next certificate command. It also starts orders that aren't due, as a
// server with stale state or a wrong clock would.
func nextCertificateCommand(pool *client.Pool, s *cluster.Server, r *plan.Roll, lifetime time.Duration) chat.Command {
	d := s.Machine.Chat().Certificates().Domain()
	self := uint64(s.ID)
	switch n := r.UpTo(100); {
	case d == nil || n < 2:
		return chat.SetDomain{Name: []string{"a.test", "a.test", "b.test", ""}[r.UpTo(4)],
			Directory: []string{"", "one", "two"}[r.UpTo(3)], AccountKey: "key"}
	case n < 12:
		return chat.RenewCertificates{}
	}
	name := []string{d.Name, d.Name, d.Name, d.ServerName(self), d.ServerName(1)}[r.UpTo(5)]
	cert := d.Certificate(name)
	dateMs := int64(pool.Checks.Log[len(pool.Checks.Log)-1].Time) / 1e6
	update := chat.UpdateOrder{Name: name, Order: cert.Order}
	switch n := r.UpTo(8); {
	case !cert.Open || n == 0:
		return chat.BeginOrder{Name: name, Server: self, Order: pool.Identifier(r.Next()), DateMs: dateMs,
			Addresses: fmt.Sprint(r.UpTo(2)),
			Up:        uint64(1 + r.UpTo(3)), Down: uint64(r.UpTo(2)) * cert.Server, BadRecords: r.UpTo(8) == 0}
	case cert.Token == "" && n > 1:
		update.Token = fmt.Sprint("token ", cert.Order)
	case n > 4:
		update.Chain = fmt.Sprint("chain ", cert.Order)
		update.Key = "key"
		update.NotBeforeMs = dateMs
		update.NotAfterMs = dateMs + lifetime.Milliseconds()
	default:
		update.Error = "no"
		update.Away = r.UpTo(4) == 0
		update.HoldNs = int64(r.UpTo(8)/7) * int64(time.Second)
	}
	return update
}
