package emoji

import "testing"

// Names are Slack's, also where GitHub has the same name for another emoji, and so are skin tones.
func TestSlackNames(t *testing.T) {
	for _, c := range []struct {
		name string
		tone int
		want string
	}{
		{"tada", 0, "🎉"}, {"+1", 0, "👍"}, {"thumbsup", 0, "👍"}, {"thinking_face", 0, "🤔"},
		{"large_green_circle", 0, "🟢"},
		{"flag-de", 0, "🇩🇪"}, {"flag-br", 0, "🇧🇷"}, {"satellite", 0, "🛰\ufe0f"}, {"pencil", 0, "📝"},
		{"+1", 2, "👍🏻"}, {"v", 6, "✌🏿"}, {"woman-shrugging", 4, "🤷🏽\u200d♀\ufe0f"}, {"heart_hands", 3, "🫶🏼"},
		{"flag-de", 2, "🇩🇪🏻"},
		{"", 0, ""}, {"nothing", 3, ""}, {"Cancer", 0, ""}, {"wave_tone3", 0, ""},
	} {
		if got := lookUp(c.name, c.tone); got != c.want {
			t.Errorf("%s with tone %d is %+q, want %+q", c.name, c.tone, got, c.want)
		}
	}
}

// Code gives the name that Slack has, among those of GitHub and Unicode, and Typed finds the same emoji by it.
func TestCodeIsSlacksName(t *testing.T) {
	for emoji, want := range map[string]string{
		"👍": ":+1:", "🤔": ":thinking_face:", "✅": ":white_check_mark:", "❤": ":heart:", "❤\ufe0f": ":heart:",
		"🇧🇷": ":flag-br:", "🤯": ":exploding_head:",
		"👏🏽": ":clap::skin-tone-4:", "🦸🏿\u200d♀\ufe0f": ":female_superhero::skin-tone-6:",
		"no emoji": "no emoji", "": "",
	} {
		if got := Code(emoji); got != want || stripVariation(Typed(got)) != stripVariation(emoji) {
			t.Errorf("%+q has the code %s, want %s; that is %+q", emoji, got, want, Typed(got))
		}
	}
	for name, emoji := range loadTable().byName {
		if back := Typed(Code(emoji)); back != emoji || emoji == "" {
			t.Errorf("%s is %+q, whose code %s is %+q", name, emoji, Code(emoji), back)
		}
	}
}

// The names of standard emoji and skin tones are reserved.
func TestIsStandard(t *testing.T) {
	for name, want := range map[string]bool{
		"tada": true, "+1": true, "flag-de": true, "skin-tone-3": true, "partyparrot": false, "+1-ish": false,
	} {
		if IsStandard(name) != want {
			t.Errorf("%q: want %t", name, want)
		}
	}
}
