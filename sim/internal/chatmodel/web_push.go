package chatmodel

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/coverage"
	"parley/sim/plan"
)

// This file models the cluster's web push key, subscriptions and notification preferences, as specified in
// docs/internals/rules/notifications.md. alerts.go models which messages notify whom.

// webPush is the cluster's notification state, apart from its settings.
type webPush struct {
	// used is set once a command about notifications, push settings, preferences or the sidebar has run. Until then
	// checkNotifyPushes has nothing to check.
	used          bool
	key           versioned[chat.PushKey]
	epoch         versioned[uint64] // epoch of the cluster that may send notifications
	subscriptions []*Subscription   // current subscriptions, oldest first
}

// Subscription is a device's push subscription, created by one Subscribe command.
type Subscription struct {
	chat.Subscribe
	ID     uint64
	Device *Device

	notifiedThrough  versioned[uint64] // the last log index that leaders have committed as notified
	displacedAtIndex uint64            // the last log index at which another sign-in had displaced the device
}

// Subscriptions returns the current subscriptions.
func (m *Model) Subscriptions() []*Subscription { return m.push.subscriptions }

// Subscription returns the device's subscription at a log position, or nil. d may be nil.
func (d *Device) Subscription(pos uint64) *Subscription {
	if d == nil {
		return nil
	}
	return d.subscription.at(pos)
}

// PushKey returns the cluster's web push key at a log position, or zero.
func (m *Model) PushKey(pos uint64) chat.PushKey { return m.push.key.at(pos) }

// PushOff reports whether the push setting is off at a log position.
func (m *Model) PushOff(pos uint64) bool { return m.settings.displayValues["push"].at(pos) == "off" }

// PushDelay returns the push-delay setting at a log position.
func (m *Model) PushDelay(pos uint64) time.Duration {
	delay, _ := time.ParseDuration(m.settings.displayValues["push-delay"].at(pos))
	return delay
}

// PushUnconfirmed reports whether the cluster of an epoch inherited its key through a restore that no operator has
// confirmed.
func (m *Model) PushUnconfirmed(pos, epoch uint64) bool {
	return m.PushKey(pos) != chat.PushKey{} && m.push.epoch.at(pos) != epoch
}

// notifyCommand runs a command about notifications. d is nil for the leader.
func (m *Model) notifyCommand(d *Device, cmd chat.Command) chat.Result {
	m.push.used = true
	switch c := cmd.(type) {
	case chat.SetNotify:
		return m.setNotify(d.Account, c)
	case chat.SetNotifyLevel:
		member, code := m.findOwnMembership(d.Account, c.In)
		if code = cmp.Or(code, valueIf(c.Level > chat.NotifyNothing, chat.BadNotifySetting)); code != chat.OK {
			return errorResult(code)
		}
		member.level.set(m.stamp.Index, c.Level)
		return chat.Result{Conversation: member.Conversation.ID}
	case chat.AskPushKey:
		key := m.PushKey(Now).Public
		return cmp.Or(errorResult(cmp.Or(valueIf(m.PushOff(Now), chat.PushOff), valueIf(key == "", chat.Retry))),
			chat.Result{Label: key})
	case chat.SetPushKey:
		if m.PushKey(Now) == (chat.PushKey{}) {
			m.push.key.set(m.stamp.Index, c.Key)
			m.push.epoch.set(m.stamp.Index, c.Epoch)
		}
	case chat.Subscribe:
		return m.subscribe(d, c)
	case chat.Unsubscribe:
		m.endSubscriptions("", func(sub *Subscription) bool { return sub.Device == d })
	case chat.Notified:
		for _, item := range c.Items {
			m.applyNotifyProgress(item)
		}
	}
	return chat.Result{}
}

func (m *Model) confirmRestore(c chat.ConfirmRestore) {
	m.provider.Epoch = c.Epoch
	m.setBucket(chat.SetBucket{URL: m.Bucket(Now).URL, Epoch: c.Epoch})
	if m.PushKey(Now) != (chat.PushKey{}) {
		m.push.epoch.set(m.stamp.Index, c.Epoch)
	}
}

// setPush changes one of the cluster's push settings. The only invalid values that workloads use are "0s" and "maybe".
func (m *Model) setPush(c chat.Set) chat.Result {
	m.push.used = true
	switch {
	case c.Value == "0s", c.Value == "maybe":
		return errorResult(chat.BadSetting)
	case c.Name != "push-delay" && m.expected.caller != nil:
		return errorResult(chat.NotAllowed)
	}
	m.settings.setText(m.stamp.Index, c.Name, c.Value)
	m.endSubscriptions(coverage.PushHostDropped, func(sub *Subscription) bool {
		return m.PushService(sub.Endpoint, Now).Name == ""
	})
	for _, a := range m.accounts {
		m.endAlerts(a, "", func(*Alert) bool { return m.PushOff(Now) })
	}
	return chat.Result{}
}

const minutesOfDay = 24 * 60

func (m *Model) setNotify(by *Account, c chat.SetNotify) chat.Result {
	n := by.notifySettings.now()
	given := c.Settings
	if c.Parts&chat.NotifyPause != 0 {
		n.PausedUntil = given.PausedUntil
	}
	if c.Parts&chat.NotifyQuiet != 0 {
		n.QuietFrom = given.QuietFrom
		n.QuietTo = given.QuietTo
		n.Zone = given.Zone
		n.OffsetMin = given.OffsetMin
		if onlyHours := given.QuietDays == 0 && given.QuietFrom != given.QuietTo; !onlyHours {
			n.QuietDays = valueIf(given.QuietDays != chat.NoQuietDays, given.QuietDays)
		}
	}
	if c.Parts&chat.NotifyText != 0 {
		n.HideText = given.HideText
	}
	badHours := min(n.QuietFrom, n.QuietTo) < 0 || max(n.QuietFrom, n.QuietTo) >= minutesOfDay
	badQuietTime := badHours || n.QuietDays > 127 || strings.Contains(n.Zone, " ")
	if c.Parts > 7+chat.NotifyKeywords || n.PausedUntil < 0 || badQuietTime {
		return errorResult(chat.BadNotifySetting)
	}
	if c.Parts&chat.NotifyKeywords != 0 {
		if by.IsIntegration() {
			return errorResult(chat.NotAllowed)
		}
		if refused := validateKeywords(given.Keywords); refused.Code != chat.OK {
			return refused
		}
		n.Keywords = given.Keywords
	}
	by.notifySettings.set(m.stamp.Index, n)
	return chat.Result{}
}

// NotifySettings returns the account's notification settings at a log position.
func (a *Account) NotifySettings(pos uint64) chat.NotifySettings { return a.notifySettings.at(pos) }

// ZoneOffset returns a fixed time zone's offset in minutes east of UTC, if simulated servers know the zone.
func ZoneOffset(zone string) (minutes int, known bool) {
	minutes, known = map[string]int{"UTC": 0, "Asia/Kathmandu": 345, "America/New_York": -300}[zone]
	return minutes, known
}

// IsInQuietPeriod reports whether a pause or quiet hours apply at a log position and date.
func (a *Account) IsInQuietPeriod(pos uint64, date int64) bool {
	n := a.notifySettings.at(pos)
	offset, known := ZoneOffset(n.Zone)
	local := date/60_000 + int64(offset+valueIf(!known, n.OffsetMin))
	minute := int(local % minutesOfDay)
	if weekday := (local/minutesOfDay + 4) % 7; n.QuietDays&(1<<weekday) != 0 { // day 0 is a Thursday
		return true
	}
	if n.QuietFrom > n.QuietTo { // the quiet hours span midnight
		return date < n.PausedUntil || minute >= n.QuietFrom || minute < n.QuietTo
	}
	return date < n.PausedUntil || (minute >= n.QuietFrom && minute < n.QuietTo)
}

// hostOf returns an endpoint's host, or "" if it is not a plain HTTPS URL. It detects only the errors that workloads
// produce.
func hostOf(endpoint string) string {
	rest, secure := strings.CutPrefix(endpoint, "https://")
	host, _, hasPath := strings.Cut(rest, "/")
	return valueIf(secure && hasPath && !strings.ContainsAny(rest, `@#\ `), host)
}

// PushService returns an endpoint's push service at a log position, or zero if servers may not send to it.
func (m *Model) PushService(endpoint string, pos uint64) chat.PushService {
	host := hostOf(endpoint)
	is := func(pattern string) bool {
		return host == pattern || (pattern[0] == '*' && strings.HasSuffix(host, pattern[1:]))
	}
	added := strings.Split(m.settings.displayValues["push-hosts"].at(pos), ",")
	if i := slices.IndexFunc(added, is); i >= 0 {
		return chat.PushService{Name: added[i], Added: true}
	}
	switch {
	case is("fcm.googleapis.com"):
		return chat.PushService{Name: "Google"}
	case is("updates.push.services.mozilla.com"):
		return chat.PushService{Name: "Mozilla"}
	case is("*.notify.windows.com"):
		return chat.PushService{Name: "Microsoft"}
	case is("*.push.apple.com"):
		return chat.PushService{Name: "Apple"}
	}
	return chat.PushService{}
}

func (m *Model) validateSubscription(c chat.Subscribe) chat.Result {
	bad := func(part string) chat.Result { return chat.Result{Code: chat.BadSubscription, Label: part} }
	switch {
	case m.PushOff(Now):
		return errorResult(chat.PushOff)
	case hostOf(c.Endpoint) == "":
		return bad("endpoint")
	case m.PushService(c.Endpoint, Now).Name == "":
		return chat.Result{Code: chat.PushHost, Label: hostOf(c.Endpoint)}
	case len(c.PublicKey) != 65 || len(c.Auth) != 16:
		return bad("keys")
	case !strings.HasPrefix(c.Page, "https://") || strings.Count(c.Page, "/") != 2:
		return bad("page")
	case c.ServerKey == "" || c.ServerKey != m.PushKey(Now).Public:
		return bad("server-key")
	}
	return chat.Result{}
}

func (m *Model) subscribe(d *Device, c chat.Subscribe) chat.Result {
	if r := m.validateSubscription(c); r.Code != chat.OK {
		m.observer.RecordMark(coverage.SubscriptionRefused)
		return r
	}
	sub := &Subscription{Subscribe: c, ID: m.stamp.Index, Device: d}
	switch old := d.Subscription(Now); {
	case old == nil:
		m.observer.RecordMark(coverage.Subscribed)
		sub.notifiedThrough.set(m.stamp.Index, m.stamp.Index)
	case old.Subscribe == c:
		return chat.Result{}
	default: // pending alerts go to the new endpoint
		m.markIf(old.hasPending(), coverage.SubscriptionRenewed)
		sub.notifiedThrough = slices.Clone(old.notifiedThrough)
		sub.displacedAtIndex = old.displacedAtIndex
	}
	m.endSubscriptions("", func(old *Subscription) bool { return old.Device == d })
	m.endSubscriptions(coverage.EndpointTaken, func(old *Subscription) bool { return old.Endpoint == c.Endpoint })
	d.subscription.set(m.stamp.Index, sub)
	m.push.subscriptions = append(m.push.subscriptions, sub)
	return chat.Result{}
}

// endSubscriptions ends the matching subscriptions. It records the coverage point for each, unless mark is empty.
func (m *Model) endSubscriptions(mark plan.Mark, ends func(*Subscription) bool) {
	m.push.subscriptions = filter(m.push.subscriptions, func(sub *Subscription) bool {
		if ends(sub) {
			sub.Device.subscription.set(m.stamp.Index, nil)
			m.markIf(mark != "", mark)
		}
		return sub.Device.Subscription(Now) == sub
	})
}

func (m *Model) markIf(condition bool, mark plan.Mark) {
	if condition {
		m.observer.RecordMark(mark)
	}
}

// applyNotifyProgress trusts the leader's report, because the "notifications" checker has already verified it.
func (m *Model) applyNotifyProgress(item chat.NotifiedItem) {
	if sub := firstMatch(m.push.subscriptions, func(sub *Subscription) bool {
		return sub.ID == item.Subscription
	}); sub != nil {
		sub.notifiedThrough.set(m.stamp.Index, max(sub.notifiedThrough.now(), item.Through))
		m.endSubscriptions("", func(other *Subscription) bool { return item.Gone && other == sub })
	}
}

// notifyState is the response to ShowNotify, without the per-conversation levels.
type notifyState struct {
	settings            chat.NotifySettings
	serverKey, endpoint string
	off, unconfirmed    bool
	delayMs             int64
}

func (m *Model) notifyState(d *Device, pos, epoch uint64) (notifyState, []chat.ConversationLevel) {
	var levels []chat.ConversationLevel
	for _, v := range m.conversations {
		if member := v.Member(d.Account, pos); member != nil && member.level.at(pos) != chat.NotifyDefault {
			levels = append(levels, chat.ConversationLevel{Conversation: v.ID, Level: member.level.at(pos)})
		}
	}
	return notifyState{d.Account.notifySettings.at(pos), m.PushKey(pos).Public,
		cmp.Or(d.Subscription(pos), &Subscription{}).Endpoint,
		m.PushOff(pos), m.PushUnconfirmed(pos, epoch), m.PushDelay(pos).Milliseconds()}, levels
}

func (m *Model) notifyDifference(d *Device, r *replica.Reply) *difference {
	n := r.Notify
	want, levels := m.notifyState(d, uint64(r.Pos.Index), r.Pos.Epoch)
	return cmp.Or(valueDifference(notifyState{n.Settings, n.ServerKey, n.Endpoint, n.Off, n.Unconfirmed, n.DelayMs}, want,
		formatFields), listsDiffer(n.Levels, levels, formatFields))
}

// checkNotifyPushes checks that a feed is notified of each entry in the current step that changes its response to
// ShowNotify or ListChoices.
func (s *Server) checkNotifyPushes(f *observedFeed) {
	m := s.model
	for pos := max(s.appliedBefore, f.grantedAt) + 1; pos <= s.applied && f.Live && m.push.used; pos++ {
		epoch := m.push.epoch.at(pos)
		was, wasLevels := m.notifyState(f.device, pos-1, epoch)
		is, levels := m.notifyState(f.device, pos, epoch)
		tells := func(p *replica.Push) bool { return p.NotifyChanged && uint64(p.Pos.Index) == pos }
		if a := f.device.Account; !slices.Equal(a.preferencesAt(pos-1), a.preferencesAt(pos)) && !s.hasPush(f, tells) {
			s.reportFeedViolation(f, "did not notify a device that its account's preferences changed", pos, "nothing", "a push")
		}
		if a := f.device.Account; a.sidebar.at(pos-1) != a.sidebar.at(pos) && !s.hasPush(f, tells) {
			s.reportFeedViolation(f, "did not notify a device that its account's sidebar changed", pos, "nothing", "a push")
		}
		if (was != is || !slices.Equal(wasLevels, levels)) && !s.hasPush(f, tells) {
			s.reportFeedViolation(f, "did not notify a device that its notification settings changed",
				pos, "nothing", "a push")
		}
	}
}
