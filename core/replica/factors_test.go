package replica_test

import (
	"fmt"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
)

// showFactor gives a command whose proof the shell answers in this way.
func (a *alone) showFactor(p *person, cmd chat.Command, proof chat.Proof) replica.Reply {
	a.provider.answer = proof
	p.next++
	return a.call(replica.Call{Device: p.dev, Token: p.tok, DSeq: p.next - 1, Through: p.next - 2, Secret: true, Way: proof.Way, Command: cmd})
}

// enrolled has an app, and a fresh device.
func enrolled(a *alone) *person {
	ada := newest(a)
	a.showFactor(ada, chat.Prove{}, chat.Proof{})
	a.showFactor(ada, chat.AddFactor{}, chat.Proof{Way: chat.ByNewFactor, Factor: chat.NewFactor{Seed: strings.Repeat("s", 20), Recovery: strings.Repeat("r", 320)}})
	return ada
}

// provesTimes gives the last answer to n equal proofs.
func provesTimes(n int, proof chat.Proof) func(*alone) replica.Reply {
	return func(a *alone) (r replica.Reply) {
		ada := enrolled(a)
		for range n {
			r = a.showFactor(ada, chat.Prove{}, proof)
		}
		return r
	}
}

func addsManyPasskeys(a *alone) (r replica.Reply) {
	ada := enrolled(a)
	for i := range 21 {
		key := chat.Passkey{Credential: fmt.Sprint(i), Key: "key", Host: "chat.test"}
		r = a.showFactor(ada, chat.AddFactor{}, chat.Proof{Way: chat.ByNewFactor, Challenge: uint64(r.Pos.Index), Factor: chat.NewFactor{Passkey: key}})
	}
	return r
}
