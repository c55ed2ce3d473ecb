package e2e

import (
	"testing"

	"parley/core/chat"
	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
	"parley/realnet/operator"
)

// Each verb changes its own setting, and one that is refused changes nothing.
func TestNotificationSettings(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	_, err := operator.Operate(t.Context(), p.servers.nodes[0].home, chat.SetRole{Name: "ada", Admin: true})
	ok(t, err)
	_, err = operator.Operate(t.Context(), p.servers.nodes[0].home, chat.Set{Name: "push", Value: "off"})
	ok(t, err)
	p.play([]step{
		{"ada", exit.Data, "mute bob", `only after the first message`},
		{"bob", 0, "send ada hi", ""},
		{"ada", 0, "mute @bob", `^@bob is muted\.$`},
		{"ada", 0, "notifications --room ops everything --json",
			`"t":"notify_level","conv":"#ops","level":"everything","notifies":"everything","pos":\d+}`},
		{"ada", 0, "unmute #ops", `^#ops notifies you of every message\.$`},
		{"ada", 0, "quiet 22-7:30 Asia/Tokyo", `^Quiet hours are 22:00-07:30 Asia/Tokyo\.$`},
		{"ada", 0, "pause 2h --json", `"paused":true,"paused_until":"2.*Z",.*"silent":true,`},
		{"ada", exit.Usage, "notifications #ops loud", "choose everything, mentions, nothing or default"},
		{"ada", exit.Usage, "notifications nothing", "name a conversation before"},
		{"ada", exit.Usage, "quiet 22-7 Tokyo", "unknown time zone"},
		{"ada", exit.NoSuch, "mute #nowhere", "no such room"},
		{"ada", exit.Refused, "set push-hosts push.example.com",
			`only a server operator can change push-hosts\nhint: .*parleyd set push-hosts VALUE`},
		{"ada", exit.Refused, "set push on", "only a server operator can change push"},
		{"ada", 0, "notifications",
			`\Apaused: +until .*\d\d:\d\d\nquiet hours: +22:00-07:30 Asia/Tokyo\npreviews: +on\n.*\n.*\n#ops  everything\n@bob  nothing\n.*Push notifications are turned off`},
	})
	p.stdin = "\\resume\n\\quiet off\n\\previews off\n\\unmute bob\n#ops\n\\notifications mentions\n\\notifications\n"
	p.play([]step{{"ada", 0, "--json", `"conv":"@bob","level":"default","notifies":"everything",.*\n.*\n` +
		`{"v":1,"t":"notifications","paused":false,"silent":false,"previews":false,"line_mode":"off","push":"off"}\n` +
		`{"v":1,"t":"notify_level","conv":"#ops","level":"mentions","notifies":"mentions"}\n`}})
}
