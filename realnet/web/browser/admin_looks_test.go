//go:build slow || nightly

package browser

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// troubledCluster is what /api/cluster says of files, backups and certificates in trouble. The dates are filled in.
const troubledCluster = `{"health": "degraded", "up": 2, "size": 3, "leader": "n1", "feature_level": 12, "problems": ["n3 does not answer at 10.0.0.3:2056"],
	"verdict": {"state": "degraded", "summary": "Degraded: the cluster accepts messages, but has no spare server", "findings": [
		{"cause": "down", "text": "n3 is not running", "next": "start the servers that are down", "in_problems": true},
		{"cause": "slow-link", "text": "the link between n1 and n2 is slow: a round trip takes 700 ms"}]},
	"members": [
		{"id": "n1", "address": "10.0.0.1:2056", "role": "voter", "state": "leader", "applied": 1204551, "behind": 0, "space": "ok", "free_bytes": 4e10,
			"backups": {"every_ms": 86400000, "age_ms": 11000000}, "files": {"held": 1200, "held_bytes": 5e9, "bucket_error": "access denied"}},
		{"id": "n2", "address": "10.0.0.2:2056", "role": "voter", "state": "follower", "applied": 1204549, "behind": 2, "space": "short",
			"files": {"held": 1197, "held_bytes": 4.9e9, "lacking": 3, "lacking_bytes": 3145728, "damaged": 1, "no_room": true},
			"backups": {"every_ms": 86400000, "age_ms": 260000000, "error": "write /var/lib/parley/backups/next: no space left on device"}},
		{"id": "n3", "address": "10.0.0.3:2056", "role": "voter", "state": "down"}],
	"files": {"stored": 1200, "stored_bytes": 5e9, "lost": 2, "in_bucket": 900, "in_bucket_bytes": 4e9, "bucket": "https://s3.example.com/chat",
		"change_waits": "n4 becomes a voter once it has 12 more files."},
	"certificates": [
		{"name": "chat.example.com", "servers": ["n1", "n2", "n3"], "not_after_ms": %d, "renew_at_ms": %d},
		{"name": "n3.chat.example.com", "servers": ["n3"], "not_after_ms": 0, "error": "<i>no such host</i>", "retry_in_ms": 900000}],
	"domain": {"records": [{"name": "n3.chat.example.com", "type": "A", "value": "10.0.0.3", "state": "missing"}]}}`

// As TestLooks, for the administration, devices, reset links and warnings.
func TestLooksOfAdministration(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	converse(c)
	c.person(chat.Signup{Name: "maximiliane.von.hohenzollern.sig"})
	c.person(chat.Login{Name: "bob", Label: "parley on build-server"})
	c.person(chat.Login{Name: "ada", Label: "Safari on iPhone"})
	c.give(chat.Suspend{Name: "maximiliane.von.hohenzollern.sig"})
	c.give(chat.Set{Name: "min-password", Value: "12"})
	c.give(chat.Set{Name: "contact", Value: "Ada, it@example.com"})
	c.give(chat.CreateInvite{Hash: chat.InviteHash{1, 2, 3, 4}, Uses: 10, LifeNs: int64(7 * 24 * time.Hour)})
	c.give(chat.CreateInvite{Hash: chat.InviteHash{200, 9}, Uses: 1, LifeNs: int64(time.Hour), Admin: true})
	now := time.Now()
	c.give(chat.Warn{Topic: "n3", Text: "n3 does not answer at 10.0.0.3:2056", Date: now.UnixMilli()})
	c.give(chat.Warn{Topic: "n3", Date: now.UnixMilli()})
	c.give(chat.Warn{Topic: "n2", Text: "the disk of n2 is filling up: as leader it refuses messages. Make room there",
		Date: now.UnixMilli()})

	ada.lookBehind("own-devices", "iPhone", "Settings", "Devices")
	ada.openConversation("#parley")
	ada.until("all('.warning').length === 2 && all('.resolved').length === 1")
	ada.look("warnings")
	ada.click("View cluster")
	ada.sees(".entries", "Automatic backups are off")
	ada.look("admin-cluster")
	const answerCluster = "((real) => window.fetch = (url, options) => url.endsWith('/api/cluster') ? new Response($[0]) : real(url, options))(fetch)"
	ada.until(answerCluster,
		fmt.Sprintf(troubledCluster, now.Add(70*24*time.Hour).UnixMilli(), now.Add(40*24*time.Hour).UnixMilli()))
	for _, text := range []string{"3 hours old. Backups run every 24 hours", "no space left", "<i>no such host</i>",
		"Create the A record", "Valid until",
		"1,200 files (4.7 GiB) stored", "2 files lost", "missing 3 files (3 MiB)", "1 corrupt copy", "No disk space",
		"contains 900 files", "n1: access denied", "12 more files"} {
		ada.sees(".entries", text)
	}
	ada.until("all('.entries')[0].scrollIntoView(), true")
	ada.lookIfAsked("admin-cluster-files")
	ada.until("all('.entries').at(-1).scrollIntoView(), true")
	ada.look("admin-cluster-troubled")
	for _, text := range []string{"Degraded", "The link between n1 and n2 is slow", "Next step: start the servers"} {
		ada.sees(".health", text)
	}

	for section, text := range map[string]string{
		"Invites": "For 10 members", "Rooms": "#lunch", "Settings": "Team name",
	} {
		ada.click(section)
		ada.sees(".entries", text)
		ada.look("admin-" + strings.ToLower(section))
	}
	ada.clicks("Settings", "Sign-up and sign-in")
	ada.lookBehind("admin-choice", "Invited people", "Who can sign up")
	ada.openSetting("Maximum message size")
	ada.submit("value", "big")
	ada.lookBehind("admin-range", "must be a size from 1 byte to 64 KiB")
	ada.lookBehind("admin-room", "its owners", "Rooms", "#lunch Public")
	ada.click("Accounts")
	ada.sees(".entries", "Suspended")
	ada.look("admin-accounts")
	ada.lookBehind("admin-account", "build-server", "bob")
	ada.clicks("bob", "Reset password", "Create a reset link")
	ada.sees("button", "Copy")
	ada.look("reset-link")

	bob := ada.another(ada.shownLink())
	bob.sees("h1", "Choose a new password")
	bob.look("reset-form")
	stranger := open(t, c.url)
	stranger.click("Sign in")
	stranger.look("signin")
	stranger.click("Forgot your password?")
	stranger.look("forgotten")
}
