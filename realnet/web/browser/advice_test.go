//go:build slow || nightly

package browser

import (
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/oidctest"
	"parley/internal/testing/tier"
)

// personalInvite returns the NAME.CODE of a new one.
func (c *cluster) personalInvite(name string) string {
	code, hash := newLinkCode()
	c.give(chat.CreateReset{Name: name, Hash: hash, LifeNs: 3600e9})
	return name + "." + code
}

// Whoever writes to an unclaimed account is told. Its owner is led to it from each wrong form, and from a
// second account.
func TestUnclaimedAccountIsPointedOut(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	startImport(t, c)
	ada.visit("#/to/bob")
	ada.sees(".composer", "has not signed in yet")
	ada.look("unclaimed")
	ada.openConversation("#general")
	ada.say("@bob are you there?")
	ada.sees("#toast", "has not signed in yet")
	ada.lookBehind("unclaimed-directory", "invited", "Directory")

	bob := open(t, c.url)
	bob.submit("name", "Bob Okafor", "password", password)
	bob.sees(".reminder", "The imported account @bob has your name")
	bob.look("imported-namesake")
	c.give(chat.Set{Name: "registration", Value: "invite"})
	bob.signOut()
	bob.submit("name", "bob@example.com", "password", password)
	bob.sees(".error", "such as bob,")
	code := c.personalInvite("bob")
	for text, want := range map[string]string{
		"<https://chat.example.com/reset#" + code + "/welcome>":   code,
		"parley://a:1/reset#keys." + code[:9] + "\n> " + code[9:]: code,
		"parley://a:1/reset#keys.dr." + code:                      "dr." + code,
		"parley://a:1/reset#keys." + code[:20]:                    "",
		"parley://a:1/#" + code:                                   "",
	} {
		bob.is("(await importFile('chat/invite.js')).personalCode($[0]) === $[1]", text, want)
	}
	bob.click("Create an account")
	bob.until("((e) => (e.value = $[0], setTimeout(() => e.dispatchEvent(new Event('input')), 50)))(all('[name=code]')[0])",
		"parley://a:1/reset#keys."+code)
	bob.sees(".card", "are ready")
	bob.submit("password", password)
	bob.sees(".body", "are you there?")
	ada.click("Directory")
	ada.until("texts('.person').filter((text) => text.includes('invited')).join() === 'cy invited'")
}

// Somebody who uses the provider before linking, or before opening their personal invite, is led back to
// their first account.
func TestSecondAccountLeadsBackToTheFirst(t *testing.T) {
	tier.Nightly(t, "signin")
	servers := startCluster(t, 1)
	first := open(t, servers.pageOf(1)).signUp("ada")
	c := startCompany(servers, 1)
	c.give(chat.Set{Name: "login-policy", Value: "multi"})
	startImport(t, servers)
	ada := open(t, c.url)
	ada.continueAs("Continue with Acme", "ada")
	ada.isProposed("ada2")
	ada.click("I already have an account")
	ada.sees(".card", "No new account was created")
	ada.look("second-account")
	ada.clicks("Back", "Start chatting")
	ada.sees("#account", "ada")
	ada.isOnline(true)

	first.reloadAndWait()
	first.clicks("Set it up", "Link your SSO account")
	first.submit("password", password)
	first.continueAs("Continue with Acme", "ada")
	first.sees("p", "created a second account")

	ada.clicks("Settings", "Delete account")
	ada.sees("p", "cannot be undone")
	ada.follow("button", "Delete account")
	ada.continueAs("Continue with Acme", "ada")
	ada.clicks("I already have an account", "Continue")
	ada.clickAmong(".primary", "Use a password")
	ada.submit("name", "ada", "password", password)
	ada.sees(".reminder", "Link this account first")
	ada.look("link-offer")
	ada.clicks("Set it up", "Link your SSO account")
	ada.submit("password", password)
	ada.continueAs("Continue with Acme", "ada")
	ada.sees("p", "have no password here")
	ada.click("Close")
	ada.seesNo(".reminder")
	ada.signOut()
	ada.sees(".primary", "Continue with Acme")

	bob := open(t, c.url).joinAs("bob")
	// an old session, so deleting takes another trip to the provider
	c.provider.Add("bob", oidctest.Claims{"auth_time": 1})
	check(t, bob.window.navigate(c.url+"/reset#"+c.personalInvite("bob")+"/welcome"))
	bob.continueAs("Continue with Acme", "bob")
	bob.click("Use bob instead")
	bob.sees("p", "delete bob2 first")
	bob.click("Delete account")
	c.provider.Add("bob", nil)
	bob.continueAs("Continue with Acme", "bob")
	bob.sees("p", "delete bob2 first")
	bob.look("second-account-after-proof")
	bob.follow("button", "Delete account")
	bob.continueAs("Continue with Acme", "bob")
	bob.sees("#account", "Bob Okafor")
}

// A guest is led to the password. When an administrator leaves, the page names the provider and the contact, which
// offboarding does not change.
func TestComingAndGoingWithCompanySignIn(t *testing.T) {
	tier.Nightly(t, "signin")
	servers, ada := startTeam(t, 1)
	ada.sees("#toast", "You are now an administrator")
	c := startCompany(servers, 1)
	code, hash := newLinkCode()
	c.give(chat.CreateInvite{Hash: hash, Uses: 1, LifeNs: 3600e9, Guest: true})
	gus := open(t, c.url+"/join#"+code)
	gus.sees(".card", "No Acme account?")
	gus.click("Use a password")
	gus.submit("name", "gus", "password", password)
	gus.until("localStorage.unlinked")
	gus.seesNo(".reminder")
	gus.signOut()
	gus.sees(".primary", "Use a password")

	c.named("lea", "Lea Brandt")
	c.give(chat.SetRole{Name: "lea", Admin: true})
	c.give(chat.Set{Name: "contact", Value: "lea@example.com"})
	ada.clicks("Administration", "Lea Brandt", "Suspend")
	ada.sees(".consequences", "Remove lea at Acme too")
	ada.clicks("Cancel", "Lea Brandt", "Offboard")
	ada.sees("h2", "Offboard lea?")
	ada.click("Offboard")
	ada.sees(".caution", "Remove lea at Acme too")
	ada.sees(".caution", "lea@example.com")
	ada.look("offboarded")
}

// After weeks away, a large count shows that it is an upper bound, and a line leads to the mention in the middle.
func TestMentionAmongManyUnread(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.give(chat.Set{Name: "send-rate", Value: "0"})
	bob := c.person(chat.Signup{Name: "bob"})
	bob.createRoom("#ops", "ada")
	bob.fill("#ops", 60)
	bob.say("#ops", "@ada can you decide?")
	bob.fill("#ops", 60)
	ada.sees(".badge", "≤121")
	ada.openConversation("#ops")
	ada.sees("#hidden-mentions", "bob mentioned you in a newer message")
	ada.look("mention-further-down")
	ada.click("View message")
	ada.sees(".body", "can you decide?")
	ada.seesNo("#hidden-mentions p")
}

// After a restore the page says what to repeat. One click sends all lost messages again, in their order,
// or discards them.
func TestRestoreNoticeOffersAllLostMessages(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	serveAgain := c.serveAlone()
	ada := c.signUpAdmin(c.url)
	bob := open(t, c.url).signUp("bob")
	restore := c.backUp()
	for p, texts := range map[*tab]string{ada: "one two three", bob: "four five"} {
		for text := range strings.FieldsSeq(texts) {
			p.say(text)
			p.sees(".body", text)
		}
		p.allAnswered()
	}
	c.Interrupt()
	restore()
	serveAgain()
	bob.sees("#notice", "Repeat any recent sign-out")
	bob.clicks("Delete 2", "Delete")
	ada.sees("#notice", "Repeat any recent offboarding")
	ada.sees("button", "Resend 3")
	ada.look("restored")
	ada.click("Resend 3")
	bob.shows("one", "two", "three")
}

// A mention is said to wait only for a member of the room. That somebody is suspended is said in any case.
func TestMentionWaitsOnlyForMembers(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	startImport(t, c)
	c.named("lea", "Lea Brandt").createRoom("#ops", "ada", "cy")
	c.named("max", "Max Roth")
	c.give(chat.Suspend{Name: "max"})
	ada.reloadAndWait()
	ada.openConversation("#ops")
	ada.say("@bob @cy @max have a look")
	ada.sees("#toast", "cy has not signed in yet")
	ada.is("/Max Roth is suspended/.test(texts('#toast')) && !/bob/i.test(texts('#toast'))")
	ada.sees(".absent", "Add Bob Okafor")
	ada.is("!/Max/.test(texts('.absent'))")
	ada.look("mention-of-absent")
}

// The question about a person has today's contact. That about a bot names none, so it does not ask for the policy.
func TestPolicyIsRefreshedOnlyForPeople(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	lea := c.named("lea", "Lea Brandt")
	c.give(chat.SetRole{Name: "lea", Admin: true})
	lea.do(chat.CreateBot{Name: "digest", Hash: chat.InviteHash{1}})
	ada.reloadAndWait()
	ada.clicks("Administration", "Lea Brandt", "Offboard")
	ada.sees(".belongings", "digest")
	ada.look("offboard-with-bot")
	ada.is("((real) => window.fetch = (url, options) => (window.asked ||= `${url}`.endsWith('/api/session'), real(url, options)))(fetch)")
	for name, want := range map[string]bool{"digest": false, "lea": true} {
		ada.is("window.asked = false, await (await importFile('parts/directory/belongings.js')).tryBelongings($[0]) && asked === $[1]",
			name, want)
	}
}

// "Further down" is about the conversation itself. Replies in threads do not count as its unread
// messages, nor as its mentions.
func TestFurtherDownLeavesOutThreads(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	ada.is("document.hasFocus = () => false") // nothing is marked as read
	root := bob.say("#general", "a plan")
	bob.fillThread("#general", root, 25)
	bob.reply("#general", root, "@ada in the thread")
	bob.say("#general", "@ada in sight")
	ada.sees("#rooms .mention", "@2")
	ada.sees("#leads", "New replies")
	ada.is("await importFile('chat/hidden_mentions.js').then((m) => m.hiddenMentions(m.state.open))")
	ada.seesNo("#hidden-mentions p")
	bob.fill("#general", 25)
	ada.until("texts('#hidden-mentions p').join() === 'bob mentioned you in a newer message. View message'")
}

// At an address to which the provider does not return, the page names the right one, and has a way back
// to the password.
func TestOtherAddressLeadsToTheMainOne(t *testing.T) {
	tier.Nightly(t, "signin")
	servers := startCluster(t, 1)
	other := servers.url
	c := startCompany(servers, 1)
	ada := open(t, other)
	ada.click("Continue with Acme")
	ada.sees(".card a", c.url)
	ada.look("other-address")
	ada.follow("button", "Back")
	ada.sees(".card button", "Continue with Acme")
}
