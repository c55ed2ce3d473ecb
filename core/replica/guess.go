package replica

import (
	"time"

	"parley/core/chat"
	"parley/core/session"
)

// Whoever knows a name can guess at its password. Each wrong one counts, for who tried it and for the name; a right one
// costs nothing. A device that is logged in to the account has a count of its own, and from each address a few may be
// tried whatever others do: so guesses of strangers do not shut out the owner.

// guesses is a bucket: so many wrong passwords at once, then one in every.
type guesses struct {
	every time.Duration
	burst int
}

const alwaysFree = 3

// guesser is whose bucket that is. Empty: of all names, or from everywhere.
type guesser struct{ name, from string }

// pace is the size of the bucket, if one device or address may try so many at one name.
func (g guesser) pace(burst int) guesses {
	switch "" {
	case g.from:
		return guesses{10 * time.Second, 5 * burst} // all strangers; beyond, each address has alwaysFree
	case g.name:
		return guesses{10 * time.Second, 10 * burst}
	}
	return guesses{30 * time.Second, burst}
}

// guessed is the state of a bucket.
type guessed struct {
	full time.Duration // when it will be full again
	open int           // passwords that are being looked at: the right ones give back what they took
}

// guess takes a password into account before it is looked at, or says why not, and how long it has to wait instead.
func (m *Machine) guess(now time.Duration, w *waiting) (Code, time.Duration) {
	if !m.modern() {
		return "", 0
	}
	d := &m.door
	if d.guesses == nil || len(d.guesses) >= maxBuckets {
		d.guesses = map[guesser]guessed{}
	}
	who, stranger := m.guesser(&w.call)
	list := []guesser{who}
	if stranger {
		list = append(list, guesser{from: who.from}, guesser{name: who.name})
	}
	var taken []guesser
	few := false // were tried by this one
	for i, g := range list {
		p := g.pace(m.cfg.Guesses)
		b := d.guesses[g]
		full, after := spend(now, b.full, p.every, p.burst)
		few = few || (i == 0 && full <= now+alwaysFree*p.every)
		switch {
		case after == 0:
			taken = append(taken, g)
		case g.from == "" && few:
		default:
			if _, wrong := spend(now, b.full-time.Duration(b.open)*p.every, p.every, p.burst); wrong == 0 {
				return Rate, min(after, contactAgain) // those that are being looked at may be right
			}
			return Guesses, after
		}
	}
	for _, g := range taken {
		b := d.guesses[g]
		d.guesses[g] = guessed{max(b.full, now) + g.pace(m.cfg.Guesses).every, b.open + 1}
	}
	w.guesses = taken
	return "", 0
}

// guessed is told what became of a password: only a wrong one costs something, not one that was right or not looked at.
func (d *door) guessed(w *waiting, wrong bool) {
	for _, g := range w.guesses {
		b, ok := d.guesses[g]
		if !ok {
			continue
		}
		b.open = max(0, b.open-1)
		if !wrong {
			b.full -= g.pace(0).every
		}
		d.guesses[g] = b
	}
	w.guesses = nil
}

// countGuess is door.guessed for a secret that was looked at.
func (m *Machine) countGuess(w *waiting, wrong bool, out *Output) {
	m.door.guessed(w, wrong)
	if wrong {
		m.noteGuess(WrongGuess, &w.call, out)
	}
}

// noteGuess tells the operator. A name that no account has is left out: it may be a password in the wrong field.
func (m *Machine) noteGuess(kind NoteKind, c *Call, out *Output) {
	if !m.knowsUpkeep() {
		return
	}
	n := Note{Kind: kind, Origin: c.Origin}
	if info := chat.InfoOf(c.Command); !info.FirstContact {
		n.Name = m.chat.Whoami(chat.DeviceID(c.Device)).Name
	} else if uid, _ := m.chat.Lookup(info.Account); uid != 0 {
		n.Name = m.chat.ShownName(uid)
	}
	out.Notes = append(out.Notes, n)
}

// What a device and an address are called; neither is empty.
const (
	ownDevice = "device "
	address   = "address "
)

func (m *Machine) guesser(c *Call) (who guesser, stranger bool) {
	dev := chat.DeviceID(c.Device)
	me := m.chat.Whoami(dev)
	who = guesser{chat.Key(me.Name), address + c.Origin}
	if login, ok := c.Command.(chat.Login); ok {
		who.name = chat.Key(login.Name)
	}
	// apart from passwords: who needs a link has just tried many of those
	if reset, ok := c.Command.(chat.UseReset); ok {
		who.name = "reset " + chat.Key(reset.Name)
	}
	if me.UID != 0 && who.name == chat.Key(me.Name) && m.sessions.Authenticate(c.Device, c.Token) == session.Known {
		who.from = ownDevice + string(dev[:])
		return who, false
	}
	return who, true
}
