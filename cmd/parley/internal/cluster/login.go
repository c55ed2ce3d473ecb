package cluster

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"parley/cmd/parley/internal/exit"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/profile"
	"parley/cmd/parley/internal/render"
	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/client"
)

// Login is what a signup, a login or the use of a reset link needs.
type Login struct {
	Signup   bool
	Name     string
	Label    string
	Password string
	Takeover bool
	Invite   []byte // the code of one, for a signup; with Reset, that of the link
	Reset    bool   // Password is a new one

	Claims bool // with Reset: the link was given as a personal invite

	DisplayName string // that the account gets after a signup; empty: none

	Proof       // with Browser, Name may be empty
	Rescue bool // Invite is the code of an operator's rescue link
}

// IsFor says that the login can renew a device of the account called name.
func (c Login) IsFor(name string) bool {
	return !c.Signup && !c.Reset && (c.Name == "" || format.SameName(name, c.Name))
}

func (c Login) command(d *profile.Device) chat.Command {
	if c.Browser || c.Rescue {
		return chat.SignIn{Name: c.Name, Token: d.Token(), Label: c.Label, Takeover: c.Takeover}
	}
	if c.Signup {
		return chat.Signup{Name: c.Name, Token: d.Token(), Label: c.Label}
	}
	if c.Reset {
		return chat.UseReset{Name: c.Name, Token: d.Token(), Label: c.Label}
	}
	return chat.Login{Name: c.Name, Token: d.Token(), Label: c.Label, Takeover: c.Takeover}
}

// LogIn signs up or logs in. The device is on the disk before the first byte leaves, so a lost
// answer can be had again; it is forgotten when the cluster refused it.
func (s *Session) LogIn(ctx context.Context, c Login) (replica.Reply, error) {
	if c.Label == "" {
		c.Label = profile.DefaultLabel()
	}
	if err := s.prepareApproval(ctx, &c); err != nil {
		return replica.Reply{}, err
	}
	for range 3 {
		reply, done, err := s.PrepareLogin(ctx, c)
		if !done && err == nil {
			reply, err = s.awaitLogin(ctx, client.Request{Command: c.command(s.Profile.Device)}, c.Name, c)
		}
		again, err := s.entered(c, reply, err)
		if !again {
			s.tellWhomToAsk(ctx, err)
			if err == nil && c.DisplayName != "" {
				s.setDisplayName(ctx, c.DisplayName)
			}
			return reply, err
		}
	}
	return replica.Reply{}, &problem.Error{Exit: exit.NotApplied, Class: "rejected", Code: "E_RETRY",
		Text: "the account changed each time it was asked", Hint: "run the command again"}
}

func (s *Session) awaitLogin(ctx context.Context, r client.Request, name string, c Login) (replica.Reply, error) {
	r.Invite = c.Invite
	if c.Rescue {
		r.Way = chat.ByRescue
	}
	return s.AwaitWith(ctx, r, problem.Details{Name: name}, c.Password, c.Proof)
}

// prepareApproval avoids the refusals after which a person would have to type another code into the browser.
func (s *Session) prepareApproval(ctx context.Context, c *Login) error {
	if !c.Browser {
		return nil
	}
	policy, err := s.Policy(ctx)
	if err != nil {
		return err
	}
	if !policy.MultiLogin {
		c.Takeover = true
		s.Note("this cluster allows one device at a time, so the terminal will take over from the browser")
	}
	if !s.Profile.Device.Known() {
		return nil
	}
	if s.Link == nil {
		if err := s.Connect(); err != nil {
			return err
		}
	}
	if _, err := s.Identity(ctx); problem.HasCode(err, "E_NO_SESSION") {
		return s.ForgetEnded()
	}
	return nil
}

// setDisplayName only warns if it fails: the account is there all the same.
func (s *Session) setDisplayName(ctx context.Context, name string) {
	_, err := s.Decide(ctx, chat.SetProfile{Parts: chat.ProfileName, DisplayName: name}, problem.Details{})
	s.Warn("the account has no display name yet; "+s.Complete("parley me --name TEXT")+" sets it", err)
}

// tellWhomToAsk gives the refusal of a wrong password its hint.
func (s *Session) tellWhomToAsk(ctx context.Context, err error) {
	var p *problem.Error
	if !errors.As(err, &p) || p.Code != string(replica.BadPassword) {
		return
	}
	p.Hint = "if you forgot it, ask an administrator for a reset link, and run parley reset; an imported account first needs its personal invite"
	policy, _ := s.Policy(ctx) // the hint is of use without it
	if policy.MailResets {
		p.Hint = "if you forgot it, run parley reset --email NAME or ask an administrator for a reset link; an imported account first needs its personal invite"
	}
	if policy.SignInPage != "" {
		p.Hint = "an account with company sign-in has no password, and needs parley login --browser. Otherwise, " +
			p.Hint
	}
	if policy.Contact != "" {
		p.Hint += ". Whom to ask: " + policy.Contact
	}
}

// PrepareLogin makes the device ready for c. If an earlier first contact was never answered, it is
// asked again, and was perhaps all that was wanted: done.
func (s *Session) PrepareLogin(ctx context.Context, c Login) (reply replica.Reply, done bool, err error) {
	d := s.Profile.Device
	wasTakenOver := d.Known() && d.Over
	switch {
	case d == nil, wasTakenOver && (c.Reset || (c.Name != "" && !format.SameName(d.Account, c.Name))):
		return reply, false, s.newDevice(c)
	case d.Known() && !c.IsFor(d.Account):
		return reply, false, AlreadyLoggedIn(d)
	case s.Link == nil:
		if err := s.Connect(); err != nil {
			return reply, false, err
		}
	}
	if d.Known() {
		return reply, false, nil
	}
	if !c.canRepeat(d, s.Link.Pending()) {
		return reply, false, s.newDevice(c)
	}
	for _, line := range s.Link.Pending() {
		if _, err := s.awaitLogin(ctx, client.Request{Retry: line.DSeq}, d.Account, c); err != nil {
			return reply, false, err
		}
	}
	if me, err := s.Link.Ask(ctx, replica.Whoami{}, false); err == nil && me.Code == "" && me.Identity != nil {
		if c.Name != "" && !format.SameName(me.Identity.Name, c.Name) {
			return reply, false, &problem.Error{Exit: exit.Refused,
				Text: fmt.Sprintf("an earlier command logged in as %q", me.Identity.Name),
				Hint: "parley logout first, or use another --profile"}
		}
		me.Result.UID = me.Identity.UID
		me.Result.Cursor = me.Identity.Cursor
		me.Result.Queued = me.Identity.Queued
		me.Result.Label = me.Identity.Name
		return me, true, nil
	}
	return reply, false, s.newDevice(c)
}

// canRepeat reports whether c has the right kind of secret to repeat an earlier login that is still pending.
func (c Login) canRepeat(d *profile.Device, pending []client.PendingLine) bool {
	if c.Browser || c.Rescue {
		return len(pending) == 1 && pending[0].Command == c.command(d)
	}
	return c.Reset == slices.ContainsFunc(pending, holds[chat.UseReset]) &&
		!slices.ContainsFunc(pending, holds[chat.SignIn])
}

func holds[C chat.Command](line client.PendingLine) bool {
	_, ok := line.Command.(C)
	return ok
}

// AlreadyLoggedIn refuses a signup or login in a profile that has another account.
func AlreadyLoggedIn(d *profile.Device) *problem.Error {
	return &problem.Error{Exit: exit.Refused, Text: fmt.Sprintf("already logged in as %q", d.Account),
		Hint: "parley logout first, or use another --profile"}
}

func (s *Session) newDevice(c Login) error {
	s.Close()
	if err := s.Profile.NewDevice(c.Name, c.Label); err != nil {
		return err
	}
	return s.Connect()
}

// entered keeps or forgets the device, by what became of it. again: with a new device it may go
// better.
func (s *Session) entered(c Login, reply replica.Reply, err error) (again bool, _ error) {
	var unknown *client.UnknownError
	var p *problem.Error
	d := s.Profile.Device
	switch {
	case err == nil:
		if c.Browser || c.Rescue {
			c.Name = reply.Result.Label
		}
		d.UID = reply.Result.UID
		d.Account = render.NameIn(c.Name, &reply)
		d.Cursor = reply.Result.Cursor
		d.Over = false
		d.Epoch = reply.Pos.Epoch
		s.served.Store(true)
		if s.outbox != nil {
			s.Warn("keys of earlier messages are lost", s.Profile.InheritKeys(s.outbox))
		}
		s.Warn("the servers cannot be remembered", s.KeepServers(true, nil))
		s.Warn("this machine cannot remember the login, "+s.Complete("parley login "+c.Name)+" repeats it",
			s.Profile.Save())
		return false, nil
	case errors.As(err, &unknown) && unknown.Code == "E_NO_SESSION" && d.Known():
		// a command before it has found the device closed
		return true, s.ForgetEnded()
	case errors.As(err, &unknown), !errors.As(err, &p), d == nil:
		return false, err
	case p.Code == "E_NO_SESSION":
		return true, s.ForgetEnded() // the device was closed: another one may log in
	case d.Known():
		return p.Code == "E_RETRY", keepUnless(p.Code == "E_RETRY", err)
	case p.Code == "":
		return false, err
	}
	return p.Code == "E_RETRY", errors.Join(s.Forget(), keepUnless(p.Code == "E_RETRY", err))
}

func keepUnless(drop bool, err error) error {
	if drop {
		return nil
	}
	return err
}

// Forget removes the device from the profile: it is closed, or was never opened.
func (s *Session) Forget() error {
	s.heardErased.Store(true) // it can ask nothing
	s.Close()
	return s.Profile.Forget()
}

// Logout closes the device.
func (s *Session) Logout(ctx context.Context) error {
	_, err := s.Decide(ctx, chat.Logout{}, problem.Details{})
	var p *problem.Error
	if errors.As(err, &p) && p.Code == "E_NO_SESSION" {
		err = nil // it is closed already
	}
	if err == nil {
		s.ForgetClosed()
	}
	return err
}

// ForgetClosed is Forget, when the cluster has closed the device.
func (s *Session) ForgetClosed() {
	s.Warn("this device is logged out, but its files stay", s.Forget())
}

// DeleteAccount ends the account, and may erase it. A browser can stand in for the password. gone: there
// was none any more.
func (s *Session) DeleteAccount(
	ctx context.Context, erase bool, password string, browser bool,
) (reply replica.Reply, gone bool, err error) {
	request := client.Request{Command: chat.DeleteAccount{Erase: erase}, Password: password}
	if browser {
		request.Way = chat.ByFreshProof
		err = s.Prove(ctx, "", Proof{Browser: true})
		if err != nil {
			return reply, false, err
		}
	}
	for range 3 {
		reply, err = s.Await(ctx, request, problem.Details{Name: s.Profile.Device.Account}, nil)
		var p *problem.Error
		switch {
		case err == nil:
			s.ForgetClosed()
			return reply, false, nil
		case errors.As(err, &p) && p.Code == "E_NO_SESSION": // the account may well exist
			p.Text = "nothing was deleted: " + p.Text
			p.Hint = "parley login " + s.Profile.Device.Account +
				" first. If that fails, ask an administrator whether the account is suspended or gone"
			return reply, false, p
		case errors.As(err, &p) && p.Code == "E_NO_SUCH_USER":
			s.ForgetClosed()
			return reply, true, nil
		case !errors.As(err, &p) || p.Code != "E_RETRY":
			return reply, false, err
		}
	}
	return reply, false, err
}

// AccountObject is the profile's account as JSON.
func (s *Session) AccountObject(state string, queued uint64) render.AccountJSON {
	d := s.Profile.Device
	return render.AccountJSON{V: 1, T: "account", Name: d.Account, UID: uint64(d.UID), State: state, Label: d.Label,
		Device: hex.EncodeToString(d.ID[:]), Queued: queued}
}

// Identity asks the cluster who this device is.
func (s *Session) Identity(ctx context.Context) (chat.Identity, error) {
	reply, err := s.Ask(ctx, replica.Whoami{})
	if err != nil {
		return chat.Identity{}, err
	}
	return *reply.Identity, nil
}
