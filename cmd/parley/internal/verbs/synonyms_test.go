package verbs

import (
	"testing"

	"github.com/spf13/cobra"

	"parley/cmd/internal/hinttest"
	"parley/internal/terminal/app"
	"parley/internal/testing/tier"
)

// Every synonym leads to its command, and so do typos, unless the command is destructive.
func TestSuggestions(t *testing.T) {
	tier.Slow(t)
	hinttest.CheckSuggestions(t, func() *cobra.Command { return newRoot(&app.App{}) }, synonyms, map[string]string{
		"sned bob hi":        "send",
		"STATUS":             "status",
		"histo":              "history",
		"rooms":              "room",
		"delete bob 1":       "unsend",
		"auth login":         "login",
		"channels ls":        "room list",
		"create channel":     "room create",
		"create-room":        "room create",
		"leave ops":          "room leave",
		"webhook delete":     "hook revoke",
		"user unsuspend bob": "user resume",
		"invite ls":          "invite list",
		"rom list":           "room list",
		"delete-acount":      "",
		"delet":              "",
		"room delte":         "",
		"user eras":          "",
		"unfactor":           "",
		"nonsense":           "",
	})
}
