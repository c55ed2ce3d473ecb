package problem

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"

	"parley/cmd/internal/shell"
	"parley/cmd/parley/internal/exit"
	"parley/cmd/parley/internal/format"
	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/client"
)

// Details holds the context that is used to choose and fill in an error code's message.
type Details struct {
	Name         string // the account or conversation in the request
	Label        string // the device that is in use, or the limit that was reached: "max-rooms=1000"
	Since        int64  // when that device signed in, in Unix milliseconds
	deletedAt    int64  // E_RECREATED: when the earlier account was deleted
	retryAfterMs int64  // suggested delay before retrying
	Why          error  // the underlying cause, or nil
	Room         string // the room in the request, unless Name is a room
	Seq          uint64 // the message's sequence number
	File         string // the file being uploaded or downloaded
	Emoji        string // the custom emoji being added or removed
	Setting      string // the cluster setting being changed
	Notify       bool   // the request changes the notification level for Name
	Removes      bool   // the request removes a message
	Bot          bool   // Name refers to an existing or new bot
	root         uint64 // E_IS_REPLY: the root of the message's thread

	UserGroup string // the user group in the request
}

// sentence is a template for an error: its exit code, message and hint. Placeholders such as {name} are filled in from
// Details.
type sentence struct {
	exit int
	text string
	hint string
}

// otherHistoryHint is the hint for a command that was interrupted by a restore or rollback.
const otherHistoryHint = "run the command again, then run parley audit to see if any of your messages were lost"

// sentences has an entry for every error code. A test scans core for missing codes.
var sentences = map[string]sentence{
	"E_BAD_NAME": {exit.Data, "{name} is not a name",
		"use 1 to 32 ASCII letters, digits, '.', '_' or '-', starting with a letter or digit"},
	"E_BAD_TEXT": {exit.Data, "the message is not valid UTF-8 without NUL",
		"convert it to UTF-8, or attach it as a file with parley send TO --file FILE"},
	"E_EMPTY": {exit.Data, "the message is empty", ""},
	"E_TOO_LARGE": {exit.Data, "the message is larger than the cluster takes",
		"split it, or attach it as a file with parley send TO --file FILE; the max-body setting controls the limit"},

	"E_NO_SUCH_MESSAGE": {exit.Data, "there is no such message to answer", "run parley history {conv} to see message numbers"},

	"E_NO_SUCH_USER": {exit.NoSuch, "no such user {name}", "run parley list to see all users"},
	"E_RECREATED": {exit.NoSuch,
		"{name} is no longer the account you meant: it was deleted on {date} and the name taken again",
		"run the command again to use the new account"},

	"E_NOT_LEADER":  {exit.NotApplied, "no server leads at the moment", "run parley status to check the servers"},
	"E_UNAVAILABLE": {exit.NotApplied, "no majority of the servers can be reached", "run parley status to check the servers"},
	"E_RATE":        {exit.NotApplied, "too much at once", "try again in {after}"},
	"E_BUSY":        {exit.NotApplied, "the servers are busy", "try again in {after}"},
	"E_NO_SPACE":    {exit.NotApplied, "the servers have no space left", diskRemedy},
	"E_REPLICAS_DIFFER": {exit.NotApplied, "the servers hold different data, and none of them is known to be right",
		"ask the server operator to start the stopped servers or discard the wrong copy; see parleyd condemn --help"},
	"E_OLDER_SERVER": {exit.NotApplied, "a server of this cluster is too old for this: {why}",
		"ask the server operator to upgrade it"},
	"E_QUEUE_FULL": {exit.NotApplied, "the queue of {name} is full",
		"try again after they have read some; the max-queue setting controls the limit"},
	"E_TIMEOUT": {exit.NotApplied, "no answer in time", "run parley status to check the servers"},
	"E_VOIDED":  {exit.NotApplied, "given up: it never was applied, and never will be", ""},
	"E_RETRY":   {exit.NotApplied, "the account changed while it was asked", "run the command again"},

	"E_SEQ_REUSED": {exit.Unknown,
		"nobody can say whether this was done: it was pending in a profile that comes from a backup",
		"run parley history CONV to check for the message, and send it again if it is missing"},
	"E_SEQ_GAP": {exit.Bug, "the cluster has forgotten what it acknowledged to this device", otherHistoryHint},
	"E_MISUSE":  {exit.Bug, "the outbox does not know this number", "this is a bug in parley; please report it"},
	"E_WINDOW": {exit.Bug, "this device sent too many commands without waiting for answers",
		"this is a bug in parley; please report it"},

	"E_NAME_TAKEN": {exit.Taken, "the name {name} is taken", "run parley login {bare} if this is your account, or choose another name"},

	"E_OTHER_HISTORY": {exit.Protocol, "the cluster was restored to a time before what this device has seen",
		otherHistoryHint},
	"E_OUTDATED": {exit.Protocol,
		"given up: the cluster went back to an earlier time, so the command could hit something else",
		"check the current state, and run the command again if you still need it"},

	"E_BAD_PASSWORD": {exit.Refused, "wrong password", ""},
	"E_TOO_MANY_GUESSES": {exit.Refused, "too many wrong passwords",
		"try again in {after}; devices that are already signed in are not affected"},
	"E_NO_SESSION": {exit.Refused, "this device is not logged in any more", "run parley login NAME to sign in again"},
	"E_FENCED": {exit.Refused, "another device has taken over",
		"run parley login NAME --takeover to sign in here again"},
	"E_REGISTRATION_CLOSED": {exit.Refused, "this cluster takes no new accounts", "contact the server operator"},
	"E_DEVICE_IN_USE": {exit.Refused, "this device belongs to another account",
		"run parley logout first, or use another --profile"},
	"E_TOO_MANY_DEVICES": {exit.Refused, "the account has too many devices",
		"sign out on one of your devices (see parley device list), or ask an administrator to; the max-devices setting controls the limit"},
	"E_BLOCKED": {exit.Refused, "you have blocked {name}, and would get no answer",
		"run parley unblock {bare} to unblock them"},
	"E_NOT_BLOCKED": {exit.Refused, "{name} is not blocked", "run parley block to see who you have blocked"},
	"E_TOO_MANY_BLOCKED": {exit.Refused, "you have blocked too many accounts",
		"run parley block to list them, and parley unblock NAME to unblock one; the max-blocked setting controls the limit"},
	"E_YOURSELF":       {exit.Refused, "that is you", ""},
	"E_SHORT_PASSWORD": {exit.Refused, "the password is too short for this cluster", "choose a longer one"},
	"E_NOT_MEMBER":     {exit.Refused, "this conversation is not yours", ""},

	"E_INVITE_NEEDED": {exit.Refused, "this cluster takes new accounts only by invite",
		"ask an administrator for one, then run parley join"},
	"E_NO_SUCH_INVITE": {exit.Refused, "this invite has expired, is used up or was withdrawn",
		"ask an administrator for a new one"},
	"E_BAD_INVITE": {exit.Data, "such an invite cannot be made",
		"an invite can have 1 to 10000 uses and last up to 365 days"},
	"E_TOO_MANY_INVITES": {exit.Refused, "the cluster has too many open invites",
		"run parley invite list to see them, and parley invite revoke ID to revoke one"},
	"E_NOT_ADMIN": {exit.Refused, "only an administrator may do this",
		"ask an administrator. A server operator can appoint one with parleyd user role NAME admin --data DIR"},
	"E_PAUSED": {exit.Refused, "this bot is paused, because the holder of its token has lost access",
		"ask an administrator for a new token with parley bot token NAME, or to run parley bot resume NAME"},
	"E_SUSPENDED": {exit.Refused, "this account is suspended", "ask an administrator to resume it"},

	"E_MAIL_OFF":        {exit.Refused, "email is not set up for this team", "ask the server operator to set it up with parleyd mail set"},
	"E_BAD_EMAIL":       {exit.Data, "the email address is invalid", "pass only the address, such as ada@example.com"},
	"E_TOO_MANY_EMAILS": {exit.Refused, "too many emails were requested", "try again in an hour"},
	"E_NO_SUCH_CONFIRMATION": {exit.Refused, "this confirmation link has expired, has been used or was replaced",
		"use the link in the latest email, or request another with parley email set ADDRESS"},

	"E_NO_SUCH_RESET": {exit.Refused, "this reset link has expired, is used or was replaced",
		"ask an administrator for a new one. If you have already used your personal invite, run parley login {bare}"},
	"E_BAD_RESET": {exit.Data, "such a reset link cannot be made",
		"a reset link can last up to 7 days, or 30 days for an unclaimed imported account"},
	"E_NO_PASSWORDS": {exit.Refused, "this cluster has no passwords",
		"to sign in without a password, run parley login {bare}"},

	"E_CODE_NEEDED": {exit.Refused, "the password is not enough: this account has a second factor",
		"add --code CODE, from your authenticator app or a recovery code. With a passkey: parley login --browser"},
	"E_FACTOR_NEEDED": {exit.Refused,
		"the password is not enough: this team requires a second factor, and the account has none",
		"sign in at a terminal or in the web app to set it up. Scripts should use a bot account"},
	"E_BAD_CODE": {exit.Refused, "wrong code",
		"enter the current six-digit code from your app, or an unused recovery code. If that fails, check your phone's clock"},
	"E_CODE_USED": {exit.Refused, "that code was used already", "wait until the app shows the next one"},
	"E_CODES_LOCKED": {exit.Refused, "too many wrong codes",
		"try again in {after}, or use a recovery code. If those attempts were not yours, change your password"},
	"E_NO_SUCH_FACTOR": {exit.NoSuch, "you have no such authenticator app or passkey",
		"run parley factor list to see the IDs"},
	"E_TOO_MANY_PASSKEYS": {exit.Refused, "the account has too many passkeys",
		"run parley factor list to see them, and parley factor remove ID to remove one"},

	"E_COMPANY_SIGN_IN": {exit.Refused,
		"this account signs in through the company, and can have no password or second factor here",
		"sign in to the web app with SSO, then run parley login --browser"},
	"E_LINK_NEEDED": {exit.Refused,
		"the password is not enough: this team requires its company sign-in, and the account is not linked to it",
		"link it in a browser where you are still signed in, or open a reset link from an administrator in a browser. Then run parley login --browser"},
	"E_NAME_NEEDED": {exit.NotApplied, "the new account needs a name",
		"sign in to the web app with SSO first"},
	"E_NOT_APPROVED": {exit.NotApplied, "no browser has approved this terminal in time",
		"run the command again and enter its code in the web app"},
	"E_PROOF_NEEDED": {exit.Refused, "this needs a fresh sign-in of the kind that the team requires",
		"run parley whoami to see what your account still needs"},
	"E_BAD_PROOF": {exit.Refused, "the cluster does not accept that sign-in",
		"run the command again; a browser must approve it for the same account"},
	"E_PROOF_SPENT": {exit.Refused, "that sign-in has expired, or was used already", "run the command again"},
	"E_PROVIDER_AWAY": {exit.NotApplied, "your company's sign-in does not answer",
		"try again later, or contact the server operator"},
	"E_NO_PROVIDER": {exit.Refused, "this cluster has no company sign-in",
		"ask the server operator to set it up"},
	"E_NOT_ADMITTED": {exit.Refused, "that company account is not admitted here",
		"ask an administrator for an invite"},
	"E_OTHER_IDENTITY": {exit.Refused, "that sign-in belongs to another account",
		"sign in to the web app as {bare} first"},

	"E_TOO_MANY_OWN_INVITES": {exit.Refused, "you have as many open invites as one account may (max-invites)",
		"run parley invite list to see them, and parley invite revoke ID to revoke one"},

	"E_NO_SUCH_ROOM": {exit.NoSuch, "no such room {room}",
		"run parley room list to see the rooms; for a private room, ask a member to invite you"},
	"E_NOT_ALLOWED": {exit.Refused, "only an owner of {room} may do this",
		"run parley room members {conv} to see the owners, or ask an administrator if there are none"},
	"E_ROOM_FULL": {exit.Refused, "{room} is full",
		"someone must leave first; you can read a public room without joining it"},
	"E_TOO_MANY_ROOMS": {exit.Refused, "the account or the cluster has too many rooms or memberships",
		"leave a room first; the max-joined, cluster-rooms and cluster-memberships settings control the limits"},
	"E_DAILY_LIMIT": {exit.Refused, "this account has written as much as it may in a day",
		"try again in 24 hours; the daily-bytes setting controls the limit"},
	"E_TOO_LATE": {exit.Refused, "a message can be changed or taken back only for a day",
		"send a correction as a reply"},
	"E_UNSENT": {exit.Refused, "that message was taken back, removed or erased",
		"deleted messages cannot be changed; send a new message instead"},
	"E_BAD_SEARCH": {exit.Data, "cannot search for that: {why}",
		`search for words, "a phrase" or a prefix such as dep*, and filter with from:@NAME in:#ROOM before:DAY after:DAY`},
	"E_NO_SEARCH": {exit.NotApplied, "the server cannot search now: {why}",
		"try again later, and contact the server operator if the problem persists"},

	"E_BAD_EMOJI": {exit.Data, "a reaction is one emoji",
		"pass the emoji itself or its name, such as :tada:"},
	"E_TOO_MANY_REACTIONS": {exit.Refused, "the message has too many reactions",
		"use one of its existing reactions; the max-reactions setting controls the limit"},
	"E_IS_REPLY": {exit.Data, "that message is a reply in a thread, and cannot begin one",
		"use the number of the thread's first message"},
	"E_BAD_GROUP": {exit.Data, fmt.Sprintf("a group has %d to %d different people, counting you",
		chat.MinGroup, chat.MaxGroup),
		"use a single name for a DM, or create a room for more people"},
	"E_TOO_MANY_NAMES": {exit.Refused, "the room has too many old names",
		"run parley room info {conv} to see them, and parley room free OLD to release one"},

	"E_QUOTA": {exit.Refused, "a quota for files is used up",
		"delete messages with attachments, or ask an administrator to raise file-quota or file-quota-cluster"},
	"E_NO_SUCH_FILE": {exit.NoSuch, "a file of the message has expired",
		"unsent uploads expire after a day, so send the files again"},
	"E_FILE_LOST": {exit.NoSuch, "a file of the message is lost: no server has it", "send the files again"},
	"E_BAD_FILE":  {exit.Data, "the message does not fit its files", "send the files again"},
	"E_BUCKET": {exit.NotApplied, "the bucket that holds the files cannot be used: {why}",
		"try again later, or contact the server operator"},

	"E_BAD_EMOJI_NAME": {exit.Data, "{emoji} cannot name an emoji",
		"use only lower-case letters, digits and _ - + '"},
	"E_EMOJI_TAKEN": {exit.Taken, "another picture is called {emoji}",
		"choose another, or first run parley emoji remove NAME"},
	"E_NO_SUCH_EMOJI": {exit.NoSuch, "no custom emoji is called {emoji}", "run parley emoji list to see all custom emoji"},

	"E_TOO_MANY_REPORTS": {exit.Refused, "too many reports are open", "an administrator must resolve some of them first"},
	"E_NO_SUCH_REPORT": {exit.NoSuch, "there is no such open report",
		"another administrator may have resolved it; run parley reports to see the open reports"},
	"E_NOT_CONFIRMED": {exit.Data, "the room has another name now: nothing was changed",
		"run parley room list --all to see the current names"},
	"E_BAD_RETENTION": {exit.Data, "the cluster does not take that retention", "use 1 to 36500 days, or off"},

	"E_BAD_HANDOVER": {exit.Refused, "--to needs another member or administrator, who is not suspended and not a bot",
		"run parley user list to see all accounts"},
	"E_NO_SUCH_HOOK": {exit.NoSuch, "there is no such webhook, or it is revoked",
		"run parley hook list {conv} to see the room's webhooks"},
	"E_TOO_MANY_HOOKS": {exit.Refused, "there are too many webhooks",
		"revoke one first; run parley hook list {conv} to see this room's webhooks"},
	"E_BAD_TOKEN": {exit.Data, "the cluster does not take that token",
		"run the command again to generate another token"},
	"E_NOT_A_BOT": {exit.Refused, "{name} is a person, and has no token", "run parley bot list to see all bots"},
	"E_IS_BOT": {exit.Refused, "a bot has a token, and no password",
		"an administrator can issue a new token with parley bot token {bare}"},

	"E_NO_SUCH_USER_GROUP": {exit.NoSuch, "no such user group", "run parley usergroup list to see all user groups"},
	"E_USER_GROUP_FULL":    {exit.Refused, "the user group is full", "add fewer people, or remove some members first"},
	"E_TOO_MANY_USER_GROUPS": {exit.Refused, "the cluster has too many user groups",
		"run parley usergroup delete NAME to delete one"},

	"E_BAD_SETTING": {exit.Data, "there is no such setting, or it cannot have that value",
		"run parley settings to see all settings and their allowed values"},

	"E_BAD_NOTIFY_SETTING": {exit.Data, "the cluster does not take that notification setting",
		"run parley notifications to see your current settings"},
	"E_BAD_CHOICE": {exit.Data, "the cluster does not take that choice", "use a short key and value in ASCII"},
	"E_TOO_MANY_CHOICES": {exit.Refused, "this account has too many stars and saved messages",
		"run parley saved to list them, and parley unsave CONV NUMBER to remove one"},
	"E_NO_SUCH_SECTION": {exit.Refused, "that sidebar section does not exist", "it may have been deleted on another device; choose another section"},
	"E_SIDEBAR_FULL": {exit.Refused, "the sidebar has too many sections, or too many conversations in sections",
		"delete a section in the web app"},

	"E_BAD_TIME": {exit.Data, "the cluster does not take that time", "choose another time"},
	"E_TOO_MANY_SCHEDULED": {exit.Refused, "too many messages and reminders are scheduled",
		"run parley later to list yours, then cancel some"},
	"E_GONE": {exit.NoSuch, "nothing waits under that ID: it has been sent, is cancelled or done, or never was",
		"run parley later to see your scheduled items"},
	"E_BAD_SCHEDULE": {exit.Data, "that cannot be done to this kind of item",
		"put-off and done work only on your own reminders, and a status expiry can only be moved or cancelled"},

	// These codes are returned only to devices that use push notifications, such as the web app.
	"E_PUSH_OFF": {exit.Refused, "this cluster sends no pushes at present", "contact the server operator"},
	"E_PUSH_HOST": {exit.Refused, "this cluster does not send to the push service {label}",
		"ask the server operator to add it to the push-hosts setting"},
	"E_BAD_SUBSCRIPTION": {exit.Data, "the part {label} of the subscription to pushes is wrong",
		"turn notifications off and on again on that device"},
	"E_NOT_SUBSCRIBED": {exit.Refused, "this device gets no pushes", "turn on notifications in the web app"},
	"E_PUSH_FAILED": {exit.NotApplied, "the push service did not take the notification: {why}",
		"try again later, or contact the server operator"},

	// These codes are returned only to operators and servers.
	"E_BAD_IMPORT":    {exit.Data, "the cluster does not take that step of an import", ""},
	"E_BAD_DOMAIN":    {exit.Data, "that cannot be the cluster's domain", ""},
	"E_NO_DOMAIN":     {exit.Refused, "the cluster has no domain", ""},
	"E_ORDER_NOT_DUE": {exit.Refused, "no certificate is due for that name", ""},
	"E_ORDER_ENDED":   {exit.Refused, "that order of a certificate has ended", ""},
	"E_BAD_CHANGE":    {exit.Refused, "the servers cannot be changed in that way", "run parleyd status to see the servers"},

	"E_LOGGED_IN_ELSEWHERE": {exit.Elsewhere, "already logged in on {label} since {since}",
		"run parley login {bare} --takeover to sign in here and sign out that device"},
}

// These maps override sentences when the request concerns a room, group, bot or message.
var (
	roomSentences = map[string]sentence{
		"E_NAME_TAKEN": {exit.Taken, "there is a room {room} already",
			"run parley room join {conv} to join it if it is public, or choose another name"},
		"E_NOT_MEMBER": {exit.Refused, "you are not a member of {room}", "run parley room join {conv} to join it"},
	}
	groupSentences = map[string]sentence{
		"E_NO_SUCH_USER": {exit.NoSuch, "one of {name} is no user",
			"run parley list to check the spelling. If every name is listed, the servers may be too old for group DMs"},
		"E_NO_SUCH_ROOM": {exit.NoSuch, "the group {name} is closed, or is not yours",
			"a group DM closes when a member's account is deleted; start a new one with the remaining members"},
		"E_BLOCKED": {exit.Refused, "you have blocked one of {name}", "run parley block to see who you have blocked"},
		"E_NOT_ALLOWED": {exit.Refused, "one of {name} takes no messages from you",
			"leave that person out, or create a room"},
	}
	botSentences = map[string]sentence{
		"E_NAME_TAKEN": {exit.Taken, "the name {name} is taken",
			"choose another name, or run parley bot token {bare} to give the existing bot a new token"},
		"E_NO_SUCH_USER": {exit.NoSuch, "no such bot {name}", "run parley bot list to see all bots"},
		"E_NO_SUCH_HOOK": {exit.NoSuch, "the bot {name} has no token", "run parley bot token {bare} to issue one"},
		"E_YOURSELF":     {exit.Refused, "a bot cannot change its own token", "ask another administrator"},
	}
	messageSentences = map[string]sentence{
		"E_NO_SUCH_MESSAGE": {exit.Data, "there is no message {seq} in this conversation",
			"run parley history {conv} to see message numbers"},
		"E_NOT_ALLOWED": {exit.Refused, "message {seq} is not a text that you wrote",
			"run parley history {conv} to see message numbers"},
		"E_TOO_LARGE": {exit.Data, "the text is larger than the cluster takes",
			"shorten it; the max-body setting controls the limit"},
		"E_RETRY": {exit.NotApplied, "message {seq} was only just written", "run the command again"},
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
	"max-members":         {"{room} is full: it may have {n} members", "somebody must leave it first"},
	"cluster-rooms":       {"the cluster has {n} active rooms", "somebody must archive one first"},
	"cluster-memberships": {"the rooms of the cluster have {n} members in all", "somebody must leave a room first"},
	"max-reactions":       {"a message may have {n} different emoji", "use one of its existing reactions"},
	"max-scheduled":       {"you have {n} scheduled messages and reminders", "cancel one, or mark one as done"},
	"cluster-scheduled":   {"the cluster has {n} scheduled messages and reminders", "try again when some are sent"},
	"daily-bytes": {"this account may write {n} bytes in a day, and this text would exceed that",
		"try again in 24 hours"},
}

// fixedLimits holds the messages for limits that are not configurable, keyed by code and label. An empty hint keeps the
// code's default hint.
var fixedLimits = map[[2]string]struct{ text, hint string }{
	{"E_TOO_MANY_REACTIONS", "reactions-in-all"}: {"a message may have {n} reactions in all",
		"someone must remove a reaction first"},
	{"E_TOO_MANY_NAMES", "old-names"}:     {"a room may have {n} old names", ""},
	{"E_TOO_MANY_REPORTS", "own-reports"}: {"one account may have {n} open reports", ""},
	{"E_TOO_MANY_REPORTS", "reports"}:     {"the cluster may have {n} open reports", ""},
	{"E_TOO_MANY_HOOKS", "room-hooks"}:    {"a room may have {n} webhooks", ""},
	{"E_TOO_MANY_HOOKS", "own-hooks"}: {"one account may make {n} webhooks",
		"ask another owner of {room} to create it"},

	{"E_TOO_MANY_SCHEDULED", "scheduled-bytes"}: {"your scheduled texts may have {n} bytes in all", ""},
	{"E_TOO_LARGE", "reminder"}:                 {"a reminder may have {n} bytes", "shorten it"},

	{"E_TOO_LARGE", "display-name"}: {"a display name may have {n} characters", "shorten it"},
	{"E_TOO_LARGE", "title"}:        {"a title may have {n} characters", "shorten it"},
	{"E_TOO_LARGE", "status"}:       {"a status may have {n} characters", "shorten it"},
	{"E_BAD_TEXT", "display-name"}:  {"that cannot be a display name", singleLineHint},
	{"E_BAD_TEXT", "title"}:         {"that cannot be a title", singleLineHint},
	{"E_BAD_TEXT", "status"}:        {"that cannot be a status", singleLineHint},

	{"E_USER_GROUP_FULL", "user-group-members"}:  {"a user group may have {n} members", ""},
	{"E_USER_GROUP_FULL", "user-group-managers"}: {"a user group may have {n} managers", "name fewer people"},
	{"E_TOO_MANY_USER_GROUPS", "user-groups"}:    {"the cluster may have {n} user groups", ""},
	{"E_TOO_LARGE", "description"}:               {"a description may have {n} characters", "shorten it"},
	{"E_BAD_TEXT", "description"}:                {"that cannot be a description", singleLineHint},
}

const singleLineHint = "use a single line that starts with a visible character and has no control or text direction characters"

// withLimit adapts s to the limit named in label, which has the form "name=value".
func (s sentence) withLimit(code, label string) sentence {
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
		return "room names cannot contain invisible characters. A name that is not ASCII or is longer than 32 characters " +
			"needs feature level 7, which the server operator can enable: parleyd upgrade --data DIR"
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

// Refusal returns the user-facing error for one of the cluster's error codes.
func Refusal(class session.Class, code string, d Details) *Error {
	if p := Obstacle(d.Why); p != nil && (code == "E_UNAVAILABLE" || code == "E_NOT_LEADER" || code == "E_TIMEOUT") {
		p.Code = code
		p.Class = ClassName(class)
		return p
	}
	s, ok := sentences[code]
	if !ok { // a code from a newer server
		s = sentence{exit.Refused, "refused: " + code, ""}
	}
	if d.Room == "" && chat.IsRoom(d.Name) {
		d.Room = d.Name
	}
	if d.Room != "" {
		s = cmp.Or(roomSentences[code], s)
	}
	if chat.IsGroup(d.Name) {
		s = cmp.Or(groupSentences[code], s)
	}
	// Messages are addressed by name, so the servers treated the group's :ID suffix as part of a member's name.
	if format.IsClosedGroup(d.Name) && code == "E_NO_SUCH_USER" {
		s = groupSentences["E_NO_SUCH_ROOM"]
	}
	if d.Bot {
		s = cmp.Or(botSentences[code], s)
	}
	if code == "E_BAD_NAME" {
		d.Name = cmp.Or(d.Name, d.Room)
		s.hint = badNameHint(d.Name, class == session.Rejected)
	}
	if d.UserGroup != "" {
		s = s.aboutUserGroup(code, d)
	}
	if code == "E_IS_REPLY" && d.root != 0 {
		s.hint = fmt.Sprintf("its thread starts at message %d, so use that number", d.root)
	}
	if code == "E_NO_SUCH_ROOM" && chat.ParseWhere(d.Room).ID != 0 {
		s.hint = "archived rooms are read-only; run parley room list --mine to see your rooms"
	}
	if d.Seq != 0 {
		s = cmp.Or(messageSentences[code], s)
	}
	if code == "E_NOT_ALLOWED" && d.Label == chat.OwnersOnlyLabel {
		s.text = "only owners begin messages in {room}"
		s.hint = "you can still reply in threads; run parley room members {conv} to see the owners"
	}
	if code == "E_NAME_TAKEN" && d.Label == chat.DeletedNameLabel {
		s.text = "the name {name} belonged to a deleted account and is reserved"
		s.hint = `choose another name, or ask an administrator to run "parley user release {bare}"`
	}
	if code == "E_NOT_ALLOWED" && d.Label == chat.ReportedLabel {
		s.text = "you cannot delete a conversation or shorten its retention while one of your messages in it is reported"
		s.hint = "ask another administrator or the server operator"
	}
	if code == "E_NOT_ALLOWED" && d.Removes {
		s.text = "only a room's owners and administrators may remove its messages"
		s.hint = "report it with parley report {conv} {seq}, or delete your own message with parley unsend {conv} {seq}"
	}
	if code == "E_NOT_ALLOWED" && d.Setting != "" {
		s.text = "only whoever runs the servers may change " + d.Setting
		s.hint = "ask the operator to run parleyd set " + d.Setting + " VALUE --data DIR"
	}
	if code == "E_LINK_NEEDED" && d.Setting != "" {
		s.text = "no administrator uses the company's sign-in yet, so all could be locked out"
		s.hint = "link your own account to SSO in the web app first"
	}
	if code == "E_NO_SUCH_MESSAGE" && d.Notify {
		s.text = "there is no conversation with {name} yet: it can be muted or given a level after its first message"
		s.hint = ""
	}
	if code != "E_LOGGED_IN_ELSEWHERE" {
		s = s.withLimit(code, d.Label)
	}
	if code == "E_BAD_TIME" {
		s = s.aboutTime(d.Label)
	}
	if d.File != "" {
		s = s.aboutFile(code, d.Label)
	}
	if d.Emoji != "" {
		s = s.aboutEmoji(code, d)
	}
	if code == "E_OLDER_SERVER" && d.Why != nil && !strings.Contains(d.Why.Error(), "older version") {
		s.text = "{why}"
		s.hint = "ask the server operator to do that"
		if strings.Contains(d.Why.Error(), "parleyd upgrade") {
			s.hint += ": parleyd upgrade --data DIR"
		}
	}
	// With the hide-names setting, the servers don't reveal whether the name or the password was wrong.
	if code == "E_BAD_PASSWORD" && d.Why != nil && strings.Contains(d.Why.Error(), "wrong name") {
		s.text = "wrong name or password"
	}
	// Check the text, because Why may instead describe a connection limit.
	if code == "E_RATE" && d.Why != nil && strings.Contains(d.Why.Error(), "max-logins") {
		s.text = "{why}"
		s.hint = "try again later, or ask the server operator to raise the limit: parleyd set max-logins NUMBER --data DIR"
	}
	if ended := (*client.FeedEndedError)(nil); code == "E_NO_SESSION" && errors.As(d.Why, &ended) {
		s.text = "{why}"
		d.Why = errors.New("this device was " + client.WhyText(ended.Why, ended.By))
		if strings.HasPrefix(ended.By, "your company") { // an SSO account has no password
			s.hint = "if you still have an SSO account, run parley login --browser"
		}
	}
	var limit *client.LimitError
	if errors.As(d.Why, &limit) {
		s.hint = "try again later. " + limit.Error()
	}
	return &Error{Exit: s.exit, Code: code, Class: ClassName(class), Text: d.Fill(s.text), Hint: d.Fill(s.hint),
		Where: d.Fill("{label} since {since}")}
}

// NoScheduledItem returns the E_GONE error for an ID that is not in the account's list.
func NoScheduledItem(id chat.ScheduledID) *Error {
	return Refusal(session.Rejected, string(chat.Gone), Details{}).
		AtTerminal(fmt.Sprintf("no scheduled item with ID %d; it may already have been sent or cancelled", id))
}

// ClosedGroup returns the E_NO_SUCH_USER error for a group DM that is closed. addresses lists all closed groups with
// those members.
func ClosedGroup(addresses ...string) *Error {
	p := Refusal(session.Rejected, "E_NO_SUCH_USER", Details{})
	p.Text = fmt.Sprintf("the group %q is closed, because one of its people is gone",
		chat.ParseWhere(addresses[0]).Name)
	var commands []string
	for _, address := range addresses {
		commands = append(commands, fmt.Sprintf("parley history %s", shell.Word(address)))
	}
	p.Hint = "start a new group DM with the remaining members. To read the old one: " + strings.Join(commands, ", or ")
	return p
}

// OfOutcome returns the user-facing error for a request's outcome, or nil if it succeeded.
func OfOutcome(o client.Outcome, d Details) error {
	var none *client.NotAppliedError
	switch {
	case errors.As(o.Err, &none):
		d.retryAfterMs = none.AfterMs
		d.Why = none.Cause
		return Refusal(session.NotApplied, none.Code, d)
	case o.Err != nil:
		return o.Err
	case o.Reply.Code != "":
		if o.Reply.Code == "E_NO_SESSION" && o.Reply.Why != "" {
			d.Why = &client.FeedEndedError{Why: replica.NoSession, By: o.Reply.Why}
		}
		d.Label = o.Reply.Result.Label
		d.Since = o.Reply.Result.Since
		d.deletedAt = o.Reply.Result.Recreated
		d.root = o.Reply.Result.Seq
		if o.Reply.Code == string(chat.CodesLocked) {
			d.retryAfterMs = int64(o.Reply.Result.Seq) * 1000
		}
		return Refusal(o.Reply.Class, o.Reply.Code, d)
	}
	return nil
}

// ClassName returns the name of an error class, as used in Error.Class and in JSON.
func ClassName(c session.Class) string {
	switch c {
	case session.Rejected:
		return "rejected"
	case session.NotApplied:
		return "not applied"
	}
	return "unknown"
}

// Fill replaces placeholders such as {name} in s.
func (d Details) Fill(s string) string {
	after := "a moment"
	if d.retryAfterMs > 0 {
		after = (time.Duration(d.retryAfterMs) * time.Millisecond).String()
	}
	why := "parleyd status names it"
	if d.Why != nil {
		why = d.Why.Error()
	}
	name := strconv.Quote(d.Name)
	if d.Name == "" {
		name = "by that name"
	}
	conv := shell.Word(cmp.Or(d.Room, d.Name, "CONV"))
	return strings.NewReplacer("{name}", name, "{bare}", cmp.Or(d.Name, "NAME"), "{label}", strconv.Quote(d.Label),
		"{after}", after, "{why}", why,
		"{emoji}", strconv.Quote(d.Emoji),
		"{file}", strconv.Quote(d.File), "{room}", d.Room, "{conv}", conv, "{seq}", strconv.FormatUint(d.Seq, 10),
		"{since}", format.Clock(d.Since), "{date}", format.Day(d.deletedAt)).Replace(s)
}
