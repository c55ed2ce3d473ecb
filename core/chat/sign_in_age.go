package chat

import "parley/core/row"

// A device ends when it is older than session-max, or was unused for session-idle. The leader's CloseIdle does that.

const (
	linkedMaxNs = 30 * dayNs // where the provider is the way in, unless session-max is set
	// without a refresh token, only a new sign-in shows that the provider still knows the person
	uncheckedMaxNs = dayNs
	minIdleSec     = 60 // an attached device is heard of only every few seconds

	byTimeLimit = "the time limit for sessions"
)

// deviceSignIn says how and when an open device last showed who uses it. A cluster with only passwords and no limit of
// age keeps none.
type deviceSignIn struct {
	account UID
	place   uint64 // any number that no other device of the account has
	device  DeviceID
	since   int64 // cluster time from which its age counts
	origin
}

// signInOf returns a device's sign-in. If none is stored, it returns a blank one with a free key.
func (s *State) signInOf(d *device) (in deviceSignIn, found bool) {
	in = deviceSignIn{account: d.owner.uid, device: d.id}
	for _, other := range s.signIns.of(d.owner) {
		if other.device == d.id {
			return other, true
		}
		if other.place == in.place {
			in.place++
		}
	}
	return in, false
}

// entered spends the proof with which the calling device has got into an account, and notes it. A device that a grant
// opens is not fresh, in case its owner was tricked into that. A second approval makes it as fresh as the approver, so
// grants cannot renew each other for ever.
func (s *State) entered(x execution, a *account) {
	way := x.evidence.proof().Way
	if in, found := s.signInOf(s.devices[x.id]); found || way != ByPassword || s.limitsAges() {
		in.since = x.at.Time
		in.origin = s.originOf(x, a)
		if way == ByPassword || way == BySinglePassword || (way == ByApproval && x.device == nil) {
			in.freshUntil = 0
		}
		s.signIns.put(s, in)
	}
	s.spendProof(x, a)
	s.watchAges(a)
}

// endOtherProofs takes the fresh proofs from the other devices of an account. They may have been given
// with the old password.
func (s *State) endOtherProofs(d *device) {
	for _, in := range s.signIns.of(d.owner) {
		if in.device != d.id && in.freshUntil != 0 {
			in.freshUntil = 0
			s.signIns.put(s, in)
		}
	}
}

func (s *State) forgetSignIn(d *device) {
	if in, found := s.signInOf(d); found {
		s.signIns.remove(s, in.key())
	}
}

func (s *State) limitsAges() bool {
	return s.level >= Upkeep && (s.settings.SessionMaxSec != 0 || s.provider.isOn())
}

// beginAges follows a change of the limits. The devices whose age is not known count it from now.
func (s *State) beginAges(at Stamp) {
	s.idleFrom = 0
	if !s.limitsAges() {
		return
	}
	for _, a := range s.accounts {
		for _, d := range a.devices {
			if in, found := s.signInOf(d); !found {
				in.since = at.Time
				s.signIns.put(s, in)
			}
		}
	}
}

// restartAges is for an account that gets a shorter limit which nobody has chosen. Its devices would
// otherwise end at once.
func (s *State) restartAges(at Stamp, a *account) {
	for _, d := range a.devices {
		in, _ := s.signInOf(d)
		in.since = at.Time
		s.signIns.put(s, in)
	}
	s.watchAges(a)
}

// giveTimeToLink restarts the ages of an account's devices if it must link from now on, because linking
// needs an open device.
func (s *State) giveTimeToLink(at Stamp, a *account) {
	if s.mustLink(a) && s.settings.SessionMaxSec == 0 {
		s.restartAges(at, a)
	}
}

// seenEveryNs is how often a device's last use is stored.
func (s *Settings) seenEveryNs() int64 {
	if s.SessionIdleSec == 0 {
		return seenNs
	}
	return min(seenNs, int64(s.SessionIdleSec)*second/4)
}

// sharpenLastUses prepares for a shorter session-idle. A device's stored last use may lag by seenEveryNs, so each is
// moved forward by that much. Otherwise a device that is in use could end at once.
func (s *State) sharpenLastUses(at Stamp, next Settings) {
	was := s.settings.seenEveryNs()
	if next.seenEveryNs() >= was {
		return
	}
	for _, a := range s.accounts {
		for _, d := range a.devices {
			d.seen = min(at.Time, d.seen+was)
			s.touchDevice(d)
		}
	}
}

// maxAgeNs is 0 if an account's devices may have any age.
func (s *State) maxAgeNs(a *account) int64 {
	most := int64(s.settings.SessionMaxSec) * second
	l, linked := s.linkOf(a)
	if most == 0 && (linked || s.mustLink(a)) {
		most = linkedMaxNs
	}
	if linked && l.token == "" && len(s.tokens.of(a)) == 0 {
		most = min(most, uncheckedMaxNs)
	}
	return most
}

// sessionEnd is the cluster time at which a device reaches one of the two limits, or Never.
func (s *State) sessionEnd(d *device) int64 {
	end := Never
	if s.level < Upkeep || d.owner.program {
		return end
	}
	if idle := int64(s.settings.SessionIdleSec) * second; idle != 0 {
		end = d.seen + idle + s.settings.seenEveryNs()
	}
	if most := s.maxAgeNs(d.owner); most != 0 {
		in, _ := s.signInOf(d)
		end = min(end, in.since+most)
	}
	return end
}

// watchAges has Idle look again in time, after a change that may have brought the end of an account's devices nearer.
func (s *State) watchAges(a *account) {
	for _, d := range a.devices {
		s.idleFrom = min(s.idleFrom, s.sessionEnd(d))
	}
}

// NextSessionEnd is a cluster time before which no device reaches session-idle or its greatest age. Idle moves it on.
func (s *State) NextSessionEnd() int64 {
	if !s.limitsAges() && s.settings.SessionIdleSec == 0 {
		return Never
	}
	return s.idleFrom
}

var deviceSignInTable = &row.Table{
	Name: "device_sign_in", Key: 2, Hot: true, Later: true, Columns: columnsOf(new(deviceSignIn)),
}

var deviceSignInState = rowSetTable(deviceSignInTable, func(s *State) *rowSet[deviceSignIn] { return &s.signIns },
	readIf((*State).canHaveSignIn))

func (s *State) canHaveSignIn(in deviceSignIn) bool {
	d := s.devices[in.device]
	if d == nil || d.owner.uid != in.account {
		return false
	}
	_, twice := s.signInOf(d)
	return !twice
}

func (in deviceSignIn) key() rowKey { return rowKey{uint64(in.account), in.place} }

func (in *deviceSignIn) columns(c *columns) {
	numberColumn(c, "account", &in.account)
	numberColumn(c, "place", &in.place)
	numberColumn(c, "since", &in.since)
	in.originColumns(c)
	c.array("device", in.device[:])
}

func (in deviceSignIn) row() row.Row { return rowOf(deviceSignInTable, &in) }
