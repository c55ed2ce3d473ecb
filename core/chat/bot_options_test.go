package chat

import (
	"fmt"
	"strings"
	"testing"
)

var roboHash = InviteHash{7}

// withRobo is withFiles at level 9, with the bot robo.
func withRobo(t *testing.T) *world {
	w := withFiles(t)
	w.at.Level = Level9
	w.internal(Raise{Level: Level9})
	w.operated(CreateBot{"robo", roboHash}, OK)
	return w
}

// Only a bot with a window has its repeats swallowed. The window begins with the stored post, by
// whichever server's clock.
func TestRepeatWindow(t *testing.T) {
	w := withRobo(t)
	post := func(sum uint64, second int64) uint64 {
		return w.operated(Post{Hash: roboHash, Key: DeriveIdempotencyKey(sum, w.at.Index, second*1000), To: "ada", Body: "hi"},
			OK).Seq
	}
	equal(t, "without a window", [2]uint64{post(1, 100), post(1, 100)}, [2]uint64{1, 2})
	w.operated(SetBotOption{"robo", BotRepeatWindow, 60}, OK)
	equal(t, "the first", post(1, 1000), 3)
	w.s = w.reload()
	equal(t, "repeats", [3]uint64{post(1, 1000), post(1, 1060), post(1, 995)}, [3]uint64{3, 3, 3})
	equal(t, "another message, and a later one", [2]uint64{post(2, 1000), post(1, 1061)}, [2]uint64{4, 5})
}

// A bot's settings and last refusal outlast its token, but no namesake gets them.
func TestBotRecordEndsWithItsBot(t *testing.T) {
	w := withRobo(t)
	refusal := BotRefusal{"not_in_channel", "chat.postMessage", "#ops", 1000}
	w.operated(SetBotOption{"robo", BotEditEvents, 1}, OK)
	w.operated(NoteRefusal{roboHash, refusal}, OK)
	for _, bad := range []string{"\x1b[2J", strings.Repeat("a", MaxRefusalText+1)} {
		w.operated(NoteRefusal{roboHash, BotRefusal{Error: "no_text", Channel: bad}}, BadText)
	}
	again := NoteRefusal{roboHash, refusal}
	again.Refusal.Date += 59_000
	equal(t, "the same within a minute", w.s.bots.ShouldRecordRefusal(again), false)
	again.Refusal.Date += 1000
	equal(t, "the same later", w.s.bots.ShouldRecordRefusal(again), true)

	w.operated(SetBotToken{Name: "robo"}, OK)
	shown := w.reload().admin.Accounts("robo", 1)[0]
	equal(t, "shown", [2]any{shown.Options, shown.LastRefusal},
		[2]any{BotOptions{EditEvents: true}, refusal})
	w.operated(DeleteUser{Name: "robo", UID: shown.UID}, OK)
	equal(t, "records", len(w.reload().bots.records), 0)
}

// A bot has legacy-api from the start if the state tells that it is older than level 9. The
// upgrade keeps that.
func TestOlderBotsHaveLegacyAPI(t *testing.T) {
	for _, c := range []struct {
		made, upgraded uint8
		want           bool
	}{
		{Teams, Upkeep, true}, {Upkeep, Upkeep, true},
		{Teams, Level9, true},   // its token has no holder
		{Upkeep, Level9, false}, // nothing tells it from the next
		{Level9, Level9, false}, {Level10, Level10, false},
	} {
		w := administeredAt(t, Teams)
		raise := func(level uint8) {
			w.at.Level = level
			w.internal(Raise{Level: level})
		}
		raise(c.made)
		bot := w.operated(CreateBot{"robo", roboHash}, OK).UID
		raise(c.upgraded)
		for _, level := range []uint8{Level10, Level10} {
			raise(level)
			w.s = w.reload()
			equal(t, fmt.Sprintf("%+v at level %d", c, level), storedLegacy(w.s, bot) == LegacyAPI, c.want)
			equal(t, "a person", w.s.admin.Accounts("ada", 1)[0].Options, BotOptions{})
		}
		w.operated(SetBotToken{Name: "robo", Hash: InviteHash{8}}, OK)
		equal(t, "with a new token", storedLegacy(w.s, bot) == LegacyAPI, c.want)
	}
}

// From level 10 on, legacy-api can be switched, and ends with its bot. An older entry knows no such option.
func TestSetLegacyAPI(t *testing.T) {
	w := withRobo(t)
	w.operated(SetRole{Name: "ada", Admin: true}, OK)
	w.refused(dev("ada"), SetBotOption{"robo", BotLegacyAPI, 1}, BadSetting)
	w.at.Level = Level10
	w.internal(Raise{Level: Level10})
	w.operated(SetBotOption{"robo", BotEditEvents, 1}, OK)
	w.operated(SetBotOption{"robo", BotLegacyAPI, 2}, BadSetting)
	w.operated(SetBotOption{"ada", BotLegacyAPI, 1}, NotBot)
	var bot UID
	for _, value := range []uint64{1, 1, 0, 0, 1} {
		bot = w.operated(SetBotOption{"robo", BotLegacyAPI, value}, OK).UID
		equal(t, "options", w.reload().bots.Options(bot), BotOptions{EditEvents: true})
		equal(t, "stored", storedLegacy(w.reload(), bot) == LegacyAPI, value == 1)
	}
	w.operated(DeleteUser{Name: "robo", UID: bot}, OK)
	equal(t, "rows", len(w.reload().bots.extraOptions.rows), 0)
}
