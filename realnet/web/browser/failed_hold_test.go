//go:build slow || nightly

package browser

import (
	"net/http"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// failHolds makes the server reject this tab's holds, by changing the account in each to one that doesn't exist. The
// tab is told of level 12, at which it must send the holds itself.
func (p *tab) failHolds() {
	p.t.Helper()
	p.believesLevel(12)
	p.is(`((send) => WebSocket.prototype.send = function (frame) {
		send.call(this, frame.replace('"holdScheduled":{"name":"', (start) => start + 'not-'));
	})(WebSocket.prototype.send), true`)
}

// If the hold fails after a bot's token is replaced, the dialog shows both the error and the new token.
func TestFailedHoldKeepsNewToken(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	ada.clicks("Administration", "Create a bot")
	ada.submit("name", "deploy")
	old := ada.shownSecret()
	ada.failHolds()
	ada.clickAmong("button.row", "deploy bot")
	ada.click("New token")
	ada.click("Create token")
	ada.sees(".consequences", "scheduled messages may still be sent")
	ada.look("hold-failed")

	hooks := strings.TrimSuffix(c.pageOf(1), "/") + "/hooks/"
	const payload = `{"channel":"@ada","text":"hello"}`
	postTo(t, hooks+ada.shownSecret(), payload, http.StatusOK)
	postTo(t, hooks+old, payload, http.StatusNotFound)
}

// Below level 13, a suspension revokes the tokens of all the user's bots, even if the hold for the first bot fails.
func TestFailedHoldRevokesAllTokens(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	lea := c.named("lea", "Lea Brandt")
	c.give(chat.SetRole{Name: "lea", Admin: true})
	lea.do(chat.CreateBot{Name: "deploy", Hash: chat.InviteHash{1}})
	lea.do(chat.CreateBot{Name: "digest", Hash: chat.InviteHash{2}})
	ada.failHolds()
	ada.clicks("Administration", "Lea Brandt", "Suspend")
	ada.sees("label", "Revoke these bots’ tokens")
	ada.click("Suspend")
	ada.sees("dialog .error", "scheduled messages may still be sent")
	ada.is(`(await (await importFile('net/connection.js')).askNow({ listBelongings: { name: 'lea' } }))
		.belongings.bots.length === 0`)

	// A retry must attempt the holds again, although lea no longer has any tokens.
	ada.is("(await importFile('lib/dom.js')).clearErrors(), true")
	ada.click("Suspend")
	ada.sees("dialog .error", "scheduled messages may still be sent")
}
