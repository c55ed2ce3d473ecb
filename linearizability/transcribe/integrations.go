package transcribe

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	lin "parley/linearizability"
)

// Post returns the call event for a webhook or bot post. The token takes the place of the device, and the idempotency
// key that of the device's sequence number. q.To must be empty if the token belongs to a webhook.
func Post(q replica.Post) lin.Event {
	e := send(chat.Send{To: q.To, Body: q.Body})
	if q.Command != nil {
		e = Command(q.Command)
	} else if q.To == "" {
		e.Op = lin.OpRoom
		e.Kind = lin.RoomSend
	}
	key := binary.BigEndian.Uint64(q.Key[:8])*0x9e3779b97f4a7c15 + binary.BigEndian.Uint64(q.Key[8:])*0xc2b2ae3d27d4eb4f
	e.Dev = tokenName(q.Hash)
	e.Dseq = (key^key>>32)%maxNumber + 1
	return e
}

// tokenName returns the name of a token in a history. The name is derived from the token's hash, which is not secret.
func tokenName(hash chat.InviteHash) string {
	if hash == (chat.InviteHash{}) {
		return ""
	}
	return fmt.Sprintf("%s%x", lin.TokenPrefix, hash[:])
}

// integrationCommand converts the commands for webhooks, bots, offboarding and imports. It passes other commands to
// scheduledOrGroupCommand.
func integrationCommand(cmd chat.Command) lin.Event {
	switch c := cmd.(type) {
	case chat.CreateHook:
		return roomCall(c.Room, lin.Event{Kind: lin.RoomCreateHook, Name: c.Name, Body: tokenName(c.Hash)})
	case chat.RevokeHook:
		return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminRevokeHook, UID: min(uint64(c.ID), maxNumber)}
	case chat.TakeHook:
		return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminTakeHook, UID: min(uint64(c.ID), maxNumber), To: tokenName(c.Hash)}
	case chat.Offboard:
		choices := either(c.EndHooks, "end-hooks ", "") + either(c.KeepTokens, "keep-tokens ", "") +
			either(c.ArchiveRooms, "archive-rooms", "")
		return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminOffboard, Name: c.Name, UID: min(uint64(c.UID), maxNumber),
			To: c.To, Body: strings.TrimSpace(choices)}
	case chat.CreateBot:
		return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminCreateBot, Name: c.Name, To: tokenName(c.Hash)}
	case chat.SetBotToken:
		return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminBotToken, Name: c.Name, To: tokenName(c.Hash)}
	case chat.ImportAccount:
		return importAccount(c)
	case chat.BeginImport:
		e := lin.Event{Op: lin.OpAdmin, Kind: either(c.Private, lin.AdminImportPrivate, lin.AdminImportBegin),
			To: c.Name}
		if c.Pair != [2]chat.UID{} {
			e.Kind = lin.AdminImportPrivate
			e.Conv = uids(c.Pair)
		}
		return e
	case chat.ImportMessage:
		return lin.Event{Op: lin.OpAdmin, Kind: either(c.Notice, lin.AdminImportNotice, lin.AdminImportMessage),
			Room: uint64(c.Conversation),
			Seq:  c.Seq, UID: uint64(c.Author), Body: RecordedText(c.Body), Root: c.Root, Both: c.Placement == chat.InBoth,
			Edited: c.Edited}
	case chat.UpdateImport:
		return otherCommand("update-import")
	case chat.NoteImport:
		return otherCommand("note-import")
	case chat.AdjustImport:
		return otherCommand("adjust-import")
	case chat.RematchImport:
		return otherCommand("rematch-import")
	case chat.SetBotOption:
		return otherCommand("set-bot-option")
	case chat.SetHookOption:
		return otherCommand("set-hook-option")
	case chat.ResumeProgram:
		return otherCommand("resume-program")
	case chat.NoteRefusal:
		return otherCommand("note-refusal")
	case chat.NoteDelivery:
		return otherCommand("note-delivery")
	case chat.FinishRestore:
		e := integrationCommand(c.Finish)
		for i := range min(len(c.First), len(e.Names)) {
			e.Names[i] += fmt.Sprint("/", c.First[i])
		}
		return e
	case chat.FinishImport:
		e := lin.Event{Op: lin.OpAdmin, Kind: either(c.Archived, lin.AdminImportArchived, lin.AdminImportFinish),
			Room: uint64(c.Conversation), To: c.Name}
		for _, uid := range c.Members {
			e.Names = append(e.Names, fmt.Sprintf("%s%d", either(slices.Contains(c.Owners, uid), "@", ""), uid))
		}
		return e
	}
	return scheduledOrGroupCommand(cmd)
}

// importAccount converts an ImportAccount. It returns an empty event for a command that only links an import source to
// an existing account, because histories can't represent that.
func importAccount(c chat.ImportAccount) lin.Event {
	kinds := map[chat.ImportRole]string{chat.AsMember: lin.AdminImportMember, chat.AsGuest: lin.AdminImportGuest,
		chat.AsBot:     lin.AdminImportBot,
		chat.AsDeleted: lin.AdminImportLabel, chat.AsLabel: lin.AdminImportLabel}
	if c.Existing != 0 || kinds[c.Role] == "" {
		return lin.Event{}
	}
	return lin.Event{Op: lin.OpAdmin, Kind: kinds[c.Role], Name: c.Name}
}
