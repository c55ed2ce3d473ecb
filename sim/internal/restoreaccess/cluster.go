package restoreaccess

import (
	"encoding/binary"
	"fmt"
	"strings"
	"time"

	"parley/core/chat"
)

const day = 24 * time.Hour

// cluster is a chat state at the end of its log.
type cluster struct {
	state *chat.State
	stamp chat.Stamp
	out   chat.Outcome // the outcome of the last entry

	isChanged bool     // a command has succeeded, or time has passed
	scratch   *cluster // an unchanged clone, for attempts
}

func (c *cluster) clone() *cluster { return &cluster{state: c.state.Clone(), stamp: c.stamp} }

// allows reports whether an attempt succeeds, and leaves the cluster unchanged.
func (c *cluster) allows(a accessAttempt) bool {
	if c.scratch == nil || c.scratch.isChanged {
		c.scratch = c.clone()
	}
	c.scratch.stamp = c.stamp
	return a.try(c.scratch)
}

func (c *cluster) advanceTime(d time.Duration) {
	c.isChanged = c.isChanged || d > time.Second // even a rejected command removes what has expired
	c.stamp.Time += int64(d)
	c.stamp.Date += d.Milliseconds()
}

// beginEntry starts the log entry for a command, and reports whether the feature level is high enough for it.
func (c *cluster) beginEntry(cmd chat.Command) bool {
	c.out.Reset()
	c.stamp.Index++
	c.stamp.Level = chat.RestoreEntryLevel(c.state.Level(), cmd)
	c.advanceTime(time.Second)
	return chat.LevelOf(cmd) <= c.stamp.Level
}

func (c *cluster) hasSucceeded() bool {
	c.isChanged = c.isChanged || c.out.Result.Code == chat.OK
	return c.out.Result.Code == chat.OK
}

func (c *cluster) sendWith(device chat.DeviceID, cmd chat.Command, ev chat.Evidence) bool {
	if !c.beginEntry(cmd) {
		return false
	}
	c.state.Apply(c.stamp, device, cmd, ev, &c.out)
	return c.hasSucceeded()
}

func (c *cluster) send(device chat.DeviceID, cmd chat.Command) bool {
	return c.sendWith(device, cmd, chat.Evidence{})
}

// propose applies a leader's command.
func (c *cluster) propose(cmd chat.Command) bool {
	if !c.beginEntry(cmd) {
		return false
	}
	c.state.ApplyInternal(c.stamp, cmd, &c.out)
	return c.hasSucceeded()
}

func (c *cluster) applyAsOperator(cmd chat.Command) bool {
	return c.propose(chat.ByOperator{Seq: c.state.Admin().OperatorSeq() + 1, Command: cmd})
}

func (c *cluster) raiseLevel(level uint8) {
	if c.state.Level() < level {
		c.propose(chat.Raise{Level: level})
	}
}

func (c *cluster) uid(name string) chat.UID {
	uid, _ := c.state.Lookup(name)
	return uid
}

// account returns the zero value if nobody has the name.
func (c *cluster) account(name string) chat.Account {
	if c.uid(name) == 0 {
		return chat.Account{}
	}
	return c.state.Admin().Accounts(name, 1)[0]
}

func (c *cluster) isSignedIn(device chat.DeviceID) bool {
	_, code := c.state.Access(device)
	return code == chat.OK
}

func (c *cluster) useReset(name string, code chat.InviteHash, device chat.DeviceID, password string, p *chat.Proof) bool {
	return c.sendWith(device, chat.UseReset{Name: name}, chat.Evidence{Invite: code, Hash: password, Proof: p})
}

// credential is one way to sign in to an account.
type credential struct {
	kind, detail   string
	isPasswordless bool
	// evidence verifies the credential as the leader does before it proposes the command. It returns false if the
	// leader would reject the credential.
	evidence func(*cluster) (chat.Evidence, bool)
}

func (c *cluster) signIn(name string, with credential, device chat.DeviceID) bool {
	var cmd chat.Command = chat.Login{Name: name, Takeover: true}
	if with.isPasswordless {
		cmd = chat.SignIn{Takeover: true}
	}
	ev, isValid := with.evidence(c)
	return isValid && c.sendWith(device, cmd, ev)
}

// person is an account with every secret that it has ever had.
type person struct {
	name      string
	devices   []chat.DeviceID
	passwords []string
	apps      []uint64 // the IDs of the authenticator apps
	passkeys  []uint64
	recovery  []string
	addresses []string
	resets    []chat.InviteHash
	// usedCounter is the time step or signature counter of the last sign-in with an app or passkey.
	usedCounter uint64
}

// credentials lists every way to sign in that the user has ever had. counter is the time step of a code, or a passkey's
// signature counter.
func (p *person) credentials(counter uint64) (list []credential) {
	for _, password := range p.passwords {
		list = append(list, p.withPassword("a password", password, nil))
		for _, proof := range p.secondFactors(counter) {
			kind := "a password and a code"
			if proof.Way == chat.ByRecoveryCode {
				kind = "a password and a recovery code"
			}
			list = append(list, p.withPassword(kind, password, proof))
		}
	}
	for _, id := range p.passkeys {
		list = append(list, credential{"a passkey", fmt.Sprint(id), true, func(c *cluster) (chat.Evidence, bool) {
			return chat.Evidence{Proof: &chat.Proof{Way: chat.ByPasskey, Account: c.uid(p.name), Version: id,
				Counter: counter, Challenge: c.stamp.Index}}, true
		}})
	}
	for _, issuer := range issuers {
		list = append(list, credential{"SSO", issuer, true, func(c *cluster) (chat.Evidence, bool) {
			ev, isValid := c.ssoEvidence(issuer, p.name)
			uid := c.uid(p.name)
			return ev, isValid && uid != 0 && c.state.SSO().AccountFor(chat.SignIn{}, ev, c.stamp.Time) == uid
		}})
	}
	return list
}

// secondFactors lists every second factor that the user has ever had.
func (p *person) secondFactors(counter uint64) (list []*chat.Proof) {
	for _, id := range p.apps {
		list = append(list, &chat.Proof{Way: chat.ByCode, Version: id, Counter: counter})
	}
	for _, code := range p.recovery {
		list = append(list, &chat.Proof{Way: chat.ByRecoveryCode, Data: code})
	}
	return list
}

func (p *person) withPassword(kind, password string, proof *chat.Proof) credential {
	return credential{kind, password, false, func(c *cluster) (chat.Evidence, bool) {
		_, hash, version, _ := c.state.Credential(p.name)
		return chat.Evidence{Version: version, Proof: proof}, hash == password
	}}
}

var issuers = []string{"https://old.test", "https://new.test"}

// claimsOf returns an SSO identity, whose domain and group depend on the first letter of the name.
func claimsOf(name string) chat.Claims {
	domain := []string{"a.test", "b.test"}[name[0]%2]
	claims := chat.Claims{Subject: name, Address: name + "@" + domain, Domain: domain, RefreshToken: name}
	if name[0]%3 != 0 {
		claims.Groups = []string{"staff"}
	}
	return claims
}

// ssoEvidence returns the evidence of a sign-in at an issuer, and reports whether the cluster uses that issuer.
func (c *cluster) ssoEvidence(issuer, name string) (chat.Evidence, bool) {
	p := c.state.SSO().Provider()
	return chat.Evidence{Proof: &chat.Proof{Way: chat.ByProvider, Version: p.Version, Claims: claimsOf(name)}},
		p.Issuer == issuer
}

// enrolment returns the proof of a new authenticator app or passkey.
func (w *simulation) enrolment(c *cluster, isPasskey, withRecovery bool) *chat.Proof {
	secret := fmt.Sprintf("%031d", w.nextSerial())
	p := &chat.Proof{Way: chat.ByNewFactor, Challenge: c.stamp.Index, Factor: chat.NewFactor{Seed: secret}}
	if isPasskey {
		p.Factor = chat.NewFactor{Passkey: chat.Passkey{Credential: secret, Key: "key", Host: "chat.test"}}
	}
	if withRecovery { // the set has two different codes
		p.Factor.Recovery = secret + "a" + strings.Repeat(secret+"b", chat.RecoveryCodes-1)
	}
	return p
}

func (w *simulation) nextSerial() uint64 {
	w.serial++
	return w.serial
}

func (w *simulation) newHash() (h chat.InviteHash) {
	binary.BigEndian.PutUint32(h[:], uint32(w.nextSerial()))
	return h
}

func (w *simulation) newDevice() (id chat.DeviceID) {
	binary.BigEndian.PutUint32(id[:], uint32(w.nextSerial()))
	return id
}
