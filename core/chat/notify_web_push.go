package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// WebPush is the cluster's Web Push state: its key and the settings push, push-delay and push-hosts.
type WebPush struct {
	Key PushKey // zero until a device requests it. No query returns Private to a client
	// Epoch identifies the cluster that may send notifications. A cluster restored from a backup has another epoch, and
	// must wait for ConfirmRestore.
	Epoch uint64

	Off      bool
	delaySec int64  // 0 means defaultPushDelaySec
	hosts    string // comma-separated hosts that an operator has added
}

// PushKey is the P-256 key with which the cluster signs its requests to push services (RFC 8292), in base64url.
type PushKey struct{ Private, Public string }

// The errors for Web Push.
const (
	// PushOff means that push notifications are disabled, because `push` is `off` or a restore has not been
	// confirmed.
	// Rejected: ask an operator to turn `push` on, or to run `parleyd confirm-restore`.
	PushOff Code = "E_PUSH_OFF"
	// PushHost means that this browser's push service is not allowed. `Result.Label` contains its host name.
	// Rejected: ask an operator to add the host to the `push-hosts` setting.
	PushHost Code = "E_PUSH_HOST"
)

const (
	defaultPushDelaySec = 10
	maxPushDelaySec     = 3600
	maxPushHosts        = 16
	maxPushHostsBytes   = 1000
)

// WebPush returns the cluster's Web Push state.
func (ns *Notifications) WebPush() WebPush { return ns.webPush }

// DelayNs returns how long a message must stay unread before its notification is sent.
func (w WebPush) DelayNs() int64 { return cmp.Or(w.delaySec, defaultPushDelaySec) * second }

func (ns *Notifications) putWebPush(w WebPush) {
	if w != ns.webPush {
		ns.webPush = w
		ns.s.touchRow(webPushTable, rowKey{})
	}
}

// AskPushKey returns, in Result.Label, the public key that a browser needs to subscribe. If the cluster has no key, the
// leader first proposes a SetPushKey.
type AskPushKey struct{}

func (AskPushKey) info() Info {
	return Info{Kind: 55, Name: "askpushkey", Level: Teams, From: FromAccounts, Rate: Writing}
}
func (c AskPushKey) fields(*codec.Visitor) Command { return c }

func (AskPushKey) apply(s *State, x execution) {
	switch w := &s.notifications.webPush; {
	case w.Off:
		x.out.Result.Code = PushOff
	case w.Key == PushKey{}:
		x.out.Result.Code = Retry
	default:
		x.out.Result.Label = w.Key.Public
	}
}

// SetPushKey is the leader command that stores the cluster's push key. Only the first has an effect, because every
// subscription is bound to the key.
type SetPushKey struct {
	Key   PushKey
	Epoch uint64
}

func (SetPushKey) info() Info {
	return Info{Kind: 72, Name: "setpushkey", Level: Teams, From: FromLeader, Rate: Unlimited}
}

func (c SetPushKey) fields(v *codec.Visitor) Command {
	v.Text(&c.Key.Private, &c.Key.Public)
	v.Number(&c.Epoch)
	return c
}

func (c SetPushKey) apply(s *State, x execution) {
	if w := s.notifications.webPush; w.Key == (PushKey{}) && c.Key.wellFormed() {
		w.Key = PushKey{strings.Clone(c.Key.Private), strings.Clone(c.Key.Public)}
		w.Epoch = c.Epoch
		s.notifications.putWebPush(w)
		x.out.WebPushChanged = true
	}
}

func (k PushKey) wellFormed() bool {
	return k.Private != "" && k.Public != "" && len(k.Private+k.Public) <= 200 && chars.PrintableASCII(k.Private+k.Public)
}

// confirmWebPushAfterRestore allows a restored cluster to use the key and subscriptions that it inherited.
func (ns *Notifications) confirmWebPushAfterRestore(epoch uint64, out *Outcome) {
	if w := ns.webPush; w.Key != (PushKey{}) && w.Epoch != epoch {
		w.Epoch = epoch
		ns.putWebPush(w)
		out.WebPushChanged = true
	}
}

// A PushService is a server that accepts notifications for browsers.
type PushService struct {
	Name  string // the vendor, or the matching pattern in push-hosts
	Added bool   // added by an operator
}

// knownPushServices lists the browser vendors' push services. Apply depends on this list, so a change needs a new
// feature level.
var knownPushServices = []struct{ owner, host string }{
	{"Google", "fcm.googleapis.com"},
	{"Google", "jmt17.google.com"}, // for builds of Chromium other than Chrome
	{"Mozilla", "updates.push.services.mozilla.com"},
	{"Microsoft", "*.notify.windows.com"},
	{"Apple", "*.push.apple.com"},
}

// loopbackPush is the prefix of the only hosts that are contacted without TLS.
const loopbackPush = "http://127.0.0.1:"

// service returns the push service of an endpoint, or the zero value if the endpoint is not allowed.
func (w WebPush) service(endpoint string) PushService {
	host, ok := pushHostOf(endpoint)
	matches := func(pattern string) bool {
		domain, wild := strings.CutPrefix(pattern, "*")
		return ok && (host == pattern || (wild && strings.HasSuffix(host, domain)))
	}
	for added := range strings.SplitSeq(w.hosts, ",") {
		if matches(added) {
			return PushService{Name: added, Added: true}
		}
	}
	for _, known := range knownPushServices {
		if matches(known.host) {
			return PushService{Name: known.owner}
		}
	}
	return PushService{}
}

// pushHostOf returns an endpoint's host in the form that push-hosts uses. It accepts only URLs that all parsers
// interpret in the same way.
func pushHostOf(endpoint string) (host string, ok bool) {
	scheme, rest, _ := strings.Cut(endpoint, "://")
	host, _, hasPath := strings.Cut(rest, "/")
	if scheme == "http" {
		host = "http://" + host
	} else {
		host = strings.TrimSuffix(host, ":443")
	}
	isHTTP := scheme == "https" || scheme == "http"
	isUnambiguous := hasPath && chars.PrintableASCII(endpoint) && !strings.ContainsAny(endpoint, `\#`)
	return host, isHTTP && isUnambiguous && len(endpoint) <= maxEndpointBytes && validPushHost(host)
}

// validPushHost reports whether host is a lower-case DNS name or IPv4 address with an optional port, or loopbackPush
// followed by a port.
func validPushHost(host string) bool {
	if strings.HasPrefix(host, loopbackPush) {
		host = strings.TrimPrefix(host, "http://")
	}
	name, port, hasPort := strings.Cut(host, ":")
	n, err := strconv.ParseUint(port, 10, 16)
	validPort := err == nil && n != 0 && n != 443 && port[0] != '0'
	return len(name) <= maxDomainName && !slices.ContainsFunc(strings.Split(name, "."), isInvalidDNSLabel) &&
		(!hasPort || validPort)
}

// The names of the settings.
const (
	pushName      = "push"
	pushDelayName = "push-delay"
	pushHostsName = "push-hosts"
)

func isPushSetting(name string) bool {
	return name == pushName || name == pushDelayName || name == pushHostsName
}

func (w WebPush) describe() []Setting {
	state := "on"
	if w.Off {
		state = "off"
	}
	return []Setting{
		{pushName, state, "on or off",
			"whether servers send notifications to devices whose page is closed; only operators set it"},
		{pushDelayName, formatPeriod(w.DelayNs() / second), "1s to " + formatPeriod(maxPushDelaySec),
			"time that a message must stay unread before servers send a notification"},
		{pushHostsName, cmp.Or(w.hosts, "none"), fmt.Sprintf("none, or up to %d hosts with commas", maxPushHosts),
			"push services that servers may use besides those of the browsers; only operators set it"},
	}
}

// with returns w with one of its settings changed. The error depends only on name and value.
func (w WebPush) with(name, value string) (WebPush, error) {
	var err error
	switch name {
	case pushName:
		if w.Off = value == "off"; !w.Off && value != "on" {
			err = fmt.Errorf("invalid value %.40q for %s; expected on or off", value, name)
		}
	case pushDelayName:
		if w.delaySec, err = parsePeriod(value); err != nil || w.delaySec < 1 || w.delaySec > maxPushDelaySec {
			err = fmt.Errorf("invalid value %.40q for %s; expected 1s to %s", value, name, formatPeriod(maxPushDelaySec))
		}
	case pushHostsName:
		w.hosts, err = parsePushHosts(value)
	}
	return w, err
}

func parsePushHosts(value string) (string, error) {
	hosts := strings.FieldsFunc(chars.Fold(value), func(r rune) bool { return r == ',' || r == ' ' })
	if len(hosts) > maxPushHosts || len(value) > maxPushHostsBytes {
		return "", fmt.Errorf("%s is too long, want at most %d hosts in %d bytes",
			pushHostsName, maxPushHosts, maxPushHostsBytes)
	}
	for i := range hosts {
		hosts[i] = strings.TrimSuffix(strings.TrimSuffix(strings.TrimPrefix(hosts[i], "https://"), "/"), ":443")
		if name, wild := strings.CutPrefix(hosts[i], "*."); !validPushHost(name) ||
			(wild && (!strings.Contains(name, ".") || strings.Contains(name, "/"))) {
			return "", fmt.Errorf("%s cannot have %.60q, want HOST, HOST:PORT, *.DOMAIN or %sPORT",
				pushHostsName, hosts[i], loopbackPush)
		}
	}
	return strings.Clone(strings.Join(slices.DeleteFunc(hosts, func(h string) bool { return h == "none" }), ",")), nil
}

// setWebPush applies a Set of a push setting. Administrators may change only push-delay, because the operator decides
// which hosts the servers contact.
func (ns *Notifications) setWebPush(x execution, c Set) Code {
	next, err := ns.webPush.with(c.Name, c.Value)
	switch {
	case err != nil || x.at.Level < levelWebPush:
		return BadSetting
	case c.Name != pushDelayName && x.device != nil:
		return NotAllowed
	}
	x.out.WebPushChanged = next != ns.webPush
	ns.putWebPush(next)
	for _, a := range slices.Clone(ns.subscribers) {
		ns.endSubscriptions(a, x.out, func(sub *Subscription) bool {
			sub.Service = next.service(sub.Endpoint)
			return sub.Service == PushService{}
		})
		ns.dropAlerts(a, func(*Alert) bool { return next.Off })
	}
	return OK
}

// webPushTable has one row, or none if WebPush is the zero value.
var webPushTable = &row.Table{Name: "web_push", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(storedWebPush))}

var webPushState = &table{
	// Rows are validated when they are set or loaded, so the consistency check skips this table.
	Table: webPushTable, forget: outlivesAccounts, check: checkedElsewhere,
	rowAt:   func(s *State, key rowKey) (row.Row, bool) { return s.notifications.webPushRow(key) },
	loadRow: func(s *State, v []row.Value) error { return s.notifications.loadWebPush(v) }, level: Teams,
	rows:    singleRow(func(s *State, key rowKey) (row.Row, bool) { return s.notifications.webPushRow(key) }),
	restore: restoresSettings | restoresOnceConfirmed,
}

// storedWebPush is the table's only row.
type storedWebPush struct {
	// id is the key of the table's only row, and is always 0.
	id int64
	WebPush
}

func (w *storedWebPush) columns(c *columnVisitor) {
	c.number("id", &w.id)
	c.number("epoch", &w.Epoch)
	c.flag("turned_off", &w.Off)
	c.number("delay_sec", &w.delaySec)
	c.blob("hosts", &w.hosts)
	c.blob("private_key", &w.Key.Private)
	c.blob("public_key", &w.Key.Public)
}

func (ns *Notifications) webPushRow(rowKey) (row.Row, bool) {
	return rowOf(webPushTable, &storedWebPush{WebPush: ns.webPush}), ns.webPush != WebPush{}
}

func (ns *Notifications) loadWebPush(v []row.Value) error {
	var w storedWebPush
	readRow(v, &w)
	hosts, err := parsePushHosts(w.hosts)
	validDelay := 0 <= w.delaySec && w.delaySec <= maxPushDelaySec
	validKey := w.Key == PushKey{} || w.Key.wellFormed()
	if err != nil || w.id != 0 || !validDelay || !validKey {
		return fmt.Errorf("row %d has no key and settings for Web Push", w.id)
	}
	w.hosts = hosts
	ns.webPush = w.WebPush
	return nil
}
