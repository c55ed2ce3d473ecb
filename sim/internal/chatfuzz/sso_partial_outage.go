package chatfuzz

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/sim/internal/proofs"
)

// In other scenarios, tokens are refreshed every few seconds, which is also the retry delay after a failure. Here the
// refresh interval is five retry delays, which distinguishes a leader that merely retries from one that waits for a
// full interval.
const (
	retryPause   = time.Minute
	longInterval = 5 * retryPause
)

// partialOutageScenario has the provider reject some users, and later all of them. It recovers user by user within one
// refresh interval, and nobody may be signed out as a result. Then one user really leaves, which must still be detected
// (G22).
func (c *signInFuzzer) partialOutageScenario() {
	p := chat.Provider{Issuer: "https://id.example", ClientID: "crowd", Everybody: true,
		RefreshSec: int64(longInterval / time.Second)}
	p.Epoch, _ = c.sim.Position()
	provider := c.sim.Provider()
	c.commitAsOperator(chat.SetProvider{Provider: p})
	c.commitAsOperator(chat.Set{Name: "registration", Value: "open"})
	// An earlier command may have set a session limit that would sign the other users out before their tokens are due.
	c.commitAsOperator(chat.Set{Name: "session-max", Value: "off"})
	c.commitAsOperator(chat.Set{Name: "session-idle", Value: "off"})
	var colleagues []*proofs.Person
	for range 4 + c.randIntn(3) {
		who := provider.Person(fmt.Sprint("v", c.nextSerial()))
		colleagues = append(colleagues, who)
		c.commitRequests(c.signInRequest("", c.newDeviceID(), provider.Authorize(who, p.Issuer)))
	}
	c.rejectSomeTokens(colleagues[:1+c.randIntn(2)])
	c.rejectEveryUser(colleagues)
	colleagues[0].RevokedTokenError = pick(c.fuzzer, chat.TokenRejected, chat.TokenInvalid)
	provider.Remove(colleagues[0])
	// Shorten the interval, because SettleSignIns waits only a minute, and a token that two leaders have used would
	// last longer.
	p.RefreshSec = 1
	c.commitAsOperator(chat.SetProvider{Provider: p})
	c.advanceSlowly(retryPause)
}

// advanceToNextRefresh lets all tokens be refreshed, and then advances time to just before they are due again. Its last
// command records that time in the log, from which the checker measures how long rejections last.
func (c *signInFuzzer) advanceToNextRefresh() {
	c.sim.AdvanceTime(longInterval)
	c.sim.Await(time.Second, func() bool { return false })
	c.sim.AdvanceTime(longInterval - retryPause/2)
	c.commitAsOperator(chat.Set{Name: "unconfirmed-max", Value: "3d"})
}

// rejectSomeTokens has the provider return an error for some users, while it refreshes the others' tokens.
func (c *signInFuzzer) rejectSomeTokens(people []*proofs.Person) {
	c.advanceToNextRefresh()
	for _, who := range people {
		who.OutageError = chat.TokenRejected
	}
	c.advanceSlowly(retryPause)
	c.recoverGradually(people)
}

// rejectEveryUser has the provider reject all tokens until the leader has checked every account, and then only some
// users' tokens. A leader that has seen the whole outage must not conclude from invalid_grant that those users have
// left, even though other tokens work again.
func (c *signInFuzzer) rejectEveryUser(colleagues []*proofs.Person) {
	failure := pick(c.fuzzer, chat.TokenInvalid, chat.TokenInvalid, chat.TokenInvalid, chat.TokenRejected)
	c.advanceToNextRefresh()
	term := c.sim.Term()
	c.sim.RefuseAllTokens(time.Hour, failure)
	c.advanceSlowly(2 * retryPause)
	for _, who := range colleagues {
		who.OutageError = failure
		who.OutageSeenInTerm = term
	}
	c.sim.RefuseAllTokens(0, 0)
	c.recoverGradually(colleagues)
	for _, who := range colleagues {
		who.OutageSeenInTerm = 0
	}
}

// recoverGradually ends the outage for most users within one retry delay, and for the first user two delays later. It
// then waits until all have been retried.
func (c *signInFuzzer) recoverGradually(people []*proofs.Person) {
	for range 2 {
		for _, who := range people[1:] {
			if c.oneIn(2) {
				who.OutageError = 0
			}
		}
		c.advanceSlowly(retryPause / 2)
	}
	for _, who := range people[1:] {
		who.OutageError = 0
	}
	c.advanceSlowly(2 * retryPause)
	people[0].OutageError = 0
	c.advanceSlowly(retryPause + retryPause/2)
}

// advanceSlowly advances cluster time in steps of half a retry delay, and gives the provider time to respond after
// each. A leader with peers interprets each step as silence from them, so only a single server keeps its term.
func (c *signInFuzzer) advanceSlowly(d time.Duration) {
	for ; d > 0 && !c.sim.Failed(); d -= retryPause / 2 {
		c.sim.AdvanceTime(retryPause / 2)
		c.sim.Await(600*time.Millisecond, func() bool { return false })
	}
}
