package chat

import (
	"fmt"
	"testing"
)

// An upgrade stores the legacy settings for existing integrations, except for those that the operator has turned off.
// A cluster at level 10 keeps its behaviour, and so do integrations that are created later.
func TestUpgradeStoresLegacySettings(t *testing.T) {
	for _, c := range []struct {
		from           uint8
		off, bot, hook LegacySet
	}{
		{Upkeep, 0, allLegacy, LegacyMentions},
		{Upkeep, LegacyAPI, LegacyMentions | LegacyRetries, LegacyMentions},
		{Level9, 0, LegacyMentions | LegacyRetries, LegacyMentions},
		{Level9, LegacyMentions, LegacyRetries, 0},
		{Level10, 0, 0, 0},
	} {
		w := withLeaver(t, c.from)
		w.at.Level = Level11
		w.internal(Raise{Level11, c.off})
		newer := w.operated(CreateBot{"newer", InviteHash{9}}, OK).UID
		w.internal(Raise{Level: Level11}) // a retry by another leader
		s := w.reload()
		got := [3]LegacySet{storedLegacy(s, w.uid("digest")), storedLegacy(s, w.hook), storedLegacy(s, newer)}
		equal(t, fmt.Sprintf("from level %d without %b", c.from, c.off), got, [3]LegacySet{c.bot, c.hook, 0})
	}
}

// storedLegacy returns the legacy settings for which a bot or webhook has rows.
func storedLegacy(s *State, uid UID) (set LegacySet) {
	for _, setting := range legacySettings {
		if s.bots.extraOptions.value(uid, setting.option) != 0 {
			set |= setting.bit
		}
	}
	return set
}

// Owners and administrators change a webhook's setting, which is deleted with the webhook.
func TestSetHookOption(t *testing.T) {
	w := withLeaver(t, Level11)
	w.refused(dev("bob"), SetHookOption{w.hook, BotLegacyMentions, 1}, NoSuchHook)
	w.refused(dev("lea"), SetHookOption{w.uid("digest"), BotLegacyMentions, 1}, NoSuchHook)
	w.refused(dev("lea"), SetHookOption{w.hook, BotLegacyRetries, 1}, BadSetting)
	w.refused(dev("lea"), SetHookOption{w.hook, BotLegacyMentions, 2}, BadSetting)
	w.must(dev("cy"), SetHookOption{w.hook, BotLegacyMentions, 1})
	w.must(dev("lea"), TakeHook{w.hook, InviteHash{9}})
	equal(t, "with a new URL", storedLegacy(w.reload(), w.hook), LegacyMentions)
	w.must(dev("lea"), RevokeHook{w.hook})
	equal(t, "rows", len(w.reload().bots.extraOptions.rows), 0)
}
