package replica

import (
	"time"

	"parley/core/chat"
	"parley/core/session"
)

// prove is the third stage: commands that need a password have it checked, those that set one have
// it hashed. Nobody learns from the time it takes whether a name exists.
func (m *Machine) prove(now time.Duration, w *waiting, out *Output) {
	if w.call.Way != chat.ByPassword && m.admitWay(now, w, out) {
		return
	}
	if m.chat.Settings().OpenAuth {
		m.enqueue(*w, out)
		return
	}
	if w.call.Short {
		m.door.traceless(w.origin())
		m.refuse(&w.call, string(Short), out)
		return
	}
	if w.call.Secret && !m.shares.mayHash(m, &w.call) {
		m.busy(w, out)
		return
	}
	use, reset := w.call.Command.(chat.UseReset)
	switch info := chat.InfoOf(w.call.Command); {
	case !info.ChecksPassword && !info.SetsPassword:
		m.enqueue(*w, out)
	case !w.call.Secret:
		m.refuse(&w.call, string(BadPassword), out)
	case !info.ChecksPassword && !reset, w.call.Way == chat.ByFreshProof:
		m.passwordPassed(*w, out)
	default:
		if code, after := m.guess(now, w); code != "" {
			if code == Guesses {
				m.noteGuess(GuessRefused, &w.call, out)
			}
			m.door.traceless(w.origin())
			m.refuseFor(&w.call, code, after, out)
			return
		}
		if reset {
			m.admitReset(w, use, out)
			return
		}
		m.confirm(now, *w, "")
	}
}

// confirmed goes on once a read index says that this state is not an old one.
func (m *Machine) confirmed(now time.Duration, w waiting, refusal string, out *Output) {
	c := &w.call
	if refusal == string(OlderServer) {
		m.recheckLevel(now, &w, out)
		return
	}
	if refusal == string(WrongEpoch) {
		if m.refuseLost(c, true, out) || m.lacks(c, out) {
			return
		}
		// The command may have been applied meanwhile. A second entry would put its text back into the log, even after an erasure.
		if r, ok := m.known(&w); ok {
			m.reply(c, r, out)
		} else {
			m.identify(now, &w, out)
		}
		return
	}
	if r, ok := m.known(&w); ok { // settled meanwhile; perhaps there is no password any more
		m.door.guessed(&w, false)
		m.door.traceless(w.origin())
		m.reply(c, r, out)
		return
	}
	known := m.sessions.Authenticate(c.Device, c.Token) == session.Known
	switch {
	case refusal != "" && known:
		if !m.lacks(c, out) {
			m.identify(now, &w, out)
		}
		return
	case refusal != "":
		m.refuse(c, refusal, out)
		return
	case !known && !w.first(): // closed meanwhile
		m.door.guessed(&w, false)
		m.refuse(c, string(session.NoSession), out)
		return
	}
	if c.Way != chat.ByPassword && !isSecondFactor(c.Way) {
		m.askProof(w, out)
	} else if !m.trySinglePassword(w, out) {
		m.askVerify(w, out)
	}
}

func (m *Machine) askVerify(w waiting, out *Output) {
	c := &w.call
	hash, version := m.credential(c)
	w.evidence.Version = version
	id := m.keepSecret(w)
	out.Verifies = append(out.Verifies, Verify{ID: id, Conn: c.Conn, Call: c.ID, Hash: hash})
}

// credential is what the password of a call is checked against. An empty hash asks the shell for its
// dummy: there is nobody of that name.
func (m *Machine) credential(c *Call) (hash string, version uint64) {
	if login, ok := c.Command.(chat.Login); ok {
		_, hash, version, _ = m.chat.Credential(login.Name)
		return hash, version
	}
	hash, version, _ = m.chat.CredentialOf(chat.DeviceID(c.Device))
	return hash, version
}

func (m *Machine) keepSecret(w waiting) uint64 {
	d := &m.door
	if d.secrets == nil {
		d.secrets = map[uint64]waiting{}
	}
	d.nextID++
	d.secrets[d.nextID] = w
	return d.nextID
}

func (m *Machine) askHash(w waiting, out *Output) {
	id := m.keepSecret(w)
	out.Hashes = append(out.Hashes, Hash{ID: id, Conn: w.call.Conn, Call: w.call.ID})
}

// hidesName says that a login learns nothing of an account before its password is found right, not even that it is at max-logins.
func (m *Machine) hidesName(w *waiting) bool {
	set := m.chat.Settings()
	return (set.HideNames || w.address != "") && !set.OpenAuth
}

func (m *Machine) verified(now time.Duration, in Verified, out *Output) {
	w, ok := m.door.secrets[in.ID]
	if !ok {
		return
	}
	delete(m.door.secrets, in.ID)
	if p := w.evidence.Proof; p != nil && p.Way == chat.BySinglePassword && !in.OK && !in.Busy { // it may be the ordinary one
		w.evidence.Proof = nil
		m.askVerify(w, out)
		return
	}
	m.countGuess(&w, !in.OK && !in.Busy, out)
	_, login := w.call.Command.(chat.Login)
	hidden := login && m.hidesName(&w)
	unknownName := login && w.evidence.Version == 0 && !hidden // the log refuses it
	switch {
	case m.unfit():
		m.redirect(&w.call, out)
	case in.Busy:
		m.busy(&w, out)
	case !in.OK && !unknownName:
		if r, ok := m.known(&w); ok {
			m.door.traceless(w.origin())
			m.reply(&w.call, r, out)
			return
		}
		r := Reply{Class: session.NotApplied, Code: string(BadPassword), Pos: m.pos(m.applied)}
		if hidden {
			r.Why = "wrong name or password"
		}
		m.reply(&w.call, r, out)
	case hidden && m.sessions.Authenticate(w.call.Device, w.call.Token) == session.Stranger && m.tooManyLogins(now, &w.call, out):
		m.door.traceless(w.origin())
	default:
		m.passwordPassed(w, out)
	}
}

func (m *Machine) hashed(now time.Duration, in Hashed, out *Output) {
	w, ok := m.door.secrets[in.ID]
	if !ok {
		return
	}
	delete(m.door.secrets, in.ID)
	if in.Busy {
		m.busy(&w, out)
		return
	}
	w.evidence.Hash = in.Hash
	m.enqueue(w, out)
}
