package chatfuzz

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
	// Send sends commands to the leader without waiting for their results.
	Send(...Request)
	// Interrupt sends commands, and waits until the leader's I/O layer has checked a credential or a refresh token. It
	// then runs the callback or, if that is nil, kills the leader before or after the commit. Finally it retries the
	// commands and waits for their results.
	Interrupt(requests []Request, meanwhile func())
	// SettleSignIns requires that devices are signed out if their users were removed or their sessions have expired.
	SettleSignIns()
}

type signInFuzzer struct {
	*fuzzer
	sim           SignInCluster
	createdProofs map[string][]*proofs.Proof // by user name; never iterated, to keep runs deterministic
	// sentProofs holds the proofs whose devices were open afterwards, by user name. It is never iterated either.
	sentProofs map[string][]*proofs.Proof
}

func newSignInFuzzer(c *fuzzer, cluster SignInCluster) *signInFuzzer {
	return &signInFuzzer{c, cluster, map[string][]*proofs.Proof{}, map[string][]*proofs.Proof{}}
}

// SignInOptions selects what the sign-in fuzzer does in addition to its random actions.
type SignInOptions struct {
	AllRules     bool // end with the scenarios for rules that random actions don't reach
	UpgradesLate bool // start at the current feature level, and upgrade halfway
	UnevenOutage bool // end with an outage that the provider recovers from user by user
}

// RunSignIns runs the sign-in fuzzer for approximately the given number of commands.
func RunSignIns(cluster SignInCluster, model *chatmodel.Model, upTo func(n int) int, commands int, o SignInOptions) {
	c := newSignInFuzzer(&fuzzer{cluster: cluster, model: model, randIntn: upTo, commandsLeft: commands, awaitsLevel: true,
		serial: 1 << 48, names: []string{"Sam", "tess", "uma"}, feeds: map[string]*feed{}}, cluster)
	c.beginSegment("sign-in", 0)
	if !o.UpgradesLate {
		c.requireLevel(chat.NewestLevel)
	}
	for _, set := range []chat.Set{{Name: "registration", Value: "open"}, {Name: "send-rate", Value: "0"},
		{Name: "max-devices", Value: pick(c.fuzzer, "3", "16")}} {
		c.commitAsOperator(set)
	}
	c.setProvider()
	moves := []func(string){c.tryAnyMethod, c.tryAnyMethod, c.tryAnyMethod, c.useProofTwice, c.useProofTwice,
		c.addFactor, c.addFactor, c.removeFactor, c.guessCodes, c.revokePasskey, c.createAndUseGrant,
		c.createAndUseGrant, c.useRescueLink, c.useResetLink, c.changeAccount, c.changeSetting, c.tightenPolicy,
		c.letTimePass, c.raceProof, c.returnAfterLeaving, c.moveProvider, c.rejectAllTokens, c.endNewestSession,
		c.resetWithFactor, c.linkToSSO, c.signUpWithSSO, c.claimImportedAccount, c.removeAtProvider, c.removeAtProvider,
		c.disruptRefresh, c.logOutAtProvider}
	if o.AllRules {
		moves = append(moves, c.resetByEmail, c.resetByEmail)
	}
	for n := 1; c.commandsLeft > 0 && !cluster.Failed(); n, c.commandsLeft = n+1, c.commandsLeft-1 {
		if !c.beginSegment("sign-in", n) {
			continue
		}
		if o.UpgradesLate && c.commandsLeft < commands/2 && model.Level() < chat.NewestLevel {
			c.requireLevel(chat.NewestLevel)
		}
		name := c.anyUserName()
		c.ensureSignedIn(name)
		if c.beginSegment("signed in", n) && c.account(name) != nil {
			pick(c.fuzzer, moves...)(name)
			c.replayProof(name)
			if c.sim.ReusesValues() && c.oneIn(2) {
				c.replayOldCall()
			}
			c.queryAs(name, pick[replica.Query](c.fuzzer, replica.Whoami{}, replica.ListFactors{}, replica.ListAccounts{},
				replica.ListInvites{}, replica.ListSettings{}))
		}
	}
	if o.AllRules && !cluster.Failed() && c.beginSegment("end of sign-in", 0) {
		c.replaceAdministrator()
		c.rejectAllTokens(employeeName)
		c.endNewestSession(employeeName)
		c.returnAfterLeaving(c.anyUserName())
	}
	if !cluster.Failed() && c.beginSegment("sign-in by address", 0) {
		c.signInByAddress()
	}
	if !cluster.Failed() && c.beginSegment("confirmed name", 0) {
		c.confirmName()
	}
	if !cluster.Failed() && c.beginSegment("renamed group", 0) {
		c.renameGroup()
	}
	if o.UnevenOutage && !cluster.Failed() && c.beginSegment("uneven outage", 0) {
		c.partialOutageScenario()
	}
	cluster.SettleSignIns()
	cluster.Settle()
}

func (c *signInFuzzer) logPosition() uint64 {
	_, index := c.sim.Position()
	return index
}

// commitRequests commits a round with these requests. Occasionally the leader dies before it responds.
func (c *signInFuzzer) commitRequests(requests ...Request) {
	c.commandsLeft -= len(requests)
	defer c.recordSentProofs(requests)
	if c.oneIn(12) && !c.sim.Failed() {
		c.sim.Interrupt(requests, nil)
		return
	}
	c.pendingCommands = append(c.pendingCommands, requests...)
	c.commitRound()
}

// newProof creates a new credential, such as a 2FA code or an SSO grant, for a user. It is valid if the account supports
// that authentication method.
func (c *signInFuzzer) newProof(name string, way chat.Way) *proofs.Proof {
	p := proofs.Next(cmp.Or(c.account(name), &chatmodel.Account{}), way, c.logPosition(), c.randIntn(10))
	switch way {
	case chat.ByNewFactor:
		return proofs.Enrolment(c.nextSerial(), c.oneIn(2), c.logPosition())
	case chat.ByProvider:
		p = c.sim.Provider().Authorize(c.providerIdentity(name), c.model.Provider().Issuer)
		p.Grant.ReusedSession = p.Grant.IssuedAt%5 == 0
	}
	c.createdProofs[name] = append(c.createdProofs[name], p)
	return p
}

// validProof creates a credential that the user's account accepts.
func (c *signInFuzzer) validProof(name string) *proofs.Proof {
	return c.newProof(name, pick(c.fuzzer, c.model.AuthMethods(c.account(name))...))
}

func (c *signInFuzzer) anyProof(name string) *proofs.Proof {
	switch used := c.createdProofs[name]; {
	case c.oneIn(3):
		return &proofs.Proof{}
	case c.oneIn(2) && len(used) > 0:
		return used[len(used)-1-c.randIntn(min(len(used), 8))]
	case c.oneIn(3):
		return c.validProof(c.anyUserName())
	}
	p := c.newProof(name, pick(c.fuzzer, chat.ByNewFactor, chat.Way(c.randIntn(int(chat.ByNewFactor)))))
	p.Mistyped = c.oneIn(5)
	return p
}

// signInRequest returns a request that signs in with a proof, usually with the command that accepts that kind of proof.
func (c *signInFuzzer) signInRequest(name string, id chat.DeviceID, p *proofs.Proof) Request {
	login := chat.Login{Name: name, Token: c.sim.Token(id), Label: c.newDeviceLabel(), Takeover: !c.oneIn(10)}
	if alone := p.Method == chat.ByProvider || p.Method == chat.ByPasskey || p.Method == chat.ByApproval ||
		p.Method == chat.ByRescue; alone != c.oneIn(25) {
		return Request{Device: id, Command: chat.SignIn(login), Proof: p}
	}
	return Request{Device: id, Command: login, Proof: p}
}

func (c *signInFuzzer) signInWith(name string, p *proofs.Proof) {
	c.commitRequests(c.signInRequest(name, c.newDeviceID(), p))
}

// ensureSignedIn tries to give a user an account and a device, with an operator's help if necessary.
func (c *signInFuzzer) ensureSignedIn(name string) {
	switch a := c.account(name); {
	case a == nil:
		c.signUpWithSSO(name)
	case a.Suspended:
		c.commitAsOperator(chat.Resume{Name: name})
	case c.pickDevice(name) != nil:
	case !c.model.HasCredential(a):
		c.useResetLink(name)
	default:
		who := c.providerIdentity(name)
		c.signInWith(name, c.validProof(name))
		if c.pickDevice(name) == nil {
			who.IsOutsideCompany = false
			who.Unverified = false
			c.signInWith(name, c.newProof(name, chat.ByNewFactor))
		}
	}
}

// sendWithProof sends a command from one of a user's devices, usually after reauthenticating.
func (c *signInFuzzer) sendWithProof(name string, cmd chat.Command, way chat.Way) {
	d := c.pickDevice(name)
	if d == nil {
		return
	}
	if !c.oneIn(5) {
		c.commitRequests(Request{Device: d.ID, Command: chat.Prove{},
			Proof: pick(c.fuzzer, c.validProof, c.validProof, c.validProof, c.anyProof)(name)})
	}
	if c.oneIn(6) {
		pick(c.fuzzer, c.changeAuthState, c.letTimePass)(name)
	}
	p := c.newProof(pick(c.fuzzer, name, name, name, c.anyUserName()), way)
	if way == chat.ByNewFactor && c.oneIn(3) {
		p.NewFactor = pick(c.fuzzer, chat.NewFactor{Recovery: p.Recovery},
			chat.NewFactor{Seed: p.Seed, Passkey: p.Passkey})
		p.Mistyped = c.oneIn(4)
	}
	c.commitRequests(Request{Device: d.ID, Command: cmd, Proof: p})
}

// changeAuthState makes a random change, such as adding a second factor or letting time pass, that may invalidate a
// credential, device approval or reset link before it is used.
func (c *signInFuzzer) changeAuthState(name string) {
	pick(c.fuzzer, c.addFactor, c.addFactor, c.removeFactor, c.linkToSSO, c.removeAtProvider, c.logOutAtProvider,
		c.changeAccount, c.changeSetting,
		c.letTimePass, c.letTimePass)(name)
}

// tryAnyMethod signs in with a random proof, on a new or an open device.
func (c *signInFuzzer) tryAnyMethod(name string) {
	id := c.newDeviceID()
	if a := c.account(pick(c.fuzzer, name, c.anyUserName())); a != nil && len(a.Devices) > 0 && c.oneIn(3) {
		id = pick(c.fuzzer, a.Devices...).ID
	}
	c.commitRequests(c.signInRequest(name, id, c.anyProof(name)))
}

// useProofTwice signs in on two devices with the same credential, concurrently or one after the other.
func (c *signInFuzzer) useProofTwice(name string) {
	p := c.validProof(name)
	if c.oneIn(2) {
		c.commitRequests(c.signInRequest(name, c.newDeviceID(), p), c.signInRequest(name, c.newDeviceID(), p))
		return
	}
	c.sim.Interrupt([]Request{c.signInRequest(name, c.newDeviceID(), p)}, nil)
	c.signInWith(name, p)
}

// raceProof changes the state that a credential was checked against, before the sign-in's entry reaches the log.
func (c *signInFuzzer) raceProof(name string) {
	p := c.validProof(name)
	var change chat.Command = chat.ResetFactors{Name: name}
	if p.Method == chat.ByProvider {
		change = pick[chat.Command](c.fuzzer, c.someProvider(), c.someProvider(), chat.Unlink{Name: name})
	}
	o := Request{Query: replica.Operate{Command: change}}
	if d := c.pickDevice(name); d != nil && p.Method == chat.ByCode {
		c.commitRequests(Request{Device: d.ID, Command: chat.Prove{}, Proof: c.newProof(name, chat.ByRecoveryCode)})
		c.commitRequests(Request{Device: d.ID, Command: chat.AddFactor{}, Proof: proofs.Enrolment(c.nextSerial(), false, 0)},
			c.signInRequest(name, c.newDeviceID(), p))
		return
	}
	c.sim.Interrupt([]Request{c.signInRequest(name, c.newDeviceID(), p)}, func() { c.sim.Send(o) })
}

func (c *signInFuzzer) addFactor(name string) {
	c.sendWithProof(name, chat.AddFactor{}, chat.ByNewFactor)
}

// resetWithFactor tries a reset link on an account that has just enrolled a second factor.
func (c *signInFuzzer) resetWithFactor(name string) {
	c.addFactor(name)
	c.useResetLink(name)
}

// removeFactor removes one or all second factors, and then tries a proof that was created beforehand.
func (c *signInFuzzer) removeFactor(name string) {
	own := cmp.Or(c.account(name), &chatmodel.Account{}).Factors()
	old := c.validProof(name)
	if c.oneIn(3) {
		c.sendWithProof(pick(c.fuzzer, c.administrator(), c.anyUserName()), chat.ResetFactors{Name: name}, chat.ByPassword)
	} else {
		c.sendWithProof(name, chat.RemoveFactor{ID: pick(c.fuzzer, append(own.Passkeys, own.App)...).ID}, chat.ByPassword)
	}
	c.signInWith(name, old)
}

// guessCodes sends wrong codes, possibly across leader restarts, and ends with the right one.
func (c *signInFuzzer) guessCodes(name string) {
	if c.account(name).Factors().App.ID == 0 {
		return
	}
	for range 4 + c.randIntn(3) {
		c.signInWith(name, &proofs.Proof{Method: chat.ByCode, Mistyped: true})
	}
	c.signInWith(name, c.newProof(name, chat.ByCode))
}

func (c *signInFuzzer) createAndUseGrant(name string) {
	first, second := c.makeGrant(name)
	c.useGrant(name, first, second)
}

// makeGrant approves a terminal or creates a single-use password. It returns sign-in attempts from two devices with the
// same token.
func (c *signInFuzzer) makeGrant(name string) (first, second Request) {
	id := c.newDeviceID()
	p := &proofs.Proof{Method: chat.BySinglePassword, Secret: chatmodel.HashOf(c.nextSerial())}
	// An approval for an open device is how a signed-in terminal reauthenticates.
	if d := c.pickDevice(name); d != nil && c.oneIn(5) {
		id = d.ID
	}
	token := c.sim.Token(id)
	var give chat.Command = chat.CreateSinglePassword{Hash: p.Secret}
	if c.oneIn(2) {
		give = chat.ApproveDevice{Code: chat.ApprovalCode(token[:])}
		p.Method = chat.ByApproval
	}
	c.sendWithProof(name, give, chat.ByPassword)
	first = c.signInRequest(pick(c.fuzzer, name, name, name, c.anyUserName()), id, p)
	second = first
	second.Device = c.newDeviceID()
	second.Token = token
	return first, second
}

func (c *signInFuzzer) useGrant(name string, first, second Request) {
	if weak := c.model.AuthMethods(c.account(name))[0] == chat.ByPassword; weak && c.oneIn(2) {
		c.addFactor(name)
	} else if c.oneIn(2) {
		c.changeAuthState(name)
	}
	if c.oneIn(2) {
		c.commitRequests(first, second)
	} else {
		c.commitRequests(first)
		c.commitRequests(second)
	}
}

func (c *signInFuzzer) useRescueLink(name string) {
	p := &proofs.Proof{Method: chat.ByRescue, Secret: chatmodel.HashOf(c.nextSerial())}
	c.commitAsOperator(chat.CreateRescue{Name: name, Hash: p.Secret,
		LifeNs: int64(pick(c.fuzzer, time.Minute, time.Minute, 24*time.Hour, 24*time.Hour+1, 1))})
	c.useGrant(name, c.signInRequest(c.anyUserName(), c.newDeviceID(), p), c.signInRequest(name, c.newDeviceID(), p))
}

// useResetLink tries a reset link on its own, as a personal SSO invite, or with a second factor.
func (c *signInFuzzer) useResetLink(name string) {
	code := chatmodel.HashOf(c.nextSerial())
	c.sendAdminCommand(name, chat.CreateReset{Name: name, Hash: code, LifeNs: int64(time.Hour)})
	c.commitRound()
	c.tryResetCode(name, code)
}

func (c *signInFuzzer) tryResetCode(name string, code chat.InviteHash) {
	if c.oneIn(4) {
		c.changeAuthState(pick(c.fuzzer, name, c.names[0]))
	}
	for _, p := range []*proofs.Proof{c.newProof(name, pick(c.fuzzer, chat.ByPassword, chat.ByNewFactor, chat.ByProvider)),
		c.unknownUserSignIn(name).Proof, c.validProof(name)} {
		o := c.signInRequest(name, c.newDeviceID(), p)
		o.Invite = code
		if p.Method != chat.ByProvider {
			o.Command = chat.UseReset{Name: name, Token: TokenOf(o.Device), Label: c.newDeviceLabel()}
		}
		c.commitRequests(o)
	}
}

// revokePasskey changes the password of an account that has just got a passkey, and then tries that passkey.
func (c *signInFuzzer) revokePasskey(name string) {
	d := c.pickDevice(name)
	if d == nil {
		return
	}
	c.commitRequests(Request{Device: d.ID, Command: chat.Prove{}, Proof: c.validProof(name)})
	c.commitRequests(Request{Device: d.ID, Command: chat.AddFactor{},
		Proof: proofs.Enrolment(c.nextSerial(), true, c.logPosition())})
	passkey := c.newProof(name, chat.ByPasskey)
	if c.oneIn(2) {
		c.commitAsOperator(chat.SetPassword{Name: name, Hash: fmt.Sprint("0$", c.nextSerial()), Keep: c.anyKeepOption()})
	} else {
		c.signInWith(name, c.newProof(name, chat.ByRecoveryCode))
		c.sendAs(name, chat.Passwd{CloseOthers: true, Keep: c.anyKeepOption()})
		c.commitRound()
	}
	c.signInWith(name, passkey)
}

func (c *signInFuzzer) changeAccount(name string) {
	if c.oneIn(3) {
		c.sendWithProof(name, pick[chat.Command](c.fuzzer, chat.Passwd{}, chat.DeleteAccount{}),
			pick(c.fuzzer, chat.ByFreshProof, chat.ByFreshProof, chat.ByPassword, chat.ByCode))
		return
	}
	if c.oneIn(6) {
		c.commitAsOperator(chat.SetPassword{Name: name, Hash: fmt.Sprint("0$", c.nextSerial())})
	}
	c.sendAdminCommand(name, pick[chat.Command](c.fuzzer, chat.Unlink{Name: name}, chat.Unlink{Name: name},
		chat.Unlink{Name: name}, chat.Suspend{Name: name},
		chat.EndDevices{Name: name, All: true}, chat.SetRole{Name: name, Guest: c.oneIn(2)}))
	c.commitRound()
}

func (c *signInFuzzer) changeSetting(name string) {
	c.administrator()
	choices := pick(c.fuzzer, []string{"second-factor", "required", "optional"},
		[]string{"company-sign-in", "required", "required", "optional"},
		[]string{"session-max", "off", "5m", "40d"}, []string{"session-idle", "off", "8m", "2d"},
		[]string{"login-policy", "multi", "multi", "exclusive"},
		[]string{"registration", "open", "open", "invite", "closed"}, nil)
	if choices == nil {
		c.setProvider()
		return
	}
	c.commitAsOperator(chat.Set{Name: choices[0], Value: pick(c.fuzzer, choices[1:]...)})
	c.signInWith(name, &proofs.Proof{})
}

// tightenPolicy signs up a user with a password, and then requires 2FA or SSO. It usually lifts the requirement
// afterwards.
func (c *signInFuzzer) tightenPolicy(string) {
	name := fmt.Sprint("n", c.nextSerial())
	setting := pick(c.fuzzer, "second-factor", "company-sign-in")
	c.administrator()
	c.signup(name, chat.InviteHash{})
	c.commitRound()
	granted, _ := c.makeGrant(name)
	c.commitAsOperator(chat.Set{Name: setting, Value: "required"})
	c.commitRequests(granted)
	c.signup(name+"b", chat.InviteHash{})
	c.signInWith(name, &proofs.Proof{})
	pick(c.fuzzer, c.createAndUseGrant, c.useResetLink, c.addFactor, c.linkToSSO)(name)
	if !c.oneIn(5) {
		c.commitAsOperator(chat.Set{Name: setting, Value: "optional"})
	}
}

func (c *signInFuzzer) letTimePass(name string) {
	c.reopenFeed(name)
	c.sim.AdvanceTime(pick(c.fuzzer, time.Minute, 9*time.Minute, 11*time.Minute, 11*time.Minute, 11*time.Minute,
		25*time.Hour, 29*24*time.Hour))
	c.sim.SettleSignIns()
}
