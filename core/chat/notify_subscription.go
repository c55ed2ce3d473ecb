package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// Subscription is the Web Push endpoint of one device (RFC 8030). Anyone who has it and the cluster's key can notify
// the device, so it is revealed only to that device.
type Subscription struct {
	ID     uint64 // log index of the Subscribe
	Device DeviceID

	// Through is the log index up to which notifications have been handled: the push service has accepted them, or they
	// were skipped. Only a Notified command advances it. A new leader resumes from here.
	Through uint64

	Endpoint        string
	PublicKey, Auth string // the browser's keys for RFC 8291
	Page            string // origin of the web app, which a tap on a notification opens

	Service PushService // derived from Endpoint; not stored
}

// BadSubscription means that a browser's push subscription is invalid. `Result.Label` identifies the field:
// `endpoint`, `keys`, `server-key` or `page`.
// Rejected: turn notifications off and on again on that device.
const BadSubscription Code = "E_BAD_SUBSCRIPTION"

// The sizes of a subscription's fields, in bytes.
const (
	maxEndpointBytes   = 2000
	maxPageOriginBytes = 300
	publicKeyBytes     = 65
	authBytes          = 16
)

// Subscribe sets or replaces the calling device's subscription. It removes any other subscription with this endpoint,
// because a browser has one endpoint regardless of who signs in.
type Subscribe struct {
	Endpoint string
	// PublicKey and Auth are the browser's encryption keys as raw bytes. The server omits a PublicKey that is not a
	// point on the curve.
	PublicKey, Auth string
	ServerKey       string // the key that the browser subscribed with; see AskPushKey
	Page            string
}

func (c Subscribe) info() Info {
	return Info{
		Kind: 56, Name: "subscribe", Level: Teams, From: FromAccounts, Rate: Writing,
		Bytes: len(c.Endpoint) + len(c.PublicKey) + len(c.Auth) + len(c.ServerKey) + len(c.Page),
	}
}

func (c Subscribe) fields(v *codec.Visitor) Command {
	v.Text(&c.Endpoint, &c.PublicKey, &c.Auth, &c.ServerKey, &c.Page)
	return c
}

func (c Subscribe) apply(s *State, x execution) {
	sub := Subscription{
		ID: x.at.Index, Device: x.id, Through: x.at.Index, Service: s.notifications.webPush.service(c.Endpoint),
		Endpoint: strings.Clone(c.Endpoint), PublicKey: strings.Clone(c.PublicKey), Auth: strings.Clone(c.Auth),
		Page: strings.Clone(c.Page),
	}
	switch refusal := s.notifications.refuseSubscription(&sub); {
	case s.notifications.webPush.Off:
		x.out.Result.Code = PushOff
	case refusal.Code != OK:
		x.out.Result = refusal
	case c.ServerKey != s.notifications.webPush.Key.Public:
		x.out.Result = Result{Code: BadSubscription, Label: "server-key"}
	default:
		s.notifications.subscribe(x.caller(), sub, x.out)
	}
}

func (ns *Notifications) refuseSubscription(sub *Subscription) Result {
	bad := func(part string) Result { return Result{Code: BadSubscription, Label: part} }
	switch host, ok := pushHostOf(sub.Endpoint); {
	case !ok:
		return bad("endpoint")
	case sub.Service == PushService{}:
		return Result{Code: PushHost, Label: host}
	case len(sub.PublicKey) != publicKeyBytes || len(sub.Auth) != authBytes:
		return bad("keys")
	case !validOrigin(sub.Page):
		return bad("page")
	case ns.webPush.Key == PushKey{}:
		return bad("server-key")
	}
	return Result{}
}

func validOrigin(page string) bool {
	scheme, host, _ := strings.Cut(page, "://")
	isHTTP := scheme == "https" || scheme == "http"
	isOnlyHost := host != "" && chars.PrintableASCII(host) && !strings.ContainsAny(host, `/\?#@"<>`)
	return isHTTP && isOnlyHost && len(page) <= maxPageOriginBytes
}

func (ns *Notifications) subscribe(a *account, sub Subscription, out *Outcome) {
	// Keep the delivery progress, so that pending notifications go to the new endpoint.
	if old, ok := ns.SubscriptionOf(sub.Device); ok {
		sub.Through = old.Through
		old.ID = sub.ID
		if sub == old {
			return
		}
	}
	ns.addSubscription(a, sub)
	ns.s.touchRow(subscriptionTable, rowKey{uint64(a.uid), sub.ID})
	for _, other := range slices.Clone(ns.subscribers) {
		ns.endSubscriptions(other, out, func(old *Subscription) bool {
			return old.ID != sub.ID && (old.Device == sub.Device || old.Endpoint == sub.Endpoint)
		})
	}
	out.notifyChanged(a)
}

func compareSubscription(sub Subscription, id uint64) int { return cmp.Compare(sub.ID, id) }

func (ns *Notifications) addSubscription(a *account, sub Subscription) {
	n := a.mutableNotifications()
	if len(n.subscriptions) == 0 {
		ns.subscribers = insert(ns.subscribers, a, a.uid, compareUID)
	}
	n.subscriptions = insert(n.subscriptions, sub, sub.ID, compareSubscription)
}

func (a *account) subscription(id uint64) *Subscription {
	list := a.notifications().subscriptions
	if i, found := slices.BinarySearchFunc(list, id, compareSubscription); found {
		return &list[i]
	}
	return nil
}

// endSubscriptions removes an account's subscriptions for which ends is true, and the alerts that were pending only for
// them.
func (ns *Notifications) endSubscriptions(a *account, out *Outcome, ends func(*Subscription) bool) {
	n := a.notifications()
	for i := len(n.subscriptions) - 1; i >= 0; i-- {
		if !ends(&n.subscriptions[i]) {
			continue
		}
		ns.s.touchRow(subscriptionTable, rowKey{uint64(a.uid), n.subscriptions[i].ID})
		if n.subscriptions = slices.Delete(n.subscriptions, i, i+1); len(n.subscriptions) == 0 {
			ns.subscribers = without(ns.subscribers, a.uid, compareUID)
		}
		ns.dropDeliveredAlerts(a)
		out.notifyChanged(a)
	}
}

func (ns *Notifications) unsubscribe(d *device, out *Outcome) {
	ns.endSubscriptions(d.owner, out, func(sub *Subscription) bool { return sub.Device == d.id })
}

// Unsubscribe removes the subscription of the calling device, if it has one.
type Unsubscribe struct{}

func (Unsubscribe) info() Info {
	return Info{Kind: 57, Name: "unsubscribe", Level: Teams, From: FromAccounts, Rate: Unlimited, WhenFenced: true,
		WhenDiskIsShort: true}
}
func (c Unsubscribe) fields(*codec.Visitor) Command { return c }

func (Unsubscribe) apply(s *State, x execution) { s.notifications.unsubscribe(x.device, x.out) }

// Notified is the leader command that records the delivery progress of subscriptions. Items for removed subscriptions
// are ignored.
type Notified struct{ Items []NotifiedItem }

// NotifiedItem advances Subscription.Through. Gone means that the push service no longer knows the subscription, which
// is then removed.
type NotifiedItem struct {
	Account      UID
	Subscription uint64
	Through      uint64
	Gone         bool
}

func (Notified) info() Info {
	return Info{Kind: 73, Name: "notified", Level: Teams, From: FromLeader, Rate: Unlimited}
}

func (c Notified) fields(v *codec.Visitor) Command {
	for i := range v.List(&c.Items, 4) {
		item := &c.Items[i]
		v.Number(&item.Account)
		v.Number(&item.Subscription, &item.Through)
		v.Flag(&item.Gone)
	}
	return c
}

func (c Notified) apply(s *State, x execution) {
	for _, item := range c.Items {
		a := lookup(s.notifications.subscribers, item.Account, compareUID)
		if a == nil {
			continue
		}
		if sub := a.subscription(item.Subscription); sub != nil && item.Through > sub.Through {
			sub.Through = min(item.Through, x.at.Index)
			s.touchRow(subscriptionTable, rowKey{uint64(a.uid), sub.ID})
			s.notifications.dropDeliveredAlerts(a)
		}
		s.notifications.endSubscriptions(a, x.out,
			func(sub *Subscription) bool { return item.Gone && sub.ID == item.Subscription })
	}
}

// SubscriptionOf finds the subscription of a device.
func (ns *Notifications) SubscriptionOf(dev DeviceID) (Subscription, bool) {
	if d := ns.s.devices[dev]; d != nil {
		for _, sub := range d.owner.notifications().subscriptions {
			if sub.Device == dev {
				return sub, true
			}
		}
	}
	return Subscription{}, false
}

// Subscriptions returns an account's subscriptions by ID. The slice is valid only until the next entry is applied.
func (ns *Notifications) Subscriptions(uid UID) []Subscription {
	return ns.s.byUID(uid).notifications().subscriptions
}

// Subscribers lists the accounts that have a subscription, by UID.
func (ns *Notifications) Subscribers() []UID {
	list := make([]UID, len(ns.subscribers))
	for i, a := range ns.subscribers {
		list[i] = a.uid
	}
	return list
}

var subscriptionTable = &row.Table{
	Name: "subscription", Key: 2, Hot: true, Later: true, Columns: columnsOf(new(storedSubscription)),
}

var subscriptionState = &table{
	Table: subscriptionTable, check: func(s *State) error { return s.notifications.checkSubscriptions() },
	loadRow: func(s *State, v []row.Value) error { return s.notifications.loadSubscription(v) }, level: Teams,
	forget: func(s *State, d deletion) {
		s.notifications.endSubscriptions(d.account, d.out, func(*Subscription) bool { return true })
	},
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		if sub := s.byUID(UID(key[0])).subscription(key[1]); sub != nil {
			return sub.row(UID(key[0])), true
		}
		return row.Row{}, false
	},
	rows: func(s *State, each func(row.Row)) {
		for _, a := range s.notifications.subscribers {
			for _, sub := range a.notifications().subscriptions {
				each(sub.row(a.uid))
			}
		}
	},
	restore: restoresOnceConfirmed,
}

// storedSubscription is a row of subscriptionTable.
type storedSubscription struct {
	account UID
	Subscription
}

func (sub *storedSubscription) columns(c *columnVisitor) {
	c.number("account", &sub.account)
	c.number("entry", &sub.ID)
	c.number("through", &sub.Through)
	c.array("device", sub.Device[:])
	c.blob("endpoint", &sub.Endpoint)
	c.blob("public_key", &sub.PublicKey)
	c.blob("auth", &sub.Auth)
	c.blob("page", &sub.Page)
}

func (sub *Subscription) row(uid UID) row.Row {
	return rowOf(subscriptionTable, &storedSubscription{uid, *sub})
}

func (ns *Notifications) loadSubscription(v []row.Value) error {
	var stored storedSubscription
	deviceFits := readRow(v, &stored)
	sub := stored.Subscription
	sub.Service = ns.webPush.service(sub.Endpoint)
	d := ns.s.devices[sub.Device]
	if _, has := ns.SubscriptionOf(sub.Device); d == nil || has || d.owner.uid != stored.account || !deviceFits {
		return fmt.Errorf("account %d has no device for the subscription of entry %d", stored.account, sub.ID)
	}
	if refusal := ns.refuseSubscription(&sub); refusal.Code != OK {
		return fmt.Errorf("the subscription of entry %d is refused: %s %s", sub.ID, refusal.Code, refusal.Label)
	}
	ns.addSubscription(d.owner, sub)
	return nil
}

func (ns *Notifications) checkSubscriptions() error {
	for _, a := range ns.subscribers {
		for _, sub := range a.notifications().subscriptions {
			if d := ns.s.devices[sub.Device]; d == nil || d.owner != a {
				return fmt.Errorf("the subscription of entry %d has outlived its device", sub.ID)
			}
		}
	}
	return nil
}
