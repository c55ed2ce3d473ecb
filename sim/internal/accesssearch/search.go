// Package accesssearch checks revocation by running random sequences of users' and administrators' actions on a
// chat.State. It verifies one rule in both directions: no credential works after its holder's access was revoked, and a
// credential that the distrusted party never knew keeps working.
//
// The search doesn't know how the state decides what to stop. It records which session received which secret, and after
// every action it tries each secret to see what it can still do. revoking_actions.go defines which sessions each action
// distrusts, probes.go tries the secrets, and oracle.go has the rule. See docs/internals/simulator/revocation.md.
package accesssearch

import (
	"encoding/binary"
	"fmt"
	"time"

	"parley/core/chat"
)

// Options configures one sequence.
type Options struct {
	Level   uint8 // the feature level whose rules are checked
	Upgrade bool  // create the first secrets at the previous level
	Steps   int
}

// Finding is a violation of the rule.
type Finding struct {
	Class string   // the kind of secret, what happened to it, and the kind of action
	Trace []string // the actions up to the violation
}

// Result is what one sequence has found and covered.
type Result struct {
	Findings []Finding
	// RejectedKinds lists the kinds of secret that were rejected after their holder's access was revoked, with
	// repetitions.
	RejectedKinds []string
}

// user is a person or a bot.
type user struct {
	name    string
	uid     chat.UID
	isBot   bool
	usesSSO bool
	rights  rights // the rights after the previous action

	ssoToken      uint64 // the version of the SSO refresh token
	isRejected    bool   // the identity provider has rejected the user, who has not signed in since
	isUnconfirmed bool   // the rejection was recent and had no clear reason
}

// session is one sign-in. The device that it creates counts as a secret.
type session struct {
	id              chat.DeviceID
	user            *user
	device          *secret
	token           *secret    // the token with which a bot signed in; nil for a person
	possibleOrigins []*session // the sessions that could have started this one without a password

	personID int // equal for sessions that approved each other, which the same person therefore operates
	groupID  int // equal for sessions that are connected by a device approval or a passkey
}

type search struct {
	Result
	randIntn func(n int) int
	state    *chat.State
	stamp    chat.Stamp
	out      chat.Outcome
	trace    []string

	// neutralAdmin is an administrator who owns every room, and whom no action affects.
	neutralAdmin *session
	users        []*user
	sessions     []*session
	secrets      []*secret
	rooms        []chat.Where
	step         int
	serial       uint64
}

const (
	day = int64(24 * time.Hour)
	// unconfirmedMax is shorter than the lifetimes of invites and links, so that waiting for it expires neither.
	unconfirmedMax = time.Hour
	setupSteps     = 12 // the number of actions that only create secrets
)

// Run runs one random sequence of actions. upTo returns a random number below n.
func Run(upTo func(n int) int, o Options) Result {
	s := &search{randIntn: upTo, stamp: chat.Stamp{Time: day, Date: 1_700_000_000_000}}
	if o.Upgrade {
		s.setUp(o.Level - 1)
	} else {
		s.setUp(o.Level)
	}
	for range setupSteps {
		s.runAction(pick(s, s.creatingActions()))
	}
	if o.Upgrade {
		s.runAction(func() *action { return s.upgrade(o.Level) })
	}
	// Each sequence favours a few kinds of action, so that they often affect each other.
	all := append(s.creatingActions(), s.revokingActions()...)
	for range 4 {
		favourite := pick(s, s.revokingActions())
		all = append(all, favourite, favourite, favourite)
	}
	for range o.Steps {
		s.runAction(pick(s, all))
	}
	return s.Result
}

func pick[T any](s *search, list []T) (item T) {
	if len(list) > 0 {
		item = list[s.randIntn(len(list))]
	}
	return item
}

func filter[T any](list []T, keep func(T) bool) (kept []T) {
	for _, item := range list {
		if keep(item) {
			kept = append(kept, item)
		}
	}
	return kept
}

func (s *search) oneIn(n int) bool { return s.randIntn(n) == 0 }

func (s *search) setUp(level uint8) {
	settings := chat.DefaultSettings()
	settings.MultiLogin = true
	settings.SendPerSec = 0
	settings.UnconfirmedMaxSec = int(unconfirmedMax / time.Second)
	s.state = chat.New(settings)
	s.raiseLevel(level)
	s.applyAsOperator(chat.SetMailRelay{Epoch: 1,
		Relay: chat.MailRelay{Server: "relay.example.org:587", From: "chat@example.org",
			PublicURL: "https://chat.example.org", DelayNs: int64(time.Second)}})
	s.applyAsOperator(chat.SetProvider{Provider: chat.Provider{Issuer: "https://id.example.org", ClientID: "parley",
		Domains: []string{"example.org"}, Epoch: 1}})
	s.neutralAdmin = s.signUp("zed", false)
	for _, name := range []string{"ada", "bob", "cyd", "sue"} {
		first := s.signUp(name, name == "sue")
		s.users = append(s.users, first.user)
		s.addSession(first)
	}
	for _, name := range []string{"zed", "ada", "bob", "sue"} {
		s.applyAsOperator(chat.SetRole{Name: name, Admin: true})
	}
	for _, name := range []string{"#public", "#one", "#two"} {
		room := chat.Where{Name: name}
		s.rooms = append(s.rooms, room)
		s.applyAs(s.neutralAdmin, chat.ChangeRoom{Op: chat.CreateRoom, Room: room, Private: name != "#public"})
		for _, u := range s.users {
			s.applyAs(s.neutralAdmin, chat.ChangeRoom{Op: chat.InviteMember, Room: room, User: u.name})
		}
	}
	if s.oneIn(3) {
		s.applyAsOperator(chat.SetRole{Name: "cyd", Guest: true, Rooms: "#public,#one"})
	}
	s.runAction(func() *action { return &action{name: "setup"} })
}

func (s *search) raiseLevel(level uint8) {
	s.stamp.Level = level
	s.applyAsLeader(chat.Raise{Level: level})
}

func (s *search) nextStamp() chat.Stamp {
	s.stamp.Index++
	s.stamp.Time += int64(time.Second)
	s.stamp.Date += 1000
	s.out.Reset()
	return s.stamp
}

func (s *search) applyAsLeader(cmd chat.Command) bool {
	s.state.ApplyInternal(s.nextStamp(), cmd, &s.out)
	return s.out.Result.Code == chat.OK
}

func (s *search) applyAsOperator(cmd chat.Command) bool {
	return s.applyAsLeader(chat.ByOperator{Seq: s.state.Admin().OperatorSeq() + 1, Command: cmd})
}

// applyAs applies a session's command and reports whether it succeeded. A nil session represents an operator.
func (s *search) applyAs(by *session, cmd chat.Command) bool {
	if by == nil {
		return s.applyAsOperator(cmd)
	}
	return s.applyWithEvidence(by, cmd, chat.Evidence{})
}

// applyWithEvidence is like applyAs, but attaches the result of a successful password check to the command.
func (s *search) applyWithEvidence(by *session, cmd chat.Command, ev chat.Evidence) bool {
	_, _, ev.Version, _ = s.state.Credential(by.user.name)
	ev.Hash = fmt.Sprint("password ", s.stamp.Index)
	s.state.Apply(s.nextStamp(), by.id, cmd, ev, &s.out)
	return s.out.Result.Code == chat.OK
}

func (s *search) newHash() (hash chat.InviteHash) {
	s.serial++
	binary.BigEndian.PutUint64(hash[:], s.serial)
	return hash
}

func (s *search) newSession(u *user) *session {
	hash := s.newHash()
	return &session{id: chat.DeviceID(hash[:16]), user: u, personID: int(s.serial), groupID: int(s.serial)}
}

func (c *session) String() string {
	if c == nil {
		return "an operator"
	}
	return fmt.Sprintf("%s/%d", c.user.name, binary.BigEndian.Uint64(c.id[:]))
}

// signUp creates an account. A password comes with an authenticator app, so that adding a passkey signs nobody out.
func (s *search) signUp(name string, usesSSO bool) *session {
	c := s.newSession(&user{name: name, usesSSO: usesSSO})
	if usesSSO {
		s.applyWithEvidence(c, chat.SignIn{Name: name}, s.proofOf(c.user))
	} else {
		app := chat.NewFactor{Seed: "a seed of 16 bytes", Recovery: string(make([]byte, 32*chat.RecoveryCodes))}
		s.applyWithEvidence(c, chat.Signup{Name: name},
			chat.Evidence{Proof: &chat.Proof{Way: chat.ByNewFactor, Factor: app}})
	}
	c.user.uid = s.out.Result.UID
	return c
}

// proofOf returns the verification result with which a user authenticates in the next entry.
func (s *search) proofOf(u *user) chat.Evidence {
	if u.usesSSO {
		u.ssoToken = s.stamp.Index + 1
		claims := chat.Claims{Subject: u.name, Domain: "example.org", Session: "one", RefreshToken: "token"}
		return chat.Evidence{Proof: &chat.Proof{Way: chat.ByProvider, Version: s.state.SSO().Provider().Version,
			Claims: claims}}
	}
	_, app := s.state.Auth().TOTPSecret(u.uid)
	return chat.Evidence{Proof: &chat.Proof{Way: chat.ByCode, Version: app, Counter: s.stamp.Index}}
}
