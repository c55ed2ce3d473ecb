package botsetup

import (
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/core/chat"
)

func readFile(t testing.TB, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// A manifest gives the same bot however its file was saved.
func TestManifest(t *testing.T) {
	text := readFile(t, "testdata/manifest.json")
	utf16 := []byte{0xff, 0xfe}
	for _, r := range text {
		utf16 = append(utf16, byte(r), byte(r>>8))
	}
	want := Manifest{Events: chat.AppMentions | chat.ReactionsAdded,
		Commands: []chat.SlashCommand{{Name: "/deploy", Description: "Déployer un service", Hint: "[service]"},
			{Name: "/roll-back", Description: "Undo the last deployment"}},
		Notes: []string{"Parley does not send these events: app_home_opened"}}
	for _, saved := range []string{text, "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"), string(utf16)} {
		got, err := parseManifest([]byte(saved))
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%.20q: %v\n%s", saved, err, diff)
		}
	}
}

// An app without event subscriptions gets no events, although a bot's default is all messages.
func TestManifestWithoutEvents(t *testing.T) {
	m, err := parseManifest([]byte(`{"display_information": {}}`))
	if err != nil || m.Events.Has(chat.ChannelMessages|chat.DirectMessages|chat.AppMentions) {
		t.Errorf("events %v, error %v", m.Events, err)
	}
}

// The error for a bad manifest names the cause.
func TestBadManifest(t *testing.T) {
	commands := func(list string) string { return `{"features": {"slash_commands": [` + list + `]}}` }
	for text, want := range map[string]string{
		"":                                     "empty",
		"display_information:\n  name: Deploy": "YAML",
		`{"name": "a package.json"}`:           "not a Slack app manifest",
		"{\n\"features\": {},\n}":              "line 3",
		`{"settings": {"socket_mode_enabled": "yes"}}`:   "socket_mode_enabled has the wrong type",
		"{\"features\": \"\xe9\"}":                       "UTF-8",
		"{" + strings.Repeat(" ", 1<<20) + "}":           "1 MiB",
		commands(`{"command": "/two words"}`):            `"/two words"`,
		commands(`{"command": "/a"}, {"command": "/A"}`): "/a twice",
		commands(strings.Repeat("{},", 100) + "{}"):      "101 slash commands",
	} {
		if _, err := parseManifest([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60q: got %v, want %s", text, err, want)
		}
	}
}

// If a step fails, the error says what is missing and the earlier steps are reported.
func TestManifestStopsAtAFailure(t *testing.T) {
	m := Manifest{Commands: []chat.SlashCommand{{Name: "/a"}, {Name: "/b"}}}
	done, err := m.Apply("bot", func(c chat.Command) error {
		if set, ok := c.(chat.SetSlashCommand); ok && set.Command.Name == "/b" {
			return errors.ErrUnsupported
		}
		return nil
	})
	if len(done) != 2 || !errors.Is(err, errors.ErrUnsupported) || !strings.Contains(err.Error(), "/b and any later") {
		t.Errorf("done %q, error %v", done, err)
	}
}

// The warning about built-in commands knows those that the web app has.
func TestWebAppCommands(t *testing.T) {
	source := readFile(t, "../../../realnet/web/page/parts/commands/commands.js")
	var names []string
	for _, match := range regexp.MustCompile(`name: '(/\w+)'`).FindAllStringSubmatch(source, -1) {
		names = append(names, match[1])
	}
	if !slices.Equal(names, webAppCommands) {
		t.Errorf("the web app has %q, and webAppCommands %q", names, webAppCommands)
	}
}

// A manifest that is accepted contains only commands that the cluster accepts.
func FuzzManifest(f *testing.F) {
	f.Add(readFile(f, "testdata/manifest.json"))
	f.Add(`{"features": {"slash_commands": [{"command": "a", "description": "` + strings.Repeat("é", 300) + `"}]}}`)
	f.Fuzz(func(t *testing.T, text string) {
		m, _ := parseManifest([]byte(text))
		for _, c := range m.Commands {
			if err := c.Check(); err != nil {
				t.Error(err)
			}
		}
	})
}
