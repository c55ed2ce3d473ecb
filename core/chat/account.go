package chat

import (
	"bytes"
	"slices"
	"strings"
	"unicode/utf8"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
)

// account is one account, living or deleted. A deleted one has its uid, name and end; the rest is
// empty.
type account struct {
	uid       UID
	name      string // as it was spelt at Signup
	key       string // the name, folded: unique among the living
	recreated int64  // date at which an earlier account of this name was deleted; 0: none
	ended     uint64 // index of the entry that deleted it; 0: it lives. See also neverLived

	// epoch grows with every Login under exclusive, and fences the devices that have an older one.
	epoch uint64
	// version is the index of the entry that set the credential. It grows, and no two credentials
	// share one, so that a password checked against a namesake's is not taken for this one's.
	version uint64
	hash    string

	// Invariant: floor ≤ cursor ≤ length.
	length uint64 // number of the feed's last event
	cursor uint64 // the furthest that any device has acknowledged
	floor  uint64 // events up to here are no longer kept
	tail   []byte // the events behind the last whole block: see feed_block.go

	devices       []*device       // open ones, by id
	conversations []*conversation // by id
	rooms         []*membership   // by the room's id
	extra         *extras         // nil: all are empty
	roomsDeferred int32           // how many rooms have something deferred

	admin     bool
	suspended bool // it has no devices, and gets none
	program   bool // see bot.go

	dirty, busy bool // the account row, the mailbox row differs from what was flushed
}

// extras are what few accounts have. Without them an account takes 224 bytes instead of 320.
type extras struct {
	endedDate int64
	deferred  []*conversation // those whose messages wait for space in the feed, by id
	blocked   []*account      // by this one, by uid …
	blockedBy []*account      // … and those who have blocked it
	profile   *profile        // nil: it is empty
	notifying *notifying      // nil: it is empty
	factors   *factors        // nil: it has none
	email     *emailAccount   // nil: it has never used email
	choices   []*storedChoice // by entry

	mentionSources []*mentionSource // by room
}

// extras gives them to be read.
func (a *account) extras() extras {
	if a.extra == nil {
		return extras{}
	}
	return *a.extra
}

// editExtras gives them to be changed.
func (a *account) editExtras() *extras {
	if a.extra == nil {
		a.extra = &extras{}
	}
	return a.extra
}

// device is an open device.
type device struct {
	id     DeviceID
	owner  *account
	label  string
	epoch  uint64 // the account's at its last login
	since  int64  // date of its last login
	cursor uint64 // under multi only: see State.cursor
	seen   int64  // cluster time of its last use, moved at most once an hour
	lease  lease
	dirty  bool
}

// fenced says that another device has logged in since this one did.
func (s *State) fenced(d *device) bool {
	return !s.settings.MultiLogin && d.epoch != d.owner.epoch
}

// cursor is how far the device has acknowledged. Under exclusive only the device that is not fenced
// can move it, and that one started where the account stood: its cursor is the account's, and need
// not be written twice.
func (s *State) cursor(d *device) uint64 {
	if s.settings.MultiLogin {
		return d.cursor
	}
	return d.owner.cursor
}

func (a *account) queued() uint64 { return a.length - a.cursor }

// Signup makes an account and opens the calling device for it. First contact.
type Signup struct {
	Name  string
	Token Token
	Label string
}

func (c Signup) info() Info {
	return Info{
		Kind: 1, Name: "signup", Level: FirstLevel, From: FromAccounts, Rate: Unlimited,
		FirstContact: true, Token: c.Token, SetsPassword: true, Ways: waysOf(ByNewFactor),
	}
}

func (c Signup) fields(v *codec.Visitor) Command {
	v.Text(&c.Name, &c.Label)
	v.Array(c.Token[:])
	return c
}

func (c Signup) apply(s *State, x execution) { s.signup(x.at, x.id, c, x.evidence, x.out) }

// signup makes an account. The order of the refusals is part of the meaning, here and below.
func (s *State) signup(at Stamp, dev DeviceID, c Signup, ev Evidence, out *Outcome) {
	invited := ev.Invite != InviteHash{}
	switch {
	case s.settings.ClosedRegistration:
		out.Result.Code = RegistrationClosed
		return
	case s.settings.InviteOnly && !invited:
		out.Result.Code = InviteNeeded
		return
	case invited && s.invites.findInvite(ev.Invite) < 0:
		out.Result.Code = NoSuchInvite
		return
	case s.devices[dev] != nil:
		out.Result.Code = DeviceInUse
		return
	}
	if out.Result = s.nameReuse.refuseSignupName(at.Level, c.Name, invited); out.Result.Code != OK {
		return
	}
	x := execution{at: at, id: dev, evidence: ev, out: out}
	if out.Result.Code = s.auth.refuseNewcomer(x); out.Result.Code != OK {
		return
	}
	a := s.newAccount(at, strings.Clone(c.Name), ev.Hash)
	s.open(at, a, dev, c.Label)
	address := s.mail.invitedAddress(ev.Invite)
	s.invites.admitNewcomer(x, ev.Invite, a)
	s.warnings.repeatWarnings(x, a)
	s.auth.entered(x, a)
	s.mail.offerAddress(at, a, address)
	out.Opened = true
	out.Result = Result{UID: a.uid, Recreated: a.recreated}
}

// newAccount makes a living account. Its name must be free.
func (s *State) newAccount(at Stamp, name, credential string) *account {
	key := chars.Fold(name)
	a := &account{uid: UID(at.Index), name: name, key: key, recreated: s.deleted[key], epoch: 1, version: at.Index, hash: credential}
	s.addAccount(a)
	s.touch(a)
	s.touchMailbox(a)
	return a
}

// addAccount enters a new account into the indexes; uids only grow.
func (s *State) addAccount(a *account) {
	s.accounts = append(s.accounts, a)
	s.names[a.key] = a
	i, _ := slices.BinarySearchFunc(s.byKey, a.key, compareKey)
	s.byKey = slices.Insert(s.byKey, i, a)
}

// byUID finds an account, living or deleted; nil: there is none.
func (s *State) byUID(uid UID) *account { return lookup(s.accounts, uid, compareUID) }

func compareKey(a *account, key string) int { return strings.Compare(a.key, key) }

// open adds a device to an account; where the account stands the device begins.
func (s *State) open(at Stamp, a *account, dev DeviceID, label string) *device {
	d := &device{
		id: dev, owner: a, label: strings.Clone(cleanLabel(label)), epoch: a.epoch, since: at.Date,
		cursor: a.cursor, seen: at.Time,
	}
	s.addDevice(d)
	s.touchDevice(d)
	return d
}

func (s *State) addDevice(d *device) {
	s.devices[d.id] = d
	i, _ := slices.BinarySearchFunc(d.owner.devices, d.id, compareDevice)
	d.owner.devices = slices.Insert(d.owner.devices, i, d)
}

func compareDevice(d *device, id DeviceID) int { return bytes.Compare(d.id[:], id[:]) }

// close ends a device, its lease, and its feed unless a fence ended that before.
func (s *State) close(d *device, why EndReason, out *Outcome) {
	if !s.fenced(d) {
		out.Endings = append(out.Endings, Ending{Device: d.id, Reason: why})
	}
	s.remove(d, out)
}

// remove is close for a feed that has ended.
func (s *State) remove(d *device, out *Outcome) {
	a := d.owner
	s.release(d)
	s.notifications.unsubscribe(d, out)
	s.auth.forgetSignIn(d)
	delete(s.devices, d.id)
	i, _ := slices.BinarySearchFunc(a.devices, d.id, compareDevice)
	a.devices = slices.Delete(a.devices, i, i+1)
	s.changed.devices = append(s.changed.devices, d.id)
	out.Closed = append(out.Closed, d.id)
	s.revocations.deviceEnded(d)
	s.trim(a, out)
}

// closeAll closes all devices of a but one, which may be nil.
func (s *State) closeAll(a *account, but *device, why EndReason, out *Outcome) {
	for _, d := range slices.Clone(a.devices) {
		if d != but {
			s.close(d, why, out)
		}
	}
}

// stale says that a password was checked against a credential that is no longer the account's.
func (s *State) stale(a *account, ev Evidence) bool {
	return !s.settings.OpenAuth && ev.Version != a.version
}

// Passwd gives the account the credential in the evidence.
type Passwd struct {
	CloseOthers bool // sign out the other devices. Leave it unset only if the user has asked to keep them
	Keep        Keep
}

func (c Passwd) info() Info {
	return Info{
		Kind: 4, Name: "passwd", Level: c.Keep.level(FirstLevel), From: FromAccounts, Rate: Unlimited,
		ChecksPassword: true, SetsPassword: true, Ways: waysOf(ByFreshProof),
	}
}

func (c Passwd) fields(v *codec.Visitor) Command {
	v.Flag(&c.CloseOthers)
	c.Keep.fields(v)
	return c
}

func (c Passwd) apply(s *State, x execution) {
	s.passwd(x.at, x.device, c, x.evidence, x.out)
	if x.out.Result.Code == OK {
		s.revocations.revoke(x, distrustOthers(OnNewPassword, x.caller(), x.device, c.Keep))
	}
}

func (s *State) passwd(at Stamp, d *device, c Passwd, ev Evidence, out *Outcome) {
	a := d.owner
	if a.program {
		out.Result.Code = IsBot
		return
	}
	if s.sso.isLinked(a) {
		out.Result.Code = CompanySignIn
		return
	}
	if out.Result.Code = s.auth.refuseHolder(at, d, ev); out.Result.Code != OK {
		return
	}
	s.auth.endOtherProofs(d)
	if s.level < Level14 {
		s.setPassword(at, a, ev.Hash)
	} else { // the links that only this device knows stay
		s.auth.setCredential(at, a, ev.Hash)
		s.auth.deleteResets(func(l *resetLink) bool { return l.account == a.uid })
	}
	if c.CloseOthers {
		s.closeAll(a, d, DeviceClosed, out)
	}
}

// setPassword also ends what a thief who knew the old password may have made, and the account's own reset link.
func (s *State) setPassword(at Stamp, a *account, hash string) {
	s.auth.setCredential(at, a, hash)
	if at.Level >= Teams {
		s.invites.endInvitesOf(a)
		s.auth.endResets(a, true)
	}
}

// maxLabel is how many bytes of a device's label are kept: it is decoration, not worth a refusal.
const maxLabel = 64

// cleanLabel makes of what a client sent a short text that every store and terminal can hold.
func cleanLabel(label string) string {
	if len(label) > maxLabel {
		cut := maxLabel
		for cut > maxLabel-utf8.UTFMax && !utf8.RuneStart(label[cut]) {
			cut--
		}
		label = label[:cut]
	}
	if utf8.ValidString(label) && strings.IndexByte(label, 0) < 0 {
		return label
	}
	return strings.ReplaceAll(strings.ToValidUTF8(label, "?"), "\x00", "?")
}
