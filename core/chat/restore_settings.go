package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"parley/core/chat/internal/chars"
)

// This file contains the restore rules for settings, SSO, email and retention. They choose the safer value, because an
// operator can undo a restriction, but cannot undo a leak or bring back what retention has erased.

// settingRule declares what a restore does if some settings were changed after the backup.
type settingRule struct {
	names  string // separated by spaces
	effect string // text for the manual
	// choose returns the value for the restored cluster, given the values in the backup and in the newer state,
	// formatted as by DescribeSettings. It is nil if the backup's value stays, or if another rule decides.
	choose func(was, later string) string
}

var settingRules = []settingRule{
	{"registration", "The stricter value", stricterOf("open", "invite", "closed")},
	{"login-policy", "The stricter value", stricterOf("multi", "exclusive")},
	{"second-factor", "The stricter value", stricterOf("optional", "required")},
	{"take-back edit", "The stricter value", stricterOf("always", "day")},
	{"add-emoji", "The stricter value", stricterOf("members", "admins")},
	{"push link-previews", "The stricter value", stricterOf("on", "off")},
	{"push-hosts", "The hosts that both have", commonHosts},
	{"min-password backup-keep", "The higher value", higherNumber},
	{"session-max session-idle unconfirmed-max", "The shorter time", shorterPeriod},
	{"hide-names backup-off-site backup-continuous", "On if it is on in either", stricterOf("off", "on")},
	{"backup-every", "On if it is on in either", newerValueIfOff},
	{requireProviderName, "Required if it is required in either. If SSO is off, members need reset links and " +
		"registration is closed instead.", nil},
	{"backup-recipient backup-location", "Backups wait", nil},
	{"auth send-rate send-burst max-body max-queue max-devices page-accounts page-messages lease max-file file-quota " +
		"file-quota-cluster guest-daily-files contact team-name call-url push-delay max-rooms max-created max-joined " +
		"max-added max-added-person max-added-room max-members cluster-rooms cluster-memberships max-invites " +
		"max-blocked max-logins daily-bytes max-reactions max-scheduled cluster-scheduled", "As in the backup", nil},
}

// settingRuleOf returns the restore rule for a setting, or nil if it has none.
func settingRuleOf(name string) *settingRule {
	for i, r := range settingRules {
		if slices.Contains(strings.Fields(r.names), name) {
			return &settingRules[i]
		}
	}
	return nil
}

// stricterOf returns a function that chooses the more restrictive of two values. The arguments list the setting's
// values from least to most restrictive.
func stricterOf(values ...string) func(was, later string) string {
	return func(was, later string) string {
		return values[max(slices.Index(values, was), slices.Index(values, later))]
	}
}

func higherNumber(was, later string) string {
	a, _ := strconv.Atoi(was)
	b, _ := strconv.Atoi(later)
	return strconv.Itoa(max(a, b))
}

func shorterPeriod(was, later string) string {
	a, _ := parsePeriod(was)
	b, _ := parsePeriod(later)
	if b != 0 && (a == 0 || b < a) {
		return later
	}
	return was
}

func newerValueIfOff(was, later string) string {
	if was == "off" {
		return later
	}
	return was
}

func commonHosts(was, later string) string {
	return cmp.Or(strings.Join(intersection(strings.Split(was, ","), strings.Split(later, ",")), ","), "none")
}

// intersection returns the items of one list that another has too.
func intersection(list, other []string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(item string) bool { return !slices.Contains(other, item) })
}

func (c *historyComparison) compareSettings() {
	after := c.newer.DescribeSettings()
	for i, was := range c.restored.DescribeSettings() {
		rule := settingRuleOf(was.Name)
		if rule == nil || rule.choose == nil {
			continue
		}
		value := rule.choose(was.Value, after[i].Value)
		if was.Name == "session-max" && value != "off" && c.hasDefaultSSOLimit() {
			value = shorterPeriod(value, formatPeriod(ssoSessionMaxNs/second))
		}
		if was.Name == "registration" && c.requiresSSO() && !c.restored.sso.isOn() {
			value = "closed" // nothing else would stop sign-ups with a password
		}
		if value != was.Value {
			c.recordChange(saferSetting(was.Name+" is "+value, undoRemedy("parleyd set %s %s", was.Name, was.Value)), Set{was.Name, value})
		}
	}
	if c.requiresSSO() && c.restored.sso.isOn() && !c.restored.settings.RequireProvider {
		c.recordChange(saferSetting(requireProviderName+" is required", undoRemedy("parleyd set %s optional", requireProviderName)),
			RestrictRestore{Op: restrictToSSO})
	}
}

// hasDefaultSSOLimit reports whether the default limit for SSO sessions applies in the backup or the newer state,
// because SSO is on and session-max is off.
func (c *historyComparison) hasDefaultSSOLimit() bool {
	hasLimit := func(s *State) bool { return s.sso.isOn() && s.settings.SessionMaxSec == 0 }
	return hasLimit(c.backup.State) || hasLimit(c.newer)
}

// requiresSSO reports whether the backup or the newer state requires SSO.
func (c *historyComparison) requiresSSO() bool {
	requires := func(s *State) bool { return s.sso.isOn() && s.settings.RequireProvider }
	return requires(c.backup.State) || requires(c.newer)
}

// withOtherOptions introduces a suggested command that the operator must complete, because this package cannot
// interpret the stored options.
const withOtherOptions = "To undo, add your secret and any other options to"

func (c *historyComparison) compareProvider() {
	was := c.restored.sso.provider
	later := c.newer.sso.provider
	if !was.isOn() || c.hasDiverged {
		return
	}
	next := was
	switch {
	case later.Everybody:
	case was.Everybody:
		next.Everybody = false
		next.Domains = later.Domains
		next.Groups = later.Groups
	default:
		next.Domains = intersection(was.Domains, later.Domains)
		next.Groups = intersection(was.Groups, later.Groups)
	}
	undo := undoRemedy("parleyd sso set --issuer %s --client-id %s", was.Issuer, was.ClientID)
	if was.Everybody {
		undo.Command = append(undo.Command, "--allow-everybody")
	}
	for _, domain := range was.Domains {
		undo.Command = append(undo.Command, "--allow-domain", chars.Fold(domain))
	}
	for _, group := range was.Groups {
		undo.Command = append(undo.Command, "--allow-group", group)
	}
	// Without rules, everyone who has an account can sign in, which is more than any rule allows.
	limits := func(p Provider) bool { return !p.Everybody && len(p.allRules()) > 0 }
	switch {
	case later.Issuer != was.Issuer, later.ClientID != was.ClientID, (limits(was) || limits(later)) && !limits(next):
		undo.Purpose = withOtherOptions
		c.recordChange(saferSetting("SSO is off, because its provider, client or rules were replaced", undo), SetProvider{})
	case next.Everybody != was.Everybody || len(next.allRules()) != len(was.allRules()):
		c.recordChange(saferSetting("SSO allows only: "+cmp.Or(strings.Join(next.allRules(), ", "), "invited users"), undo),
			SetProvider{next})
	}
}

func (c *historyComparison) compareRelay() {
	was := c.restored.mail.Relay()
	later := c.newer.mail.Relay()
	switch {
	case !was.IsOn() || c.hasDiverged:
	case later.Server != was.Server || later.PublicURL != was.PublicURL:
		c.recordChange(saferSetting("email is off, because its relay or public URL was replaced",
			remedy(withOtherOptions, "parleyd mail set --relay %s --from %s --url %s", was.Server, was.From, was.PublicURL)),
			SetMailRelay{Relay: MailRelay{NoResets: was.NoResets || later.NoResets}})
	case later.NoResets && !was.NoResets:
		was.NoResets = true
		c.recordChange(saferSetting("password resets by email are off", undoRemedy("parleyd mail set --password-resets=on")),
			SetMailRelay{Relay: was})
	}
}

func (c *historyComparison) compareRetention() {
	cluster := c.restored.erasure.retentionSec
	laterCluster := c.newer.erasure.retentionSec
	isLonger := func(was, later int64) bool { return was > 0 && (later <= 0 || later > was) }
	if isLonger(cluster, laterCluster) {
		c.recordChange(saferSetting("the cluster has the longer retention", undoRemedy("parleyd retention %s", retentionDays(cluster))),
			SetRetention{Cluster: true, Seconds: laterCluster})
	}
	forRooms(func(c *historyComparison, r, after *room) {
		last, isKnown := c.newer.restores.accessTo(after, 0)
		if isKnown && last.retention != r.retention && isLonger(cmp.Or(r.retention, cluster), cmp.Or(last.retention, laterCluster)) {
			c.recordChange(saferSetting(r.name+" has the longer retention", undoRemedy("parleyd retention %s %s", r.name, retentionDays(r.retention))).withRoom(r),
				SetRetention{Room: r.thread.id, Seconds: last.retention})
		}
	})(c)
	if c.restored.erasure.importDateMapping != (dateMapping{}) && c.newer.erasure.importDateMapping == (dateMapping{}) {
		c.recordChange(saferSetting("retention counts from the import", undoRemedy("parleyd retention --imported by-date")), AgeImports{})
	}
}

// retentionDays formats a retention period as an argument for `parleyd retention`. The period must not be KeepForever.
func retentionDays(seconds int64) string {
	if seconds == 0 {
		return "cluster"
	}
	return fmt.Sprint((seconds + daySec - 1) / daySec)
}
