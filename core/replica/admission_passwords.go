package replica

import (
	"time"

	"parley/core/chat"
	"parley/core/session"
)

// This file limits password guessing with token buckets.
//
// Each wrong password is charged to three buckets: the source address, the account name, and the pair of both. A
// correct password costs nothing. Two rules keep an attacker from locking out the owner: a device that is signed in to
// the account has its own bucket, and every address gets a few attempts even when the account's bucket is empty.

// bucketLimit is the refill interval and capacity of a token bucket for password attempts.
type bucketLimit struct {
	refillEvery time.Duration
	burst       int
}

// attemptsPerAddress is how many password attempts a source address gets for an account name, even if other addresses
// have emptied that name's token bucket.
const attemptsPerAddress = 3

// guesser identifies a token bucket for password attempts, by account name and by source (an address or a device). An
// empty field covers all names or all sources.
type guesser struct{ name, source string }

// limit returns the bucket's parameters, given the number of attempts that one source may make at one name.
func (g guesser) limit(burst int) bucketLimit {
	switch "" {
	case g.source:
		// All unauthenticated clients share this bucket. Once it is empty, each address still gets attemptsPerAddress.
		return bucketLimit{10 * time.Second, 5 * burst}
	case g.name:
		return bucketLimit{10 * time.Second, 10 * burst}
	}
	return bucketLimit{30 * time.Second, burst}
}

// guessed is the state of one token bucket that limits password attempts.
type guessed struct {
	fullAt time.Duration // when the bucket will be full again
	// inFlight counts the attempts whose passwords are still being checked. Their tokens are refunded if they are
	// correct.
	inFlight int
}

// guess charges a password attempt before the password is checked, so that concurrent attempts can't exceed the limit.
// If a bucket is empty, it returns an error code and the time to wait.
func (m *Machine) guess(now time.Duration, w *waiting) (Code, time.Duration) {
	d := &m.door
	if d.guesses == nil || len(d.guesses) >= m.cfg.Limits.RateBuckets {
		d.guesses = map[guesser]guessed{}
	}
	who, stranger := m.guesser(&w.call)
	if w.address != "" { // see resolveAddress
		who = guesser{chat.Key(w.address), addressSourcePrefix + w.call.Origin}
		stranger = true
	}
	list := []guesser{who}
	if stranger {
		list = append(list, guesser{source: who.source}, guesser{name: who.name})
	}
	var taken []guesser
	// withinAllowance means that this source has made no more than attemptsPerAddress recent attempts at this name.
	withinAllowance := false
	for i, g := range list {
		p := g.limit(m.cfg.Guesses)
		b := d.guesses[g]
		full, after := spend(now, b.fullAt, p.refillEvery, p.burst)
		withinAllowance = withinAllowance || (i == 0 && full <= now+attemptsPerAddress*p.refillEvery)
		switch {
		case after == 0:
			taken = append(taken, g)
		case g.source == "" && withinAllowance:
		default:
			if _, wrong := spend(now, b.fullAt-time.Duration(b.inFlight)*p.refillEvery, p.refillEvery, p.burst); wrong == 0 {
				// The attempts that are still being checked may be correct and refunded, so the client can retry soon.
				return Rate, min(after, contactAgain)
			}
			return Guesses, after
		}
	}
	for _, g := range taken {
		b := d.guesses[g]
		d.guesses[g] = guessed{max(b.fullAt, now) + g.limit(m.cfg.Guesses).refillEvery, b.inFlight + 1}
	}
	w.guesses = taken
	return "", 0
}

// guessed finishes a password attempt that was charged to the token buckets. It refunds the tokens unless the password
// was checked and found to be wrong.
func (d *door) guessed(w *waiting, wrong bool) {
	for _, g := range w.guesses {
		b, ok := d.guesses[g]
		if !ok {
			continue
		}
		b.inFlight = max(0, b.inFlight-1)
		if !wrong {
			b.fullAt -= g.limit(0).refillEvery
		}
		d.guesses[g] = b
	}
	w.guesses = nil
}

// countGuess finishes the rate limiting of an attempt whose password or reset code has been checked, and logs the
// attempt if it was wrong.
func (m *Machine) countGuess(w *waiting, wrong bool, out *Output) {
	m.door.guessed(w, wrong)
	if wrong {
		m.noteGuess(WrongGuess, &w.call, out)
	}
}

// noteGuess logs a failed attempt for the operator. It omits a name that matches no account, because that may be a
// password typed into the wrong field.
func (m *Machine) noteGuess(kind NoteKind, c *Call, out *Output) {
	n := Note{Kind: kind, Origin: c.Origin}
	if info := chat.InfoOf(c.Command); !info.FirstContact {
		n.Name = m.chat.Whoami(chat.DeviceID(c.Device)).Name
	} else if uid, _ := m.chat.Lookup(info.Account); uid != 0 {
		n.Name = m.chat.ShownName(uid)
	}
	out.Notes = append(out.Notes, n)
}

// These prefixes keep devices and addresses distinct in guesser.source, and ensure that it is never empty.
const (
	deviceSourcePrefix  = "device "
	addressSourcePrefix = "address "
)

// guesser returns the bucket for a call's account name and source. stranger is false only if the device is signed in to
// that account.
func (m *Machine) guesser(c *Call) (who guesser, stranger bool) {
	dev := chat.DeviceID(c.Device)
	me := m.chat.Whoami(dev)
	who = guesser{chat.Key(me.Name), addressSourcePrefix + c.Origin}
	if login, ok := c.Command.(chat.Login); ok {
		who.name = chat.Key(login.Name)
	}
	// Reset links have separate buckets, because a user who needs one has probably just tried many wrong passwords.
	if reset, ok := c.Command.(chat.UseReset); ok {
		who.name = "reset " + chat.Key(reset.Name)
	}
	if me.UID != 0 && who.name == chat.Key(me.Name) && m.sessions.Authenticate(c.Device, c.Token) == session.Known {
		who.source = deviceSourcePrefix + string(dev[:])
		return who, false
	}
	return who, true
}

// A user may sign in with a confirmed email address instead of an account name. Admission control replaces the address
// with the name before anything else looks at the command, so both forms pass the same checks, and the log contains
// only the name.
//
// Addresses are private even where names are not. A sign-in by address therefore always follows the rules of the
// hide-names setting: an unknown address costs a password check and gets the response to a wrong password. Wrong
// passwords are counted against the address and not the name, because a shared limit would reveal whose address it is.

// resolveAddress replaces the email address in a Login with the name of its account, if it has one.
func (m *Machine) resolveAddress(w *waiting) {
	login, ok := w.call.Command.(chat.Login)
	if !ok || m.unfit() || chat.CheckEmail(login.Name) != nil {
		return
	}
	w.address = login.Name
	name := m.chat.Mail().OwnerOf(login.Name)
	// A retry of the command that opened the device must match its record, even if the address has changed since.
	if w.first() && m.sessions.Authenticate(w.call.Device, w.call.Token) == session.Known {
		name = m.chat.Whoami(chat.DeviceID(w.call.Device)).Name
	}
	if name != "" {
		login.Name = name
		w.call.Command = login
	}
}

// signedInName returns the Reply.Name for a sign-in by address. Only a successful sign-in reveals the account's name.
func (m *Machine) signedInName(r *Reply) string {
	if r.Class != session.Applied {
		return ""
	}
	name, _ := m.chat.Name(r.Result.UID)
	return name
}

// admitReset admits a password reset, and counts a wrong reset code as a password guess. It leaves the rejection to
// Apply: if admission control rejected the command, a client with an unconfirmed earlier attempt could never learn that
// attempt's outcome.
func (m *Machine) admitReset(w *waiting, c chat.UseReset, out *Output) {
	m.countGuess(w, !m.chat.Auth().HasReset(c.Name, w.call.Invite, m.clusterNow(m.now)), out)
	m.passwordPassed(*w, out)
}

// endedBy returns who signed out a device. It returns "" unless the token proves that the caller is that device.
func (m *Machine) endedBy(dev session.DeviceID, token session.Token) string {
	if m.unfit() || m.sessions.Authenticate(dev, token) != session.Tombstoned {
		return ""
	}
	return m.chat.SignedOutBy(chat.DeviceID(dev), m.clusterNow(m.now))
}
