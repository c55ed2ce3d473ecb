package replica

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/session"
)

// Floods are stopped at the leader's door, before they cost an entry. The bookkeeping is the
// generic cell rate algorithm: per key the moment at which its bucket will be full again.

// First contacts from one address: so many at once, then one in contactEvery. Those that came to nothing
// leave a tombstone, of which there is room for 10,000; the others may leave one when they log out, of
// which there is room for 100,000. Both stay for seven days, in which Limits.Contacts and contactEvery let
// 61,480 through. Only what was refused in the log, and wrong passwords, counts as vain: an office
// behind one address may all come at nine. Where sends are not limited, these are not.
const (
	contactEvery = 10 * time.Second
	contactAgain = 500 * time.Millisecond // those that found only the vain bucket empty: others may give back
)

// An address can be refused in the log more often than there is room for such tombstones, and then nobody could log in. So once
// half of that room is taken, an address that has left refusedBurst of them waits: it adds about as many in a week.
const (
	refusedBurst = 1000
	refusedEvery = 10 * time.Minute
)

// contacts is when the buckets of an address will be full again.
type contacts struct{ all, vain, refused time.Duration }

// marksPerSend is how many read marks an account may set for each message that it may send. They have a bucket of their own.
const marksPerSend = 4

// rateSend says how long a command must wait for its chat.RateLimitKind; 0 lets it pass.
func (m *Machine) rateSend(now time.Duration, c *Call) time.Duration {
	set := m.chat.Settings()
	kind, times := writing, 1
	switch chat.InfoOf(c.Command).Rate {
	case chat.Marking:
		kind, times = reading, marksPerSend
	case chat.Unlimited:
		return 0
	}
	if set.SendPerSec == 0 {
		return 0
	}
	uid, _, _ := m.chat.DeviceState(chat.DeviceID(c.Device))
	burst := set.SendBurst
	if _, thread := c.Command.(chat.MarkThread); thread {
		kind, burst = markingThreads, burst+m.cfg.Limits.MarkedAtOnce/marksPerSend
	}
	if kind == reading {
		burst += min(m.chat.ConversationCount(uid), m.cfg.Limits.MarkedAtOnce)
	}
	return m.door.spend(now, usage{uid, kind}, time.Second/time.Duration(times*set.SendPerSec), times*burst)
}

// spend takes one cell from a bucket of an account, or says how long it has to wait for one.
func (d *door) spend(now time.Duration, u usage, cell time.Duration, burst int) (after time.Duration) {
	if d.rates == nil || len(d.rates) >= d.maxBuckets {
		d.rates = map[usage]time.Duration{}
	}
	d.rates[u], after = spend(now, d.rates[u], cell, burst)
	return after
}

// loginBucket describes the bucket of an account's new devices. Each will leave a tombstone, so an account that logs in from
// several addresses could take all the room for them.
func (m *Machine) loginBucket() (cell time.Duration, burst int) {
	n := m.chat.LoginsPerDay()
	return 24 * time.Hour / time.Duration(n), n
}

// tooManyLogins refuses the first contact of a device whose account has had too many new ones.
func (m *Machine) tooManyLogins(now time.Duration, c *Call, out *Output) bool {
	login, ok := c.Command.(chat.Login)
	uid, _ := m.chat.Lookup(login.Name)
	return ok && m.tooManyLoginsOf(uid, now, c, out)
}

func (m *Machine) tooManyLoginsOf(uid chat.UID, now time.Duration, c *Call, out *Output) bool {
	if m.chat.Settings().SendPerSec == 0 {
		return false
	}
	cell, burst := m.loginBucket()
	_, after := spend(now, m.door.rates[usage{uid, loggingIn}], cell, burst)
	if after > 0 {
		m.reply(c, Reply{Class: session.NotApplied, Code: string(Rate), Pos: m.pos(m.applied), AfterMs: max(1, after.Milliseconds()),
			Why: fmt.Sprintf("this account has reached its limit of %d new devices a day (max-logins)", burst)}, out)
	}
	return after > 0
}

// countContact counts a first contact that the log has decided. Only a login that succeeded counts against its account, so
// nobody without the password can lock it out.
func (m *Machine) countContact(origin string, cmd chat.Command, r *Reply) {
	if origin == "" || m.chat.Settings().SendPerSec == 0 {
		return
	}
	_, signIn := cmd.(chat.SignIn)
	if _, login := cmd.(chat.Login); (login || signIn) && r.Code == "" {
		cell, burst := m.loginBucket()
		m.door.spend(m.now, usage{r.Result.UID, loggingIn}, cell, burst)
	}
	if c, ok := m.door.origins[origin]; ok && r.Code != "" {
		c.refused, _ = spend(m.now, c.refused, refusedEvery, refusedBurst)
		m.door.origins[origin] = c
	}
}

// rateContact refuses first contacts of strangers who ask too often, and all of them while there is
// no room for what they would leave behind.
func (m *Machine) rateContact(now time.Duration, origin string) (Code, time.Duration) {
	closed, refused := m.sessions.Room()
	if closed <= 0 || refused <= 0 {
		return Busy, time.Minute
	}
	if m.chat.Settings().SendPerSec == 0 {
		return "", 0
	}
	if m.door.origins == nil || len(m.door.origins) >= m.cfg.Limits.RateBuckets {
		m.door.origins = map[string]contacts{}
	}
	was := m.door.origins[origin]
	if _, after := spend(now, was.refused, refusedEvery, refusedBurst); after > 0 && refused <= session.MaxRefused/2 {
		return Rate, after
	}
	all, after := spend(now, was.all, contactEvery, m.cfg.Limits.Contacts)
	if after > 0 {
		return Rate, after
	}
	vain, after := spend(now, was.vain, contactEvery, m.cfg.Limits.VainContacts)
	if after > 0 {
		return Rate, min(after, contactAgain)
	}
	m.door.origins[origin] = contacts{all, vain, was.refused}
	return "", 0
}

// opened gives a cell back for a first contact that was not in vain, traceless both cells for one that
// has left no trace: it was told to come again, say.
func (d *door) opened(origin string) { d.giveBack(origin, contacts{vain: contactEvery}) }

func (d *door) traceless(origin string) {
	d.giveBack(origin, contacts{all: contactEvery, vain: contactEvery})
}

func (d *door) giveBack(origin string, cell contacts) {
	if c, ok := d.origins[origin]; ok && origin != "" {
		d.origins[origin] = contacts{c.all - cell.all, c.vain - cell.vain, c.refused}
	}
}

// spend takes one cell from a bucket that is full at full.
func spend(now, full, cell time.Duration, burst int) (newFull, after time.Duration) {
	if wait := full - now - cell*time.Duration(max(0, burst-1)); wait > 0 {
		return full, wait
	}
	return max(full, now) + cell, 0
}
