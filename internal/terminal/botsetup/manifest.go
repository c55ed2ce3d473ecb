package botsetup

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"unicode/utf8"

	"parley/core/chat"
	"parley/internal/sys/bounded"
	"parley/internal/terminal/safe"
	"parley/internal/text/textfile"
)

const (
	maxManifestBytes = 1 << 20
	maxHelpBytes     = 200 // the limit of chat.SlashCommand.Check for a description or hint
)

// These are the help texts for the --manifest flag of "bot create".
const (
	ManifestFlagHelp = "take the bot's events and slash commands from the Slack app manifest in `FILE`"
	ManifestHelp     = `With --manifest, the bot gets the event subscriptions and slash commands of a
Slack app. The manifest must be in JSON and at most 1 MiB. Its other parts are
ignored, and events that Parley does not send are listed.`
)

// Manifest is the part of a Slack app manifest that applies to a bot.
type Manifest struct {
	Events   chat.EventSet
	Commands []chat.SlashCommand // without their Bot
	Notes    []string            // what does not carry over, safe for a terminal
}

// manifestJSON follows https://docs.slack.dev/reference/app-manifest.
type manifestJSON struct {
	Display  *struct{} `json:"display_information"`
	Features *struct {
		SlashCommands []struct {
			Command     string `json:"command"`
			Description string `json:"description"`
			UsageHint   string `json:"usage_hint"`
		} `json:"slash_commands"`
		Shortcuts []struct{} `json:"shortcuts"`
	} `json:"features"`
	Settings *struct {
		Subscriptions struct {
			BotEvents  []string `json:"bot_events"`
			UserEvents []string `json:"user_events"`
		} `json:"event_subscriptions"`
		SocketMode bool `json:"socket_mode_enabled"`
	} `json:"settings"`
}

// ReadManifest reads a manifest file. If the file can't be read, the error wraps an *fs.PathError.
func ReadManifest(path string) (Manifest, error) {
	f, err := os.Open(path)
	if err != nil {
		return Manifest{}, fmt.Errorf("read the manifest: %w", err)
	}
	defer f.Close()
	data, err := bounded.Head(f, maxManifestBytes+1)
	if err != nil {
		return Manifest{}, fmt.Errorf("read the manifest: %w", err)
	}
	m, err := parseManifest(data)
	if err != nil {
		return Manifest{}, fmt.Errorf("read the manifest %q: %w", path, err)
	}
	return m, nil
}

func parseManifest(data []byte) (m Manifest, _ error) {
	from, err := decodeManifest(data)
	if err != nil {
		return m, err
	}
	if err := m.addCommands(from); err != nil {
		return m, err
	}
	m.addEvents(from)
	return m, nil
}

func decodeManifest(data []byte) (from manifestJSON, _ error) {
	if len(data) > maxManifestBytes {
		return from, errors.New("it is larger than the limit of 1 MiB")
	}
	text, err := textfile.Decode(data)
	switch {
	case err != nil:
		return from, err
	case !utf8.ValidString(text):
		return from, errors.New("it is not valid UTF-8. Save it as UTF-8")
	case strings.TrimSpace(text) == "":
		return from, errors.New("it is empty")
	case !strings.HasPrefix(strings.TrimSpace(text), "{"):
		return from, errors.New("it does not start with {, so it is not a JSON object. If it is YAML, copy it again from the JSON tab of the app's manifest page in Slack")
	}
	data = []byte(text)
	err = json.Unmarshal(data, &from)
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return from, fmt.Errorf("line %d: %w", 1+bytes.Count(data[:min(int(syntax.Offset), len(data))], []byte("\n")), err)
	}
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return from, fmt.Errorf("%.100s has the wrong type: %.20s", wrong.Field, wrong.Value)
	}
	if err == nil && from == (manifestJSON{}) {
		err = errors.New("it has no display_information, features or settings, so it is not a Slack app manifest")
	}
	return from, err
}

func (m *Manifest) addCommands(from manifestJSON) error {
	if from.Features == nil {
		return nil
	}
	if n := len(from.Features.SlashCommands); n > chat.MaxSlashCommands {
		return fmt.Errorf("it has %d slash commands, and a cluster can have %d", n, chat.MaxSlashCommands)
	}
	for _, s := range from.Features.SlashCommands {
		c := chat.SlashCommand{Name: CommandName(strings.TrimSpace(s.Command)), Description: oneLine(s.Description),
			Hint: oneLine(s.UsageHint)}
		if err := c.Check(); err != nil {
			return fmt.Errorf("slash command %.40q: %w", s.Command, err)
		}
		if slices.ContainsFunc(m.Commands, func(other chat.SlashCommand) bool { return other.Name == c.Name }) {
			return fmt.Errorf("it lists %s twice", c.Name)
		}
		m.Commands = append(m.Commands, c)
	}
	if len(from.Features.Shortcuts) > 0 {
		m.Notes = append(m.Notes, "Parley does not support the manifest's shortcuts.")
	}
	return nil
}

// oneLine fits a description or hint into Parley's limit, which is lower than Slack's.
func oneLine(text string) string {
	text = strings.Join(strings.Fields(text), " ")
	if len(text) <= maxHelpBytes {
		return text
	}
	return strings.ToValidUTF8(text[:maxHelpBytes-len("…")], "") + "…"
}

func (m *Manifest) addEvents(from manifestJSON) {
	m.Events = chat.NoEvents
	if from.Settings == nil {
		return
	}
	var supported, ignored []string
	for _, name := range from.Settings.Subscriptions.BotEvents {
		if new(chat.EventSet).UnmarshalText([]byte(name)) == nil {
			supported = append(supported, name)
		} else {
			ignored = append(ignored, name)
		}
	}
	if len(supported) > 0 {
		_ = m.Events.UnmarshalText([]byte(strings.Join(supported, ","))) // each name has been checked
	}
	if len(ignored) > 0 {
		m.Notes = append(m.Notes, "Parley does not send these events: "+safe.Line(strings.Join(ignored, ", "), 500))
	}
	if len(from.Settings.Subscriptions.UserEvents) > 0 {
		m.Notes = append(m.Notes, "The manifest's user_events are ignored, because Parley sends events only to bots.")
	}
	if !from.Settings.SocketMode {
		m.Notes = append(m.Notes, "Parley delivers events and commands only over Socket Mode, which the manifest does not enable.")
	}
}

// CheckAgainst returns an error if the manifest's commands can't be added to those that the cluster has.
func (m Manifest) CheckAgainst(registered []chat.SlashCommand) error {
	for _, other := range registered {
		if slices.ContainsFunc(m.Commands, func(c chat.SlashCommand) bool { return c.Name == other.Name }) {
			return fmt.Errorf("the bot was not created, because %s is already registered for %s", other.Name, other.Bot)
		}
	}
	if len(registered)+len(m.Commands) > chat.MaxSlashCommands {
		return fmt.Errorf("the bot was not created, because the cluster would have more than %d slash commands",
			chat.MaxSlashCommands)
	}
	return nil
}

// Apply configures a new bot by passing commands to submit, and returns a message for each one that succeeded.
func (m Manifest) Apply(bot string, submit func(chat.Command) error) (done []string, _ error) {
	const incomplete = "the bot was created, but %s. Finish setting it up with bot set and bot command add: %w"
	events := chat.SetBotOption{Name: bot, Option: chat.BotEvents, Value: uint64(m.Events)}
	if err := submit(events); err != nil {
		return nil, fmt.Errorf(incomplete, "its events and commands were not set", err)
	}
	done = []string{"Subscribed " + bot + " to these events: " + m.Events.String() + "."}
	for _, c := range m.Commands {
		c.Bot = bot
		set := chat.SetSlashCommand{Command: c}
		if err := submit(set); err != nil {
			return done, fmt.Errorf(incomplete, c.Name+" and any later commands were not registered", err)
		}
		done = append(done, ChangeMessage(set))
	}
	return done, nil
}
