//go:build slow || nightly

package browser

import (
	"slices"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// Firefox shows a mention while no tab of Parley is open, although the leader is killed between the message and its
// push. It shows nothing for a message that was read on another device.
func TestPushWhileTheLeaderIsKilled(t *testing.T) {
	tier.Nightly(t, "page")
	firefox := startPushFirefox(t)
	c := startCluster(t, 3)
	set := func(node int, name, value string) {
		t.Helper()
		// which needs a leader, and the versions of the other servers
		realnettest.Until(t, name+" to be set", func() bool {
			_, err := operator.Operate(t.Context(), c.dir(node), chat.Set{Name: name, Value: value})
			return err == nil
		})
	}
	set(1, "login-policy", "multi")
	set(1, "push-hosts", firefox.service.Origin)
	set(1, "push-delay", "1h") // nothing becomes due until the test shortens it, however slow the machine is

	page := firefox.open(t, c.url).signUp("bob")
	page.click("Settings")
	page.click("Notifications")
	page.click("Even when Parley is closed") // this Firefox has allowed notifications already
	page.sees("#notify-device", "even when Parley is closed")
	page.sees("#notify-test", "Test notification sent") // turning them on sends a test
	firefox.shown("reach this device")
	firefox.close(page)

	ada := c.person(chat.Signup{Name: "ada"})
	bobsPhone := c.person(chat.Login{Name: "bob"})
	read := ada.say("bob", "you have read this")
	bobsPhone.do(chat.MarkRead{In: chat.Where{ID: read.Conversation}, Seq: read.Seq})
	ada.say("#general", "@bob the disk is full")

	leader := c.leader()
	c.kill(leader)
	if n := firefox.received.Load() - 1; n > 0 {
		t.Fatalf("%d notifications were sent before the leader was killed", n)
	}
	set(leader%3+1, "push-delay", "1s")

	// The message that was read is older, and in another conversation. So it would have come first, and would not have
	// been replaced.
	want := []string{"Test notification: Notifications from Parley reach this device.",
		"ada in #general: @bob the disk is full"}
	if got := slices.Compact(firefox.shown("the disk is full")); !slices.Equal(got, want) {
		t.Errorf("Firefox has shown %q, want %q", got, want)
	}
}
