// Package settingtext describes the cluster settings for the manual and for terminals.
package settingtext

import "strings"

// rewordedMeanings holds the manual's wording for released settings. chat.Setting.Meaning cannot be reworded,
// because it appears in JSON and piped output. New settings need no entry.
var rewordedMeanings = map[string]string{
	"auth":                "whether signing in requires a password; fixed when the cluster is created",
	"send-burst":          "messages that one account can send in a burst before send-rate applies",
	"max-body":            "maximum size of a message's text, in bytes",
	"max-queue":           "maximum number of messages and other events queued for one account",
	"max-devices":         "maximum number of signed-in devices per account",
	"page-accounts":       "maximum number of account names per response",
	"page-messages":       "maximum number of messages per response",
	"lease":               "how many seconds a device counts as active after its last command or connection",
	"min-password":        "minimum length of a new password, in characters",
	"backup-every":        "interval between automatic backups on each server; operators only",
	"max-file":            "maximum size of an attachment",
	"file-quota":          "maximum total size of one user's files",
	"file-quota-cluster":  "maximum total size of all files",
	"take-back":           "how long authors can delete their messages; operators only",
	"contact":             "who to contact about a forgotten password; visible before sign-in",
	"push":                "whether servers send push notifications; operators only",
	"push-delay":          "how long a message must stay unread before a push notification is sent",
	"push-hosts":          "push services to allow in addition to the built-in services; operators only",
	"edit":                "how long authors can edit their messages; operators only",
	"hide-names":          "whether an unknown account name gets the same error as a wrong password",
	"guest-daily-files":   "maximum total size of one guest's uploads per day",
	"company-sign-in":     "whether members must use SSO; guests and bots are exempt",
	"session-idle":        "how long a device can be idle before it is signed out; off means 90 days",
	"session-max":         "maximum session length; off means unlimited, or 30 days with SSO",
	"second-factor":       "whether users without SSO must use 2FA",
	"backup-recipient":    "age public keys used to encrypt automatic backups; operators only",
	"backup-location":     "S3 URL or directory for each server's backups; operators only",
	"backup-off-site":     "whether status expects a backup outside the default folders; operators only",
	"team-name":           "the team name shown in the web app; visible before sign-in",
	"unconfirmed-max":     "how long users stay signed in while the identity provider cannot confirm them",
	"max-rooms":           "active rooms created by one account",
	"max-created":         "rooms created by one account, including archived rooms",
	"max-joined":          "active rooms that one account has joined or created and is still a member of",
	"max-added":           "current room memberships that result from one account's invitations",
	"max-added-room":      "people invited to one room by a member who is not an owner",
	"cluster-memberships": "total memberships across all rooms",
	"max-invites":         "open invites per administrator",
	"max-blocked":         "blocked users per account",
	"max-logins":          "sign-ins on new devices per account per day",
	"daily-bytes":         "bytes written per account per day",
	"max-scheduled":       "scheduled messages and reminders per account",
}

// Description returns the description of the named setting, given its chat.Setting.Meaning.
func Description(name, released string) string {
	meaning, needsRate := strings.CutSuffix(released, "; off where send-rate is 0")
	if reworded, ok := rewordedMeanings[name]; ok {
		meaning = reworded
	}
	if needsRate {
		meaning += "; not enforced if send-rate is 0"
	}
	return meaning
}
