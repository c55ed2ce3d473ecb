package chat

import "testing"

// Stored text gets today's wording, once, and the values and user text inside it stay as they are.
func TestReworded(t *testing.T) {
	for stored, want := range map[string]string{
		"made an invite: role member, uses 1, good for 168h0m0s":     "created an invite (member, 1 use, expires in 7 days)",
		"made an invite: role guest, uses 10, good for 12h0m0s":      "created an invite (guest, 10 uses, expires in 12 hours)",
		"made a reset link for bob, good for 1h30m0s":                "created a reset link for bob (expires in 90 minutes)",
		"ended all devices of ada, keeping what the account created": "signed out all devices of ada, keeping what the account created",
		"ended the warning \"disk of n1\"":                           "cleared the warning \"disk of n1\"",
		"let only owners begin messages":                             "allowed only owners to post",
		"eve has joined with company sign-in. Check.":                "eve has signed up with SSO. Check.",

		"set team-name to made the bot helper":                  "",
		"set contact to eve has joined with company sign-in. x": "",
		"let only owners begin messages today":                  "",
		"suspended eve":                                         "",
	} {
		if want == "" {
			want = stored
		}
		if got := CurrentWording(stored); got != want || CurrentWording(got) != got {
			t.Errorf("%q becomes %q and then %q, want %q", stored, got, CurrentWording(got), want)
		}
	}
}

// Apply writes the same notices as release 0.8 until the feature level rises.
func TestNoticesChangeWithTheLevel(t *testing.T) {
	for _, text := range []string{noticeOwnersOnly, noticeAllWrite, noticeShared, noticeHidden, reportedNotice,
		removalNotice(&account{name: "eve"}, reasonRemoved)} {
		before := (&State{level: Level12}).noticeText(text)
		after := (&State{level: Level13}).noticeText(text)
		if before != text || after == text {
			t.Errorf("%q is stored as %q at level 12, and as %q at level 13", text, before, after)
		}
	}
}

// The notices about scheduled messages change their wording with the level too.
func TestScheduledNoticesChangeWithTheLevel(t *testing.T) {
	for _, cause := range []Code{NoSuchUser, NotAllowed, NoSuchMessage, LostFile, QueueFull, BadText} {
		text := "was not sent: " + describeFailureCause(cause)
		before := (&State{level: Level12}).scheduledNoticeText(text)
		after := (&State{level: Level13}).scheduledNoticeText(text)
		if before != text || after == text {
			t.Errorf("%q is stored as %q at level 12, and as %q at level 13", text, before, after)
		}
	}
}
