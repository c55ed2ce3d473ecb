package problem

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"parley/core/chat"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/shell"
)

// errorTemplate is a template for an error: its exit code, message and hint. Placeholders such as {name} are filled in from
// Details.
type errorTemplate struct {
	exit int
	text string
	hint string
}

// otherHistoryHint is the hint for a command that was interrupted by a restore or rollback.
const otherHistoryHint = "run the command again, then run parley audit to see if any of your messages were lost"

// sentences has an entry for every error code. A test scans core for missing codes.
var sentences = map[string]errorTemplate{
	"E_BAD_NAME": {exit.Data, "{name} is not a valid name",
		"use 1 to 32 ASCII letters, digits, '.', '_' or '-', starting with a letter or digit"},
	"E_BAD_TEXT": {exit.Data, "the message must be valid UTF-8 text with no NUL bytes",
		"convert it to UTF-8, or attach it as a file with parley send TO --file FILE"},
	"E_EMPTY": {exit.Data, "the message is empty", ""},
	"E_TOO_LARGE": {exit.Data, "the message is too large",
		"split it, or attach it as a file with parley send TO --file FILE; the max-body setting controls the limit"},

	"E_NO_SUCH_MESSAGE": {exit.Data, "the message that you are replying to does not exist", "run parley history {conv} to see message numbers"},

	"E_NO_SUCH_USER": {exit.NoSuch, "no such user {name}", "run parley list to see all users"},
	"E_RECREATED": {exit.NoSuch,
		"{name} was deleted on {date}, and a new account now has that name",
		"run the command again to use the new account"},

	"E_NOT_LEADER":  {exit.NotApplied, "the cluster has no leader at the moment", "run parley status to check the servers"},
	"E_UNAVAILABLE": {exit.NotApplied, "cannot reach a majority of the servers", "run parley status to check the servers"},
	"E_RATE":        {exit.NotApplied, "too many requests", "try again in {after}"},
	"E_BUSY":        {exit.NotApplied, "the servers are busy", "try again in {after}"},
	"E_NO_SPACE":    {exit.NotApplied, "the servers are out of disk space", diskRemedy},
	"E_REPLICAS_DIFFER": {exit.NotApplied, "the servers' data differs, and it is not known which copy is correct",
		"ask the server operator to start the stopped servers or discard the wrong copy; see parleyd condemn --help"},
	"E_OLDER_SERVER": {exit.Protocol, "the cluster does not support this yet: {why}",
		"ask the server operator to finish the upgrade; parleyd status shows the next step"},
	"E_QUEUE_FULL": {exit.NotApplied, "{name} has too many undelivered messages",
		"try again after they have read some; the max-queue setting controls the limit"},
	"E_TIMEOUT": {exit.NotApplied, "timed out waiting for the servers", "run parley status to check the servers"},
	"E_VOIDED":  {exit.NotApplied, "the command was withdrawn before it took effect, so it is safe to run it again", ""},
	"E_RETRY":   {exit.NotApplied, "the account changed during the request", "run the command again"},

	"E_SEQ_REUSED": {exit.Unknown,
		"the command may or may not have taken effect, because this profile was restored from a backup",
		"run parley history CONV to check for the message, and send it again if it is missing"},
	"E_SEQ_GAP": {exit.Bug, "the cluster has lost commands that it confirmed to this device", otherHistoryHint},
	"E_MISUSE":  {exit.Bug, "the command is not in the outbox", "this is a bug in parley; please report it"},
	"E_WINDOW": {exit.Bug, "this device has too many unconfirmed commands",
		"this is a bug in parley; please report it"},

	"E_NAME_TAKEN": {exit.NameTaken, "the name {name} is taken", "run parley login {bare} if this is your account, or choose another name"},

	"E_OTHER_HISTORY": {exit.Protocol, "the cluster was restored from a backup and is missing recent changes",
		otherHistoryHint},
	"E_OUTDATED": {exit.Protocol,
		"the command was cancelled because the cluster was restored to an earlier state",
		"check the current state, and run the command again if you still need it"},

	"E_BAD_PASSWORD": {exit.Refused, "wrong password", ""},
	"E_TOO_MANY_GUESSES": {exit.Refused, "too many failed sign-in attempts",
		"try again in {after}; devices that are already signed in are not affected"},
	"E_NO_SESSION": {exit.Refused, "this device has been signed out", "run parley login NAME to sign in again"},
	"E_FENCED": {exit.Refused, "you were signed out because you signed in on another device",
		"run parley login NAME --takeover to sign in here again"},
	"E_REGISTRATION_CLOSED": {exit.Refused, "sign-up is closed", "contact the server operator"},
	"E_DEVICE_IN_USE": {exit.Refused, "this device belongs to another account",
		"run parley logout first, or use another --profile"},
	"E_TOO_MANY_DEVICES": {exit.Refused, "the account has too many devices",
		"sign out on one of your devices (see parley device list), or ask an administrator to; the max-devices setting controls the limit"},
	"E_BLOCKED": {exit.Refused, "you cannot message {name} because you have blocked them",
		"run parley unblock {bare} to unblock them"},
	"E_NOT_BLOCKED": {exit.Refused, "{name} is not blocked", "run parley block to see who you have blocked"},
	"E_TOO_MANY_BLOCKED": {exit.Refused, "you have blocked too many accounts",
		"run parley block to list them, and parley unblock NAME to unblock one; the max-blocked setting controls the limit"},
	"E_YOURSELF":       {exit.Refused, "you cannot do this to your own account", ""},
	"E_SHORT_PASSWORD": {exit.Refused, "the password is too short for this cluster", "choose a longer one"},
	"E_NOT_MEMBER":     {exit.Refused, "you are not part of this conversation", ""},

	"E_INVITE_NEEDED": {exit.Refused, "you need an invite to sign up",
		"ask an administrator for one, then run parley join"},
	"E_NO_SUCH_INVITE": {exit.Refused, "this invite has expired, been used up or been revoked",
		"ask an administrator for a new one"},
	"E_BAD_INVITE": {exit.Data, "the invite's number of uses, number of rooms or expiry time is out of range",
		"an invite can have 1 to 10000 uses, name up to 20 rooms and last up to 365 days"},
	"E_TOO_MANY_INVITES": {exit.Refused, "the cluster has too many open invites",
		"run parley invite list to see them, and parley invite revoke ID to revoke one"},
	"E_NOT_ADMIN": {exit.Refused, "only administrators can do this",
		"ask an administrator. A server operator can appoint one with parleyd user role NAME admin --data DIR"},
	"E_PAUSED": {exit.Refused, "this bot is paused, because the holder of its token has lost access",
		"ask an administrator for a new token with parley bot token NAME, or to run parley bot resume NAME"},
	"E_SUSPENDED": {exit.Refused, "this account is suspended", "ask an administrator to resume it"},

	"E_MAIL_OFF":        {exit.Refused, "email is not set up for this team", "ask the server operator to set it up with parleyd mail set"},
	"E_BAD_EMAIL":       {exit.Data, "the email address is invalid", "pass only the address, such as ada@example.com"},
	"E_TOO_MANY_EMAILS": {exit.Refused, "too many emails were requested", "try again in an hour"},
	"E_NO_SUCH_CONFIRMATION": {exit.Refused, "this confirmation link has expired, has been used or was replaced",
		"use the link in the latest email, or request another with parley email set ADDRESS"},

	"E_NO_SUCH_RESET": {exit.Refused, "this reset link has expired, been used or been replaced",
		"ask an administrator for a new one. If you have already used your personal invite, run parley login {bare}"},
	"E_BAD_RESET": {exit.Data, "the reset link's expiry time is out of range",
		"a reset link can last up to 7 days, or 30 days for an unclaimed imported account"},
	"E_NO_PASSWORDS": {exit.Refused, "this cluster does not use passwords",
		"to sign in without a password, run parley login {bare}"},

	"E_CODE_NEEDED": {exit.Refused, "this account requires a 2FA code",
		"add --code CODE, from your authenticator app or a recovery code. With a passkey: parley login --browser"},
	"E_FACTOR_NEEDED": {exit.Refused,
		"this team requires 2FA, and you have not set it up yet",
		"sign in at a terminal or in the web app to set it up. Scripts should use a bot account"},
	"E_BAD_CODE": {exit.Refused, "wrong code",
		"enter the current six-digit code from your app, or an unused recovery code. If that fails, check your phone's clock"},
	"E_CODE_USED": {exit.Refused, "that code has already been used", "wait until the app shows the next one"},
	"E_CODES_LOCKED": {exit.Refused, "too many wrong codes",
		"try again in {after}, or use a recovery code. If those attempts were not yours, change your password"},
	"E_NO_SUCH_FACTOR": {exit.NoSuch, "you have no such authenticator app or passkey",
		"run parley factor list to see the IDs"},
	"E_TOO_MANY_PASSKEYS": {exit.Refused, "the account has too many passkeys",
		"run parley factor list to see them, and parley factor remove ID to remove one"},

	"E_COMPANY_SIGN_IN": {exit.Refused,
		"this account uses SSO, so it cannot have a password or 2FA",
		"sign in to the web app with SSO, then run parley login --browser"},
	"E_LINK_NEEDED": {exit.Refused,
		"this team requires SSO, and your account is not linked to it yet",
		"link it in a browser where you are still signed in, or open a reset link from an administrator in a browser. Then run parley login --browser"},
	"E_NAME_NEEDED": {exit.Refused, "the new account needs a name",
		"sign in to the web app with SSO first"},
	"E_NOT_APPROVED": {exit.NotApplied, "timed out waiting for approval in the browser",
		"run the command again and enter its code in the web app"},
	"E_PROOF_NEEDED": {exit.Refused, "you need to sign in again with the method that your team requires",
		"run parley whoami to see what your account still needs"},
	"E_BAD_PROOF": {exit.Refused, "the sign-in was rejected",
		"run the command again, and approve the sign-in in a browser that is signed in to the same account"},
	"E_PROOF_SPENT": {exit.Refused, "that sign-in has expired or has already been used", "run the command again"},
	"E_PROVIDER_AWAY": {exit.NotApplied, "the SSO provider is not responding",
		"try again later, or contact the server operator"},
	"E_NO_PROVIDER": {exit.Refused, "SSO is not set up for this team",
		"ask the server operator to set it up"},
	"E_NOT_ADMITTED": {exit.Refused, "that SSO account is not allowed to join this team",
		"ask an administrator for an invite"},
	"E_OTHER_IDENTITY": {exit.Refused, "that sign-in belongs to another account",
		"sign in to the web app as {bare} first"},

	"E_TOO_MANY_OWN_INVITES": {exit.Refused, "you have reached your limit of open invites (max-invites)",
		"run parley invite list to see them, and parley invite revoke ID to revoke one"},

	"E_NO_SUCH_ROOM": {exit.NoSuch, "no such room {room}",
		"run parley room list to see the rooms; for a private room, ask a member to invite you"},
	"E_NOT_ALLOWED": {exit.Refused, "only an owner of {room} can do this",
		"run parley room members {conv} to see the owners, or ask an administrator if there are none"},
	"E_ROOM_FULL": {exit.Refused, "{room} is full",
		"someone must leave first; you can read a public room without joining it"},
	"E_TOO_MANY_ROOMS": {exit.Refused, "the limit on rooms or room memberships has been reached",
		"leave a room first; the max-joined, cluster-rooms and cluster-memberships settings control the limits"},
	"E_DAILY_LIMIT": {exit.Refused, "you have reached your daily message limit",
		"try again in 24 hours; the daily-bytes setting controls the limit"},
	"E_TOO_LATE": {exit.Refused, "messages can only be edited or deleted within 24 hours",
		"send a correction as a reply"},
	"E_UNSENT": {exit.Refused, "that message has been deleted",
		"deleted messages cannot be changed; send a new message instead"},
	"E_BAD_SEARCH": {exit.Data, "invalid search: {why}",
		`search for words, "a phrase" or a prefix such as dep*, and filter with from:@NAME in:#ROOM before:DAY after:DAY`},
	"E_NO_SEARCH": {exit.NotApplied, "search is unavailable: {why}",
		"try again later, and contact the server operator if the problem persists"},

	"E_BAD_EMOJI": {exit.Data, "a reaction must be a single emoji",
		"pass the emoji itself or its name, such as :tada:"},
	"E_TOO_MANY_REACTIONS": {exit.Refused, "the message has too many reactions",
		"use one of its existing reactions; the max-reactions setting controls the limit"},
	"E_POLL_HAS_VOTES": {exit.Refused, "this edit would change what people have voted for",
		"keep the question and every option whose number has a reaction, or post a new poll"},
	"E_IS_REPLY": {exit.Data, "you cannot start a thread from a reply",
		"use the number of the thread's first message"},
	"E_BAD_GROUP": {exit.Data, fmt.Sprintf("a group DM needs %d to %d people, including you",
		chat.MinGroupDMMembers, chat.MaxGroupDMMembers),
		"use a single name for a DM, or create a room for more people"},
	"E_TOO_MANY_NAMES": {exit.Refused, "the room has too many old names",
		"run parley room info {conv} to see them, and parley room free OLD to release one"},

	"E_QUOTA": {exit.Refused, "the file storage quota has been reached",
		"delete messages with attachments, or ask an administrator to raise file-quota or file-quota-cluster"},
	"E_NO_SUCH_FILE": {exit.NoSuch, "an attachment expired before the message was sent",
		"unsent uploads expire after a day, so send the files again"},
	"E_FILE_LOST": {exit.NoSuch, "an attachment is missing from all servers", "send the files again"},
	"E_BAD_FILE":  {exit.Data, "the attachments do not match the uploaded files", "send the files again"},
	"E_BUCKET": {exit.NotApplied, "the file storage bucket is unavailable: {why}",
		"try again later, or contact the server operator"},

	"E_BAD_EMOJI_NAME": {exit.Data, "{emoji} is not a valid emoji name",
		"use only lower-case letters, digits and _ - + '"},
	"E_EMOJI_TAKEN": {exit.NameTaken, "an emoji named {emoji} already exists",
		"choose another, or first run parley emoji remove NAME"},
	"E_NO_SUCH_EMOJI": {exit.NoSuch, "there is no custom emoji named {emoji}", "run parley emoji list to see all custom emoji"},

	"E_TOO_MANY_REPORTS": {exit.Refused, "too many reports are open", "an administrator must resolve some of them first"},
	"E_NO_SUCH_REPORT": {exit.NoSuch, "that report does not exist or is already closed",
		"another administrator may have resolved it; run parley reports to see the open reports"},
	"E_NOT_CONFIRMED": {exit.Data, "the room has been renamed, so nothing was changed",
		"run parley room list --all to see the current names"},
	"E_BAD_RETENTION": {exit.Data, "invalid retention period", "use 1 to 36500 days, or off"},

	"E_BAD_HANDOVER": {exit.Refused, "--to must name another active member or administrator, not a bot",
		"run parley user list to see all accounts"},
	"E_NO_SUCH_HOOK": {exit.NoSuch, "that webhook does not exist or has been revoked",
		"run parley hook list {conv} to see the room's webhooks"},
	"E_TOO_MANY_HOOKS": {exit.Refused, "there are too many webhooks",
		"revoke one first; run parley hook list {conv} to see this room's webhooks"},
	"E_BAD_TOKEN": {exit.Data, "the new token was rejected",
		"run the command again to generate another token"},
	"E_NOT_A_BOT": {exit.Refused, "{name} is not a bot", "run parley bot list to see all bots"},
	"E_IS_BOT": {exit.Refused, "bots use tokens instead of passwords",
		"an administrator can issue a new token with parley bot token {bare}"},

	"E_NO_SUCH_USER_GROUP": {exit.NoSuch, "no such user group", "run parley usergroup list to see all user groups"},
	"E_USER_GROUP_FULL":    {exit.Refused, "the user group is full", "add fewer people, or remove some members first"},
	"E_TOO_MANY_USER_GROUPS": {exit.Refused, "the cluster has too many user groups",
		"run parley usergroup delete NAME to delete one"},

	"E_BAD_SETTING": {exit.Data, "unknown setting or invalid value",
		"run parley settings to see all settings and their allowed values"},

	"E_BAD_NOTIFY_SETTING": {exit.Data, "invalid notification setting",
		"run parley notifications to see your current settings"},
	"E_BAD_CHOICE": {exit.Data, "invalid preference", "use a short key and value in ASCII"},
	"E_TOO_MANY_CHOICES": {exit.Refused, "this account has too many stars and saved messages",
		"run parley saved to list them, and parley unsave CONV NUMBER to remove one"},
	"E_NO_SUCH_SECTION": {exit.Refused, "that sidebar section does not exist", "it may have been deleted on another device; choose another section"},
	"E_SIDEBAR_FULL": {exit.Refused, "the sidebar has too many sections, or too many conversations in sections",
		"delete a section in the web app"},

	"E_BAD_TIME": {exit.Data, "invalid time", "choose another time"},
	"E_TOO_MANY_SCHEDULED": {exit.Refused, "too many messages and reminders are scheduled",
		"run parley later to list yours, then cancel some"},
	"E_GONE": {exit.NoSuch, "no scheduled item has that ID; it may already have been sent or cancelled",
		"run parley later to see your scheduled items"},
	"E_BAD_SCHEDULE": {exit.Data, "that action does not apply to this kind of item",
		"put-off and done work only on your own reminders, and a status expiry can only be moved or cancelled"},

	// These codes are returned only to devices that use push notifications, such as the web app.
	"E_PUSH_OFF": {exit.Refused, "push notifications are turned off for this cluster", "contact the server operator"},
	"E_PUSH_HOST": {exit.Refused, "the push service {label} is not allowed",
		"ask the server operator to add it to the push-hosts setting"},
	"E_BAD_SUBSCRIPTION": {exit.Data, "the push subscription has an invalid {label} field",
		"turn notifications off and on again on that device"},
	"E_NOT_SUBSCRIBED": {exit.Refused, "push notifications are turned off on this device", "turn on notifications in the web app"},
	"E_PUSH_FAILED": {exit.Refused, "the push service rejected the notification: {why}",
		"try again later, or contact the server operator"},

	// These codes are returned only to operators and servers.
	"E_BAD_IMPORT":    {exit.Data, "the cluster rejected that import step", "run the import again, and report a bug if it fails in the same way"},
	"E_BAD_DOMAIN":    {exit.Data, "invalid domain name", "pass a DNS name such as chat.example.com"},
	"E_NO_DOMAIN":     {exit.Refused, "no domain is set for this cluster", "ask the server operator to set one with parleyd domain set NAME"},
	"E_ORDER_NOT_DUE": {exit.Refused, "no certificate is due for that name", ""},
	"E_ORDER_ENDED":   {exit.Refused, "that certificate order is no longer active", ""},
	"E_BAD_CHANGE":    {exit.Refused, "that membership change is not allowed", "run parleyd status to see the servers"},

	"E_MESSAGE_CHANGED": {exit.Refused, "the click was not sent, because the bot has changed the message",
		"read the message again before you click"},
	"E_BAD_VALUE": {exit.Data, "the value was not accepted: {label}", "correct it and try again"},
	"E_ITEM_GONE": {exit.NoSuch, "that private reply or form has expired or was closed",
		"run the bot's command or click its button again"},
	"E_FORM_BUSY":      {exit.Refused, "the bot has not answered the form's last submission yet", "try again in a minute"},
	"E_NO_SUCH_BUTTON": {exit.NoSuch, "message {seq} has no such button", "run parley history {conv} to see its buttons"},
	"E_NO_SUCH_COMMAND": {exit.NoSuch, "no bot has the command {command}",
		"run parley bot command list to see all commands"},
	"E_INTERACTION_EXPIRED": {exit.Refused, "the click or command was dropped, because it did not reach the servers within a minute",
		"repeat it if you still need it"},
	"E_BOT_UNAVAILABLE": {exit.Refused, "the bot is not available",
		"it may be paused, suspended or no longer in this room; ask an administrator"},
	"E_TOO_MANY_INTERACTIONS": {exit.NotApplied, "you have sent too many clicks and commands", "try again in a minute"},
	"E_TOO_MANY_COMMANDS": {exit.Refused, "the cluster has too many slash commands",
		"run parley bot command remove /COMMAND to remove one"},
	"E_BAD_BLOCKS": {exit.Data, "the message's blocks are invalid or too large", "see docs/reference/limits.md"},

	"E_LOGGED_IN_ELSEWHERE": {exit.SignedInElsewhere, "you are already signed in on {label} (since {since})",
		"run parley login {bare} --takeover to sign in here and sign out that device"},
}

// These maps override sentences when the request concerns a room, group, bot, slash command or message.
var (
	roomSentences = map[string]errorTemplate{
		"E_NAME_TAKEN": {exit.NameTaken, "the room {room} already exists",
			"run parley room join {conv} to join it if it is public, or choose another name"},
		"E_NOT_MEMBER": {exit.Refused, "you are not a member of {room}", "run parley room join {conv} to join it"},
	}
	groupSentences = map[string]errorTemplate{
		"E_NO_SUCH_USER": {exit.NoSuch, "at least one of the users in {name} does not exist",
			"run parley list to check the spelling"},
		"E_NO_SUCH_ROOM": {exit.NoSuch, "the group DM {name} is closed, or you are not part of it",
			"a group DM closes when a member's account is deleted; start a new one with the remaining members"},
		"E_BLOCKED": {exit.Refused, "you have blocked someone in {name}", "run parley block to see who you have blocked"},
		"E_NOT_ALLOWED": {exit.Refused, "someone in {name} does not accept messages from you",
			"leave that person out, or create a room"},
	}
	botSentences = map[string]errorTemplate{
		"E_NAME_TAKEN": {exit.NameTaken, "the name {name} is taken",
			"choose another name, or run parley bot token {bare} to give the existing bot a new token"},
		"E_NO_SUCH_USER": {exit.NoSuch, "no such bot {name}", "run parley bot list to see all bots"},
		"E_NO_SUCH_HOOK": {exit.NoSuch, "the bot {name} has no token", "run parley bot token {bare} to issue one"},
		"E_YOURSELF":     {exit.Refused, "a bot cannot change its own token", "ask another administrator"},
	}
	commandSentences = map[string]errorTemplate{
		"E_NAME_TAKEN": {exit.NameTaken, "another bot has the command {command}",
			"run parley bot command list to see all commands"},
		"E_TOO_LARGE": {exit.Data, fmt.Sprintf("the text of a slash command can be at most %d bytes long", chat.MaxSlashText),
			"shorten it"},
		"E_BAD_TEXT":  {exit.Data, "the text of a slash command must be valid UTF-8 with no NUL bytes", ""},
		"E_NOT_A_BOT": {exit.Refused, "{name} is not a bot", "run parley bot list to see all bots"},
	}
	messageSentences = map[string]errorTemplate{
		"E_NO_SUCH_MESSAGE": {exit.Data, "there is no message {seq} in this conversation",
			"run parley history {conv} to see message numbers"},
		"E_NOT_ALLOWED": {exit.Refused, "you can only edit or delete your own messages",
			"run parley history {conv} to see message numbers"},
		"E_TOO_LARGE": {exit.Data, "the text is too large",
			"shorten it; the max-body setting controls the limit"},
		"E_RETRY": {exit.NotApplied, "message {seq} is still being saved", "run the command again"},
	}
)

// limitSentences overrides the message and hint when an error's label names a configurable limit. It is keyed by the
// setting's name, and {n} is the setting's value.
var limitSentences = map[string]struct{ text, remedy string }{
	"max-rooms":           {"you have created {n} rooms that are still active", "archive one first"},
	"max-created":         {"you have created {n} rooms, counting archived ones", "use an existing room"},
	"max-joined":          {"you have joined or created {n} active rooms", "leave one first"},
	"max-added":           {"you have invited people to rooms {n} times", "ask another member to invite {bare}"},
	"max-added-person":    {"you have invited {bare} to {n} rooms", "ask another member to do it"},
	"max-added-room":      {"you have invited {n} people to {room}", "ask an owner to invite {bare}"},
	"max-members":         {"{room} has reached its member limit of {n}", "somebody must leave it first"},
	"cluster-rooms":       {"the cluster has {n} active rooms", "somebody must archive one first"},
	"cluster-memberships": {"the cluster has reached its maximum of {n} room memberships", "somebody must leave a room first"},
	"max-reactions":       {"a message can have at most {n} different reactions", "use one of its existing reactions"},
	"max-scheduled":       {"you have {n} scheduled messages and reminders", "cancel one, or mark one as done"},
	"cluster-scheduled":   {"the cluster has {n} scheduled messages and reminders", "try again when some are sent"},
	"daily-bytes": {"this message would exceed your daily allowance of {n} bytes",
		"try again in 24 hours"},
}

// fixedLimits holds the messages for limits that are not configurable, keyed by code and label. An empty hint keeps the
// code's default hint.
var fixedLimits = map[[2]string]struct{ text, hint string }{
	{"E_TOO_MANY_REACTIONS", "reactions-in-all"}: {"a message can have at most {n} reactions",
		"someone must remove a reaction first"},
	{"E_TOO_MANY_NAMES", "old-names"}:     {"a room can have at most {n} former names", ""},
	{"E_TOO_MANY_REPORTS", "own-reports"}: {"you can have at most {n} open reports", ""},
	{"E_TOO_MANY_REPORTS", "reports"}:     {"the cluster has reached its limit of {n} open reports", ""},
	{"E_TOO_MANY_HOOKS", "room-hooks"}:    {"a room can have at most {n} webhooks", ""},
	{"E_TOO_MANY_HOOKS", "own-hooks"}: {"you can create at most {n} webhooks",
		"ask another owner of {room} to create it"},

	{"E_TOO_MANY_SCHEDULED", "scheduled-bytes"}: {"your scheduled messages can total at most {n} bytes", ""},
	{"E_TOO_LARGE", "reminder"}:                 {"a reminder can be at most {n} bytes long", "shorten it"},

	{"E_TOO_LARGE", "display-name"}: {"a display name can be at most {n} characters long", "shorten it"},
	{"E_TOO_LARGE", "title"}:        {"a title can be at most {n} characters long", "shorten it"},
	{"E_TOO_LARGE", "status"}:       {"a status can be at most {n} characters long", "shorten it"},
	{"E_BAD_TEXT", "display-name"}:  {"invalid display name", singleLineHint},
	{"E_BAD_TEXT", "title"}:         {"invalid title", singleLineHint},
	{"E_BAD_TEXT", "status"}:        {"invalid status", singleLineHint},

	{"E_USER_GROUP_FULL", "user-group-members"}:  {"a user group can have at most {n} members", ""},
	{"E_USER_GROUP_FULL", "user-group-managers"}: {"a user group can have at most {n} managers", "name fewer people"},
	{"E_TOO_MANY_USER_GROUPS", "user-groups"}:    {"the cluster has reached its limit of {n} user groups", ""},
	{"E_TOO_LARGE", "description"}:               {"a description can be at most {n} characters long", "shorten it"},
	{"E_BAD_TEXT", "description"}:                {"invalid description", singleLineHint},
}

const singleLineHint = "use a single line that starts with a visible character and has no control or text direction characters"

// withLimit adapts s to the limit named in label, which has the form "name=value".
func (s errorTemplate) withLimit(code, label string) errorTemplate {
	name, value, _ := strings.Cut(label, "=")
	if _, err := strconv.ParseUint(value, 10, 63); err != nil {
		return s
	}
	if words, known := fixedLimits[[2]string{code, name}]; known {
		s.text = strings.ReplaceAll(words.text, "{n}", value)
		s.hint = cmp.Or(words.hint, s.hint)
	}
	if words, known := limitSentences[name]; known {
		s.text = strings.ReplaceAll(words.text, "{n}", value) + " (limit " + name + ")"
		s.hint = words.remedy + ", or ask the server operator to raise the limit: parleyd set " + name +
			" NUMBER --data DIR"
	}
	return s
}

// badNameHint explains why a name was rejected. The servers also reject some names that are syntactically valid.
func badNameHint(name string, byServers bool) string {
	switch {
	case byServers && format.ValidName(strings.TrimPrefix(name, "#")):
		return "parley, system, channel, everyone and here are reserved; choose another name"
	case byServers && format.ValidRoom(name):
		return "room names cannot contain invisible characters"
	case chat.IsRoom(name) && !format.ValidRoom(name):
		rule := fmt.Sprintf("a room name has up to %d characters and no spaces. ", chat.MaxRoomName) +
			"It can contain '.', '_' and '-', but cannot start with them"
		if proposal := proposeRoomName(name); format.ValidRoom(proposal) {
			return "try " + shell.Word(proposal[1:]) + "; " + rule
		}
		return rule
	}
	return sentences["E_BAD_NAME"].hint
}

// proposeRoomName joins the words of an invalid room name with hyphens.
func proposeRoomName(name string) string {
	isSeparator := func(r rune) bool { return !unicode.In(r, unicode.Letter, unicode.Mark, unicode.Digit) }
	return "#" + strings.ToLower(strings.Join(strings.FieldsFunc(name, isSeparator), "-"))
}
