package emoji

import "testing"

// Names are Slack's, also where GitHub has the same name for another emoji, and so are skin tones.
func TestSlackNames(t *testing.T) {
	for _, c := range []struct {
		name string
		tone int
		want string
	}{
		{"tada", 0, "🎉"}, {"+1", 0, "👍"}, {"thumbsup", 0, "👍"}, {"thinking_face", 0, "🤔"}, {"large_green_circle", 0, "🟢"},
		{"flag-de", 0, "🇩🇪"}, {"flag-br", 0, "🇧🇷"}, {"satellite", 0, "🛰\ufe0f"}, {"pencil", 0, "📝"},
		{"+1", 2, "👍🏻"}, {"v", 6, "✌🏿"}, {"woman-shrugging", 4, "🤷🏽\u200d♀\ufe0f"}, {"heart_hands", 3, "🫶🏼"}, {"flag-de", 2, "🇩🇪🏻"},
		{"", 0, ""}, {"nothing", 3, ""}, {"Cancer", 0, ""}, {"wave_tone3", 0, ""},
	} {
		if got := named(c.name, c.tone); got != c.want {
			t.Errorf("%s with tone %d is %+q, want %+q", c.name, c.tone, got, c.want)
		}
	}
}
