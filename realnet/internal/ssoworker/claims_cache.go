package ssoworker

import (
	"encoding/json"
	"slices"
	"sync"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/auth/openid"
)

// An authorisation code can be exchanged only once, but a new user's sign-in takes two calls: the first returns
// replica.NameNeeded, and the second confirms the account name. The leader therefore caches the claims in memory
// between the calls. After a failover, the new leader responds with chat.ProofSpent, and the web app automatically
// fetches a new code.

const (
	claimsTTL       = 5 * time.Minute // roughly the lifetime of an authorisation code
	maxCachedClaims = 1024
)

// browserCredential is the credential that the web app sends for an SSO sign-in.
type browserCredential struct {
	openid.Proof
	// Confirm means that the user must confirm the account name before a new account is created.
	Confirm bool `json:"confirm"`
	// UseCachedClaims asks the leader to use the claims that it cached when an earlier call returned replica.NameNeeded.
	UseCachedClaims bool `json:"kept"`
}

func parseBrowserCredential(text string) (p browserCredential) {
	_ = json.Unmarshal([]byte(text), &p) // the code exchange rejects a malformed proof
	return p
}

// cachedClaims is the result of a code exchange. It is kept until the replica responds to the call, or until it expires
// if the response is replica.NameNeeded.
type cachedClaims struct {
	job       replica.CheckProof
	proof     openid.Proof
	person    openid.Person
	expiresAt time.Duration
	// needsAccountName is set if the response asked the user for an account name (replica.NameNeeded), so the same
	// credential may be used once more.
	needsAccountName bool
}

// claimsCache holds the results of up to maxCachedClaims code exchanges, oldest first.
type claimsCache struct {
	mu      sync.Mutex
	entries []cachedClaims
}

func (e *claimsCache) add(code cachedClaims) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.entries = append(slices.Delete(e.entries, 0, max(0, len(e.entries)+1-maxCachedClaims)), code)
}

// reuse assigns cached claims that are waiting for an account name to a new call with the same proof, and returns them.
// If there are none, it returns chat.ProofSpent.
func (e *claimsCache) reuse(job replica.CheckProof, proof openid.Proof, now time.Duration) chat.Proof {
	e.mu.Lock()
	defer e.mu.Unlock()
	for i := range e.entries {
		c := &e.entries[i]
		if c.needsAccountName && c.proof == proof && now < c.expiresAt && c.job.Provider.Version == job.Provider.Version {
			c.job = job
			c.needsAccountName = false
			return chat.Proof{Claims: c.person.Claims}
		}
	}
	return chat.Proof{Refusal: chat.ProofSpent}
}

// ObserveReplies updates the claims cache from the replica's responses, and evicts expired entries. Only the event loop
// calls it.
func (w *Worker) ObserveReplies(replies []replica.Reply) {
	e := &w.claims
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.entries) == 0 {
		return
	}
	for i := range e.entries {
		c := &e.entries[i]
		for j := 0; j < len(replies) && !c.needsAccountName; j++ {
			if r := &replies[j]; r.Conn == c.job.Conn && r.ID == c.job.Call {
				w.handleReply(c, r.Code)
			}
		}
	}
	now := w.host.Now()
	e.entries = slices.DeleteFunc(e.entries, func(c cachedClaims) bool { return now >= c.expiresAt })
}

// handleReply keeps an entry if its call needs an account name, and otherwise expires it. It also logs why a sign-in
// that reused an old session at the provider didn't count as reauthentication. The caller holds the cache's lock.
func (w *Worker) handleReply(c *cachedClaims, code string) {
	c.needsAccountName = code == string(replica.NameNeeded)
	if !c.needsAccountName {
		c.expiresAt = 0
	}
	if code != string(chat.ProofNeeded) || !c.person.OldSession {
		return
	}
	reason := "auth_time is too old, so the provider ignored prompt=login and max_age. The user must sign out at the provider first"
	if c.person.All["auth_time"] == nil {
		reason = "the provider supports the auth_time claim, but its ID token doesn't contain it. Add the claim at the provider"
	}
	w.logLimited("an SSO sign-in was not accepted as reauthentication", "subject", c.person.Subject, "reason", reason)
}
