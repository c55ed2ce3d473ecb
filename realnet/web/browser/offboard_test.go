//go:build slow || nightly

package browser

import (
	"crypto/sha256"
	"net/http"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// The page says what a suspension stops, and shows it afterwards. Offboarding hands the room and the webhook over.
func TestOffboarding(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	lea := c.named("lea", "Lea Brandt")
	ops := chat.Where{Name: "#ops"}
	c.give(chat.SetRole{Name: "lea", Admin: true})
	token := strings.Repeat("a", 32)
	lea.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: ops, Private: true})
	lea.do(chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "ada"})
	lea.do(chat.CreateHook{Room: ops, Name: "alerts", Hash: sha256.Sum256([]byte(token))})
	lea.do(chat.CreateBot{Name: "digest", Hash: chat.InviteHash{1}})
	url := strings.TrimSuffix(c.pageOf(1), "/") + "/hooks/" + token

	ada.clicks("Administration", "Lea Brandt", "Suspend")
	ada.sees(".consequences", "until lea is reactivated or someone takes them over: alerts in #ops")
	ada.clicks("Revoke these bots’ tokens", "Suspend")
	ada.sees("p", "These bots have stopped")
	ada.click("Done")
	ada.sees(".row", "No token")
	ada.click("Webhooks")
	ada.sees(".stopped", "its owner is suspended")
	postTo(t, url, `{"text":"one"}`, http.StatusForbidden)

	ada.clicks("Accounts", "Lea Brandt", "Offboard")
	ada.sees(".belongings", "no other owner")
	ada.submit("to", "digest")
	ada.sees(".error", "cannot take over")
	ada.submit("to", "ada")
	ada.sees(".belongings", "owned by ada")
	postTo(t, url, `{"text":"two"}`, http.StatusForbidden)

	ada.clicks("New URL: alerts", "Replace URL")
	postTo(t, ada.shownSecret(), `{"text":"three"}`, http.StatusOK)
	postTo(t, url, `{"text":"four"}`, http.StatusNotFound)
	ada.sees("#dialog-title", "lea was offboarded")
	ada.click("Done")
	ada.until("location.hash = '#/to/lea'")
	ada.sees(".composer", "is suspended and cannot read")
}

// The webhook of a deleted account is paused until the page offboards that account.
func TestOffboardingDeletedAccount(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	lea := c.named("lea", "Lea Brandt")
	ops := chat.Where{Name: "#ops"}
	token := strings.Repeat("a", 32)
	lea.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: ops})
	lea.do(chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "ada"})
	lea.do(chat.CreateHook{Room: ops, Name: "alerts", Hash: sha256.Sum256([]byte(token))})
	url := strings.TrimSuffix(c.pageOf(1), "/") + "/hooks/" + token

	ada.clicks("Administration", "Offboard a deleted account")
	ada.submit("name", "nobody")
	ada.sees(".error", "no deleted account")
	ada.submit("name", "lea")
	ada.sees(".error", "lea exists")
	lea.do(chat.DeleteAccount{}, password)
	postTo(t, url, `{"text":"one"}`, http.StatusForbidden)
	ada.submit("name", "lea (deleted)")
	ada.clicks("Revoke them", "Offboard")
	ada.sees("#dialog-title", "lea was offboarded")
	postTo(t, url, `{"text":"two"}`, http.StatusNotFound)
}

// Offboarding revokes the team's invite and offers a replacement, and says where the next owner is a member.
func TestOffboardingDialogClosesWaysBack(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	lea := c.named("lea", "Lea Brandt")
	lea.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#ops"}})
	c.give(chat.CreateInvite{Hash: chat.InviteHash{1}, Uses: 49, LifeNs: chat.MaxInviteLifeNs})

	ada.clicks("Administration", "Lea Brandt", "Offboard")
	ada.sees("p", "ada is not a member of #ops")
	ada.sees("p", "This revokes the invite from an operator, with 49 uses left")
	ada.click("Offboard")
	ada.sees("#dialog-title", "lea was offboarded")
	ada.click("Create a replacement")
	ada.sees("label", "New invite for 49 members")
	ada.look("offboard-replacement")
	open(t, value[string](ada, "all('[name=link]')[0].value")).signUp("max")
	ada.clicks("Done", "Invites")
	ada.until("texts('.entries b').join() === 'For 48 members'")
}

// The conversation with a deleted account can be searched by that account's name.
func TestSearchInDeletedPartner(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	lea := c.named("lea", "Lea Brandt")
	lea.do(chat.Send{To: "ada", Body: "the contract"})
	ada.sees("nav", "Lea Brandt")
	lea.do(chat.DeleteAccount{}, password)
	ada.until("!document.getElementById('search').click()")
	ada.submit("words", "contract in:@lea")
	ada.sees(".hits", "the contract")
}

// Offboarding a guest's inviter leaves the guest's account and rooms alone, and revokes the inviter's unused invite. The
// guest learns that the inviter can't read messages. Accounts leads with inviting, and the audit log has a filter.
func TestOffboardingGuestsInviter(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	lea := c.named("lea", "Lea Brandt")
	c.give(chat.SetRole{Name: "lea", Admin: true})
	lea.createRoom("#launch", "ada")
	code, hash := newLinkCode()
	lea.do(chat.CreateInvite{Hash: hash, Uses: 2, LifeNs: 3600e9, Guest: true, Rooms: "#launch"})
	link := c.url + "/join#" + code
	gus := open(t, link)
	gus.submit("name", "gus", "password", password)
	gus.sees("#title", "#launch")

	ada.click("Administration")
	ada.sees(".row", "gus")
	ada.is("texts('#admin .sheet button')[0] === 'Invite people'")
	ada.look("accounts")
	ada.clicks("Lea Brandt", "Offboard")
	ada.sees("p", "will be suspended")
	ada.click("Offboard")
	ada.sees("#dialog-title", "lea was offboarded")
	ada.sees("dialog li", "For 1 guest")
	ada.click("Done")
	open(t, link).sees("h1", "no longer works")

	gus.say("still here")
	gus.shows("still here")
	gus.visit("#/to/lea")
	gus.sees(".composer", "is suspended and cannot read")

	ada.click("Audit log")
	ada.until("all('.record li').length > 2")
	ada.write("[name=find]", "OFFBOARD @lea")
	ada.sees("#admin .hint", "1 matching entry")
	ada.until("all('.record li').length === 1")
	ada.look("audit-log-filter")
}
