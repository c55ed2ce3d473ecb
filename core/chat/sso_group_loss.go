package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/row"
)

// This file distinguishes a user who has left an SSO group from a change that affects the whole group.
//
// When a token refresh shows that no rule admits a user any more, the user is signed out immediately. But one response
// cannot show whether the user was removed from the group or the group was renamed. Treating a rename as a departure
// would revoke the invites of everyone in the group and report them all as removed.
//
// From feature level 10 on, the report therefore waits until other accounts that the same rules admitted have been
// checked. Apply makes their tokens due, so that the leader refreshes them, and evaluates the situation again after
// each result. If enough of those accounts are still admitted, the signed-out users have left. If several users no
// longer match and too few others do, administrators receive a single warning about the rule instead. See
// classifyRuleMismatches for the thresholds.
//
// A check counts only if its refresh was requested after the latest sign-out, because an earlier response may predate
// the change at the provider. All of this state is replicated, so a new leader continues the checks. The conclusion is
// a heuristic, but it affects only invites and reports: the sign-out never waits for it.

// RuleWarningTopic is the topic of the warning that an SSO rule has stopped admitting its users.
const RuleWarningTopic = "cluster provider rules"

const (
	// minConfirmingUsers is how many other users of an SSO rule should pass a token refresh before Apply trusts that
	// the rule still admits people. If more accounts than that have stopped matching the rule, it checks as many other
	// users as that. If too few exist, it decides with those that it has.
	minConfirmingUsers = 3
	// minLossesForRuleChange is how many users must have stopped matching an SSO rule before Apply assumes that the
	// rule changed, although it still admits some users. They must also outnumber the users who were checked and still
	// match.
	minLossesForRuleChange = 3

	maxConcurrentRuleChecks = 4 // the number of tokens that the leader refreshes concurrently
	maxNamedAccounts        = 10
)

// signOutState is what is known about why the provider signed an account out.
type signOutState uint8

const (
	noPendingSignOut signOutState = iota // not signed out, or known to be removed
	awaitsRuleCheck                      // no rule admits the user any more, and administrators have not been told
	// lostWithOthers means that the user stopped matching an SSO rule together with other users, this was reported as a
	// change to the rule, and none of those users has signed in since.
	lostWithOthers
	unexplained // signed out without evidence that the user has left
	// notSignedInAgain follows lostWithOthers once another affected user has signed in. The warning's resolution lists
	// these accounts.
	notSignedInAgain
)

// ssoRuleStatus records which SSO admission rules (allowed domains and groups) last admitted an account, and whether it
// has since lost them.
type ssoRuleStatus struct {
	account      UID
	state        signOutState
	matchedRules string // the rules that last admitted the user, one per line; see rulesMatching

	// checkedAfterIndex is the log index at which the account stopped matching the rules. If it still matches, its last
	// token refresh was requested after this index.
	checkedAfterIndex uint64
	likelyCause       string // the likely reason for the mismatch, reported if other users are affected too
}

// placeholderRule returns the rule name to record for an SSO user who is admitted without matching a domain or group.
// Invited users pass regardless of the rules, so they get a separate placeholder and their refreshes say nothing about
// other users.
func (l providerLink) placeholderRule() string {
	if l.matchedRule {
		return "anybody"
	}
	return "invite"
}

// rulesMatching returns lines such as "domain example.org" and "group staff".
func (p *Provider) rulesMatching(c Claims) string {
	var rules []string
	for _, d := range p.Domains {
		if chars.Fold(d) == chars.Fold(c.Domain) {
			rules = append(rules, "domain "+chars.Fold(d))
		}
	}
	for _, g := range p.Groups {
		if slices.Contains(c.Groups, g) {
			rules = append(rules, "group "+g)
		}
	}
	return strings.Join(rules, "\n")
}

func (p *Provider) allRules() (rules []string) {
	for _, d := range p.Domains {
		rules = append(rules, "domain "+chars.Fold(d))
	}
	for _, g := range p.Groups {
		rules = append(rules, "group "+g)
	}
	return rules
}

// ruleStatusOf returns which SSO rules last admitted a linked account. An account that was last confirmed below feature
// level 10 may have matched any rule.
func (sso *SSO) ruleStatusOf(l providerLink) ssoRuleStatus {
	if st, found := findRow(sso.ruleStatuses, l.key()); found {
		return st
	}
	if all := sso.provider.allRules(); l.matchedRule && all != nil {
		return ssoRuleStatus{account: l.account, matchedRules: strings.Join(all, "\n")}
	}
	return ssoRuleStatus{account: l.account, matchedRules: l.placeholderRule()}
}

func (st ssoRuleStatus) sharesRule(other ssoRuleStatus) bool {
	for rule := range strings.SplitSeq(st.matchedRules, "\n") {
		for theirs := range strings.SplitSeq(other.matchedRules, "\n") {
			if rule == theirs {
				return true
			}
		}
	}
	return false
}

// ruleStatusesIn returns the SSO-linked accounts that are in the given sign-out state, which must not be
// noPendingSignOut.
func (sso *SSO) ruleStatusesIn(state signOutState) (list []ssoRuleStatus) {
	for _, st := range sso.ruleStatuses {
		if st.state == state && sso.isLinked(sso.s.byUID(st.account)) {
			list = append(list, st)
		}
	}
	return list
}

// recordAdmittingRules stores the rules that admit a user. askedAfter is a log index that precedes the refresh request.
// It is 0 for a sign-in, whose claims may be minutes old.
func (sso *SSO) recordAdmittingRules(a *account, c Claims, askedAfter uint64) {
	if sso.s.level < levelGroupLoss {
		return
	}
	if was, _ := findRow(sso.ruleStatuses, rowKey{uint64(a.uid)}); was.state == lostWithOthers {
		for _, other := range sso.ruleStatusesIn(lostWithOthers) {
			if other.sharesRule(was) {
				sso.setSignOutState(other, notSignedInAgain)
			}
		}
	}
	l, _ := sso.linkOf(a)
	putRow(sso.s, &sso.ruleStatuses,
		ssoRuleStatus{account: a.uid, matchedRules: cmp.Or(sso.provider.rulesMatching(c), l.placeholderRule()),
			checkedAfterIndex: askedAfter})
}

func (sso *SSO) setSignOutState(st ssoRuleStatus, state signOutState) {
	st.state = state
	putRow(sso.s, &sso.ruleStatuses, st)
}

// isKnownRemoved reports whether the identity provider is known to have removed a user, as opposed to rejecting the
// user for an unknown reason.
func (sso *SSO) isKnownRemoved(l providerLink) bool {
	st, _ := findRow(sso.ruleStatuses, l.key())
	return l.signedOutByProvider && st.state == noPendingSignOut
}

// signOutForLostRules immediately signs out an SSO user who is no longer in an allowed domain or group, and pauses the
// user's bots until the next sign-in. Revoking tokens and invites is left to reportRuleMismatches.
func (sso *SSO) signOutForLostRules(x execution, a *account, c Claims) {
	l, _ := sso.linkOf(a)
	st := sso.ruleStatusOf(l)
	st.checkedAfterIndex = x.at.Index
	st.likelyCause = sso.likelyMismatchCause(l, st, c)
	sso.setSignOutState(st, awaitsRuleCheck)
	sso.signOutByProvider(x, a)
	sso.s.auth.endResets(a, true)
	sso.s.revocations.handleUnexplainedRejection(x, a, x.at.Time, kindsOf(InviteCredential))
}

const groupsLeftOut = "the provider leaves the groups out, because there are too many"

func (sso *SSO) likelyMismatchCause(l providerLink, st ssoRuleStatus, c Claims) string {
	rule, _, _ := strings.Cut(st.matchedRules, "\n")
	kind, name, _ := strings.Cut(rule, " ")
	switch {
	case c.Subject != l.subject:
		return "the provider has given people new subjects"
	case !slices.Contains(sso.provider.allRules(), rule):
		return "the rule that admitted them was taken away with `parleyd sso set`"
	case kind == "group" && c.GroupsOmitted:
		return groupsLeftOut
	case kind == "group":
		return "the group " + quoteName(name) + " was renamed, moved or deleted at the provider, " +
			"or the claim with the groups was dropped or renamed"
	case c.Domain == "":
		return "the provider has stopped sending addresses, or saying that they are verified"
	}
	return "their addresses have moved from the domain " + quoteName(name) + " to " + quoteName(c.Domain)
}

// quoteName formats a name as inline code, so that it cannot contain links or mentions.
func quoteName(name string) string {
	safe := func(r rune) rune {
		if r < ' ' || r == '`' || r == 0x7f {
			return ' '
		}
		return r
	}
	return fmt.Sprintf("`%.60s`", strings.Map(safe, name))
}

// ruleMatchSummary summarises the other accounts that the same SSO rules last admitted and that have a refresh token.
// Refreshing them shows whether those rules still admit anyone.
type ruleMatchSummary struct {
	// stillAdmitted counts the accounts that passed a refresh requested after a user last lost the rules.
	stillAdmitted  int
	refreshFailing int        // accounts that have not passed, and whose last refresh failed
	unchecked      []*account // still have to be refreshed
}

func (sso *SSO) summariseRuleMatches(of ssoRuleStatus, lastLoss uint64) (w ruleMatchSummary) {
	for _, l := range sso.links {
		a := sso.s.byUID(l.account)
		hasToken := l.token != "" || len(rowsOf(sso.tokens, a)) > 0
		switch st := sso.ruleStatusOf(l); {
		case l.issuer != sso.provider.Issuer || !hasToken || !st.sharesRule(of):
		case st.checkedAfterIndex >= lastLoss:
			w.stillAdmitted++
		case sso.hasFailingRefresh(a):
			w.refreshFailing++
		default:
			w.unchecked = append(w.unchecked, a)
		}
	}
	return w
}

// nextToRefresh returns the next accounts whose SSO tokens should be refreshed, so that the wanted number of them can
// confirm that a rule still admits users.
func (w ruleMatchSummary) nextToRefresh(wanted int) []*account {
	return w.unchecked[:max(0, min(wanted-w.stillAdmitted, maxConcurrentRuleChecks, len(w.unchecked)))]
}

// ruleMismatchCause says, for users who stopped matching the SSO rules, whether they left or the rule changed. It is final
// only if no more accounts need refreshing (toRefresh is empty).
type ruleMismatchCause struct {
	toRefresh       []*account
	departedUsers   []ssoRuleStatus // departed users: their rules still admit others
	ruleChanges     []ssoRuleStatus // a rule change: the rules admit nobody, or fewer users than have lost them
	alreadyReported []ssoRuleStatus // part of a rule change that was already reported
}

func (sso *SSO) classifyRuleMismatches(rest []ssoRuleStatus) (v ruleMismatchCause) {
	lastLoss := slices.MaxFunc(rest, func(a, b ssoRuleStatus) int { return cmp.Compare(a.checkedAfterIndex, b.checkedAfterIndex) }).checkedAfterIndex
	warned := sso.ruleStatusesIn(lostWithOthers)
	inDoubt := 0
	for len(rest) > 0 {
		first := rest[0]
		lost := slices.DeleteFunc(slices.Clone(rest), func(st ssoRuleStatus) bool { return !st.sharesRule(first) })
		rest = slices.DeleteFunc(rest, first.sharesRule)
		w := sso.summariseRuleMatches(first, lastLoss)
		v.toRefresh = append(v.toRefresh, w.nextToRefresh(max(minConfirmingUsers, len(lost)))...)
		switch outnumbered := len(lost) > w.stillAdmitted && len(lost) >= minLossesForRuleChange; {
		case w.stillAdmitted == 0 && slices.ContainsFunc(warned, first.sharesRule):
			v.alreadyReported = append(v.alreadyReported, lost...)
		case w.stillAdmitted == 0 || outnumbered:
			v.ruleChanges = append(v.ruleChanges, lost...)
			inDoubt += w.refreshFailing
		default:
			v.departedUsers = append(v.departedUsers, lost...)
		}
	}
	if v.toRefresh != nil || v.ruleChanges == nil {
		return v
	}
	// Check the other rules too, because several rules break if the provider stops sending a claim, and that should
	// produce one warning.
	for _, rule := range sso.provider.allRules() {
		v.toRefresh = append(v.toRefresh, sso.summariseRuleMatches(ssoRuleStatus{matchedRules: rule}, lastLoss).nextToRefresh(1)...)
	}
	// If only one user lost the rule, treat that as a departure, but only once no failing refresh of another user could
	// contradict it.
	if len(v.ruleChanges) == 1 {
		if inDoubt == 0 {
			v.departedUsers = append(v.departedUsers, v.ruleChanges[0])
		}
		v.ruleChanges = nil
	}
	return v
}

// reportRuleMismatches tells administrators about users who stopped matching the SSO rules, once enough other users'
// tokens have been refreshed to explain why. It runs after each response from the provider. If mayAsk is set, it
// schedules the refreshes that are still needed. A log entry writes at most one message, so if it already has one, the
// report waits for the next response.
func (sso *SSO) reportRuleMismatches(x execution, mayAsk bool) {
	lost := sso.ruleStatusesIn(awaitsRuleCheck)
	if lost == nil {
		return
	}
	v := sso.classifyRuleMismatches(lost)
	if mayAsk {
		sso.scheduleRefreshes(x.at, v.toRefresh)
	}
	if v.toRefresh != nil || x.out.Message != nil {
		return
	}
	for _, st := range slices.Concat(v.ruleChanges, v.alreadyReported) {
		sso.setSignOutState(st, lostWithOthers)
	}
	reports := sso.reportDepartedUsers(x, v.departedUsers)
	if v.ruleChanges != nil {
		reports = append(reports, sso.openRuleWarning(x.at, v.ruleChanges))
	}
	if reports != nil {
		sso.s.notifyAdmins(x.at, strings.Join(reports, "\n\n"), x.out)
	}
}

// scheduleRefreshes schedules an immediate SSO token refresh for each account. Tokens from before feature level
// 9 keep their normal interval.
func (sso *SSO) scheduleRefreshes(at Stamp, accounts []*account) {
	for _, a := range accounts {
		if t := sso.newestToken(a); t.refreshToken != "" && (t.renewBy == 0 || t.renewBy > at.Time) {
			t.renewBy = at.Time
			putRow(sso.s, &sso.tokens, t)
		}
	}
}

// reportDepartedUsers revokes the invites of users who have left a group that still admits others, and returns the
// messages for administrators.
func (sso *SSO) reportDepartedUsers(x execution, lost []ssoRuleStatus) (reports []string) {
	var leavers []ssoRuleStatus
	for _, st := range lost {
		a := sso.s.byUID(st.account)
		if st.likelyCause == groupsLeftOut {
			sso.setSignOutState(st, unexplained)
			reports = append(reports, fmt.Sprintf("The identity provider has signed %s out on all devices: %s. "+
				"Admit by a role instead.", a.name, groupsLeftOut))
			continue
		}
		removeRow(sso.s, &sso.ruleStatuses, st.key())
		sso.revokeRemovedUser(x, a)
		leavers = append(leavers, st)
	}
	for _, st := range leavers[:min(len(leavers), maxNamedAccounts)] {
		reports = append(reports, removalNotice(sso.s.byUID(st.account), reasonOutsideRules))
	}
	if more := len(leavers) - maxNamedAccounts; more > 0 {
		reports = append(reports,
			fmt.Sprintf("The same holds for %d more. `parley user list` marks them as removed.", more))
	}
	return reports
}

// openRuleWarning returns the warning that an SSO rule has stopped admitting several users. It also stores the warning
// as open, so that WarningDebouncer reports only its resolution.
func (sso *SSO) openRuleWarning(at Stamp, lost []ssoRuleStatus) string {
	s := sso.s
	w := warning{at.Index, RuleWarningTopic, sso.describeRuleMismatch(lost)}
	if s.warnings.find(w.topic) < 0 && s.warnings.refuse(w) == OK &&
		slices.ContainsFunc(s.byKey, (*account).receivesWarnings) {
		s.warnings.add(w)
	}
	return "Warning: " + w.text
}

// RuleWarning returns the warning that an SSO rule has stopped admitting several users, or "" if there is none. The
// warning lasts until one of those users signs in again, or all of them are suspended.
func (sso *SSO) RuleWarning() string {
	lost := slices.DeleteFunc(sso.ruleStatusesIn(lostWithOthers), func(st ssoRuleStatus) bool {
		return sso.s.byUID(st.account).suspended
	})
	if len(lost) == 0 {
		return ""
	}
	return sso.describeRuleMismatch(lost)
}

// closeRuleWarning returns the text to append when the warning about a broken SSO rule is resolved. It lists the users
// who have not signed in again, because one user's return does not show that the others still belong to the team.
func (sso *SSO) closeRuleWarning() string {
	var absent []ssoRuleStatus
	for _, st := range sso.ruleStatusesIn(notSignedInAgain) {
		sso.setSignOutState(st, unexplained)
		if !sso.s.byUID(st.account).suspended {
			absent = append(absent, st)
		}
	}
	if absent == nil {
		return ""
	}
	return "\n\nNot signed in again so far: " + sso.listNames(absent) +
		". Their invites still work, so offboard those who have left."
}

func (sso *SSO) listNames(lost []ssoRuleStatus) string {
	var names []string
	for _, st := range lost[:min(len(lost), maxNamedAccounts)] {
		names = append(names, sso.s.byUID(st.account).name)
	}
	if more := len(lost) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(names, ", ")
}

func (sso *SSO) describeRuleMismatch(lost []ssoRuleStatus) string {
	return fmt.Sprintf("company sign-in has stopped admitting several people at once, and has signed them out: %s. Probably %s. "+
		"`parleyd sso test` shows what the provider sends, and `parleyd sso set` changes the rules. Then they can sign in again. "+
		"If they are to stay out, suspend them", sso.listNames(lost), lost[0].likelyCause)
}

var ruleStatusTable = &row.Table{
	Name: "provider_standing", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(ssoRuleStatus)),
}

var standingState = func() *table {
	t := rowSetTable(ruleStatusTable, func(s *State) *rowSet[ssoRuleStatus] { return &s.sso.ruleStatuses },
		validatingDecoder(func(_ *State, st ssoRuleStatus) bool { return st.state <= notSignedInAgain && st.matchedRules != "" }))
	t.salvage = salvagedAt(Level10, t.loadRow)
	return t.onRestore(restoresPasswords)
}()

func (st ssoRuleStatus) key() rowKey { return rowKey{uint64(st.account)} }

func (st *ssoRuleStatus) columns(c *columnVisitor) {
	c.number("account", &st.account)
	c.number("state", &st.state)
	c.number("after_entry", &st.checkedAfterIndex)
	c.blob("rules", &st.matchedRules)
	c.blob("cause", &st.likelyCause)
}

func (st ssoRuleStatus) row() row.Row { return rowOf(ruleStatusTable, &st) }
