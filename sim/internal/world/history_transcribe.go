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

// Crowds do things that no recording client does. This file puts them into the words of a history.

// transcribeCommand returns the call and the answer of a device's command.
func transcribeCommand(
	k *check.Checks, n commandNumber, cmd chat.Command, reply *replica.Reply,
) (call, answer lin.Event) {
	call = describe.Call(cmd)
	_, signIn := cmd.(chat.SignIn)
	switch a := k.Ledger.Model.Account(reply.Result.UID); {
	case call.Op == "", inWarningRoom(k, &call),
		call.Kind == lin.AdminLink:
		// a link can end without a call, so closedUnseen tells which devices an unlinking closes
		call = otherCommand(chat.InfoOf(cmd).Name)
	case signIn && reply.Code != "": // its proof names the account, and the judge knows no proofs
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
	// also a device that is long unused
	if e := k.Ledger.ExecutedAt(reply.Pos.Index); e != nil && e.Replaces && !call.CloseOthers {
		call.Takeover = true
		call.To = describe.Device(session.DeviceID(e.Closed[0]))
	}
	if made := k.Ledger.ExecutedAt(raft.Index(answer.UID)); made != nil && made.Result.Epoch > 1 {
		answer.Epoch-- // a sign-in has made the account. The judge takes that for a signup, and misses its login
	}
	return call, answer
}

// otherCommand is a call of which the judge checks only the device and the number.
func otherCommand(name string) lin.Event {
	return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminOther, To: name}
}

func isWarningRoom(v *chatmodel.Conversation) bool { return v != nil && v.Name == chat.WarningRoom }

// inWarningRoom says that a call is about the room in which servers write without a call, or about one of its webhooks.
func inWarningRoom(k *check.Checks, call *lin.Event) bool {
	if call.Kind == lin.AdminRevokeHook || call.Kind == lin.AdminTakeHook {
		return isWarningRoom(k.Ledger.Model.RoomOfHook(chat.UID(call.UID)))
	}
	return chat.Key(call.To) == chat.WarningRoom ||
		isWarningRoom(k.Ledger.Model.Conversation(chat.ConversationID(call.Room)))
}

// closedUnseen returns the devices that an entry has closed by a rule which the judge lacks: for their age, or for how
// they signed in.
func closedUnseen(e *check.Executed) []chat.DeviceID {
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
