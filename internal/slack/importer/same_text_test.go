package importer

import (
	"testing"

	"parley/realnet/slack"
)

// A link in code that 0.4 has imported without its address is no edit. Another address is one.
func TestLinkInCodeOfAnOlderImport(t *testing.T) {
	for _, c := range []struct {
		stored, exported string
		same             bool
	}{
		{"`1a2b` is in", "`<https://git.example/1|1a2b>` is in", true},
		{"```see 1a2b```", "```see <https://git.example/1|1a2b>```", true},
		{"`1a2b` (https://git.example/2) is in", "`<https://git.example/1|1a2b>` is in", false},
		{"it is in", "it (https://git.example/1) is in", false},
	} {
		if text := convertMrkdwn(c.exported, slack.Names{}); sameText(c.stored, text) != c.same {
			t.Errorf("%q and %q: the same is %v", c.stored, text, !c.same)
		}
	}
}
