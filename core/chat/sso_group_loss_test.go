package chat

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// staff is a team of administrators p0, p1, … who have each made an invite.
type staff struct {
	*world
	t      *testing.T
	claims []Claims // what the provider says of each
	told   []string
	asked  int
}

func hire(t *testing.T, rules Provider, claims ...Claims) *staff {
	w := &staff{world: withProvider(t), t: t, claims: claims}
	w.setRules(rules)
	for n := range claims {
		name := fmt.Sprint("p", n)
		claims[n].Subject = name
		claims[n].Username = name
		claims[n].RefreshToken = name
		w.signIn(name, claims[n], OK)
		w.operated(SetRole{Name: name, Admin: true}, OK)
		w.must(dev(name), CreateInvite{Hash: InviteHash{1, byte(n)}, Uses: 1, LifeNs: dayNs})
	}
	return w
}

func (w *staff) setRules(rules Provider) {
	p := acme
	p.Domains = rules.Domains
	p.Groups = rules.Groups
	w.operated(SetProvider{p}, OK)
}

func inGroups(groups string) (list []Claims) {
	for group := range strings.FieldsSeq(groups) {
		list = append(list, Claims{Domain: "example.org", Groups: strings.Split(group, "+")})
	}
	return list
}

func (w *staff) answer(c Command) {
	w.internal(c)
	if w.out.Message != nil {
		w.told = append(w.told, w.out.Message.Body)
	}
	w.s = w.reload()
}

// renew answers for one person, and then for all who become due.
func (w *staff) renew(n int) {
	for ; n >= 0; w.asked++ {
		c := w.refreshOf(fmt.Sprint("p", n))
		c.Claims = w.claims[n]
		w.answer(c)
		n = -1
		for t := range w.s.sso.RefreshTokens {
			if t.Due <= w.at.Time && t.FailingSince == 0 && n < 0 {
				_, _ = fmt.Sscanf(t.Name, "p%d", &n)
			}
		}
	}
}

func (w *staff) wantTold(when string, warnings, offers int) {
	w.t.Helper()
	all := strings.Join(w.told, "\n")
	equal(w.t, when+": warnings", strings.Count(all, "Warning: "), warnings)
	equal(w.t, when+": offers to offboard", strings.Count(all, "user offboard"), offers)
	// A departure revokes all invites, because the user may know them.
	equal(w.t, when+": invites", len(w.s.invites.all), len(w.claims)*(1-min(offers, 1)))
	shown := w.s.admin.Accounts("p", 100)
	equal(w.t, when+": shown as removed",
		len(slices.DeleteFunc(shown, func(a Account) bool { return !a.Removed })), offers)
}

// Whoever loses the rules is signed out. Those who lose them together are one warning, and keep their invites.
func TestRenamedGroupIsNoDeparture(t *testing.T) {
	byGroup := Provider{Groups: []string{"a", "b", "c"}}
	byDomain := Provider{Domains: []string{"example.org"}}
	drop := func(c *Claims) { c.Groups = nil }
	for name, row := range map[string]struct {
		rules   Provider
		groups  string
		changed int // the first so many
		change  func(*Claims)
		offers  int
		cause   string
	}{
		"renamed":              {byGroup, "a a a a a", 5, drop, 0, "group `a` was renamed"},
		"renamed, team of two": {byGroup, "a a", 2, drop, 0, "group `a`"},
		"one of two groups":    {byGroup, "b b a a a a", 2, drop, 0, "group `b`"},
		"claim dropped":        {byGroup, "a b c c a+b", 5, drop, 0, "claim with the groups"},
		"most are moved":       {byGroup, "a a a a a", 4, drop, 0, "group `a`"},
		"a large team":         {byGroup, strings.Repeat("a ", 13), 13, drop, 0, "p9, and 3 more"},
		"new domain": {byDomain, "a a a", 3, func(c *Claims) { c.Domain = "example.com" }, 0,
			"`example.org` to `example.com`"},
		"nothing is verified":   {byDomain, "a a a", 3, func(c *Claims) { c.Domain = "" }, 0, "verified"},
		"new subjects":          {byDomain, "a a a", 3, func(c *Claims) { c.Subject += "x" }, 0, "new subjects"},
		"one of five leaves":    {byGroup, "a a a a a", 1, drop, 1, ""},
		"one of two leaves":     {byGroup, "a a", 1, drop, 1, ""},
		"the only one leaves":   {byGroup, "a", 1, drop, 1, ""},
		"a group's last leaves": {byGroup, "a b b", 1, drop, 1, ""},
		"two of three leave":    {byGroup, "a a a", 2, drop, 2, ""},
		"four of eight leave":   {byGroup, "a a a a a a a a", 4, drop, 4, ""},
	} {
		w := hire(t, row.rules, inGroups(row.groups)...)
		for n := range row.changed {
			row.change(&w.claims[n])
		}
		w.renew(0)
		for n := range w.claims {
			equal(t, fmt.Sprint(name, ": p", n, " is signed out"),
				w.s.admin.Accounts(fmt.Sprint("p", n), 1)[0].Devices == 0,
				n < row.changed)
		}
		equal(t, name+": messages", len(w.told), 1)
		w.wantTold(name, 1-min(1, row.offers), row.offers)
		equal(t, name+": cause in "+w.told[0], strings.Contains(w.told[0], row.cause), true)
		equal(t, name+": status warns", w.s.sso.RuleWarning() != "", row.offers == 0)
		equal(t, name+": the warning is open", slices.Contains(w.s.warnings.Warnings(), RuleWarningTopic),
			row.offers == 0)
	}
}

// One departure costs a few renewals, however large the team is.
func TestDepartureAsksFewWitnesses(t *testing.T) {
	w := hire(t, Provider{Groups: []string{"a", "unused"}}, inGroups(strings.Repeat("a ", 12))...)
	w.claims[0].Groups = nil
	w.renew(0)
	w.wantTold("afterwards", 0, 1)
	equal(t, "renewals", w.asked, 1+2*minConfirmingUsers)
}

// An answer that was on its way during the change is no witness, and a doubt delays the verdict on a single loss.
func TestOnlyLaterAnswersAreWitnesses(t *testing.T) {
	w := hire(t, Provider{Groups: []string{"a"}}, inGroups("a a")...)
	early := w.refreshOf("p1")
	early.Claims = w.claims[1]
	w.claims[0].Groups = nil
	w.claims[1].Groups = nil
	first := w.refreshOf("p0")
	first.Claims = w.claims[0]
	w.answer(first)
	w.answer(early)
	w.answer(RefreshFailed{Account: early.Account, TokenVersion: w.refreshOf("p1").TokenVersion,
		Failure: TokenNoResponse})
	w.wantTold("in doubt", 0, 0)
	w.renew(1)
	w.wantTold("afterwards", 1, 0)
}

// Somebody who was in doubt joins the warning later. It ends with the first return, and departures count again.
func TestRuleWarningEndsWithAReturn(t *testing.T) {
	w := hire(t, Provider{Groups: []string{"a"}}, inGroups("a a a")...)
	late := w.refreshOf("p2")
	w.answer(RefreshFailed{Account: late.Account, TokenVersion: late.TokenVersion, Failure: TokenNoResponse})
	w.setRules(Provider{Groups: []string{"b"}})
	w.renew(0)
	w.renew(2)
	w.wantTold("after the change", 1, 0)
	equal(t, w.s.sso.RuleWarning(),
		strings.Contains(w.s.sso.RuleWarning(), "p0, p1, p2. Probably the rule that admitted them"), true)
	w.claims[0].Groups = []string{"b"}
	w.signIn("back", w.claims[0], OK)
	equal(t, "warning", w.s.sso.RuleWarning(), "")
	w.claims[0].Groups = nil
	w.renew(0)
	w.wantTold("after a departure", 1, 1)
}

// Groups that the provider leaves out are not known to be lost.
func TestOmittedGroupsAreNoDeparture(t *testing.T) {
	w := hire(t, Provider{Groups: []string{"a"}}, inGroups("a a")...)
	w.claims[0].Groups = nil
	w.claims[0].GroupsOmitted = true
	w.renew(0)
	w.wantTold("afterwards", 0, 0)
	equal(t, "told", len(w.told) == 1 && strings.Contains(w.told[0], "too many"), true)
}

// People who lose a group together may really have left. So their reset links end, and the warning's end names those
// who are still out.
func TestLeavingTogetherIsNotForgotten(t *testing.T) {
	w := hire(t, Provider{Groups: []string{"a"}}, inGroups("a a a a")...)
	w.must(dev("p1"), CreateReset{"root", InviteHash{9}, dayNs})
	for n := range w.claims {
		w.claims[n].Groups = nil
	}
	w.renew(0)
	w.wantTold("after the loss", 1, 0)
	equal(t, "reset links", len(w.s.auth.resets), 0)
	w.claims[0].Groups = []string{"a"}
	w.signIn("back", w.claims[0], OK)
	w.operated(Suspend{Name: "p3"}, OK)
	w.s = w.reload()
	w.operated(Warn{Topic: RuleWarningTopic}, OK)
	equal(t, w.out.Message.Body, strings.Contains(w.out.Message.Body, "Not signed in again so far: p1, p2. "), true)
	equal(t, "to be named again", w.s.sso.closeRuleWarning(), "")
}
