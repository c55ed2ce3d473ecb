package world

import (
	"parley/core/chat"
	"parley/core/replica"
	lin "parley/linearizability"
	"parley/linearizability/transcribe"
	"parley/sim/internal/check"
	"parley/sim/internal/describe"
)

// The epilogue's simulated users send commands that scripted clients never record. This file translates them into
// history events.

// transcribeCommand returns the history events for a device's command and its response.
func transcribeCommand(
	k *check.Checks, n commandNumber, cmd chat.Command, reply *replica.Reply,
) (call, answer lin.Event) {
	call = describe.Call(cmd)
	_, signIn := cmd.(chat.SignIn)
	switch a := k.Ledger.Model.Account(reply.Result.UID); {
	case call.Op == "":
		call = lin.Event{Op: lin.OpAdmin, Kind: lin.AdminOther, To: chat.InfoOf(cmd).Name}
	case signIn && reply.Code != "": // the proof identifies the account, and the checker doesn't model proofs
		reply = &replica.Reply{Code: string(chat.BadProof), Pos: reply.Pos}
	case signIn && a != nil && uint64(a.UID) == uint64(reply.Pos.Index):
		call = lin.Event{Op: lin.OpSignup, Name: a.Name}
	case signIn && a != nil:
		call.Name = a.Name
	}
	call.Dev = describe.Device(n.device)
	call.Dseq = n.dseq
	return call, transcribe.Answer(call.Op, reply)
}
