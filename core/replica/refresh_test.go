package replica_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

const renewEvery = 10 * time.Second

// company is a server whose people p0, p1, … have signed in at a provider. Each token is its person's number.
type company struct {
	*alone
	size    int
	lifeSec uint64
	fails   func(person int) chat.TokenFailure
	rotates bool // a failure brings the next token, as when only UserInfo refuses
	asked   int
}

func startCompany(t *testing.T, size int, lifeSec uint64) *company {
	c := &company{alone: start(t, withPasswords), size: size, lifeSec: lifeSec, fails: failFirst(0, 0)}
	c.restart()
	c.wait(time.Second)
	c.operator(chat.SetProvider{Provider: chat.Provider{
		Issuer: "https://id.example", ClientID: "parley", Everybody: true, RefreshSec: 10, Epoch: 1,
	}})
	for n := range size {
		c.signIn(n, n)
	}
	if c.signedIn() != size {
		t.Fatalf("%d people are signed in", c.signedIn())
	}
	return c
}

func (c *company) signIn(person, token int) {
	name := fmt.Sprint("p", person)
	text := fmt.Sprint(token)
	c.provider.answer.Claims = chat.Claims{Subject: name, Username: name, Session: text, RefreshToken: text,
		TokenLifeSec: c.lifeSec}
	call := signInCall(byte(10+token), chat.ByProvider)
	call.Origin = text
	c.call(call)
}

// restart stands for a change of leader: all that is not stored is lost.
func (c *company) restart() {
	c.store.Close()
	c.provider.refreshes = nil
	c.open()
	c.step(replica.Knows{Member: 1, Level: chat.NewestLevel})
}

func (c *company) run(d time.Duration) {
	for until := c.now + d; c.now < until; c.wait(100 * time.Millisecond) {
		asked := c.provider.refreshes
		c.provider.refreshes = nil
		for _, r := range asked {
			var n int
			_, _ = fmt.Sscan(r.Token, &n)
			c.asked++
			var next chat.Claims
			if c.rotates {
				next.RefreshToken = fmt.Sprint(n, c.asked)
			}
			if failure := c.fails(n); failure != 0 {
				c.step(replica.RefreshDone{ID: r.ID, Failure: failure, Trouble: "no", Claims: next})
			} else {
				c.step(replica.RefreshDone{ID: r.ID, Claims: chat.Claims{Subject: r.Subject, TokenLifeSec: c.lifeSec}})
			}
		}
	}
}

func (c *company) signedIn() (devices int) {
	for _, a := range c.m.Chat().Admin().Accounts("", c.size) {
		devices += a.Devices
	}
	return devices
}

func (c *company) wantSignedIn(when string, devices int) {
	c.t.Helper()
	if got := c.signedIn(); got != devices {
		c.t.Fatalf("%s, %d devices are signed in, want %d", when, got, devices)
	}
}

func failFirst(people int, with chat.TokenFailure) func(int) chat.TokenFailure {
	return func(n int) chat.TokenFailure {
		if n < people {
			return with
		}
		return 0
	}
}

// What a failed renewal does depends on how the others fare. The leader needs no new feature level for that.
func TestRenewalIsJudgedBesideOthers(t *testing.T) {
	for name, row := range map[string]struct {
		size, failing int
		with          chat.TokenFailure
		outAfter      int // intervals; 0: they stay, in doubt
	}{
		"one leaver":                 {5, 1, chat.TokenInvalid, 1},
		"a disabled person":          {5, 1, chat.TokenAccountDisabled, 1},
		"outage that disowns all":    {10, 10, chat.TokenAccountDisabled, 0},
		"another error":              {5, 1, chat.TokenRejected, 2},
		"time-outs for one":          {5, 1, chat.TokenNoResponse, 0},
		"outage":                     {10, 10, chat.TokenInvalid, 0},
		"outage with another error":  {10, 10, chat.TokenRejected, 0},
		"outage with a cache":        {12, 10, chat.TokenInvalid, 0},
		"ten of twenty leave":        {20, 10, chat.TokenInvalid, 1},
		"two of three leave":         {3, 2, chat.TokenInvalid, 1},
		"one of two leaves":          {2, 1, chat.TokenInvalid, 1},
		"outage for two":             {2, 2, chat.TokenInvalid, 0},
		"the only one leaves":        {1, 1, chat.TokenInvalid, 2},
		"the only one gets an error": {1, 1, chat.TokenRejected, 0},
		"all tokens expire":          {5, 5, chat.TokenExpired, 1},
	} {
		t.Run(name, func(t *testing.T) {
			c := startCompany(t, row.size, 0)
			c.run(2 * time.Second)
			c.fails = failFirst(row.failing, row.with)
			if row.outAfter > 0 {
				c.run(time.Duration(row.outAfter-1) * renewEvery)
				c.wantSignedIn("an interval early", row.size)
				c.run(renewEvery + 2*time.Second)
				c.wantSignedIn("in the end", row.size-row.failing)
				return
			}
			c.run(3 * renewEvery)
			c.restart()
			c.run(2 * renewEvery)
			during := c.m.ProviderTrouble()
			c.fails = failFirst(0, 0)
			c.run(2 * renewEvery)
			c.wantSignedIn("after the outage", row.size)
			if after := c.m.ProviderTrouble(); !strings.Contains(during, "Not checked: p0") || after != "" {
				t.Errorf("the warning was %q, and is %q", during, after)
			}
		})
	}
}

// An outage that ends before the canaries are asked, or for one account after another, signs nobody out.
func TestEndOfAnOutageSignsNobodyOut(t *testing.T) {
	c := startCompany(t, 4, 0)
	c.fails = func(int) chat.TokenFailure { return failFirst(2, chat.TokenInvalid)(c.asked) }
	c.run(2 * renewEvery)
	c.wantSignedIn("after one wrong answer", 4)
	c.fails = failFirst(4, chat.TokenInvalid)
	c.run(3 * renewEvery)
	before := c.asked
	c.fails = func(n int) chat.TokenFailure { return failFirst(1, chat.TokenInvalid)(n + (c.asked-before)/5) }
	c.run(3 * renewEvery)
	c.wantSignedIn("after a slow recovery", 4)
}

// A restored cluster may be a drill. If it renewed tokens, the provider would refuse those of the live cluster.
func TestRestoredClusterSpendsNoToken(t *testing.T) {
	c := startCompany(t, 2, 0)
	c.run(2 * renewEvery)
	before := c.asked
	c.restores++
	c.restart()
	c.run(2 * renewEvery)
	if before == 0 || c.asked != before {
		t.Errorf("%d renewals before the restore and %d after it, want some and none", before, c.asked-before)
	}
}

// Leaders that last less than an interval still end a refused token in time, and a doubt at unconfirmed-max.
func TestDoubtSurvivesChangesOfLeader(t *testing.T) {
	c := startCompany(t, 3, 0)
	c.operator(chat.Set{Name: "unconfirmed-max", Value: "1m"})
	changeLeaders := func(times int) {
		for range times {
			c.run(renewEvery / 2)
			// only entries carry the time to the next leader
			c.operator(chat.Set{Name: "contact", Value: c.now.String()})
			c.restart()
		}
	}
	c.fails = failFirst(1, chat.TokenRejected)
	changeLeaders(5)
	c.wantSignedIn("after a removal", 2)
	c.fails = failFirst(3, chat.TokenNoResponse)
	changeLeaders(6)
	c.wantSignedIn("in an outage", 2)
	if warning := c.m.ProviderTrouble(); !strings.Contains(warning, "Not checked: p1, p2.") {
		t.Errorf("a new leader warns %q", warning)
	}
	changeLeaders(9)
	c.wantSignedIn("after unconfirmed-max", 0)
}

// A token that lasts less than an interval is renewed in time, also by a new leader.
func TestShortTokensAreRenewedInTime(t *testing.T) {
	c := startCompany(t, 2, 8)
	last := []time.Duration{c.now, c.now}
	c.fails = func(n int) chat.TokenFailure {
		if age := c.now - last[n]; age >= 8*time.Second {
			t.Errorf("a token is renewed after %v", age)
		}
		last[n] = c.now
		return 0
	}
	c.run(13 * time.Second)
	c.restart()
	c.run(2 * renewEvery)
	if c.asked < 10 {
		t.Errorf("%d renewals", c.asked)
	}
}

// The end of the newest session costs only its device, even without a logout or a colleague. That of an older token
// costs none, because a later sign-in may have displaced it.
func TestOtherSessionIsAWitness(t *testing.T) {
	for dead, devices := range []int{2, 1} {
		c := startCompany(t, 1, 0)
		c.signIn(0, 1)
		c.fails = func(n int) chat.TokenFailure { return failFirst(1, chat.TokenRejected)(n ^ dead) }
		c.run(4 * renewEvery)
		c.wantSignedIn(fmt.Sprint("without token ", dead), devices)
		for token := range c.m.Chat().SSO().RefreshTokens {
			if token.Token == fmt.Sprint(dead) {
				t.Errorf("token %d is kept", dead)
			}
		}
	}
}

// A provider that goes on rotating a leaver's token, and refuses only UserInfo, does not begin the doubt
// anew each time.
func TestRotationKeepsTheDoubt(t *testing.T) {
	c := startCompany(t, 3, 0)
	c.fails = failFirst(1, chat.TokenRejected)
	c.rotates = true
	c.run(3 * renewEvery)
	c.wantSignedIn("after three rounds", 2)
}

// startHourly returns a company that is renewed each hour, and in which p0 is due in a minute, long before the others.
func startHourly(t *testing.T, size int, lifeSec uint64) *company {
	c := startCompany(t, 1, lifeSec)
	p := c.m.Chat().SSO().Provider()
	p.RefreshSec = 3600
	c.operator(chat.SetProvider{Provider: p})
	c.wait(min(time.Hour, time.Duration(lifeSec)*time.Second/2) - time.Minute)
	for c.lifeSec = 0; c.size < size; c.size++ {
		c.signIn(c.size, c.size)
	}
	c.wantSignedIn("at first", size)
	return c
}

// One refusal makes the leader ask about a few others, never about the whole team or again and again.
func TestInquiryIsNoStorm(t *testing.T) {
	for name, row := range map[string]struct {
		others chat.TokenFailure
		lasts  time.Duration
		most   int
	}{
		"429 for the witnesses": {chat.TokenNoResponse, 20 * time.Second, 8},
		"a short outage":        {chat.TokenRejected, 20 * time.Second, 22},
		"a leaver's 500":        {0, 5 * time.Minute, 10},
	} {
		c := startHourly(t, 40, 1200)
		c.fails = func(n int) chat.TokenFailure {
			if n == 0 {
				return chat.TokenRejected
			}
			return row.others
		}
		c.run(time.Minute + row.lasts)
		if c.asked < 4 || c.asked > row.most {
			t.Errorf("%s: %d renewals, want 4 to %d", name, c.asked, row.most)
		}
		c.wantSignedIn(name, 40)
	}
}

// A leaver whose token would expire before an interval of refusals has passed is still reported as a possible leaver.
func TestShortTokenHidesNoDeparture(t *testing.T) {
	c := startHourly(t, 3, 600)
	c.operator(chat.SetRole{Name: "p1", Admin: true})
	c.fails = failFirst(1, chat.TokenRejected)
	c.run(3 * time.Minute)
	c.wantSignedIn("after the first refusals", 3)
	c.run(3 * time.Minute)
	c.wantSignedIn("when the token expires", 2)
	c.wantRows(map[string]int{"has signed p0 out on all devices": 1})
}

// A provider that calls an account disabled, and then only its token unknown, has still said that the person has left.
func TestReasonOfTheFirstRefusalCounts(t *testing.T) {
	c := startCompany(t, 3, 0)
	next := chat.TokenAccountDisabled
	c.fails = func(n int) chat.TokenFailure {
		failure := failFirst(1, next)(n)
		if n == 0 {
			next = chat.TokenInvalid
		}
		return failure
	}
	c.run(renewEvery + 2*time.Second)
	if a := c.m.Chat().Admin().Accounts("p0", 1)[0]; !a.Removed || a.Devices != 0 {
		t.Errorf("the account is %+v", a)
	}
}
