package describe

import (
	"reflect"
	"strconv"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
)

// constantName returns the name of a constant, or its number if it has none.
func constantName(t reflect.Type, n uint64) string {
	if names := constantNames(t); n < uint64(len(names)) && names[n] != "" {
		return names[n]
	}
	return strconv.FormatUint(n, 10)
}

// constantNames returns the names of a type's constants, by value.
func constantNames(t reflect.Type) []string {
	switch t {
	case reflect.TypeFor[chat.FileState]():
		return []string{chat.FileReserved: "reserved", chat.FileStored: "stored", chat.FileLost: "lost"}
	case reflect.TypeFor[chat.MailKind]():
		return []string{chat.ConfirmMail: "address confirmation", chat.ChangedMail: "address change notice",
			chat.InviteMail: "invitation", chat.ResetMail: "password reset", chat.MissedMail: "missed-message email"}
	case reflect.TypeFor[chat.MailFailureState]():
		return []string{chat.MailRetrying: "retrying", chat.MailUndelivered: "undelivered", chat.MailStopped: "stopped"}
	case reflect.TypeFor[replica.MailOutcome]():
		return []string{replica.MailAccepted: "accepted", replica.MailBounced: "bounced", replica.MailDropped: "dropped",
			replica.MailDeferred: "deferred", replica.MailFailed: "failed", replica.MailRejected: "rejected",
			replica.MailThrottled: "throttled", replica.MailUnrecognized: "unrecognized",
			replica.MailUnconfirmed: "unconfirmed"}
	case reflect.TypeFor[chat.Delivery]():
		return []string{chat.DeliveryQueued: "queued", chat.DeliverySent: "sent", chat.DeliveryFailed: "failed"}
	case reflect.TypeFor[chat.PauseReason]():
		return []string{chat.PausedByRevocation: "by revocation", chat.PausedBySuspension: "by suspension",
			chat.PausedByDeparture: "by departure"}
	case reflect.TypeFor[chat.ImportRole]():
		return []string{chat.AsMember: "member", chat.AsGuest: "guest", chat.AsBot: "bot",
			chat.AsDeleted: "deleted account",
			chat.AsLabel:   "label"}
	case reflect.TypeFor[chat.AdjustOp]():
		return []string{chat.AdjustAddMember: "add member", chat.AdjustAddOwner: "add owner",
			chat.AdjustRemoveMember: "remove member", chat.AdjustMakePrivate: "make private",
			chat.AdjustArchive: "archive", chat.AdjustReopen: "reopen", chat.AdjustName: "name",
			chat.AdjustTopic: "topic", chat.AdjustRecordRestore: "record restore"}
	case reflect.TypeFor[chat.BotOption]():
		return []string{chat.BotRepeatWindow: "repeat window", chat.BotBacklog: "backlog",
			chat.BotEditEvents: "edit events",
			chat.BotLegacyAPI:  "legacy API", chat.BotEvents: "events", chat.BotRetryForever: "retry forever",
			chat.BotLegacyMentions: "legacy mentions", chat.BotLegacyRetries: "legacy retries"}
	case reflect.TypeFor[chat.UserGroupOp]():
		return []string{chat.CreateUserGroup: "create", chat.RenameUserGroup: "rename",
			chat.DescribeUserGroup: "describe",
			chat.DeleteUserGroup:   "delete", chat.SetUserGroupManagers: "set managers", chat.AddToUserGroup: "add",
			chat.RemoveFromUserGroup: "remove", chat.SetUserGroupMembers: "set members"}
	case reflect.TypeFor[chat.Mention]():
		return []string{chat.MentionUntold: "untold", chat.NotMentioned: "not mentioned", chat.Mentioned: "mentioned"}
	case reflect.TypeFor[chat.ScheduledKind]():
		return []string{chat.ScheduledMessage: "message", chat.Reminder: "reminder", chat.StatusExpiry: "status end"}
	case reflect.TypeFor[chat.ScheduledState]():
		return []string{chat.Pending: "pending", chat.Failed: "failed", chat.Held: "held", chat.Reminded: "reminded",
			chat.SentLate: "sent late"}
	case reflect.TypeFor[chat.ScheduledOp]():
		return []string{chat.CancelScheduled: "cancel", chat.SendScheduledNow: "send now",
			chat.PutOffReminder: "put off",
			chat.ReminderDone:   "done"}
	case reflect.TypeFor[chat.ReminderOp]():
		return []string{chat.SkipReminder: "skip", chat.CancelReminder: "cancel", chat.TakeOverReminder: "take over"}
	case reflect.TypeFor[chat.ScheduledParts]():
		return flagCombinationNames("text", "time")
	case reflect.TypeFor[chat.MentionScope]():
		return []string{chat.ScopeNamed: "named", chat.ScopeOnline: "online", chat.ScopeEveryone: "everyone"}
	case reflect.TypeFor[chat.NotifyLevel]():
		return []string{chat.NotifyDefault: "default", chat.NotifyEverything: "everything",
			chat.NotifyMentions: "mentions",
			chat.NotifyNothing:  "nothing"}
	case reflect.TypeFor[chat.TokenFailure]():
		return []string{chat.TokenNoResponse: "unanswered", chat.TokenRejected: "refused", chat.TokenInvalid: "invalid",
			chat.TokenExpired: "expired", chat.TokenAccountDisabled: "disowned"}
	case reflect.TypeFor[chat.Placement]():
		return []string{chat.InConversation: "in conversation", chat.InThread: "in thread", chat.InBoth: "in both"}
	case reflect.TypeFor[chat.RoomOption]():
		return []string{chat.OwnersOnly: "owners only", chat.AutoJoin: "auto join"}
	case reflect.TypeFor[chat.EventKind]():
		return []string{chat.MessageEvent: "message", chat.UndeliverableEvent: "undeliverable",
			chat.CatchUpEvent: "catch up", chat.EditEvent: "edit", chat.JoinedEvent: "joined",
			chat.LeftEvent: "left", chat.RemovedEvent: "removed", chat.OwnerEvent: "owner",
			chat.MemberEvent: "member", chat.ErasedEvent: "erased", chat.InteractionEvent: "interaction",
			chat.ReactionAddedEvent: "reaction added", chat.ReactionRemovedEvent: "reaction removed"}
	case reflect.TypeFor[chat.EndReason]():
		return []string{chat.LoggedOut: "logged out", chat.TakenOver: "taken over",
			chat.AccountDeleted: "account deleted",
			chat.DeviceClosed:   "device closed"}
	case reflect.TypeFor[chat.Way]():
		return []string{chat.ByPassword: "password", chat.ByProvider: "provider", chat.ByCode: "code",
			chat.ByRecoveryCode: "recovery code", chat.ByPasskey: "passkey", chat.ByApproval: "approval",
			chat.ByRescue: "rescue", chat.ByFreshProof: "fresh proof", chat.BySinglePassword: "single password",
			chat.ByNewFactor: "new factor"}
	case reflect.TypeFor[replica.PreviewKind]():
		return []string{replica.PreviewRetention: "retention", replica.PreviewRoom: "room",
			replica.PreviewAccount: "account"}
	case reflect.TypeFor[replica.ListKind]():
		return []string{replica.Mentions: "mentions", replica.FollowedThreads: "followed threads", replica.Pins: "pins",
			replica.Files: "files"}
	case reflect.TypeFor[replica.ContentKind]():
		return []string{replica.MessageContent: "message", replica.SummaryContent: "summary", replica.TrialContent: "test"}
	case reflect.TypeFor[replica.NoteKind]():
		return []string{replica.SpaceShort: "space short", replica.SpaceGone: "space gone",
			replica.SpaceBack:   "space back",
			replica.Quarantined: "quarantined", replica.Refilled: "refilled", replica.Diverged: "diverged",
			replica.LogMended: "log mended", replica.EntriesRotten: "entries rotten",
			replica.Administered: "administered", replica.RollbackReported: "rollback reported",
			replica.WrongGuess: "wrong guess", replica.GuessRefused: "guess refused",
			replica.WrongCode: "wrong code"}
	case reflect.TypeFor[replica.Why]():
		return CloseReasons[:]
	case reflect.TypeFor[chat.ProfileParts]():
		return flagCombinationNames("name", "title", "status", "time zone")
	case reflect.TypeFor[chat.NotifyParts]():
		return flagCombinationNames("pause", "quiet hours", "text", "keywords")
	}
	return nil
}

// flagCombinationNames returns a name for every combination of the given flags, indexed by bit mask. The lowest bit
// comes first.
func flagCombinationNames(bits ...string) []string {
	names := []string{"nothing"}
	for _, bit := range bits {
		for _, lower := range names {
			names = append(names, strings.TrimPrefix(lower+" and "+bit, "nothing and "))
		}
	}
	return names
}
