package chat

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
)

// Login opens the calling device, or renews it. First contact when the device is new.
type Login struct {
	Name     string // a client may send a confirmed email address, which the leader replaces with the name
	Token    Token
	Label    string
	Takeover bool // end the device in use; under multi, at the limit of devices, the one that was idle longest
}

func (c Login) info() Info {
	return Info{
		Kind: 2, Name: "login", Level: FirstLevel, From: FromAccounts, Rate: Unlimited,
		Account: c.Name, FirstContact: true, Token: c.Token, ChecksPassword: true, WhenFenced: true,
		Ways: waysOf(ByCode, ByRecoveryCode, BySinglePassword, ByNewFactor),
	}
}

func (c Login) fields(v *codec.Visitor) Command {
	v.Text(&c.Name, &c.Label)
	v.Flag(&c.Takeover)
	v.Array(c.Token[:])
	return c
}

func (c Login) apply(s *State, x execution) {
	a := s.names[chars.Fold(c.Name)]
	if x.out.Result = s.refuseLogin(x, a, c); x.out.Result.Code == OK {
		s.enter(x, a, c.Label)
		recordFirstSocket(s, x.at, a, c.Label)
	} else if x.out.Result.Code == Paused {
		s.revocations.noteRefused(x.at, a, "login")
	}
}

// enter opens the calling device for an account, or renews it, and under exclusive fences all
// others.
func (s *State) enter(x execution, a *account, label string) {
	at, dev, d, out := x.at, x.id, x.device, x.out
	label = cleanLabel(label)
	if !s.settings.MultiLogin {
		s.fence(a, dev, label, out)
	}
	if d == nil {
		if !s.settings.MultiLogin && len(a.devices) >= s.settings.MaxDevices {
			s.evict(a, out)
		}
		if old := a.abandoned(at); old != nil && s.settings.MultiLogin && len(a.devices) >= s.settings.MaxDevices {
			s.close(old, DeviceClosed, out)
		} else if s.settings.MultiLogin && len(a.devices) >= s.settings.MaxDevices {
			s.endDevice(at, slices.MinFunc(a.devices, compareUse), "a new sign-in to your account, which had reached its limit of devices", out)
		}
		s.open(at, a, dev, label)
		out.Opened = true
	} else {
		s.renew(at, d, label)
	}
	s.auth.entered(x, a)
	out.Result = Result{UID: a.uid, Epoch: a.epoch, Cursor: a.cursor, Queued: a.queued()}
}

func (s *State) refuseLogin(x execution, a *account, c Login) Result {
	d, ev := x.device, x.evidence
	switch {
	case a == nil:
		return Result{Code: NoSuchUser}
	case d != nil && d.owner != a:
		return Result{Code: DeviceInUse}
	case s.stale(a, ev):
		return Result{Code: Retry}
	case a.suspended:
		return Result{Code: Suspended}
	case s.revocations.pauseOf(a.uid) != 0:
		return Result{Code: Paused}
	}
	return s.refuseDevice(x, a, c.Takeover)
}

// refuseDevice judges the caller's proof, and only then tells of the account's other devices.
func (s *State) refuseDevice(x execution, a *account, takeover bool) Result {
	if code := s.auth.refuseEntry(x, a); code != OK {
		return a.refusal(x.at, code)
	}
	at, d := x.at, x.device
	if s.settings.MultiLogin {
		if d == nil && len(a.devices) >= s.settings.MaxDevices && a.abandoned(at) == nil && (!takeover || at.Level < Upkeep) {
			return Result{Code: TooManyDevices}
		}
		return Result{}
	}
	if h := a.holder(); h != nil && h != d && !takeover {
		return Result{Code: LoggedInElsewhere, Label: h.label, Since: h.since}
	}
	return Result{}
}

// abandonedNs is how long a device must have been unused to give its place to a new one.
const abandonedNs = 30 * 24 * 3600 * second

// abandoned is the longest-unused of such devices, nil if there is none.
func (a *account) abandoned(at Stamp) (oldest *device) {
	for _, d := range a.devices {
		if at.Level >= Rooms && at.Time-d.seen >= abandonedNs && (oldest == nil || d.seen < oldest.seen) {
			oldest = d
		}
	}
	return oldest
}

// compareUse puts the device first that was idle longest. A lease tells the last use exactly, and seen only to an hour.
func compareUse(a, b *device) int {
	if a.lease.held && b.lease.held {
		return cmp.Compare(a.lease.until, b.lease.until)
	}
	return cmp.Or(cmp.Compare(bit(a.lease.held), bit(b.lease.held)), cmp.Compare(a.seen, b.seen))
}

// holder is a device that holds a lease, nil if none does. Under exclusive there is one at most.
func (a *account) holder() *device {
	for _, d := range a.devices {
		if d.lease.held {
			return d
		}
	}
	return nil
}

// fence raises the epoch. The feed of the one device that was not fenced so far ends, and its lease,
// unless it is the caller itself.
func (s *State) fence(a *account, caller DeviceID, label string, out *Outcome) {
	for _, d := range a.devices {
		if d.id == caller {
			continue
		}
		s.release(d)
		if !s.fenced(d) {
			out.Endings = append(out.Endings, Ending{Device: d.id, Reason: TakenOver, By: label})
		}
	}
	a.epoch++
	s.touch(a)
}

// evict closes the longest-unused device of an account whose devices are all fenced. Fenced devices
// fell out of use in the order of their epochs.
func (s *State) evict(a *account, out *Outcome) {
	var oldest *device
	for _, d := range a.devices {
		if oldest == nil || d.epoch < oldest.epoch {
			oldest = d
		}
	}
	if oldest != nil {
		s.remove(oldest, out)
	}
}

// renew is a Login of a device that is open. Was it fenced, it continues where the account stands,
// and State.cursor says so already.
func (s *State) renew(at Stamp, d *device, label string) {
	d.epoch, d.label, d.since = d.owner.epoch, strings.Clone(label), at.Date
	s.touchDevice(d)
}

// Logout closes the calling device.
type Logout struct{}

func (Logout) info() Info {
	return Info{
		Kind: 3, Name: "logout", Level: FirstLevel, From: FromAccounts, Rate: Unlimited,
		WhenFenced: true, WhenDiskIsShort: true,
	}
}

func (c Logout) fields(*codec.Visitor) Command { return c }

func (Logout) apply(s *State, x execution) {
	x.out.Name = x.caller().name
	s.close(x.device, LoggedOut, x.out)
}
