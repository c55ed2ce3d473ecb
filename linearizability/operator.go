package linearizability

import (
	"cmp"
	"strconv"
	"strings"
)

// This file models operator commands and cluster settings. Meta holds a history's initial settings, and AdminSet
// changes them.

// Operator is the device name under which a history records the commands of a server's operator. It has no session, and
// its command numbers (Dseq) serve only to distinguish its commands.
const Operator = "operator"

// Settings that the model tracks, in addition to those in room_limits.go and setting_limits.go. All other settings only
// cause rejections that the model does not verify.
const (
	setLogin        = "login-policy"
	setMaxDevices   = "max-devices"
	setLease        = "lease"
	setPageAccounts = "page-accounts"
	setPageMessages = "page-messages"
)

// settings holds the settings that were changed during the history. A zero field means that the value in Meta applies.
type settings struct {
	loginPolicyFlipped bool
	maxDevices         uint32
	limits             roomLimits
	retention          uint64 // cluster-wide retention period in seconds
	settingLimits

	guestInvite   bool // a guest invite has been created
	importsByDate bool // imported messages age from their original dates
}

func (v settings) hash() key {
	k := v.limits.addTo(cellKey(settingsCell, int32(v.maxDevices)))
	k = v.settingLimits.addTo(k)
	if v.retention != 0 {
		k = k.with(3).with(v.retention)
	}
	if v.importsByDate {
		k = k.with(165)
	}
	if v.guestInvite {
		k = k.with(2)
	}
	if v.loginPolicyFlipped {
		return k.with(1)
	}
	return k
}

func (s *state) setSettings(v settings) {
	s.note(change{cell: settingsCell, settings: s.settings})
	s.hash = s.hash.xor(s.settings.hash()).xor(v.hash())
	s.settings = v
}

func (sp *spec) isExclusive(s *state) bool { return sp.exclusive != s.settings.loginPolicyFlipped }

func (o *operation) byOperator() bool { return o.op == opAdmin && o.deviceName() == Operator }

// setting returns the name and value that an AdminSet assigns. number is the value as an integer, or 0 if it is not
// numeric.
func (o *operation) setting() (name, value string, number uint64) {
	if o.adminKind() != AdminSet {
		return "", "", 0
	}
	name, value, _ = strings.Cut(o.userName(), "=")
	number, _ = strconv.ParseUint(strings.TrimPrefix(value, "+"), 10, 32)
	return name, value, number
}

// noteSetting records what the order-independent checks must tolerate because of a setting change: the shortest lease,
// the smallest page sizes, and both login policies.
func (r *record) noteSetting(o *operation) {
	name, _, n := o.setting()
	if name == "" || o.code() != "" {
		return
	}
	r.setsLimits = r.setsLimits || o.setsLimit()
	switch name {
	case setLogin:
		r.loginChanges = true
	case setLease:
		r.meta.LeaseMs = min(r.meta.LeaseMs, 1000*n)
	case setPageAccounts:
		r.leastNames = min(r.namesPerPage(), n)
	case setPageMessages:
		r.leastRows = min(r.rowsPerPage(), n)
	}
}

func (r *record) namesPerPage() uint64 { return cmp.Or(r.leastNames, namesPerPage) }
func (r *record) rowsPerPage() uint64  { return cmp.Or(r.leastRows, rowsPerPage) }

// mayBe reports whether the given login policy may apply at some point in the history.
func (r *record) mayBe(login string) bool { return r.loginChanges || r.meta.Rules.Login == login }

func (sp *spec) set(s *state, st *step) {
	next := s.settings
	switch name, value, n := st.setting(); {
	case name == setMaxDevices && 1 <= n && n <= 64:
		next.maxDevices = uint32(n)
	case name == setLogin && value == LoginMulti && sp.isExclusive(s):
		next.loginPolicyFlipped = !next.loginPolicyFlipped
		for acct := range s.accounts {
			sp.switchToMulti(s, int32(acct))
		}
	case name == setLogin && value == LoginExclusive && !sp.isExclusive(s):
		next.loginPolicyFlipped = !next.loginPolicyFlipped
		for acct := range s.accounts {
			sp.switchToExclusive(s, int32(acct))
		}
	default:
		next.limits = next.limits.with(name, n)
		if st.in.hasAllChanges() {
			next.settingLimits = next.settingLimits.with(name, value, n)
		}
	}
	s.setSettings(next)
}

// switchToMulti updates an account when the login policy changes to multi. It closes the account's fenced devices.
func (sp *spec) switchToMulti(s *state, acct int32) {
	for _, dev := range sp.openDevices(s, acct) {
		if s.devices[dev].epoch < s.accounts[acct].epoch {
			s.close(dev)
		}
		s.setLeased(dev, s.accounts[acct].lease == dev)
	}
}

// switchToExclusive updates an account when the login policy changes to exclusive. If the account has several open
// devices, it fences all of them.
func (sp *spec) switchToExclusive(s *state, acct int32) {
	a := s.accounts[acct]
	open := sp.openDevices(s, acct)
	if a.life != alive {
		return
	}
	a.lease = nobody
	switch {
	case len(open) > 1:
		a.epoch++
	case len(open) == 1 && s.devices[open[0]].leased:
		a.lease = open[0]
	}
	s.setAccount(acct, a)
}

func (s *state) setLeased(dev int32, leased bool) {
	d := s.devices[dev]
	d.leased = leased
	s.setDevice(dev, d)
}

// endFenced ends the sessions that were fenced by a change of the login policy.
func (w *ledgerWriter) endFenced(at uint64) {
	for acct, devices := range w.active {
		if len(devices) > 1 && w.sp.isExclusive(w.l.s) {
			w.end(int32(acct), nobody, at)
		}
	}
}

// setsLogin reports whether a history contains a command that changes the login policy.
func setsLogin(h *History) bool {
	for e := range h.All() {
		if e.Op == OpAdmin && e.Kind == AdminSet && strings.HasPrefix(e.Name, setLogin+"=") {
			return true
		}
	}
	return false
}
