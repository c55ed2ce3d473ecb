package exposure

import (
	"strings"
	"testing"

	"parley/core/chat"
)

// A warning needs both a public address and settings that admit strangers.
func TestWarning(t *testing.T) {
	const public = "https://chat.example.com"
	for _, c := range []struct {
		url      string
		settings chat.Settings
		ending   string
	}{
		{public, chat.Settings{}, "min-password 10`"},
		{"https://192.0.2.1:8443", chat.Settings{MinPassword: 10}, "on a running server"},
		{public, chat.Settings{OpenAuth: true, InviteOnly: true}, "only for testing"},
		{public, chat.Settings{InviteOnly: true}, ""},
		{public, chat.Settings{ClosedRegistration: true}, ""},
		{public, chat.Settings{RequireProvider: true}, ""},
		{"", chat.Settings{}, ""},
		{"http://[::1]:2058", chat.Settings{}, ""},
		{"http://localhost:2058", chat.Settings{OpenAuth: true}, ""},
	} {
		if got := Warning(c.url, c.settings); !strings.HasSuffix(got, c.ending) || (got == "") != (c.ending == "") {
			t.Errorf("%q with %+v: got %q, want it to end with %q", c.url, c.settings, got, c.ending)
		}
	}
}
