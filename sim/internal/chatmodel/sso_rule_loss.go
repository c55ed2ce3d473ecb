package chatmodel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// This file models what happens when users lose the SSO domain or group that admitted them, from level 10 on, as
// specified in docs/internals/rules/sign-in.md. Workloads give a provider at most one rule, and never omit groups or change
// subjects.

// ruleStatus records which admission rule admits a linked user, and whether the user has stopped matching it.
type ruleStatus struct {
	rule string // the rule that last admitted the user
	// lostAfterIndex is the index of the entry that recorded that the user no longer matches the rule, or of the entry
	// after which the last refresh was requested.
	lostAfterIndex uint64
	cause          string
	state          string // empty, or one of the constants below
}

// The values of ruleStatus.state.
const (
	awaitsOtherRefreshes = "awaits witnesses"
	lostWithOthers       = "lost with others"
	unexplained          = "unexplained"
	notSignedInAgain     = "not back"
)

func (m *Model) providerRule() string {
	p := m.provider
	domain := valueIf(len(p.Domains) > 0, "domain "+strings.Join(p.Domains, ""))
	return cmp.Or(domain, valueIf(len(p.Groups) > 0, "group "+strings.Join(p.Groups, "")))
}

// currentRuleOf returns the rule that currently admits an account.
func (m *Model) currentRuleOf(a *Account) string {
	return cmp.Or(valueIf(!a.ssoIdentity.now().matched, "invite"), m.providerRule(), "anybody")
}

func (m *Model) ruleOf(a *Account) string {
	return cmp.Or(a.ssoIdentity.now().ruleStatus.rule, m.currentRuleOf(a))
}

func (m *Model) setRuleStatus(a *Account, st ruleStatus) {
	l := a.ssoIdentity.now()
	l.ruleStatus = st
	a.ssoIdentity.set(m.stamp.Index, l)
}

func (m *Model) setRuleState(a *Account, state string) {
	st := a.ssoIdentity.now().ruleStatus
	st.rule = m.ruleOf(a)
	st.state = state
	m.setRuleStatus(a, st)
}

func (m *Model) accountsInRuleState(state string) []*Account {
	return filter(m.accounts, func(a *Account) bool {
		return m.isLinked(a, Now) && a.ssoIdentity.now().ruleStatus.state == state
	})
}

func (m *Model) filterByRule(rule string, list []*Account) []*Account {
	return filter(list, func(a *Account) bool { return m.ruleOf(a) == rule })
}

func (m *Model) recordRulePassed(a *Account, askedAfter uint64) {
	if a.ssoIdentity.now().ruleStatus.state == lostWithOthers {
		for _, other := range m.filterByRule(m.ruleOf(a), m.accountsInRuleState(lostWithOthers)) {
			m.setRuleState(other, notSignedInAgain)
		}
	}
	m.setRuleStatus(a, ruleStatus{rule: m.currentRuleOf(a), lostAfterIndex: askedAfter})
}

func (m *Model) markUnexplained(a *Account) {
	m.markRejected(a)
	m.pauseAllHeldBy(a, chat.PausedBySuspension)
	m.setRuleState(a, unexplained)
}

func (m *Model) recordRuleLoss(a *Account, c chat.Claims) {
	st := ruleStatus{rule: m.ruleOf(a), lostAfterIndex: m.stamp.Index, state: awaitsOtherRefreshes}
	switch kind, name, _ := strings.Cut(st.rule, " "); {
	case st.rule != m.providerRule():
		st.cause = "the rule that admitted them was taken away with `parleyd sso set`"
	case kind == "group":
		st.cause = "the group `" + name + "` was renamed, moved or deleted at the provider, " +
			"or the claim with the groups was dropped or renamed"
	case c.Domain == "":
		st.cause = "the provider has stopped sending addresses, or saying that they are verified"
	default:
		st.cause = "their addresses have moved from the domain `" + name + "` to `" + c.Domain + "`"
	}
	m.observer.RecordMark(coverage.RemovedAtProvider)
	m.setRuleStatus(a, st)
	m.endAllDevices(a, ssoDisplayName)
	m.dropToken(a, true)
	a.revokeTemporaryCredentials()
	m.revokeResetLinks(a, true)
	m.pauseAllHeldBy(a, chat.PausedBySuspension)
}

// countRefreshesByRule counts the accounts that a rule admitted and that have a refresh token: those confirmed since
// lastLoss, those whose refresh is failing, and those not yet checked.
func (m *Model) countRefreshesByRule(rule string, lastLoss uint64) (passed, inDoubt, open int) {
	all := m.filterByRule(rule, filter(m.accounts, (*Account).HasRefreshToken))
	others := filter(all, func(a *Account) bool { return a.ssoIdentity.now().ruleStatus.lostAfterIndex < lastLoss })
	inDoubt = count(others, (*Account).LastRefreshFailed)
	return len(all) - len(others), inDoubt, len(others) - inDoubt
}

// classifyRuleLosses runs after a response from the provider. It decides whether the users who lost a rule have left, or
// the rule itself has broken. r is the entry's result so far.
func (m *Model) classifyRuleLosses(r chat.Result, date int64) chat.Result {
	var lastLoss uint64
	var rules []string
	for _, a := range m.accountsInRuleState(awaitsOtherRefreshes) {
		lastLoss = max(lastLoss, a.ssoIdentity.now().ruleStatus.lostAfterIndex)
		if !slices.Contains(rules, m.ruleOf(a)) {
			rules = append(rules, m.ruleOf(a))
		}
	}
	var leavers, together, late []*Account
	doubts := 0
	for _, rule := range rules {
		lost := m.filterByRule(rule, m.accountsInRuleState(awaitsOtherRefreshes))
		switch passed, inDoubt, open := m.countRefreshesByRule(rule, lastLoss); {
		case open > 0 && passed < max(3, len(lost)):
			return r
		case passed == 0 && m.filterByRule(rule, m.accountsInRuleState(lostWithOthers)) != nil:
			late = append(late, lost...)
		case passed == 0, len(lost) >= 3 && len(lost) > passed:
			together = append(together, lost...)
			doubts += inDoubt
		default:
			leavers = append(leavers, lost...)
		}
	}
	passed, _, open := m.countRefreshesByRule(m.providerRule(), lastLoss)
	if presentRuleIsUntried := passed == 0 && open > 0; r.Sent || (together != nil && presentRuleIsUntried) {
		return r
	}
	if len(together) == 1 {
		leavers = append(leavers, valueIf(doubts == 0, together)...)
		together = nil
	}
	for _, a := range slices.Concat(together, late) {
		m.setRuleState(a, lostWithOthers)
	}
	return cmp.Or(m.postSSONotice(m.describeRuleLosses(leavers, together), date), r)
}

const maxNamesListed = 10

func listNames(accounts []*Account) string {
	var names []string
	for _, a := range accounts[:min(maxNamesListed, len(accounts))] {
		names = append(names, a.Name)
	}
	return strings.Join(names, ", ") + valueIf(len(accounts) > maxNamesListed,
		fmt.Sprintf(", and %d more", len(accounts)-maxNamesListed))
}

// describeSignedOutUsers returns the text that lists the users who have not signed in again, for when the warning about
// the rules is resolved.
func (m *Model) describeSignedOutUsers() string {
	all := m.accountsInRuleState(notSignedInAgain)
	for _, a := range all {
		m.setRuleState(a, unexplained)
	}
	absent := filter(all, func(a *Account) bool { return !a.Suspended })
	return valueIf(absent != nil,
		"\n\nNot signed in again so far: "+listNames(absent)+
			". Their invites still work, so offboard those who have left.")
}

func (m *Model) describeRuleLosses(leavers, together []*Account) string {
	var reports []string
	for i, a := range leavers {
		m.observer.RecordMark(coverage.LeftGroup)
		m.setRuleStatus(a, ruleStatus{})
		m.markRemoved(a)
		reports = append(reports, valueIf(i < maxNamesListed, []string{removalNotice(a, outsideRules)})...)
	}
	if more := len(leavers) - maxNamesListed; more > 0 {
		reports = append(reports,
			fmt.Sprintf("The same holds for %d more. `parley user list` marks them as removed.", more))
	}
	if together == nil {
		return strings.Join(reports, "\n\n")
	}
	m.observer.RecordMark(coverage.RuleLostByAll)
	w := chat.Warn{Topic: "cluster provider rules",
		Text: "company sign-in has stopped admitting several people at once, " +
			"and has signed them out: " + listNames(together) +
			". Probably " + together[0].ssoIdentity.now().ruleStatus.cause +
			". `parleyd sso test` shows what the provider sends, " +
			"and `parleyd sso set` changes the rules. Then they can sign in again. If they are to stay out, suspend them"}
	isOpen := slices.ContainsFunc(m.warnings, func(open chat.Warn) bool { return open.Topic == w.Topic })
	if !isOpen && len(m.warnings) < m.sizes.Warnings && firstMatch(m.accounts, (*Account).receivesWarnings) != nil {
		m.warnings = append(m.warnings, w)
	}
	return strings.Join(append(reports, "Warning: "+w.Text), "\n\n")
}
