package bot

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/client"
)

// start goes on with the directory's device, or logs in with a new one. Nobody else has the bot yet.
func (b *Bot) start(ctx context.Context, cfg Config) (err error) {
	if b.state, err = b.dir.readState(); err != nil {
		return err
	}
	known := b.state.Account.Name
	if known != "" && cfg.Name != "" && !strings.EqualFold(known, cfg.Name) {
		return fmt.Errorf("it belongs to %s: give %s a directory of its own", known, cfg.Name)
	}
	name := cmp.Or(cfg.Name, known)
	token := strings.TrimSpace(cfg.Token)
	lacksAccount := known == "" && (name == "" || token == "")
	lacksLogin := b.state.Device == nil && token == ""
	if lacksAccount || lacksLogin {
		return fmt.Errorf(
			"%w: it needs Config.Name and Config.Token; an administrator gets a token from parley bot create NAME",
			ErrLoggedOut,
		)
	}
	servers, err := b.dir.findServers(ctx, cfg.Server)
	if err != nil {
		return err
	}
	if b.state.Device != nil {
		err = b.resume(ctx, servers, token)
	}
	if b.state.Device == nil || (errors.Is(err, ErrLoggedOut) && token != "") {
		err = b.logIn(ctx, servers, name, token)
	}
	if err == nil {
		b.account = b.state.Account
		servers.MembersChanged(b.client.Members())
	}
	return err
}

// resume connects as the directory's device, and sends what is pending.
func (b *Bot) resume(ctx context.Context, servers client.Config, token string) error {
	if err := b.connect(servers); err != nil {
		return err
	}
	if b.state.Device.LoggingIn {
		return b.resumeLogin(ctx, token)
	}
	_, err := b.followHistory(ctx)
	if err != nil && !errors.Is(err, ErrLoggedOut) {
		return err
	}
	unsettled := b.settleLogin(ctx, servers)
	if unsettled != nil {
		return cmp.Or(err, unsettled)
	}
	// A device that was closed is still told what became of the command that it had sent. So the next one
	// does not repeat it.
	_, unsent := b.sendPending(ctx)
	return cmp.Or(unsent, err)
}

// settleLogin takes a login that has succeeded out of the outbox. The client stores an answer a moment after it has
// told it, so a kill can leave the login there. It then waits for its token, and all commands wait behind it. The
// cluster repeats its answer without the token. Call it after a read: that gives the client an anchor, so no server
// answers from a state before the login.
func (b *Bot) settleLogin(ctx context.Context, servers client.Config) error {
	lines := b.client.Pending()
	if len(lines) == 0 || !lines[0].Secret { // a bot's only secret is its token, and the login is its first command
		return nil
	}
	reply, err := b.await(ctx, "confirm the login", client.Request{Retry: lines[0].DSeq})
	forgotten := reply.Code == string(session.Window) // the directory is an older copy; that settles the login too
	if err != nil && !forgotten {
		return err
	}
	b.hangUp() // stores the answer. Otherwise the login would come back if the client read its outbox again
	return b.connect(servers)
}

// resumeLogin finds out what became of a login that an earlier run has begun. Just another one would find the bot
// logged in elsewhere.
func (b *Bot) resumeLogin(ctx context.Context, token string) error {
	for _, line := range b.client.Pending() {
		if token == "" {
			return fmt.Errorf("%w: its login was interrupted; start it with its token", ErrLoggedOut)
		}
		_, err := b.await(ctx, "log in", client.Request{Retry: line.DSeq, Password: token})
		if errors.As(err, new(*RefusedError)) {
			return fmt.Errorf("%w: %w", ErrLoggedOut, err)
		} else if err != nil {
			return err
		}
	}
	return b.finishLogin(ctx)
}

// logIn replaces the device. The new one is on the disk before the first byte leaves.
func (b *Bot) logIn(ctx context.Context, servers client.Config, name, token string) error {
	if b.hangUp != nil {
		b.hangUp()
	}
	old := b.state.Device
	next := b.state
	next.Device = &device{LoggingIn: true}
	next.History.Crossings = 0
	rand.Read(next.Device.ID[:]) // never fails
	rand.Read(next.Device.Secret[:])
	if err := b.save(next); err != nil {
		return err
	}
	if old != nil {
		_ = os.Remove(b.dir.outbox(old.ID)) // nothing reads it again
	}
	if err := b.connect(servers); err != nil {
		return err
	}
	host, _ := os.Hostname() // the label is only for people
	login := chat.Login{Name: name, Token: sha256.Sum256(next.Device.Secret[:]),
		Label: strings.TrimSpace("bot " + host)}
	if _, err := b.await(ctx, "log in as "+name, client.Request{Command: login, Password: token}); err != nil {
		return err
	}
	return b.finishLogin(ctx)
}

// finishLogin keeps the place and the pending commands of an earlier device, if they are of this account
// and this history.
func (b *Bot) finishLogin(ctx context.Context) error {
	reply, err := b.await(ctx, "ask who the bot is", client.Request{Query: replica.Whoami{}})
	if err != nil {
		return err
	}
	me := reply.Identity
	next := b.state
	if !me.Bot { // other bots would answer it, and it them
		_, _ = b.await(ctx, "log out", client.Request{Command: chat.Logout{}}) // else the next run tries again
		return fmt.Errorf("%s is a person's account: an administrator makes a bot with parley bot create NAME", me.Name)
	}
	now := history{reply.Pos.Epoch, b.client.Crossings()}
	if next.Account.UID != me.UID || next.History.Epoch != now.Epoch ||
		(next.Place != nil && next.Place.Event < me.Cursor) {
		next.Place = nil // in the last case another device has read on
	}
	if next.Account.UID != me.UID || next.History.Epoch != now.Epoch {
		next.dropAnswers()
	}
	next.Device = &device{ID: next.Device.ID, Secret: next.Device.Secret}
	next.Account = account{me.Name, me.UID}
	next.History = now
	if err := b.save(next); err != nil {
		return err
	}
	_, err = b.sendPending(ctx)
	return err
}

// connect makes the client of the state's device.
func (b *Bot) connect(cfg client.Config) error {
	d := b.state.Device
	outbox, err := client.OpenOutbox(b.dir.outbox(d.ID), b.dir.file("outbox.lock"), d.ID)
	if err != nil {
		return err
	}
	cfg.Device = d.ID
	cfg.Secret = d.Secret
	cfg.Store = outbox
	c, err := client.New(cfg)
	if err != nil {
		return errors.Join(err, outbox.Close())
	}
	var logging sync.WaitGroup
	stop := make(chan struct{})
	logging.Go(func() { logNews(c.Events(), stop) })
	b.client = c
	b.outbox = outbox
	b.hangUp = sync.OnceFunc(func() {
		c.Close()
		close(stop)
		logging.Wait()
		_ = outbox.Close() // each step was synced when it was made
	})
	return nil
}
