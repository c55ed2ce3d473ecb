package ssoworker

import (
	"encoding/json"
	"slices"
	"sync"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/openid"
)

// A provider takes a code once. So while a person confirms the name of a new account, the leader keeps the claims in
// memory. Another leader answers chat.ProofSpent, and the page then fetches a new code by itself.

const (
	keepClaims   = 5 * time.Minute // about as long as a code lasts
	maxExchanged = 1024
)

// pageProof is the proof of a company sign-in.
type pageProof struct {
	openid.Proof
	Confirm bool `json:"confirm"` // see replica.ProofChecked.ConfirmName
	Kept    bool `json:"kept"`    // the code is spent, and its sign-in was answered with replica.NameNeeded
}

func parsePageProof(text string) (p pageProof) {
	_ = json.Unmarshal([]byte(text), &p) // the exchange refuses what is malformed
	return p
}

// exchangedCode is what the provider has said to a code. It is kept until the replica answers the call.
type exchangedCode struct {
	job        replica.CheckProof
	proof      openid.Proof
	person     openid.Person
	until      time.Duration
	awaitsName bool // that answer was replica.NameNeeded, so the proof works once more
}

type exchangedCodes struct {
	mu   sync.Mutex
	list []exchangedCode
}

func (e *exchangedCodes) add(code exchangedCode) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.list = append(slices.Delete(e.list, 0, max(0, len(e.list)+1-maxExchanged)), code)
}

// reuse gives the claims that wait for a name to another call.
func (e *exchangedCodes) reuse(job replica.CheckProof, proof openid.Proof, now time.Duration) chat.Proof {
	e.mu.Lock()
	defer e.mu.Unlock()
	for i := range e.list {
		c := &e.list[i]
		if c.awaitsName && c.proof == proof && now < c.until && c.job.Provider.Version == job.Provider.Version {
			c.job = job
			c.awaitsName = false
			return chat.Proof{Claims: c.person.Claims}
		}
	}
	return chat.Proof{Refusal: chat.ProofSpent}
}

// NoteReplies keeps or drops the codes whose calls are answered. The loop calls it.
func (w *Worker) NoteReplies(replies []replica.Reply) {
	e := &w.exchanged
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.list) == 0 {
		return
	}
	for i := range e.list {
		c := &e.list[i]
		for j := 0; j < len(replies) && !c.awaitsName; j++ {
			if r := &replies[j]; r.Conn == c.job.Conn && r.ID == c.job.Call {
				w.noteReply(c, r.Code)
			}
		}
	}
	now := w.host.Now()
	e.list = slices.DeleteFunc(e.list, func(c exchangedCode) bool { return now >= c.until })
}

func (w *Worker) noteReply(c *exchangedCode, code string) {
	c.awaitsName = code == string(replica.NameNeeded)
	if !c.awaitsName {
		c.until = 0
	}
	if code != string(chat.ProofNeeded) || !c.person.OldSession {
		return
	}
	reason := "auth_time is old, so the provider has ignored prompt=login and max_age: the person must sign out there"
	if c.person.All["auth_time"] == nil {
		reason = "the provider offers the claim auth_time, but its ID token lacks it: add the claim at the provider"
	}
	w.log("a company sign-in does not count as a confirmation", "subject", c.person.Subject, "reason", reason)
}
