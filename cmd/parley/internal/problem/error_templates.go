package problem

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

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
const otherHistoryHint = "run the command again: this profile goes on by itself. Then parley audit lists your messages that are lost"

// sentences has an entry for every error code. A test scans core for missing codes.
var sentences = map[string]sentence{
	"E_BAD_NAME": {exit.Data, "{name} is not a name",
		"a name is 1 to 32 ASCII letters, digits, '.', '_' or '-', and begins with a letter or digit"},
	"E_BAD_TEXT": {exit.Data, "the message is not valid UTF-8 without NUL", ""},
	"E_EMPTY":    {exit.Data, "the message is empty", ""},
	"E_TOO_LARGE": {exit.Data, "the message is larger than the cluster takes",
		"split it, or send each line of standard input with --lines; the limit is the setting max-body"},

	"E_NO_SUCH_MESSAGE": {exit.Data, "there is no such message to answer", "parley history {conv} shows the numbers"},

	"E_NO_SUCH_USER": {exit.NoSuch, "no such user {name}", "parley list shows all names"},
	"E_RECREATED": {exit.NoSuch,
		"{name} is no longer the account you meant: it was deleted on {date} and the name taken again",
		"the same command again reaches the new account"},

	"E_NOT_LEADER":  {exit.NotApplied, "no server leads at the moment", "parley status shows all servers"},
	"E_UNAVAILABLE": {exit.NotApplied, "no majority of the servers can be reached", "parley status shows all servers"},
	"E_RATE":        {exit.NotApplied, "too much at once", "ask again in {after}"},
	"E_BUSY":        {exit.NotApplied, "the servers are busy", "ask again in {after}"},
	"E_NO_SPACE":    {exit.NotApplied, "the servers have no space left", diskRemedy},
	"E_REPLICAS_DIFFER": {exit.NotApplied, "the servers hold different data, and none of them is known to be right",
		"whoever runs them must start those that are down, or say who is right: parleyd condemn --help"},
	"E_OLDER_SERVER": {exit.NotApplied, "a server of this cluster is too old for this: {why}",
		"whoever runs the servers can upgrade it"},
	"E_QUEUE_FULL": {exit.NotApplied, "the queue of {name} is full",
		"it takes messages again when some are read; the setting max-queue is its length, of which one sender gets a part"},
	"E_TIMEOUT": {exit.NotApplied, "no answer in time", "parley status shows all servers"},
	"E_VOIDED":  {exit.NotApplied, "given up: it never was applied, and never will be", ""},
	"E_RETRY":   {exit.NotApplied, "the account changed while it was asked", "run the command again"},

	"E_SEQ_REUSED": {exit.Unknown,
		"nobody can say whether this was done: it was pending in a profile that comes from a backup",
		"parley history CONV shows whether a message is there; if not, send it again"},
	"E_SEQ_GAP": {exit.Bug, "the cluster has forgotten what it acknowledged to this device", otherHistoryHint},
	"E_MISUSE":  {exit.Bug, "the outbox does not know this number", "this is a bug in parley"},
	"E_WINDOW": {exit.Bug, "this device sent too many commands without waiting for answers",
		"this is a bug in parley"},

	"E_NAME_TAKEN": {exit.Taken, "the name {name} is taken", "parley login {bare}, if it is yours"},

	"E_OTHER_HISTORY": {exit.Protocol, "the cluster was restored to a time before what this device has seen",
		otherHistoryHint},
	"E_OUTDATED": {exit.Protocol,
		"given up: the cluster went back to an earlier time, so the command could hit something else",
		"look at what is there now, and give the command again if it is still needed"},

	"E_BAD_PASSWORD": {exit.Refused, "wrong password", ""},
	"E_TOO_MANY_GUESSES": {exit.Refused, "too many wrong passwords",
		"try again in {after}; devices that are logged in go on working"},
	"E_NO_SESSION": {exit.Refused, "this device is not logged in any more", "parley login NAME"},
	"E_FENCED": {exit.Refused, "another device has taken over",
		"parley login NAME --takeover takes it back"},
	"E_REGISTRATION_CLOSED": {exit.Refused, "this cluster takes no new accounts", "ask whoever runs it"},
	"E_DEVICE_IN_USE": {exit.Refused, "this device belongs to another account",
		"parley logout first, or use another --profile"},
	"E_TOO_MANY_DEVICES": {exit.Refused, "the account has too many devices",
		"log one of them out: on any of them, parley device list shows all, and an administrator can do it too; the limit is the setting max-devices"},
	"E_BLOCKED": {exit.Refused, "you have blocked {name}, and would get no answer",
		"parley unblock {bare}"},
	"E_NOT_BLOCKED": {exit.Refused, "{name} is not blocked", "parley block lists who is"},
	"E_TOO_MANY_BLOCKED": {exit.Refused, "you have blocked too many accounts",
		"parley block lists them, parley unblock NAME ends one; the limit is the setting max-blocked"},
	"E_YOURSELF":       {exit.Refused, "that is you", ""},
	"E_SHORT_PASSWORD": {exit.Refused, "the password is too short for this cluster", "choose a longer one"},
	"E_NOT_MEMBER":     {exit.Refused, "this conversation is not yours", ""},

	"E_INVITE_NEEDED": {exit.Refused, "this cluster takes new accounts only by invite",
		"ask an administrator for one, then run parley join"},
	"E_NO_SUCH_INVITE": {exit.Refused, "this invite has expired, is used up or was withdrawn",
		"ask an administrator for a new one"},
	"E_BAD_INVITE": {exit.Data, "such an invite cannot be made",
		"an invite has 1 to 10000 uses, and lasts 365 days at most"},
	"E_TOO_MANY_INVITES": {exit.Refused, "the cluster has too many open invites",
		"parley invite list shows them, and parley invite revoke ID ends one"},
	"E_NOT_ADMIN": {exit.Refused, "only an administrator may do this",
		"ask one to do it. Whoever runs a server can appoint one: parleyd user role NAME admin --data DIR"},
	"E_SUSPENDED": {exit.Refused, "this account is suspended", "ask an administrator to resume it"},

	"E_MAIL_OFF":        {exit.Refused, "email is not set up for this team", "an operator can set it up: parleyd mail set --help"},
	"E_BAD_EMAIL":       {exit.Data, "the email address is invalid", "pass only the address, such as ada@example.com"},
	"E_TOO_MANY_EMAILS": {exit.Refused, "too many emails were requested", "try again in an hour"},
	"E_NO_SUCH_CONFIRMATION": {exit.Refused, "this confirmation link has expired, has been used or was replaced",
		"use the link in the latest email, or request another with parley email set ADDRESS"},

	"E_NO_SUCH_RESET": {exit.Refused, "this reset link has expired, is used or was replaced",
		"ask an administrator for a new one. A personal invite is such a link; if you have used it, run parley login {bare}"},
	"E_BAD_RESET": {exit.Data, "such a reset link cannot be made",
		"a reset link lasts 7 days at most, and 30 for an imported account that is unclaimed"},
	"E_NO_PASSWORDS": {exit.Refused, "this cluster has no passwords",
		"anybody can log in to any account: parley login {bare}"},

	"E_CODE_NEEDED": {exit.Refused, "the password is not enough: this account has a second factor",
		"add --code CODE, from your authenticator app or a recovery code. With a passkey: parley login --browser"},
	"E_FACTOR_NEEDED": {exit.Refused,
		"the password is not enough: this team requires a second factor, and the account has none",
		"do this once at a terminal or in the page, which help you to add one. A script needs a bot"},
	"E_BAD_CODE": {exit.Refused, "wrong code",
		"give the six digits that the app shows now, or an unused recovery code. If that fails too, check the phone's clock"},
	"E_CODE_USED": {exit.Refused, "that code was used already", "wait until the app shows the next one"},
	"E_CODES_LOCKED": {exit.Refused, "too many wrong codes",
		"try again in {after}, or give a recovery code. If they were not yours, change your password"},
	"E_NO_SUCH_FACTOR": {exit.NoSuch, "you have no such authenticator app or passkey",
		"parley factor list shows the ids"},
	"E_TOO_MANY_PASSKEYS": {exit.Refused, "the account has too many passkeys",
		"parley factor list shows them, and parley factor remove ID removes one"},

	"E_COMPANY_SIGN_IN": {exit.Refused,
		"this account signs in through the company, and can have no password or second factor here",
		"sign in to the page with your company's account; for a terminal, then run parley login --browser"},
	"E_LINK_NEEDED": {exit.Refused,
		"the password is not enough: this team requires its company sign-in, and the account is not linked to it",
		"link it in a page that is still signed in, or open a reset link from an administrator in a browser. Then run parley login --browser"},
	"E_NAME_NEEDED": {exit.NotApplied, "the new account needs a name",
		"sign in with your company's account in the page"},
	"E_NOT_APPROVED": {exit.NotApplied, "no browser has approved this terminal in time",
		"run the command again, and type its code in the page"},
	"E_PROOF_NEEDED": {exit.Refused, "this needs a fresh sign-in of the kind that the team requires",
		"parley whoami says if the account lacks something"},
	"E_BAD_PROOF": {exit.Refused, "the cluster does not accept that sign-in",
		"run the command again; a browser must approve it for the same account"},
	"E_PROOF_SPENT": {exit.Refused, "that sign-in has expired, or was used already", "run the command again"},
	"E_PROVIDER_AWAY": {exit.NotApplied, "your company's sign-in does not answer",
		"try again later, or tell whoever runs the servers"},
	"E_NO_PROVIDER": {exit.Refused, "this cluster has no company sign-in",
		"whoever runs the servers can set one up"},
	"E_NOT_ADMITTED": {exit.Refused, "that company account is not admitted here",
		"ask an administrator for an invite"},
	"E_OTHER_IDENTITY": {exit.Refused, "that sign-in belongs to another account",
		"sign in to the page as {bare} first"},

	"E_TOO_MANY_OWN_INVITES": {exit.Refused, "you have as many open invites as one account may (max-invites)",
		"parley invite list shows them, and parley invite revoke ID ends one"},

	"E_NO_SUCH_ROOM": {exit.NoSuch, "no such room {room}",
		"parley room list shows the rooms; a private one needs an invitation from a member"},
	"E_NOT_ALLOWED": {exit.Refused, "only an owner of {room} may do this",
		"parley room members {conv} shows the owners; if there is none, ask an administrator"},
	"E_ROOM_FULL": {exit.Refused, "{room} is full",
		"somebody must leave it first; a public room can be read without joining"},
	"E_TOO_MANY_ROOMS": {exit.Refused, "the account or the cluster has too many rooms or memberships",
		"leave a room first; the limits are the settings max-joined, cluster-rooms and cluster-memberships"},
	"E_DAILY_LIMIT": {exit.Refused, "this account has written as much as it may in a day",
		"it can write again within 24 hours; the limit is the setting daily-bytes"},
	"E_TOO_LATE": {exit.Refused, "a message can be changed or taken back only for a day",
		"send a correction as a reply"},
	"E_UNSENT": {exit.Refused, "that message was taken back, removed or erased",
		"it has no text, and cannot be changed any more"},
	"E_BAD_SEARCH": {exit.Data, "cannot search for that: {why}",
		`give words, "a phrase", dep* for a beginning, or from:@NAME in:#ROOM before:DAY after:DAY`},
	"E_NO_SEARCH": {exit.NotApplied, "the server cannot search now: {why}",
		"if it stays so, ask whoever runs the servers"},

	"E_BAD_EMOJI": {exit.Data, "a reaction is one emoji",
		"give the emoji itself, or its name, such as :tada:"},
	"E_TOO_MANY_REACTIONS": {exit.Refused, "the message has too many reactions",
		"choose an emoji that it has already; the limit is the setting max-reactions"},
	"E_IS_REPLY": {exit.Data, "that message is a reply in a thread, and cannot begin one",
		"give the number of the thread's first message"},
	"E_BAD_GROUP": {exit.Data, fmt.Sprintf("a group has %d to %d different people, counting you",
		chat.MinGroup, chat.MaxGroup),
		"write to one person by that name alone; for more people, create a room"},
	"E_TOO_MANY_NAMES": {exit.Refused, "the room has too many old names",
		"parley room info {conv} shows them, and parley room free OLD frees one"},

	"E_QUOTA": {exit.Refused, "a quota for files is used up",
		"the limits are the settings file-quota and file-quota-cluster"},
	"E_NO_SUCH_FILE": {exit.NoSuch, "a file of the message has expired",
		"an upload waits a day for its message: send the files again"},
	"E_FILE_LOST": {exit.NoSuch, "a file of the message is lost: no server has it", "send the files again"},
	"E_BAD_FILE":  {exit.Data, "the message does not fit its files", "send the files again"},
	"E_BUCKET": {exit.NotApplied, "the bucket that holds the files cannot be used: {why}",
		"try again later, or tell whoever runs the servers"},

	"E_BAD_EMOJI_NAME": {exit.Data, "{emoji} cannot name an emoji",
		"a name has lower-case letters of any script, digits and _ - + '"},
	"E_EMOJI_TAKEN": {exit.Taken, "another picture is called {emoji}",
		"choose another, or first run parley emoji remove NAME"},
	"E_NO_SUCH_EMOJI": {exit.NoSuch, "no custom emoji is called {emoji}", "parley emoji list shows them"},

	"E_TOO_MANY_REPORTS": {exit.Refused, "too many reports are open", "administrators must settle some first"},
	"E_NO_SUCH_REPORT": {exit.NoSuch, "there is no such open report",
		"another administrator may have settled it; the open ones: parley reports"},
	"E_NOT_CONFIRMED": {exit.Data, "the room has another name now: nothing was changed",
		"parley room list --all shows the names"},
	"E_BAD_RETENTION": {exit.Data, "the cluster does not take that retention", "give 1 to 36500 days, or off"},

	"E_BAD_HANDOVER": {exit.Refused, "--to needs another member or administrator, who is not suspended and not a bot",
		"parley user list shows the accounts"},
	"E_NO_SUCH_HOOK": {exit.NoSuch, "there is no such webhook, or it is revoked",
		"parley hook list {conv} shows those of a room"},
	"E_TOO_MANY_HOOKS": {exit.Refused, "there are too many webhooks",
		"revoke one first; parley hook list {conv} shows those of this room"},
	"E_BAD_TOKEN": {exit.Data, "the cluster does not take that token",
		"run the command again: it draws another one"},
	"E_NOT_A_BOT": {exit.Refused, "{name} is a person, and has no token", "parley bot list shows the bots"},
	"E_IS_BOT": {exit.Refused, "a bot has a token, and no password",
		"an administrator makes a new one: parley bot token {bare}"},

	"E_NO_SUCH_USER_GROUP": {exit.NoSuch, "no such user group", "parley usergroup list shows them"},
	"E_USER_GROUP_FULL":    {exit.Refused, "the user group is full", "name fewer people, or take some out first"},
	"E_TOO_MANY_USER_GROUPS": {exit.Refused, "the cluster has too many user groups",
		"parley usergroup delete NAME deletes one"},

	"E_BAD_SETTING": {exit.Data, "there is no such setting, or it cannot have that value",
		"parley settings lists them"},

	"E_BAD_NOTIFY_SETTING": {exit.Data, "the cluster does not take that notification setting",
		"parley notifications shows the present ones"},
	"E_BAD_CHOICE": {exit.Data, "the cluster does not take that choice", "use a short key and value in ASCII"},
	"E_TOO_MANY_CHOICES": {exit.Refused, "this account has too many stars and saved messages",
		"parley saved lists the messages; parley unsave CONV NUMBER removes one"},
	"E_NO_SUCH_SECTION": {exit.Refused, "that sidebar section does not exist", "another device may have deleted it"},
	"E_SIDEBAR_FULL": {exit.Refused, "the sidebar has too many sections, or too many conversations in sections",
		"delete a section in the web app"},

	"E_BAD_TIME": {exit.Data, "the cluster does not take that time", "give another one"},
	"E_TOO_MANY_SCHEDULED": {exit.Refused, "too many messages and reminders are scheduled",
		"parley later shows yours; cancel some"},
	"E_GONE": {exit.NoSuch, "nothing waits under that ID: it has been sent, is cancelled or done, or never was",
		"parley later shows what waits"},
	"E_BAD_SCHEDULE": {exit.Data, "that cannot be done to this kind of item",
		"put-off and done are for your own reminders; the end of a status can only be moved or cancelled"},

	// These codes are returned only to devices that use push notifications, such as the web app.
	"E_PUSH_OFF": {exit.Refused, "this cluster sends no pushes at present", "ask whoever runs the servers"},
	"E_PUSH_HOST": {exit.Refused, "this cluster does not send to the push service {label}",
		"whoever runs the servers can add it to the setting push-hosts"},
	"E_BAD_SUBSCRIPTION": {exit.Data, "the part {label} of the subscription to pushes is wrong",
		"turn notifications off and on again on that device"},
	"E_NOT_SUBSCRIBED": {exit.Refused, "this device gets no pushes", "turn notifications on in the page"},
	"E_PUSH_FAILED": {exit.NotApplied, "the push service did not take the notification: {why}",
		"try again later, or tell whoever runs the servers"},

	// These codes are returned only to operators and servers.
	"E_BAD_IMPORT":    {exit.Data, "the cluster does not take that step of an import", ""},
	"E_BAD_DOMAIN":    {exit.Data, "that cannot be the cluster's domain", ""},
	"E_NO_DOMAIN":     {exit.Refused, "the cluster has no domain", ""},
	"E_ORDER_NOT_DUE": {exit.Refused, "no certificate is due for that name", ""},
	"E_ORDER_ENDED":   {exit.Refused, "that order of a certificate has ended", ""},
	"E_BAD_CHANGE":    {exit.Refused, "the servers cannot be changed in that way", "parleyd status shows them"},

	"E_LOGGED_IN_ELSEWHERE": {exit.Elsewhere, "already logged in on {label} since {since}",
		"parley login {bare} --takeover ends that one"},
}

// These maps override sentences when the request concerns a room, group, bot or message.
var (
	roomSentences = map[string]sentence{
		"E_NAME_TAKEN": {exit.Taken, "there is a room {room} already",
			"parley room join {conv} joins it if it is public; or choose another name"},
		"E_NOT_MEMBER": {exit.Refused, "you are not a member of {room}", "parley room join {conv} joins it"},
	}
	groupSentences = map[string]sentence{
		"E_NO_SUCH_USER": {exit.NoSuch, "one of {name} is no user",
			"parley list shows all names. If you had this group and one of its accounts was deleted, it is closed, and can only be read. " +
				"If all names are right, the cluster is below feature level 7, and has no groups"},
		"E_NO_SUCH_ROOM": {exit.NoSuch, "the group {name} is closed, or is not yours",
			"a group closes when one of its people is gone; write to those who are left"},
		"E_BLOCKED": {exit.Refused, "you have blocked one of {name}", "parley block lists who is blocked"},
		"E_NOT_ALLOWED": {exit.Refused, "one of {name} takes no messages from you",
			"leave that person out, or create a room"},
	}
	botSentences = map[string]sentence{
		"E_NAME_TAKEN": {exit.Taken, "the name {name} is taken",
			"choose another one; if it is this bot's, parley bot token {bare} makes a new token"},
		"E_NO_SUCH_USER": {exit.NoSuch, "no such bot {name}", "parley bot list shows the bots"},
		"E_YOURSELF":     {exit.Refused, "a bot cannot change its own token", "another administrator can"},
	}
	messageSentences = map[string]sentence{
		"E_NO_SUCH_MESSAGE": {exit.Data, "there is no message {seq} in this conversation",
			"parley history {conv} shows the numbers"},
		"E_NOT_ALLOWED": {exit.Refused, "message {seq} is not a text that you wrote",
			"parley history {conv} shows the numbers"},
		"E_TOO_LARGE": {exit.Data, "the text is larger than the cluster takes",
			"shorten it; the limit is the setting max-body"},
		"E_RETRY": {exit.NotApplied, "message {seq} was only just written", "run the command again"},
	}
)

// limitSentences overrides the message and hint when an error's label names a configurable limit. It is keyed by the
// setting's name, and {n} is the setting's value.
var limitSentences = map[string]struct{ text, remedy string }{
	"max-rooms":           {"you have created {n} rooms that are still active", "archive one first"},
	"max-created":         {"you have created {n} rooms, counting archived ones", "use a room that is there"},
	"max-joined":          {"you have joined or created {n} active rooms", "leave one first"},
	"max-added":           {"you have invited people to rooms {n} times", "ask another member to invite {bare}"},
	"max-added-person":    {"you have invited {bare} to {n} rooms", "ask another member to do it"},
	"max-added-room":      {"you have invited {n} people to {room}", "ask an owner to invite {bare}"},
	"max-members":         {"{room} is full: it may have {n} members", "somebody must leave it first"},
	"cluster-rooms":       {"the cluster has {n} active rooms", "somebody must archive one first"},
	"cluster-memberships": {"the rooms of the cluster have {n} members in all", "somebody must leave a room first"},
	"max-reactions":       {"a message may have {n} different emoji", "choose one that it has already"},
	"max-scheduled":       {"you have {n} scheduled messages and reminders", "cancel one, or mark one as done"},
	"cluster-scheduled":   {"the cluster has {n} scheduled messages and reminders", "try again when some are sent"},
	"daily-bytes": {"this account may write {n} bytes in a day, and this text would exceed that",
		"it can write again within 24 hours"},
}

// fixedLimits holds the messages for limits that are not configurable, keyed by code and label. An empty hint keeps the
// code's default hint.
var fixedLimits = map[[2]string]struct{ text, hint string }{
	{"E_TOO_MANY_REACTIONS", "reactions-in-all"}: {"a message may have {n} reactions in all",
		"somebody must take one back first"},
	{"E_TOO_MANY_NAMES", "old-names"}:     {"a room may have {n} old names", ""},
	{"E_TOO_MANY_REPORTS", "own-reports"}: {"one account may have {n} open reports", ""},
	{"E_TOO_MANY_REPORTS", "reports"}:     {"the cluster may have {n} open reports", ""},
	{"E_TOO_MANY_HOOKS", "room-hooks"}:    {"a room may have {n} webhooks", ""},
	{"E_TOO_MANY_HOOKS", "own-hooks"}: {"one account may make {n} webhooks",
		"ask another owner of {room} to make it"},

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

const singleLineHint = "it is one line of UTF-8 that begins with a visible character, and has no control characters or marks of direction"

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
		s.hint = words.remedy + ", or whoever runs the servers raises the limit: parleyd set " + name +
			" NUMBER --data DIR"
	}
	return s
}

// badNameHint explains why a name was rejected. The servers also reject some names that are syntactically valid.
func badNameHint(name string, byServers bool) string {
	switch {
	case byServers && format.ValidName(strings.TrimPrefix(name, "#")):
		return "parley and system are reserved; choose another name"
	case byServers && format.ValidRoom(name):
		return "a room's name has no invisible characters. One with more than 32 characters, or with others than ASCII, " +
			"needs feature level 7, which whoever runs the servers puts in force: parleyd upgrade --data DIR"
	case chat.IsRoom(name) && !format.ValidRoom(name):
		return fmt.Sprintf("a room's name is 1 to %d characters in any script, without spaces. "+
			"Of ASCII it takes letters, digits, and behind the first character '.', '_' and '-'", chat.MaxRoomName)
	}
	return sentences["E_BAD_NAME"].hint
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
		s.hint = fmt.Sprintf("its thread begins with message %d: give that number", d.root)
	}
	if code == "E_NO_SUCH_ROOM" && chat.ParseWhere(d.Room).ID != 0 {
		s.hint = "nobody can write in an archived room; parley room list --mine shows those that you are in"
	}
	if d.Seq != 0 {
		s = cmp.Or(messageSentences[code], s)
	}
	if code == "E_NOT_ALLOWED" && d.Label == chat.OwnersOnlyLabel {
		s.text = "only owners begin messages in {room}"
		s.hint = "you can reply in the thread of a message; parley room members {conv} shows the owners"
	}
	if code == "E_NOT_ALLOWED" && d.Removes {
		s.text = "only a room's owners and administrators may remove its messages"
		s.hint = "you can report the message to the administrators: parley report {conv} {seq}. Your own ones you take back with parley unsend {conv} {seq}"
	}
	if code == "E_NOT_ALLOWED" && d.Setting != "" {
		s.text = "only whoever runs the servers may change " + d.Setting
		s.hint = "on a server: parleyd set " + d.Setting + " VALUE --data DIR"
	}
	if code == "E_LINK_NEEDED" && d.Setting != "" {
		s.text = "no administrator uses the company's sign-in yet, so all could be locked out"
		s.hint = "link your own account in the page first"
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
		s.hint = "whoever runs the servers can do that"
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
		s.hint = "try again later, or whoever runs the servers raises the limit: parleyd set max-logins NUMBER --data DIR"
	}
	if ended := (*client.FeedEndedError)(nil); code == "E_NO_SESSION" && errors.As(d.Why, &ended) {
		s.text = "{why}"
		d.Why = errors.New("this device was " + client.WhyText(ended.Why, ended.By))
		if strings.HasPrefix(ended.By, "your company") { // an SSO account has no password
			s.hint = "parley login --browser, if you still have an account at your company"
		}
	}
	var limit *client.LimitError
	if errors.As(d.Why, &limit) {
		s.hint = "try again later. " + limit.Error()
	}
	return &Error{Exit: s.exit, Code: code, Class: ClassName(class), Text: d.Fill(s.text), Hint: d.Fill(s.hint),
		Where: d.Fill("{label} since {since}")}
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
	p.Hint = "write to those who are left. To read it: " + strings.Join(commands, ", or ")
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
