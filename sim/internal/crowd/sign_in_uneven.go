package crowd

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/sim/internal/proofs"
)

// Elsewhere tokens are renewed every few seconds, which is also the pause after a failure. Here the interval is five
// pauses long, so a leader that only asks again differs from one that waits for an interval.
const (
	retryPause   = time.Minute
	longInterval = 5 * retryPause
)

// sufferUnevenOutage has the provider refuse some colleagues, and later everybody. It recovers for one after another,
// within an interval. Nobody may lose a device by that. Then one of them really leaves, and must still be found out
// (G22).
func (c *signInCrowd) sufferUnevenOutage() {
	p := chat.Provider{Issuer: "https://id.example", ClientID: "crowd", Everybody: true,
		RefreshSec: int64(longInterval / time.Second)}
	p.Epoch, _ = c.world.Position()
	provider := c.world.Provider()
	c.operate(chat.SetProvider{Provider: p})
	c.operate(chat.Set{Name: "registration", Value: "open"})
	var colleagues []*proofs.Person
	for range 4 + c.upTo(3) {
		who := provider.Person(fmt.Sprint("v", c.next()))
		colleagues = append(colleagues, who)
		c.run(c.entry("", c.stranger(), provider.Authorize(who, p.Issuer)))
	}
	c.refuseSome(colleagues[:1+c.upTo(2)])
	c.refuseEverybody(colleagues)
	colleagues[0].Refusal = pick(c.crowd, chat.TokenRefused, chat.TokenInvalid)
	provider.Remove(colleagues[0])
	// SettleSignIns waits for a minute, which a token that two leaders have spent would otherwise outlast
	p.RefreshSec = 1
	c.operate(chat.SetProvider{Provider: p})
	c.passSlowly(retryPause)
}

// approachRenewals has all tokens renewed, and goes on to just before they are due again. Its last command gives the
// log that time, from which the checker counts how long refusals last.
func (c *signInCrowd) approachRenewals() {
	c.world.Leap(longInterval)
	c.world.Await(time.Second, func() bool { return false })
	c.world.Leap(longInterval - retryPause/2)
	c.operate(chat.Set{Name: "unconfirmed-max", Value: "3d"})
}

// refuseSome has the provider answer with an error for some people, while it renews the others.
func (c *signInCrowd) refuseSome(people []*proofs.Person) {
	c.approachRenewals()
	for _, who := range people {
		who.Outage = chat.TokenRefused
	}
	c.passSlowly(retryPause)
	c.recoverInTurn(people)
}

// refuseEverybody lasts until the leader has asked about all accounts. It then goes on only for the colleagues. A
// leader that has seen all of it must not take their invalid_grant for a departure, although others work again.
func (c *signInCrowd) refuseEverybody(colleagues []*proofs.Person) {
	failure := pick(c.crowd, chat.TokenInvalid, chat.TokenInvalid, chat.TokenInvalid, chat.TokenRefused)
	c.approachRenewals()
	term := c.world.Term()
	c.world.RefuseAllTokens(time.Hour, failure)
	c.passSlowly(2 * retryPause)
	for _, who := range colleagues {
		who.Outage = failure
		who.OutageSeenIn = term
	}
	c.world.RefuseAllTokens(0, 0)
	c.recoverInTurn(colleagues)
	for _, who := range colleagues {
		who.OutageSeenIn = 0
	}
}

// recoverInTurn ends the outage of most people within a pause, and that of the first two pauses later.
// Then all are asked again.
func (c *signInCrowd) recoverInTurn(people []*proofs.Person) {
	for range 2 {
		for _, who := range people[1:] {
			if c.oneIn(2) {
				who.Outage = 0
			}
		}
		c.passSlowly(retryPause / 2)
	}
	for _, who := range people[1:] {
		who.Outage = 0
	}
	c.passSlowly(2 * retryPause)
	people[0].Outage = 0
	c.passSlowly(retryPause + retryPause/2)
}

// passSlowly lets cluster time pass in steps of half a pause, and gives the provider time to answer after each. A
// leader with peers takes each step for their silence, so only a lone server stays in its term.
func (c *signInCrowd) passSlowly(d time.Duration) {
	for ; d > 0 && !c.world.Over(); d -= retryPause / 2 {
		c.world.Leap(retryPause / 2)
		c.world.Await(600*time.Millisecond, func() bool { return false })
	}
}
