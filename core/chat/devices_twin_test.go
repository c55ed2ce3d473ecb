package chat

import (
	"fmt"
	"slices"

	"pgregory.net/rapid"
)

// The twin's devices and reset links, written from docs/operating/security.md.

type twinReset struct {
	CreateReset
	by    *twinAccount // nil: an operator
	made  int64
	index uint64
}

type twinEnded struct {
	id   DeviceID
	of   *twinAccount
	by   string
	time int64
}

// sweepResets forgets the links that are of no use any more.
func (w *twin) sweepResets(at Stamp) {
	for _, a := range w.accounts {
		if l := a.reset; l != nil && (a.gone || a.suspended || at.Time-l.made >= l.LifeNs || a.version > l.index ||
			l.by != nil && (!l.by.admin || l.by.suspended || l.by.gone || l.by.version > l.index)) {
			a.reset = nil
		}
	}
}

func (w *twin) createReset(at Stamp, by, a *twinAccount, c CreateReset, out *Outcome) {
	switch {
	case w.set.OpenAuth:
		out.Result = Result{Code: NoPasswords}
	case c.LifeNs <= 0 || c.LifeNs > 7*24*3600*second:
		out.Result = Result{Code: BadReset}
	case a.suspended:
		out.Result = Result{Code: Suspended}
	default:
		a.reset, out.Result.Recreated = &twinReset{c, by, at.Time, at.Index}, a.recreated
	}
}

func (w *twin) useReset(at Stamp, id DeviceID, c UseReset, ev Evidence, out *Outcome) {
	a := w.named(c.Name)
	if a == nil || a.reset == nil || a.reset.Hash != ev.Invite {
		out.Result.Code = NoSuchReset
		return
	}
	if _, d := w.owner(id); d != nil {
		out.Result.Code = DeviceInUse
		return
	}
	a.hash, a.version = ev.Hash, at.Index
	w.newPassword(at, a)
	for _, d := range slices.Clone(a.devices) {
		w.end(at, a, d, "a password reset", out)
	}
	w.login(at, id, Login{Name: c.Name, Label: c.Label}, Evidence{Version: at.Index}, out)
}

// endDevices is a command of the device from, whose account is by. Both are nil for an operator.
func (w *twin) endDevices(at Stamp, by *twinAccount, from *twinDevice, c EndDevices, out *Outcome) {
	a, who := w.named(c.Name), "an operator"
	switch {
	case by == nil:
	case c.Name == "" || a == by:
		a, who = by, "another of your devices"
		if from.label != "" {
			who = fmt.Sprintf("your device %q", from.label)
		}
	case by.admin:
		who = "the administrator " + by.name
	default:
		out.Result.Code = NotAdmin
		return
	}
	switch {
	case a == nil:
		out.Result.Code = NoSuchUser
		return
	case from != nil && from.id == c.Device && !c.All:
		out.Result.Code = Yourself
		return
	}
	out.Result.UID = a.uid
	for _, d := range slices.Clone(a.devices) {
		if d == from || !c.All && d.id != c.Device {
			continue
		}
		if !w.fenced(a, d) {
			out.Result.Discarded++
		}
		if w.end(at, a, d, who, out); a != by {
			out.Name = a.name
		}
	}
}

func (w *twin) end(at Stamp, a *twinAccount, d *twinDevice, by string, out *Outcome) {
	told := len(out.Endings)
	if w.close(a, d, DeviceClosed, out); len(out.Endings) > told {
		out.Endings[told].By = by
	}
	w.ended = append(w.ended, twinEnded{d.id, a, by, at.Time})
}

// differsInDevices compares what each device is shown of each account, which links work, and what ended devices are told.
func (w *twin) differsInDevices(s *State, now int64) error {
	for _, e := range w.ended {
		if e.of.gone || now-e.time >= 7*24*3600*second {
			e.by = ""
		}
		if got := s.EndedBy(e.id, now); got != e.by {
			return fmt.Errorf("device %s was ended by %q, want %q", label(e.id), got, e.by)
		}
	}
	for _, name := range people {
		a := w.named(name)
		for code := range byte(3) {
			want := a != nil && a.reset != nil && a.reset.Hash == InviteHash{code} && now-a.reset.made < a.reset.LifeNs
			if got := s.HasReset(name, InviteHash{code}, now); got != want {
				return fmt.Errorf("code %d resets the password of %s: %t", code, name, got)
			}
		}
		for _, asker := range w.accounts {
			for _, d := range asker.devices {
				if _, got, _ := s.Devices(&d.id, name, now); !sameDevices(got, w.shown(a, asker, d, now)) {
					return fmt.Errorf("%s is shown of %s:\n got %+v\nwant %+v", asker.name, name, got, w.shown(a, asker, d, now))
				}
			}
		}
	}
	return nil
}

func (w *twin) shown(a, asker *twinAccount, from *twinDevice, now int64) (list []Device) {
	if a == nil || a != asker && !asker.admin {
		return nil
	}
	for _, d := range a.devices {
		if !w.fenced(a, d) {
			list = append(list, Device{ID: d.id, Label: d.label, Since: d.since, IdleNs: now - d.seen, Online: d.lease, Current: d == from})
		}
	}
	return list
}

func sameDevices(got, want []Device) bool {
	return len(got) == len(want) && !slices.ContainsFunc(want, func(d Device) bool { return !slices.Contains(got, d) })
}

// manage ends devices, and makes and uses reset links.
func (p *pair) manage(t *rapid.T) {
	if p.at.Level < Teams {
		p.raise(t)
	}
	name, hash := rapid.SampledFrom(people).Draw(t, "name"), InviteHash{rapid.ByteRange(1, 2).Draw(t, "code")}
	cmd := rapid.SampledFrom([]Command{
		EndDevices{Name: name, Device: p.device(t)}, EndDevices{Device: p.device(t)}, EndDevices{Name: name, All: true}, EndDevices{All: true},
		CreateReset{name, hash, 1000 * second}, CreateReset{name, hash, 20 * second}, CreateReset{name, hash, 8 * dayNs},
	}).Draw(t, "command")
	if rapid.Bool().Draw(t, "operator") {
		p.inside(t, ByOperator{Seq: p.twin.operated + 1, Command: cmd})
	} else {
		p.both(t, p.device(t), cmd, Evidence{})
	}
	for range rapid.IntRange(0, 2).Draw(t, "uses") {
		p.both(t, p.device(t), UseReset{Name: name, Label: "r"}, Evidence{Hash: "chosen", Invite: hash})
	}
}
