package world

import (
	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	lin "parley/linearizability"
	"parley/linearizability/transcribe"
	"parley/sim/internal/chatmodel"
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
	case call.Op == "", inWarningRoom(k, &call),
		call.Kind == lin.AdminLink:
		// An SSO link can end without a call, so implicitlyClosedDevices supplies the devices that unlinking closes.
		call = otherCommand(chat.InfoOf(cmd).Name)
	case signIn && reply.Code != "": // the proof identifies the account, and the checker doesn't model proofs
		reply = &replica.Reply{Code: string(chat.BadProof), Pos: reply.Pos}
	case signIn && a != nil && uint64(a.UID) == uint64(reply.Pos.Index):
		call = lin.Event{Op: lin.OpSignup, Name: a.Name}
	case signIn && a != nil:
		call.Name = a.Name
	}
	call.Dev = describe.Device(n.device)
	call.Dseq = n.dseq
	answer = transcribe.Answer(call.Op, reply)
	if call.Op != lin.OpLogin || reply.Code != "" {
		return call, answer
	}
	// Record a replaced device as a takeover, even if it was only long unused.
	if e := k.Ledger.ExecutedAt(reply.Pos.Index); e != nil && e.Replaces && !call.CloseOthers {
		call.Takeover = true
		call.To = describe.Device(session.DeviceID(e.Closed[0]))
	}
	if made := k.Ledger.ExecutedAt(raft.Index(answer.UID)); made != nil && made.Result.Epoch > 1 {
		// A sign-in created the account; the checker treats that as a sign-up and doesn't count the sign-in.
		answer.Epoch--
	}
	return call, answer
}

// otherCommand returns a call for which the checker verifies only the device and sequence number.
func otherCommand(name string) lin.Event {
	return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminOther, To: name}
}

func isWarningRoom(v *chatmodel.Conversation) bool { return v != nil && v.Name == chat.WarningRoom }

// inWarningRoom reports whether a call concerns the room in which servers post warnings without a call, or one of that
// room's webhooks.
func inWarningRoom(k *check.Checks, call *lin.Event) bool {
	if call.Kind == lin.AdminRevokeHook || call.Kind == lin.AdminTakeHook {
		return isWarningRoom(k.Ledger.Model.RoomOfHook(chat.UID(call.UID)))
	}
	return chat.Key(call.To) == chat.WarningRoom ||
		isWarningRoom(k.Ledger.Model.Conversation(chat.ConversationID(call.Room)))
}

// implicitlyClosedDevices returns the devices that an entry closed by a rule that the checker doesn't model: their age
// or their authentication method.
func implicitlyClosedDevices(e *check.ExecutedCommand) []chat.DeviceID {
	switch c := e.Command.(type) {
	case chat.SignIn:
		if !e.Claims {
			return nil
		}
	case chat.Signup, chat.Login, chat.UseReset, chat.Logout, chat.Passwd, chat.DeleteAccount,
		chat.DeleteUser, chat.EraseUser,
		chat.Suspend, chat.Offboard, chat.ResetPassword, chat.SetPassword, chat.SetBotToken, chat.EndDevices:
		return nil
	case chat.Set:
		if c.Name == "login-policy" {
			return nil
		}
	}
	return e.Closed
}
