package render

import (
	"cmp"
	"fmt"
	"strings"

	"parley/core/chat"
	"parley/internal/terminal/event"
	"parley/internal/terminal/problem"
)

// Describe returns a short, human-readable description of a command.
func Describe(cmd chat.Command) string {
	text, _ := describeCommand(cmd)
	return text
}

// DetailsOf returns the details for error messages about a command.
func DetailsOf(cmd chat.Command) problem.Details {
	_, d := describeCommand(cmd)
	return d
}

// describeCommand describes a command the way that a user would type it, and returns the details for error messages
// about it. A command without a case here is described by its generic name and the message that it refers to.
func describeCommand(cmd chat.Command) (string, problem.Details) {
	switch c := cmd.(type) {
	case nil:
		return "a command from another version", problem.Details{}
	case chat.Signup:
		return "signup " + c.Name, problem.Details{Name: c.Name}
	case chat.Login:
		return "login " + c.Name, problem.Details{Name: c.Name}
	case chat.SignIn:
		return strings.TrimSpace("login " + c.Name), problem.Details{Name: c.Name}
	case chat.Prove:
		return "confirm who you are", problem.Details{}
	case chat.AddFactor:
		return "factor add", problem.Details{}
	case chat.RemoveFactor:
		return fmt.Sprint("factor remove ", c.ID), problem.Details{}
	case chat.ResetFactors:
		return "user reset-factors " + c.Name, problem.Details{Name: c.Name}
	case chat.Unlink:
		return "user unlink " + c.Name, problem.Details{Name: c.Name}
	case chat.DeleteAccount:
		return "delete-account" + ifElse(c.Erase, " --erase", ""), problem.Details{}
	case chat.Send:
		if c.Placement != chat.InConversation {
			return fmt.Sprintf("send %s --thread %d%s", c.To, c.ReplyTo,
				ifElse(c.Placement == chat.InBoth, " --also", "")), problem.Details{Name: c.To, Seq: c.ReplyTo}
		}
		return "send " + c.To, problem.Details{Name: c.To}
	case chat.Schedule:
		return describeSchedule(c)
	case chat.ChangeScheduled:
		return fmt.Sprint("later ", ifElse(c.Parts == chat.ScheduledText, "edit ", "move "), c.ID), problem.Details{}
	case chat.ManageReminder:
		return fmt.Sprintf("later %s %d", cmp.Or(reminderOps[c.Op], "change"), c.ID), problem.Details{Name: c.Room}
	case chat.ManageScheduled:
		return fmt.Sprintf("later %s %d", cmp.Or(scheduledOps[c.Op], "change"), c.ID), problem.Details{}
	case chat.Block:
		return "block " + c.Name, problem.Details{}
	case chat.Unblock:
		return "unblock " + c.Name, problem.Details{}
	case chat.CreateInvite:
		return "invite", problem.Details{}
	case chat.MailInvite:
		return ifElse(c.Name == "", "invite", "user reset "+c.Name) + " --email " + c.Address, problem.Details{Name: c.Name}
	case chat.SetEmail:
		return "email set " + c.Address, problem.Details{}
	case chat.ConfirmEmail:
		return "email confirm", problem.Details{}
	case chat.RemoveEmail:
		return strings.TrimSpace("email remove " + c.Name), problem.Details{Name: c.Name}
	case chat.SetEmailNotify:
		return "email notifications " + ifElse(c.On, "on", "off"), problem.Details{}
	case chat.ResendInvite:
		return "invite resend " + c.Hash.ID(), problem.Details{}
	case chat.AnswerEmailOffer:
		return ifElse(c.Accept, "confirm", "decline") + " the invite's email address", problem.Details{}
	case chat.RevokeInvite:
		return "invite revoke " + c.Hash.ID(), problem.Details{}
	case chat.SetRole:
		return "user role " + c.Name, problem.Details{}
	case chat.Offboard:
		return "user offboard " + c.Name, problem.Details{}
	case chat.Suspend:
		return "user suspend " + c.Name, problem.Details{}
	case chat.Resume:
		return "user resume " + c.Name, problem.Details{}
	case chat.ResetPassword:
		return "user passwd " + c.Name, problem.Details{}
	case chat.CreateReset:
		return "user reset " + c.Name, problem.Details{Name: c.Name}
	case chat.UseReset:
		return "reset", problem.Details{Name: c.Name}
	case chat.EndDevices:
		if c.Name != "" {
			return "user logout " + c.Name, problem.Details{Name: c.Name}
		}
		return "device end", problem.Details{}
	case chat.Set:
		return "settings " + c.Name, problem.Details{Setting: c.Name}
	case chat.ChangeRoom:
		text := "room " + cmp.Or(roomChanges[c.Op], "change") + " " + c.Room.Name + " " + c.User
		return strings.TrimSpace(text), problem.Details{Name: c.User, Room: c.Room.Name}
	case chat.MarkRead:
		return "mark", problem.Details{}
	case chat.MarkThread:
		return fmt.Sprintf("mark read %s --thread %d", c.In.Name, c.Root), problem.Details{Name: c.In.Name, Seq: c.Root}
	case chat.React:
		return fmt.Sprintf("react %s %d %s%s", c.In.Name, c.Seq, c.Emoji, ifElse(c.Remove, " --remove", "")),
			problem.Details{Name: c.In.Name, Seq: c.Seq}
	case chat.Pin:
		return fmt.Sprintf("%s %s %d", ifElse(c.Remove, "unpin", "pin"), c.In.Name, c.Seq),
			problem.Details{Name: c.In.Name, Seq: c.Seq}
	case chat.Follow:
		return fmt.Sprintf("%s %s %d", ifElse(c.Stop, "unfollow", "follow"), c.In.Name, c.Seq),
			problem.Details{Name: c.In.Name, Seq: c.Seq}
	case chat.SetProfile:
		return "me", problem.Details{}
	case chat.SetPhoto:
		return "me --photo", problem.Details{}
	case chat.AddEmoji:
		return "emoji add " + c.Name, problem.Details{Emoji: c.Name, File: c.Name}
	case chat.RemoveEmoji:
		return "emoji remove " + c.Name, problem.Details{Emoji: c.Name}
	case chat.SetNotify:
		return describeNotify(c), problem.Details{}
	case chat.SetNotifyLevel:
		return "notifications " + c.In.Name + " " + NotifyLevel(c.Level), problem.Details{Name: c.In.Name, Notify: true}
	case chat.RemoveMessage:
		return fmt.Sprintf("remove %s %d", cmp.Or(c.In.Name, "message"), c.Seq),
			problem.Details{Name: c.In.Name, Seq: c.Seq, Removes: true}
	case chat.ReportMessage:
		return fmt.Sprintf("report %s %d", c.In.Name, c.Seq), problem.Details{Name: c.In.Name, Seq: c.Seq}
	case chat.DismissReport:
		return "reports dismiss", problem.Details{}
	case chat.DeleteRoom:
		return "room delete " + c.Name, problem.Details{Room: c.Name}
	case chat.EraseUser:
		return "user erase " + c.Name, problem.Details{Name: c.Name}
	case chat.SetRetention:
		return "retention", problem.Details{}
	case chat.CreateHook:
		return "hook create " + c.Room.Name + " " + c.Name, problem.Details{Name: c.Name, Room: c.Room.Name}
	case chat.RevokeHook:
		return fmt.Sprint("hook revoke ", c.ID), problem.Details{}
	case chat.CreateBot:
		return "bot create " + c.Name, problem.Details{Name: c.Name, Bot: true}
	case chat.SetBotToken:
		return "bot " + ifElse(c.Hash == chat.InviteHash{}, "revoke ", "token ") + c.Name,
			problem.Details{Name: c.Name, Bot: true}
	case chat.SetBotOption:
		return "bot set " + c.Name, problem.Details{Name: c.Name, Bot: true}
	case chat.SetSlashCommand:
		return "bot command " + ifElse(c.Remove, "remove ", "add ") + c.Command.Name,
			problem.Details{Name: c.Command.Bot, Bot: true, Command: c.Command.Name}
	case chat.MarkPrivate:
		return ifElse(c.Dismiss, "dismiss ", "mark as seen ") + event.PrivateRef(c.ID), problem.Details{}
	case chat.Interact:
		if ref := event.PrivateRef(c.Item); c.Item != 0 {
			return ifElse(c.Submit, "submit the form "+ref, fmt.Sprintf("click %s %d", ref, c.Button+1)), problem.Details{}
		}
		return ifElse(c.Seq == 0, "slash "+c.Command, fmt.Sprintf("click %d %d", c.Seq, c.Button+1)),
			problem.Details{Name: c.In.Name, Seq: c.Seq, Command: c.Command}
	case chat.ChangeUserGroup:
		return describeUserGroupCommand(c)
	case chat.SetChoice:
		return ifElse(c.Value == "", "remove the choice ", "choose ") + c.Key, problem.Details{}
	case chat.DropFile:
		return "remove an upload that was not sent", problem.Details{}
	case chat.ConfigureRoom:
		return "room " + cmp.Or(roomSettings[c.Op], "change") + " " + c.Room.Name, problem.Details{Room: c.Room.Name}
	}
	info := chat.InfoOf(cmd)
	if info.NeedsMessage {
		return fmt.Sprintf("%s %s %d", info.Name, info.In.Name, info.Seq),
			problem.Details{Name: info.In.Name, Seq: info.Seq}
	}
	return info.Name, problem.Details{}
}

// describeNotify lists the parley command that corresponds to each changed setting.
func describeNotify(c chat.SetNotify) string {
	var verbs []string
	n := c.Settings
	if c.Parts&chat.NotifyPause != 0 {
		verbs = append(verbs, ifElse(n.PausedUntil == 0, "resume", "pause"))
	}
	if c.Parts&chat.NotifyQuiet != 0 {
		hours := strings.TrimSpace(QuietTimes(n) + " " + n.Zone)
		verbs = append(verbs, "quiet "+ifElse(n.HasQuietHours(), hours, "off"))
	}
	if c.Parts&chat.NotifyText != 0 {
		verbs = append(verbs, "previews "+ifElse(n.HideText, "off", "on"))
	}
	if c.Parts&chat.NotifyKeywords != 0 {
		verbs = append(verbs, "keywords")
	}
	return cmp.Or(strings.Join(verbs, ", "), "notifications")
}

// NotifyLevels holds the name of each notification level, indexed by chat.NotifyLevel.
var NotifyLevels = []string{chat.NotifyDefault: "default", chat.NotifyEverything: "everything",
	chat.NotifyMentions: "mentions", chat.NotifyNothing: "nothing"}

// NotifyLevel returns a level's name, or "unknown" for a level from a newer version.
func NotifyLevel(level chat.NotifyLevel) string {
	if !level.IsValid() {
		return "unknown"
	}
	return NotifyLevels[level]
}

func ifElse(holds bool, then, otherwise string) string {
	if holds {
		return then
	}
	return otherwise
}

// roomSettings maps changes to a room's name or settings to their subcommands of parley room.
var roomSettings = map[chat.ConfigureOp]string{
	chat.RenameRoom: "rename", chat.FreeRoomName: "free", chat.UnarchiveRoom: "unarchive", chat.ShareHistory: "share",
	chat.HideHistory: "unshare",
}

// roomChanges maps room operations to their subcommands of parley room.
var roomChanges = map[chat.RoomOp]string{
	chat.CreateRoom: "create", chat.JoinRoom: "join", chat.LeaveRoom: "leave", chat.InviteMember: "invite",
	chat.RemoveMember: "remove", chat.SetMemberRole: "role", chat.SetTopic: "topic", chat.ArchiveRoom: "archive",
}
