package verbs

import (
	"slices"

	"parley/cmd/internal/suggest"
)

// synonyms lists the names that people try for a command, often because other tools use them.
var synonyms = suggest.Synonyms{
	"actions":        "audit-log",
	"block":          "ignore",
	"bot":            "app",
	"delete-account": "delete account, unregister",
	"device end":     "device remove, device delete, device revoke, device logout",
	"device":         "session",
	"download":       "get, fetch",
	"edit":           "message edit",
	"email":          "mail, e-mail",
	"email set":      "email add, email change",
	"export":         "backup",
	"factor":         "2fa, mfa, totp, otp, passkey",
	"files":          "attachment",
	"history":        "log, show, cat, message list",
	"hook":           "webhook, integration",
	"invite":         "invitation, user add, user create, user invite, invite create, invite new",
	"later":          "scheduled, reminder list",
	"list":           "ls",
	"login":          "auth, signin, sign-in, sign in, log in, connect",
	"logout":         "signout, sign-out, sign out, log out, auth logout",
	"me":             "profile, nick, avatar, away",
	"notifications":  "notify",
	"passwd":         "password, change password",
	"pause":          "dnd, snooze, do-not-disturb",
	"people":         "who, whois, online, directory, contact",
	"react":          "reaction, unreact",
	"read":           "inbox",
	"remind":         "reminder",
	"reset":          "forgot, forgot password",
	"room create":    "create",
	"room info":      "room show, room describe",
	"room invite":    "room add, room add-member",
	"room leave":     "part, room part",
	"room members":   "room user, room who",
	"room remove":    "kick",
	"room":           "channel, chan",
	"save":           "bookmark",
	"search":         "find, grep, message search",
	"send":           "message, msg, dm, post, say, write, reply, upload, attach, schedule",
	"settings":       "config, configure",
	"signup":         "register, sign up, create account",
	"star":           "favorite, favourite",
	"status":         "ping, health, server",
	"tui":            "chat, ui, open",
	"unsend":         "delete, del, rm, undo, retract, delete message",
	"user erase":     "user delete",
	"user offboard":  "user delete, user remove",
	"user suspend":   "ban, deactivate",
	"user":           "admin",
	"usergroup":      "group",
	"watch":          "tail, listen, stream",
	"whoami":         "account, auth status",
}

// serverCommandHint returns a hint if args is a parleyd command that was passed to parley by mistake.
func serverCommandHint(args []string) string {
	if len(args) == 0 || !slices.Contains([]string{"dev", "init", "serve"}, args[0]) {
		return ""
	}
	return "did you mean parleyd " + args[0] + "? parleyd is the server, and parley is the client"
}
