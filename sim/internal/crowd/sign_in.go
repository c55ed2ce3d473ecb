package crowd

import (
	"cmp"
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/proofs"
)

// A separate fuzzer tries every authentication method, with correct, too weak, already used and other users' proofs. It
// runs alone, because its settings would lock out any other workload.

// SignInCluster is the sign-in fuzzer's interface to a simulation run.
type SignInCluster interface {
	Cluster
	Provider() *proofs.Provider
	Token(chat.DeviceID) chat.Token
	Position() (epoch, index uint64)
	// Term returns the term of the last committed entry.
	Term() uint64
	// CutOffProvider makes requests to the identity provider time out for d. If loses is set, the provider processes
	// them and only the responses are lost.
	CutOffProvider(d time.Duration, loses bool)
	// RefuseAllTokens makes the provider reject all refresh tokens, even valid ones, for d.
	RefuseAllTokens(d time.Duration, with chat.TokenFailure)
	// Await runs the simulation until done returns true or the time is up.
	Await(most time.Duration, done func() bool)
	// Give sends orders to the leader without waiting.
	Give(...Order)
	// Interrupt sends orders, and waits until the leader's shell has checked a proof or a refresh token. It then calls
	// meanwhile or, if that is nil, kills the leader before or after the commit. Finally it retries the orders and
	// waits for their results.
	Interrupt(orders []Order, meanwhile func())
	// SettleSignIns requires that devices are signed out if their users were removed or their sessions have expired.
	SettleSignIns()
}

type signInCrowd struct {
	*crowd
	world SignInCluster
	used  map[string][]*proofs.Proof // by user name; never iterated, to keep runs deterministic
	// sentProofs holds the proofs whose devices were open afterwards, by user name. It is never iterated either.
	shown map[string][]*proofs.Proof
}

// SignInOptions selects what the sign-in fuzzer does in addition to its moves.
type SignInOptions struct {
	AllRules     bool // end with the stories that random moves don't reach
	UpgradesLate bool // start at the current feature level, and upgrade halfway
	UnevenOutage bool // end with an outage that the provider recovers from user by user
}

// RunSignIns runs the sign-in fuzzer for approximately the given number of commands.
func RunSignIns(cluster SignInCluster, model *chatmodel.Model, upTo func(n int) int, commands int, o SignInOptions) {
	c := &signInCrowd{&crowd{cluster: cluster, model: model, upTo: upTo, left: commands, all: true, serial: 1 << 48,
		names: []string{"Sam", "tess", "uma"}, feeds: map[string]*feed{}}, cluster, map[string][]*proofs.Proof{},
		map[string][]*proofs.Proof{}}
	c.turn("sign-in", 0)
	if !o.UpgradesLate {
		c.require(chat.NewestLevel)
	}
	for _, set := range []chat.Set{{Name: "registration", Value: "open"}, {Name: "send-rate", Value: "0"},
		{Name: "max-devices", Value: pick(c.crowd, "3", "16")}} {
		c.operate(set)
	}
	c.setProvider()
	moves := []func(string){c.tryAnyWay, c.tryAnyWay, c.tryAnyWay, c.useTwice, c.useTwice, c.addFactor, c.addFactor,
		c.removeFactor, c.guessCodes,
		c.grant, c.grant, c.rescue, c.useResetLink, c.changeAccount, c.changeSetting, c.requireMore,
		c.letTimePass, c.overtakeProof,
		c.returnAfterLeaving, c.moveProvider, c.sufferRefusals, c.endNewestSession, c.resetWithFactor,
		c.link, c.join, c.claim, c.leaveCompany, c.leaveCompany, c.sufferOutage, c.logOutAtProvider}
	if o.AllRules {
		moves = append(moves, c.resetByEmail, c.resetByEmail)
	}
	for n := 1; c.left > 0 && !cluster.Over(); n, c.left = n+1, c.left-1 {
		if !c.turn("sign-in", n) {
			continue
		}
		if o.UpgradesLate && c.left < commands/2 && model.Level() < chat.NewestLevel {
			c.require(chat.NewestLevel)
		}
		name := c.somebody()
		c.getIn(name)
		if c.turn("signed in", n) && c.account(name) != nil {
			pick(c.crowd, moves...)(name)
			c.showOldProof(name)
			if c.world.Recalls() && c.oneIn(2) {
				c.showOldValues()
			}
			c.ask(name, pick[replica.Query](c.crowd, replica.Whoami{}, replica.ListFactors{}, replica.ListAccounts{},
				replica.ListInvites{}, replica.ListSettings{}))
		}
	}
	if o.AllRules && !cluster.Over() && c.turn("end of sign-in", 0) {
		c.replaceAdministrator()
		c.sufferRefusals(employeeName)
		c.endNewestSession(employeeName)
		c.returnAfterLeaving(c.somebody())
	}
	if !cluster.Over() && c.turn("renamed group", 0) {
		c.renameGroup()
	}
	if o.UnevenOutage && !cluster.Over() && c.turn("uneven outage", 0) {
		c.sufferUnevenOutage()
	}
	cluster.SettleSignIns()
	cluster.Settle()
}

func (c *signInCrowd) pos() uint64 {
	_, index := c.world.Position()
	return index
}

// run commits a round with these orders. Occasionally the leader dies before it responds.
func (c *signInCrowd) run(orders ...Order) {
	c.left -= len(orders)
	defer c.keepProofs(orders)
	if c.oneIn(12) && !c.world.Over() {
		c.world.Interrupt(orders, nil)
		return
	}
	c.orders = append(c.orders, orders...)
	c.commit()
}

// proof creates a new proof for a user. It is valid if the account supports that authentication method.
func (c *signInCrowd) proof(name string, way chat.Way) *proofs.Proof {
	p := proofs.Next(cmp.Or(c.account(name), &chatmodel.Account{}), way, c.pos(), c.upTo(10))
	switch way {
	case chat.ByNewFactor:
		return proofs.Enrolment(c.next(), c.oneIn(2), c.pos())
	case chat.ByProvider:
		p = c.world.Provider().Authorize(c.person(name), c.model.Provider().Issuer)
		p.Grant.OldSession = p.Grant.IssuedAt%5 == 0
	}
	c.used[name] = append(c.used[name], p)
	return p
}

// rightProof creates a proof that the account accepts.
func (c *signInCrowd) rightProof(name string) *proofs.Proof {
	return c.proof(name, pick(c.crowd, c.model.Ways(c.account(name))...))
}

func (c *signInCrowd) anyProof(name string) *proofs.Proof {
	switch used := c.used[name]; {
	case c.oneIn(3):
		return &proofs.Proof{}
	case c.oneIn(2) && len(used) > 0:
		return used[len(used)-1-c.upTo(min(len(used), 8))]
	case c.oneIn(3):
		return c.rightProof(c.somebody())
	}
	p := c.proof(name, pick(c.crowd, chat.ByNewFactor, chat.Way(c.upTo(int(chat.ByNewFactor)))))
	p.Mistyped = c.oneIn(5)
	return p
}

// signInOrder returns an order that signs in with a proof, usually with the command that accepts that kind of proof.
func (c *signInCrowd) entry(name string, id chat.DeviceID, p *proofs.Proof) Order {
	login := chat.Login{Name: name, Token: c.world.Token(id), Label: c.label(), Takeover: !c.oneIn(10)}
	if alone := p.Way == chat.ByProvider || p.Way == chat.ByPasskey || p.Way == chat.ByApproval ||
		p.Way == chat.ByRescue; alone != c.oneIn(25) {
		return Order{Device: id, Command: chat.SignIn(login), Proof: p}
	}
	return Order{Device: id, Command: login, Proof: p}
}

func (c *signInCrowd) enter(name string, p *proofs.Proof) { c.run(c.entry(name, c.stranger(), p)) }

// ensureSignedIn tries to give a user an account and a device, with an operator's help if necessary.
func (c *signInCrowd) getIn(name string) {
	switch a := c.account(name); {
	case a == nil:
		c.join(name)
	case a.Suspended:
		c.operate(chat.Resume{Name: name})
	case c.device(name) != nil:
	case !c.model.HasCredential(a):
		c.useResetLink(name)
	default:
		who := c.person(name)
		c.enter(name, c.rightProof(name))
		if c.device(name) == nil {
			who.Outsider = false
			who.Unverified = false
			c.enter(name, c.proof(name, chat.ByNewFactor))
		}
	}
}

// sendWithProof sends a command from one of a user's devices, usually after reauthenticating.
func (c *signInCrowd) proved(name string, cmd chat.Command, way chat.Way) {
	d := c.device(name)
	if d == nil {
		return
	}
	if !c.oneIn(5) {
		c.run(Order{Device: d.ID, Command: chat.Prove{},
			Proof: pick(c.crowd, c.rightProof, c.rightProof, c.rightProof, c.anyProof)(name)})
	}
	if c.oneIn(6) {
		pick(c.crowd, c.disturb, c.letTimePass)(name)
	}
	p := c.proof(pick(c.crowd, name, name, name, c.somebody()), way)
	if way == chat.ByNewFactor && c.oneIn(3) {
		p.NewFactor = pick(c.crowd, chat.NewFactor{Recovery: p.Recovery},
			chat.NewFactor{Seed: p.Seed, Passkey: p.Passkey})
		p.Mistyped = c.oneIn(4)
	}
	c.run(Order{Device: d.ID, Command: cmd, Proof: p})
}

// disturb does something that may revoke or weaken a proof, grant or link before it is used.
func (c *signInCrowd) disturb(name string) {
	pick(c.crowd, c.addFactor, c.addFactor, c.removeFactor, c.link, c.leaveCompany, c.logOutAtProvider,
		c.changeAccount, c.changeSetting,
		c.letTimePass, c.letTimePass)(name)
}

// tryAnyMethod signs in with a random proof, on a new or an open device.
func (c *signInCrowd) tryAnyWay(name string) {
	id := c.stranger()
	if a := c.account(pick(c.crowd, name, c.somebody())); a != nil && len(a.Devices) > 0 && c.oneIn(3) {
		id = pick(c.crowd, a.Devices...).ID
	}
	c.run(c.entry(name, id, c.anyProof(name)))
}

// useTwice uses one proof on two devices, concurrently or one after the other.
func (c *signInCrowd) useTwice(name string) {
	p := c.rightProof(name)
	if c.oneIn(2) {
		c.run(c.entry(name, c.stranger(), p), c.entry(name, c.stranger(), p))
		return
	}
	c.world.Interrupt([]Order{c.entry(name, c.stranger(), p)}, nil)
	c.enter(name, p)
}

// raceProof changes the state that a proof was checked against, before the proof's entry reaches the log.
func (c *signInCrowd) overtakeProof(name string) {
	p := c.rightProof(name)
	var change chat.Command = chat.ResetFactors{Name: name}
	if p.Way == chat.ByProvider {
		change = pick[chat.Command](c.crowd, c.someProvider(), c.someProvider(), chat.Unlink{Name: name})
	}
	o := Order{Query: replica.Operate{Command: change}}
	if d := c.device(name); d != nil && p.Way == chat.ByCode {
		c.run(Order{Device: d.ID, Command: chat.Prove{}, Proof: c.proof(name, chat.ByRecoveryCode)})
		c.run(Order{Device: d.ID, Command: chat.AddFactor{}, Proof: proofs.Enrolment(c.next(), false, 0)},
			c.entry(name, c.stranger(), p))
		return
	}
	c.world.Interrupt([]Order{c.entry(name, c.stranger(), p)}, func() { c.world.Give(o) })
}

func (c *signInCrowd) addFactor(name string) { c.proved(name, chat.AddFactor{}, chat.ByNewFactor) }

// resetWithFactor tries a reset link on an account that has just enrolled a second factor.
func (c *signInCrowd) resetWithFactor(name string) {
	c.addFactor(name)
	c.useResetLink(name)
}

// removeFactor removes one or all second factors, and then tries a proof that was created beforehand.
func (c *signInCrowd) removeFactor(name string) {
	own := cmp.Or(c.account(name), &chatmodel.Account{}).Factors()
	old := c.rightProof(name)
	if c.oneIn(3) {
		c.proved(pick(c.crowd, c.administrator(), c.somebody()), chat.ResetFactors{Name: name}, chat.ByPassword)
	} else {
		c.proved(name, chat.RemoveFactor{ID: pick(c.crowd, append(own.Passkeys, own.App)...).ID}, chat.ByPassword)
	}
	c.enter(name, old)
}

// guessCodes sends wrong codes, possibly across leader restarts, and ends with the right one.
func (c *signInCrowd) guessCodes(name string) {
	if c.account(name).Factors().App.ID == 0 {
		return
	}
	for range 4 + c.upTo(3) {
		c.enter(name, &proofs.Proof{Way: chat.ByCode, Mistyped: true})
	}
	c.enter(name, c.proof(name, chat.ByCode))
}

func (c *signInCrowd) grant(name string) {
	first, second := c.makeGrant(name)
	c.useGrant(name, first, second)
}

// makeGrant approves a terminal or creates a single-use password. It returns sign-in attempts from two devices with the
// same token.
func (c *signInCrowd) makeGrant(name string) (first, second Order) {
	id := c.stranger()
	p := &proofs.Proof{Way: chat.BySinglePassword, Secret: chatmodel.HashOf(c.next())}
	// This is how a signed-in terminal gets a fresh proof.
	if d := c.device(name); d != nil && c.oneIn(5) {
		id = d.ID
	}
	token := c.world.Token(id)
	var give chat.Command = chat.CreateSinglePassword{Hash: p.Secret}
	if c.oneIn(2) {
		give = chat.ApproveDevice{Code: chat.Approval(token[:])}
		p.Way = chat.ByApproval
	}
	c.proved(name, give, chat.ByPassword)
	first = c.entry(pick(c.crowd, name, name, name, c.somebody()), id, p)
	second = first
	second.Device = c.stranger()
	second.Token = token
	return first, second
}

func (c *signInCrowd) useGrant(name string, first, second Order) {
	if weak := c.model.Ways(c.account(name))[0] == chat.ByPassword; weak && c.oneIn(2) {
		c.addFactor(name)
	} else if c.oneIn(2) {
		c.disturb(name)
	}
	if c.oneIn(2) {
		c.run(first, second)
	} else {
		c.run(first)
		c.run(second)
	}
}

func (c *signInCrowd) rescue(name string) {
	p := &proofs.Proof{Way: chat.ByRescue, Secret: chatmodel.HashOf(c.next())}
	c.operate(chat.CreateRescue{Name: name, Hash: p.Secret,
		LifeNs: int64(pick(c.crowd, time.Minute, time.Minute, 24*time.Hour, 24*time.Hour+1, 1))})
	c.useGrant(name, c.entry(c.somebody(), c.stranger(), p), c.entry(name, c.stranger(), p))
}

// useResetLink tries a reset link on its own, as a personal SSO invite, or with a second factor.
func (c *signInCrowd) useResetLink(name string) {
	code := chatmodel.HashOf(c.next())
	c.administer(name, chat.CreateReset{Name: name, Hash: code, LifeNs: int64(time.Hour)})
	c.commit()
	c.tryResetCode(name, code)
}

func (c *signInCrowd) tryResetCode(name string, code chat.InviteHash) {
	if c.oneIn(4) {
		c.disturb(pick(c.crowd, name, c.names[0]))
	}
	for _, p := range []*proofs.Proof{c.proof(name, pick(c.crowd, chat.ByPassword, chat.ByNewFactor, chat.ByProvider)),
		c.newcomer(name).Proof, c.rightProof(name)} {
		o := c.entry(name, c.stranger(), p)
		o.Invite = code
		if p.Way != chat.ByProvider {
			o.Command = chat.UseReset{Name: name, Token: TokenOf(o.Device), Label: c.label()}
		}
		c.run(o)
	}
}

func (c *signInCrowd) changeAccount(name string) {
	if c.oneIn(3) {
		c.proved(name, pick[chat.Command](c.crowd, chat.Passwd{}, chat.DeleteAccount{}),
			pick(c.crowd, chat.ByFreshProof, chat.ByFreshProof, chat.ByPassword, chat.ByCode))
		return
	}
	if c.oneIn(6) {
		c.operate(chat.SetPassword{Name: name, Hash: fmt.Sprint("0$", c.next())})
	}
	c.administer(name, pick[chat.Command](c.crowd, chat.Unlink{Name: name}, chat.Unlink{Name: name},
		chat.Unlink{Name: name}, chat.Suspend{Name: name},
		chat.EndDevices{Name: name, All: true}, chat.SetRole{Name: name, Guest: c.oneIn(2)}))
	c.commit()
}

func (c *signInCrowd) changeSetting(name string) {
	c.administrator()
	choices := pick(c.crowd, []string{"second-factor", "required", "optional"},
		[]string{"company-sign-in", "required", "required", "optional"},
		[]string{"session-max", "off", "5m", "40d"}, []string{"session-idle", "off", "8m", "2d"},
		[]string{"login-policy", "multi", "multi", "exclusive"},
		[]string{"registration", "open", "open", "invite", "closed"}, nil)
	if choices == nil {
		c.setProvider()
		return
	}
	c.operate(chat.Set{Name: choices[0], Value: pick(c.crowd, choices[1:]...)})
	c.enter(name, &proofs.Proof{})
}

// tightenPolicy signs up a user with a password, and then requires 2FA or SSO. It usually lifts the requirement
// afterwards.
func (c *signInCrowd) requireMore(string) {
	name := fmt.Sprint("n", c.next())
	setting := pick(c.crowd, "second-factor", "company-sign-in")
	c.administrator()
	c.signup(name, chat.InviteHash{})
	c.commit()
	granted, _ := c.makeGrant(name)
	c.operate(chat.Set{Name: setting, Value: "required"})
	c.run(granted)
	c.signup(name+"b", chat.InviteHash{})
	c.enter(name, &proofs.Proof{})
	pick(c.crowd, c.grant, c.useResetLink, c.addFactor, c.link)(name)
	if !c.oneIn(5) {
		c.operate(chat.Set{Name: setting, Value: "optional"})
	}
}

func (c *signInCrowd) letTimePass(name string) {
	c.attach(name)
	c.world.Leap(pick(c.crowd, time.Minute, 9*time.Minute, 11*time.Minute, 11*time.Minute, 11*time.Minute,
		25*time.Hour, 29*24*time.Hour))
	c.world.SettleSignIns()
}
