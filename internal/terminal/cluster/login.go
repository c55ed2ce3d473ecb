package cluster

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/profile"
	"parley/internal/terminal/render"
	"parley/realnet/client"
)

// Login holds the parameters for signing up, signing in or using a password reset link.
type Login struct {
	Signup   bool
	Name     string // for a sign-in with a password, it may be an email address
	Label    string
	Password string
	Takeover bool
	Invite   []byte // the invite code for a signup, or the link's code with Reset
	// Reset is true when the user redeems a password reset link. Password is then the new password.
	Reset bool

	// Claims is true if the link redeemed with Reset was a personal invite.
	Claims bool

	DisplayName string // optional display name to set after a signup
	// OwnEmail is an address to confirm without asking, if the invite was emailed to it.
	OwnEmail string

	// Proof is a 2FA code or a request for browser approval. With browser approval, Name may be empty.
	Proof
	// Rescue is true if Invite holds the code of a rescue link, which an operator issued to sign the user in.
	Rescue bool
}

// ByAddress reports whether this is a sign-in with an email address and a password.
func (c Login) ByAddress() bool {
	return !c.Signup && !c.Reset && !c.Browser && chat.CheckEmail(c.Name) == nil
}

// IsFor reports whether this is a plain sign-in that can renew an existing device of the named account.
func (c Login) IsFor(name string) bool { return !c.Signup && !c.Reset && c.mayName(name) }

// mayName reports whether the sign-in may be for the named account. Only the servers know who owns an address.
func (c Login) mayName(name string) bool {
	return c.Name == "" || c.ByAddress() || format.SameName(name, c.Name)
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

// LogIn signs up or signs in. The device is saved to disk before the request is sent, so that the request can be
// retried if the response is lost. A new device is deleted if the cluster rejects it.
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
		again, err := s.finishLogin(c, reply, err)
		if limited, ok := errors.AsType[*problem.GuessLimitError](err); ok {
			return reply, limited.Limit // the next sign-in resolves the earlier attempt
		}
		if !again {
			s.addPasswordHint(ctx, c, err)
			if err == nil && c.DisplayName != "" {
				s.setDisplayName(ctx, c.DisplayName)
			}
			return reply, err
		}
	}
	return replica.Reply{}, &problem.Error{Exit: exit.NotApplied, Class: "rejected", Code: "E_RETRY",
		Text: "the account changed during each attempt to sign in", Hint: "run the command again"}
}

func (s *Session) awaitLogin(ctx context.Context, r client.Request, name string, c Login) (replica.Reply, error) {
	r.Invite = c.Invite
	if c.Rescue {
		r.Way = chat.ByRescue
	}
	return s.AwaitWith(ctx, r, problem.Details{Name: name}, c.Password, c.Proof)
}

// prepareApproval runs before a sign-in that is approved in a browser. It removes avoidable causes of failure, because
// each new attempt makes the user enter another code in the browser.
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

// setDisplayName sets the new account's display name. A failure is only a warning, because the signup has succeeded.
func (s *Session) setDisplayName(ctx context.Context, name string) {
	_, err := s.SubmitAndWait(ctx, chat.SetProfile{Parts: chat.ProfileName, DisplayName: name}, problem.Details{})
	s.Warn("the account has no display name yet; "+s.Complete("parley me --name TEXT")+" sets it", err)
}

// addPasswordHint adds recovery advice to err if the name or the password is wrong.
func (s *Session) addPasswordHint(ctx context.Context, c Login, err error) {
	var p *problem.Error
	if errors.As(err, &p) && p.Code == string(chat.NoSuchUser) {
		p.Hint = "run parley signup NAME to create an account, or check the spelling"
	}
	if p == nil || p.Code != string(replica.BadPassword) {
		return
	}
	p.Hint = "if you forgot it, ask an administrator for a reset link, and run parley reset. If your account was imported, use your personal invite first"
	policy, _ := s.Policy(ctx) // on failure, use the generic hint
	if policy.MailResets {
		p.Hint = "if you forgot it, run parley reset --email NAME or ask an administrator for a reset link. If your account was imported, use your personal invite first"
	}
	if policy.SignInPage != "" {
		p.Hint = "if you use SSO, run parley login --browser. Otherwise, " +
			p.Hint
	}
	if c.ByAddress() {
		p.Hint += ". An email address works only if exactly one account has confirmed it"
	}
	if policy.Contact != "" {
		p.Hint += ". Contact: " + policy.Contact
	}
}

// PrepareLogin prepares the terminal profile's device for a signup or sign-in. If an earlier attempt never got a
// response, PrepareLogin retries it. done is true if the device is then signed in, so no new request is needed.
func (s *Session) PrepareLogin(ctx context.Context, c Login) (reply replica.Reply, done bool, err error) {
	d := s.Profile.Device
	wasTakenOver := d.Known() && d.Over
	switch {
	case d == nil, wasTakenOver && (c.Reset || !c.mayName(d.Account)):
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
	if !c.canRetry(d, s.Link.Pending()) {
		return reply, false, s.newDevice(c)
	}
	for _, line := range s.Link.Pending() {
		if _, err := s.awaitLogin(ctx, client.Request{Retry: line.DSeq}, d.Account, c); err != nil {
			return reply, false, err
		}
	}
	if me, err := s.Link.Ask(ctx, replica.Whoami{}, false); err == nil && me.Code == "" && me.Identity != nil {
		// Until a sign-in is finished, the device's account is the name or address that was typed.
		if c.Name != "" && !format.SameName(me.Identity.Name, c.Name) && !format.SameName(d.Account, c.Name) {
			return reply, false, &problem.Error{Exit: exit.Refused,
				Text: fmt.Sprintf("an earlier command signed you in as %q", me.Identity.Name),
				Hint: "run parley logout first, or use another --profile"}
		}
		me.Result.UID = me.Identity.UID
		me.Result.Cursor = me.Identity.Cursor
		me.Result.Queued = me.Identity.Queued
		me.Result.Label = me.Identity.Name
		me.Name = me.Identity.Name
		return me, true, nil
	}
	return reply, false, s.newDevice(c)
}

// canRetry reports whether this sign-in has the right kind of credential to retry an earlier one that is still pending
// in the outbox.
func (c Login) canRetry(d *profile.Device, pending []client.PendingLine) bool {
	if c.Browser || c.Rescue {
		return len(pending) == 1 && pending[0].Command == c.command(d)
	}
	return c.Reset == slices.ContainsFunc(pending, isCommand[chat.UseReset]) &&
		!slices.ContainsFunc(pending, isCommand[chat.SignIn])
}

func isCommand[C chat.Command](line client.PendingLine) bool {
	_, ok := line.Command.(C)
	return ok
}

// AlreadyLoggedIn returns the error for signing up or in with a profile that belongs to another account.
func AlreadyLoggedIn(d *profile.Device) *problem.Error {
	return &problem.Error{Exit: exit.Refused, Text: fmt.Sprintf("you are already signed in as %q", d.Account),
		Hint: "run parley logout first, or use another --profile"}
}

func (s *Session) newDevice(c Login) error {
	s.Close()
	if err := s.Profile.NewDevice(c.Name, c.Label); err != nil {
		return err
	}
	return s.Connect()
}

// finishLogin saves or deletes the device according to the outcome of the sign-in. again is true if a retry may
// succeed.
func (s *Session) finishLogin(c Login, reply replica.Reply, err error) (again bool, _ error) {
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
		s.authenticated.Store(true)
		if s.outbox != nil {
			s.Warn("could not keep the --id keys of earlier messages", s.Profile.InheritKeys(s.outbox))
		}
		s.Warn("could not save the server addresses", s.SaveServers(true, nil))
		s.Warn("could not save the sign-in; run "+s.Complete("parley login "+c.Name)+" again",
			s.Profile.Save())
		return false, nil
	case errors.As(err, &unknown) && unknown.Code == "E_NO_SESSION" && d.Known():
		// An earlier command found that the device was revoked.
		return true, s.ForgetEnded()
	case errors.As(err, &unknown), !errors.As(err, &p), d == nil:
		return false, err
	case p.Code == "E_NO_SESSION":
		return true, s.ForgetEnded() // the device was revoked; retry with a new one
	case p.Code == string(chat.DeviceInUse) && d.Over:
		return true, s.Forget() // the address belongs to another account, which needs a new device
	case d.Known():
		return p.Code == "E_RETRY", errorUnless(p.Code == "E_RETRY", err)
	case p.Code == "":
		return false, err
	}
	return p.Code == "E_RETRY", errors.Join(s.Forget(), errorUnless(p.Code == "E_RETRY", err))
}

func errorUnless(drop bool, err error) error {
	if drop {
		return nil
	}
	return err
}

// Forget removes the device from the profile, because it was signed out or never registered.
func (s *Session) Forget() error {
	s.erasuresHandled.Store(true) // the device can no longer query
	s.Close()
	return s.Profile.Forget()
}

// Logout signs the device out and removes it from the profile.
func (s *Session) Logout(ctx context.Context) error {
	_, err := s.SubmitAndWait(ctx, chat.Logout{}, problem.Details{})
	var p *problem.Error
	if errors.As(err, &p) && p.Code == "E_NO_SESSION" {
		err = nil // already signed out
	}
	if err == nil {
		s.ForgetClosed()
	}
	return err
}

// ForgetClosed calls Forget for a device that the cluster has signed out, and warns if that fails.
func (s *Session) ForgetClosed() {
	s.Warn("this device is signed out, but its files could not be deleted", s.Forget())
}

// DeleteAccount deletes the account and optionally erases its data. If browser is true, a browser approval replaces the
// password. gone is true if the account no longer existed.
func (s *Session) DeleteAccount(
	ctx context.Context, erase bool, password string, browser bool,
) (reply replica.Reply, gone bool, err error) {
	request := client.Request{Command: chat.DeleteAccount{Erase: erase}, Password: password}
	if browser {
		request.Way = chat.ByFreshProof
		err = s.Reauthenticate(ctx, "", Proof{Browser: true})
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
		case errors.As(err, &p) && p.Code == "E_NO_SESSION": // the account may still exist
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

// AccountObject returns the JSON representation of the profile's account.
func (s *Session) AccountObject(state string, queued uint64) render.AccountJSON {
	d := s.Profile.Device
	return render.AccountJSON{V: 1, T: "account", Name: d.Account, UID: uint64(d.UID), State: state, Label: d.Label,
		Device: hex.EncodeToString(d.ID[:]), Queued: queued}
}

// Identity fetches the identity of the account that this device is signed in to.
func (s *Session) Identity(ctx context.Context) (chat.Identity, error) {
	reply, err := s.Ask(ctx, replica.Whoami{})
	if err != nil {
		return chat.Identity{}, err
	}
	return *reply.Identity, nil
}
