// Package describe produces readable descriptions of commands, queries and replica steps, for failure messages and
// reports.
package describe

import (
	"fmt"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/core/store"
)

// Command describes a command. A command without a specific description is shown with its fields.
func Command(c chat.Command) string {
	switch c := c.(type) {
	case chat.Signup:
		return fmt.Sprintf("sign up %q", c.Name)
	case chat.Login:
		if c.Takeover {
			return fmt.Sprintf("log in %q, taking over", c.Name)
		}
		return fmt.Sprintf("log in %q", c.Name)
	case chat.SignIn:
		return fmt.Sprintf("sign in %q without a password%s", c.Name, ifElse(c.Takeover, ", taking over", ""))
	case chat.Logout:
		return "log out"
	case chat.Passwd:
		return "change the password" + ifElse(c.CloseOthers, ", and end the other devices", "")
	case chat.DeleteAccount:
		return ifElse(c.Erase, "erase", "delete") + " the account"
	case chat.RemoveMessage, chat.ReportMessage, chat.DismissReport, chat.DeleteRoom, chat.EraseUser, chat.SetRetention,
		chat.ExpireMessages,
		chat.AgeImports, chat.ExpireImported, chat.DeleteErased, chat.BlankErased:
		return erasureCommand(c)
	case chat.IndexThreads:
		return fmt.Sprintf("index the unread threads of messages %d to %d of conversation %d", c.From, c.To, c.Conversation)
	case chat.Send:
		if ids := c.Files.List(); ids != nil {
			c.Files = ""
			return fmt.Sprintf("%s, with files %d", Command(c), ids)
		}
		if c.Placement != chat.InConversation {
			return fmt.Sprintf("reply %q in the thread of message %d of %q%s",
				c.Body, c.ReplyTo, c.To, ifElse(c.Placement == chat.InBoth, ", and outside", ""))
		}
		return fmt.Sprintf("send %q to %q", c.Body, c.To)
	case chat.React, chat.Pin, chat.Follow, chat.MarkThread, chat.ConfigureRoom:
		return conversationCommand(c)
	case chat.ReserveFile, chat.StoreFiles, chat.LoseFiles, chat.ExpireFiles, chat.DropFile,
		chat.SetPhoto, chat.SetBucket:
		return fileCommand(c)
	case chat.AddEmoji:
		return fmt.Sprintf("make file %d the emoji %q", c.File, c.Name)
	case chat.RemoveEmoji:
		return fmt.Sprintf("remove the emoji %q", c.Name)
	case chat.SetNotify, chat.SetNotifyLevel, chat.AskPushKey, chat.SetPushKey, chat.Subscribe,
		chat.Unsubscribe, chat.Notified:
		return notifyCommand(c)
	case chat.CreateHook, chat.RevokeHook, chat.CreateBot, chat.SetBotToken, chat.Post,
		chat.SetBotOption, chat.NoteRefusal,
		chat.NoteDelivery:
		return integrationCommand(c)
	case chat.RecordImport, chat.ImportAccount, chat.BeginImport, chat.ImportMessage, chat.FinishImport,
		chat.UpdateImport, chat.NoteImport, chat.AdjustImport, chat.RematchImport, chat.FinishRestore:
		return importCommand(c)
	case chat.Schedule, chat.ChangeScheduled, chat.ManageScheduled, chat.Fire, chat.TellWriter,
		chat.ManageReminder, chat.Rewind:
		return scheduledCommand(c)
	case chat.SetProfile:
		return fmt.Sprintf("set %s of the profile, from %.30q",
			Value(c.Parts), []string{c.DisplayName, c.Title, c.Status, c.Zone})
	case chat.ChangeRoom, chat.Edit, chat.Unsend, chat.MarkRead, chat.CleanRooms, chat.LeaveRooms:
		return roomCommand(c)
	case chat.Void:
		return "void"
	case chat.Heard:
		return "note what was read on " + Count(len(c.Items), "device")
	case chat.Expire:
		return "end the leases of " + Count(len(c.Leases), "silent device")
	case chat.CloseIdle:
		return "close " + Count(len(c.Devices), "idle device")
	case chat.CreateInvite:
		return fmt.Sprintf("make invite %s for %d%s%s", Hash(c.Hash[:]), c.Uses, ifElse(c.Guest, " as guests", ""),
			ifElse(c.Rooms != "", " in "+c.Rooms, ""))
	case chat.RevokeInvite:
		return fmt.Sprintf("revoke invite %s", Hash(c.Hash[:]))
	case chat.SetRole:
		if c.Admin {
			return fmt.Sprintf("make %q an administrator", c.Name)
		}
		return fmt.Sprintf("make %q a %s", c.Name, ifElse(c.Guest, "guest", "member"))
	case chat.Offboard:
		return fmt.Sprintf("offboard %q, hand over to %q %s", c.Name, c.To, Call(c).Body)
	case chat.TakeHook:
		return fmt.Sprintf("take over webhook %d%s", c.ID, ifElse(c.Hash == chat.InviteHash{}, "", " with a new token"))
	case chat.Block:
		return fmt.Sprintf("block %q", c.Name)
	case chat.Unblock:
		return fmt.Sprintf("unblock %q", c.Name)
	case chat.Suspend:
		return fmt.Sprintf("suspend %q", c.Name)
	case chat.Set:
		return fmt.Sprintf("set %s to %s", c.Name, c.Value)
	case chat.SetPassword:
		return fmt.Sprintf("set the password of %q", c.Name)
	case chat.DeleteUser:
		return fmt.Sprintf("delete %q", c.Name)
	case chat.Resume:
		return fmt.Sprintf("resume %q", c.Name)
	case chat.ResetPassword:
		return fmt.Sprintf("reset the password of %q", c.Name)
	case chat.CreateReset:
		return fmt.Sprintf("make reset link %s for %q", Hash(c.Hash[:]), c.Name)
	case chat.UseReset:
		return fmt.Sprintf("use a reset link of %q", c.Name)
	case chat.EndDevices:
		if c.All {
			return fmt.Sprintf("end the other devices of %q", c.Name)
		}
		return fmt.Sprintf("end device %s of %q", Device(session.DeviceID(c.Device)), c.Name)
	case chat.ByOperator:
		return fmt.Sprintf("%s, as command %d of operators", Command(c.Command), c.Seq)
	case chat.Raise:
		return fmt.Sprintf("put feature level %d in force", c.Level)
	}
	return ValueWithType(c)
}

// roomCommand describes a command about rooms, edits or read marks.
func roomCommand(cmd chat.Command) string {
	switch c := cmd.(type) {
	case chat.ChangeRoom:
		text := [...]string{chat.CreateRoom: "create" + ifElse(c.Private, " the private room", ""),
			chat.SetTopic: "set the topic of", chat.ArchiveRoom: "archive", chat.JoinRoom: "join",
			chat.LeaveRoom: "leave", chat.InviteMember: "invite " + c.User + " to",
			chat.RemoveMember:  "remove " + c.User + " from",
			chat.SetMemberRole: "make " + c.User + ifElse(c.Owner, " an owner of", " a plain member of")}
		if c.Op == 0 || int(c.Op) >= len(text) {
			return ValueWithType(c)
		}
		return text[c.Op] + " " + where(c.Room)
	case chat.Edit:
		return fmt.Sprintf("change message %d of %s to %q", c.Seq, where(c.In), c.Body)
	case chat.Unsend:
		return fmt.Sprintf("take back message %d of %s", c.Seq, where(c.In))
	case chat.MarkRead:
		return fmt.Sprintf("move the read mark of %s %s %d", where(c.In), ifElse(c.Back, "back to", "to"), c.Seq)
	case chat.CleanRooms:
		return fmt.Sprintf("clean up the rooms of %q", c.Name) + ifElse(c.Spam, " as spam", "")
	case chat.LeaveRooms:
		return fmt.Sprintf("leave the rooms that %q has invited to", c.InvitedBy)
	}
	return ""
}

// conversationCommand describes a command about reactions, pins, threads or room settings.
func conversationCommand(cmd chat.Command) string {
	switch c := cmd.(type) {
	case chat.React:
		return fmt.Sprintf(ifElse(c.Remove, "take %+q from message %d of %s", "react with %+q to message %d of %s"),
			c.Emoji, c.Seq, where(c.In))
	case chat.Pin:
		return fmt.Sprintf("%s message %d of %s", ifElse(c.Remove, "unpin", "pin"), c.Seq, where(c.In))
	case chat.Follow:
		return fmt.Sprintf("%s the thread of message %d of %s",
			ifElse(c.Stop, "stop following", "follow"), c.Seq, where(c.In))
	case chat.MarkThread:
		return fmt.Sprintf("move the read mark in the thread of message %d of %s %s %d",
			c.Root, where(c.In), ifElse(c.Back, "back to", "to"), c.Seq)
	case chat.ConfigureRoom:
		text := [...]string{chat.RenameRoom: fmt.Sprintf("give the name %q to", c.Name),
			chat.FreeRoomName:  fmt.Sprintf("free the name %q of", c.Name),
			chat.UnarchiveRoom: "unarchive", chat.ShareHistory: "share the history of",
			chat.HideHistory: "hide the history of"}
		if c.Op == 0 || int(c.Op) >= len(text) {
			return ValueWithType(c)
		}
		return text[c.Op] + " " + where(c.Room)
	}
	return ""
}

// fileCommand describes a command about attachments.
func fileCommand(cmd chat.Command) string {
	switch c := cmd.(type) {
	case chat.ReserveFile:
		return fmt.Sprintf("reserve the file %q of account %d, with %s", c.Name, c.Owner, Count(int(c.Size), "byte"))
	case chat.StoreFiles:
		return fmt.Sprintf("store files %d %s", c.Files.List(),
			ifElse(c.Bucket == 0, "on the disks", fmt.Sprint("in the bucket of entry ", c.Bucket)))
	case chat.LoseFiles:
		return fmt.Sprintf("declare files %d lost", c.Files.List())
	case chat.DropFile:
		return fmt.Sprint("drop file ", c.File)
	case chat.SetPhoto:
		return ifElse(c.File == 0, "remove the photo", fmt.Sprintf("make file %d the photo", c.File))
	case chat.SetBucket:
		return fmt.Sprintf("set the bucket to %q, for epoch %d", c.URL, c.Epoch)
	}
	return "remove the files that have expired"
}

// notifyCommand describes a command about notifications. It omits keys.
func notifyCommand(cmd chat.Command) string {
	switch c := cmd.(type) {
	case chat.SetNotify:
		return fmt.Sprintf("set %s of the settings for notifications to %s", Value(c.Parts), Value(c.Settings))
	case chat.SetNotifyLevel:
		return fmt.Sprintf("set the level of notifications in %s to %s", where(c.In), Value(c.Level))
	case chat.AskPushKey:
		return "ask for the key of Web Push"
	case chat.SetPushKey:
		return fmt.Sprint("set the key of Web Push, for epoch ", c.Epoch)
	case chat.Subscribe:
		return fmt.Sprintf("subscribe at %q", c.Endpoint)
	case chat.Notified:
		return fmt.Sprintf("move the positions of subscriptions: %s", Value(c.Items))
	}
	return "unsubscribe"
}

// erasureCommand describes a command about erasure.
func erasureCommand(cmd chat.Command) string {
	switch c := cmd.(type) {
	case chat.RemoveMessage:
		return fmt.Sprintf("remove message %d of %s", c.Seq, where(c.In))
	case chat.ReportMessage:
		return fmt.Sprintf("report message %d of %s", c.Seq, where(c.In))
	case chat.DismissReport:
		return fmt.Sprintf("dismiss the reports on message %d of %s", c.Seq, where(c.In))
	case chat.DeleteRoom:
		return fmt.Sprintf("delete the room %q (%d)", c.Name, c.Room)
	case chat.EraseUser:
		return fmt.Sprintf("erase %q (account %d)", c.Name, c.UID)
	case chat.SetRetention:
		return fmt.Sprintf("set the retention of %s to %d s",
			ifElse(c.Cluster, "the cluster", fmt.Sprint("conversation ", c.Room)), c.Seconds)
	case chat.AgeImports:
		return "let imported messages age " + ifElse(c.DateMs == 0, "from their import",
			fmt.Sprint("by their dates, at the date ", c.DateMs))
	case chat.ExpireImported:
		return fmt.Sprintf("expire imported messages: %s", Value(c.Items))
	case chat.ExpireMessages:
		return fmt.Sprintf("expire messages: %s", Value(c.Items))
	case chat.DeleteErased:
		return fmt.Sprintf("delete %s of messages %d to %d of conversation %d",
			Count(len(c.Rows), "row"), c.From, c.To, c.Conversation)
	case chat.BlankErased:
		return fmt.Sprintf("blank %s, in the walk of entry %d", Count(len(c.Messages), "message"), c.Walk)
	}
	return ""
}

// integrationCommand describes a command about a webhook or a bot.
func integrationCommand(cmd chat.Command) string {
	switch c := cmd.(type) {
	case chat.CreateHook:
		return fmt.Sprintf("make the webhook %q of %s, with token %s", c.Name, where(c.Room), Hash(c.Hash[:]))
	case chat.RevokeHook:
		return fmt.Sprint("revoke webhook ", c.ID)
	case chat.CreateBot:
		return fmt.Sprintf("make the bot %q, with token %s", c.Name, Hash(c.Hash[:]))
	case chat.SetBotToken:
		return fmt.Sprintf("give the bot %q %s", c.Name,
			ifElse(c.Hash == chat.InviteHash{}, "no token", fmt.Sprintf("token %s", Hash(c.Hash[:]))))
	case chat.SetBotOption:
		return fmt.Sprintf("set %s of the bot %q to %d", Value(c.Option), c.Name, c.Value)
	case chat.NoteRefusal:
		return fmt.Sprintf("note the refusal %q for token %s", c.Refusal.Error, Hash(c.Hash[:]))
	case chat.NoteDelivery:
		return fmt.Sprintf("note that device %s has %d open envelopes up to %v, and gives up %d",
			Hash(c.Device[:]), len(c.Delivery.Open), c.Delivery.Through, len(c.GivenUp))
	case chat.Post:
		if cmd, err := chat.DecodeCommand([]byte(c.Command)); err == nil {
			return fmt.Sprintf("%s, with token %s and key %s", Command(cmd), Hash(c.Hash[:]), Hash(c.Key[:]))
		}
		return fmt.Sprintf("post %q to %q, with token %s and key %s", c.Body, c.To, Hash(c.Hash[:]), Hash(c.Key[:]))
	}
	return ""
}

// importCommand describes an import command.
func importCommand(cmd chat.Command) string {
	switch c := cmd.(type) {
	case chat.ImportAccount:
		return fmt.Sprintf("import %q as the %s %q",
			c.Source, ifElse(c.Existing == 0, Value(c.Role), "existing account"), c.Name)
	case chat.BeginImport:
		return fmt.Sprintf("begin to import %q as %q", c.Source, c.Name)
	case chat.UpdateImport:
		return ifElse(c.End == 0, "open an update of imports", fmt.Sprint("end update ", c.End))
	case chat.NoteImport:
		return fmt.Sprintf("keep an importer's note %q", c.Key)
	case chat.AdjustImport:
		return fmt.Sprintf("adjust the imported room %d: %s, with account %d and %q",
			c.Room, Value(c.Op), c.User, c.Text)
	case chat.RematchImport:
		return fmt.Sprintf("match %q with account %d", c.Source, c.UID)
	case chat.ImportMessage:
		if l := &c.Late; l.Update != 0 {
			return fmt.Sprintf("step %d of update %d: %s imported message %d of conversation %d with %q",
				l.Step, l.Update, ifElse(l.Amends, "amend", "add"), c.Seq, c.Conversation, c.Body)
		}
		return fmt.Sprintf("import %q as message %d of conversation %d", c.Body, c.Seq, c.Conversation)
	case chat.FinishRestore:
		return fmt.Sprintf("%s, as a copy of room %d that the accounts %v read from %v", importCommand(c.Finish),
			c.Former, c.Finish.Members, c.First)
	case chat.FinishImport:
		return fmt.Sprintf("finish the import of conversation %d as %s",
			c.Conversation, ifElse(c.Name == "", "a group or a direct one", fmt.Sprintf("%q", c.Name)))
	}
	return "record an import"
}

func ifElse(first bool, a, b string) string {
	if first {
		return a
	}
	return b
}

func where(w chat.Where) string {
	if w.ID != 0 {
		return fmt.Sprint("conversation ", w.ID)
	}
	return fmt.Sprintf("%q", w.Name)
}

// EncodedCommand is like Command, for an encoded command.
func EncodedCommand(command []byte) string {
	cmd, err := chat.DecodeCommand(command)
	if err != nil {
		return "what cannot be read"
	}
	return Command(cmd)
}

// Query describes a query.
func Query(q replica.Query) string {
	switch q := q.(type) {
	case replica.List:
		return fmt.Sprintf("list %q", q.Prefix)
	case replica.History:
		in := fmt.Sprintf("the conversation of accounts %d and %d", q.Members[0], q.Members[1])
		if q.Members[0] == 0 {
			in = where(chat.Where{Name: q.With, ID: q.Conversation})
		}
		if q.Root != 0 {
			return fmt.Sprintf("read the thread of message %d of %s after %d", q.Root, in, q.After)
		}
		return fmt.Sprintf("read %s after %d%s", in, q.After, ifElse(q.WithoutReplies, ", without replies", ""))
	case replica.ListMessages:
		return "list " + [...]string{replica.Mentions: "mentions", replica.FollowedThreads: "followed threads",
			replica.Pins:  "the pins of " + where(q.In),
			replica.Files: "the files of " + where(q.In)}[q.Kind]
	case replica.MayUpload:
		return fmt.Sprintf("know whether it may upload %s", Count(int(q.Size), "byte"))
	case replica.Upload:
		return fmt.Sprintf("upload %q", q.Name)
	case replica.OpenFile:
		return fmt.Sprint("download file ", q.ID)
	case replica.FindAttachments:
		return fmt.Sprintf("find the attachments of message %d of %s", q.Seq, where(chat.Where{ID: q.Conversation}))
	case replica.SurveyFiles:
		return "an operator: who lacks which file"
	case replica.ShowNotify:
		return "show the settings for notifications"
	case replica.TryNotify:
		return "get a test notification"
	case replica.ListPeople:
		return "list people"
	case replica.Typing:
		return "type in " + where(q.In)
	case replica.Search:
		return "search"
	case replica.ListErased:
		return fmt.Sprint("list what was erased after entry ", q.After)
	case replica.PreviewErasure:
		return fmt.Sprintf("preview an erasure of %q", q.Name)
	case replica.PreviewForOperator:
		return "an operator: " + Query(q.PreviewErasure)
	case replica.ListUserGroups:
		return "list the user groups"
	case replica.ListScheduled:
		return "list its scheduled messages and reminders"
	case replica.ListRoomReminders:
		return "list the reminders of the rooms that it manages"
	case replica.ListChoices:
		return "list its choices"
	case replica.ListEmoji:
		return ifElse(q.Only == "", fmt.Sprintf("list the emoji after %q", q.After),
			fmt.Sprintf("look up the emoji %q", q.Only))
	case replica.ListReports:
		return "list the reports"
	case replica.ListActions:
		return "list the record of actions"
	case replica.ListBelongings:
		return fmt.Sprintf("list what %q leaves behind", q.Name)
	case replica.ListHooks:
		return "list the webhooks of " + ifElse(q.Room == chat.Where{}, "all rooms", where(q.Room))
	case replica.Post:
		if q.Command != nil {
			return Command(chat.Post{Hash: q.Hash, Key: q.Key, Command: string(chat.EncodeCommand(q.Command))})
		}
		return Command(chat.Post{Hash: q.Hash, Key: q.Key, To: q.To, Body: q.Body})
	case replica.ImportMessages:
		return "an operator: import " + Count(len(q.List), "message")
	case replica.Whoami:
		return "know who it is"
	case replica.Barrier:
		return "know how far the log is"
	case replica.Operate:
		return "an operator: " + Command(q.Command)
	case replica.Change:
		return "an operator: " + Change(&q)
	case replica.Require:
		return fmt.Sprintf("have feature level %d in force", q.Level)
	}
	return ValueWithType(q)
}

func call(c *replica.Call) string {
	if c.Command == nil {
		return Query(c.Query)
	}
	return fmt.Sprintf("no. %d: %s", c.DSeq, Command(c.Command))
}

// Change describes a membership change.
func Change(c *replica.Change) string {
	switch c.Kind {
	case replica.Invite:
		if id := c.Ticket.InsteadOf; id != 0 {
			return fmt.Sprintf("invite a server instead of %v", id)
		}
		return "invite " + Count(int(c.Ticket.Uses), "server")
	case replica.Join:
		return "let " + c.Server.Address + " join"
	case replica.Remove:
		return fmt.Sprintf("remove %v", c.IDs)
	}
	return fmt.Sprintf("let %v lead", c.IDs)
}

// Entry describes a log entry.
func Entry(e raft.Entry) string {
	if e.Kind != raft.Command {
		return e.Kind.String()
	}
	req, err := store.DecodeRequest(e.Data)
	switch {
	case err != nil:
		return "what cannot be read"
	case req.Numbered:
		return fmt.Sprintf("device %s, no. %d: %s", Device(req.Device), req.DSeq, Command(req.Command))
	}
	return Command(req.Command)
}
