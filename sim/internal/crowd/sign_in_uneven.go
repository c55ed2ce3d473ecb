package crowd

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/sim/internal/proofs"
)

// Elsewhere tokens are renewed every few seconds, which is also the pause after a failure. Here the interval is five pauses long, so
// a leader that only asks again differs from one that waits for an interval.
const (
	retryPause   = time.Minute
	longInterval = 5 * retryPause
)

// sufferUnevenOutage has the provider refuse some colleagues, and later everybody. It recovers for one after another, within an
// interval. Nobody may lose a device by that. Then one of them really leaves, and must be out within three intervals (G22).
func (c *signInCrowd) sufferUnevenOutage() {
	p := chat.Provider{Issuer: "https://id.example", ClientID: "crowd", Everybody: true, RefreshSec: int64(longInterval / time.Second)}
	p.Epoch, _ = c.world.Position()
	provider := c.world.Provider()
	c.operate(chat.SetProvider{Provider: p})
	c.operate(chat.Set{Name: "registration", Value: "open"})
	c.operate(chat.Set{Name: "unconfirmed-max", Value: "3d"})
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
	c.passSlowly(3 * longInterval)
	c.world.SettleSignIns()
	p.RefreshSec = 1
	c.operate(chat.SetProvider{Provider: p})
	c.passSlowly(retryPause)
}

// refuseSome has the provider answer with an error for some people, while it renews the others.
func (c *signInCrowd) refuseSome(people []*proofs.Person) {
	c.world.Leap(longInterval - retryPause/2)
	for _, who := range people {
		who.Outage = chat.TokenRefused
	}
	c.passSlowly(retryPause)
	c.recoverInTurn(people)
}

// refuseEverybody lasts until the leader has asked about all accounts. It then goes on only for the colleagues. A leader that has
// seen all of it must not take their invalid_grant for a departure, although others work again.
func (c *signInCrowd) refuseEverybody(colleagues []*proofs.Person) {
	failure := pick(c.crowd, chat.TokenInvalid, chat.TokenInvalid, chat.TokenInvalid, chat.TokenRefused)
	term := c.world.Term()
	c.world.RefuseAllTokens(time.Hour, failure)
	c.world.Leap(longInterval - retryPause/2) // all tokens come due
	c.passSlowly(retryPause)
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

// recoverInTurn ends the outage of most people within a pause, and that of the first two pauses later. Then all are asked again.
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

// passSlowly lets cluster time pass in steps of half a pause, and gives the provider time to answer after each.
func (c *signInCrowd) passSlowly(d time.Duration) {
	for ; d > 0 && !c.world.Over(); d -= retryPause / 2 {
		c.world.Leap(retryPause / 2)
		c.world.Await(600*time.Millisecond, func() bool { return false })
	}
}
