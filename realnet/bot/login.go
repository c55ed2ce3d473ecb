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

// start resumes the session of the directory's device, or signs in with a new device. It runs before the Bot is shared,
// so it needs no locks.
func (b *Bot) start(ctx context.Context, cfg Config) (err error) {
	if b.state, err = b.dir.readState(); err != nil {
		return err
	}
	known := b.state.Account.Name
	if known != "" && cfg.Name != "" && !strings.EqualFold(known, cfg.Name) {
		return fmt.Errorf("it belongs to %s: use a separate directory for %s", known, cfg.Name)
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

// resume connects as the directory's existing device and sends the pending commands.
func (b *Bot) resume(ctx context.Context, servers client.Config, token string) error {
	if err := b.connect(servers); err != nil {
		return err
	}
	if b.state.Device.LoggingIn {
		return b.resumeLogin(ctx, token)
	}
	_, err := b.checkHistory(ctx)
	if err != nil && !errors.Is(err, ErrLoggedOut) {
		return err
	}
	unsettled := b.clearLoginFromOutbox(ctx, servers)
	if unsettled != nil {
		return cmp.Or(err, unsettled)
	}
	// A signed-out device can still learn the outcome of the command that it had sent, which keeps the next device from
	// sending that command again.
	_, unsent := b.sendPending(ctx)
	return cmp.Or(unsent, err)
}

// clearLoginFromOutbox removes a sign-in command that has succeeded but is still in the outbox, where it would block
// all later commands. That happens if the bot is killed before the client has persisted the response. Retrying the
// command removes it, because the cluster returns its cached response without needing the token.
//
// Call it only after a read. The read gives the client a recent log position, so no server can respond from a state
// before the sign-in.
func (b *Bot) clearLoginFromOutbox(ctx context.Context, servers client.Config) error {
	lines := b.client.Pending()
	// A bot's only secret is its token, and the sign-in is its first command.
	if len(lines) == 0 || !lines[0].Secret {
		return nil
	}
	reply, err := b.awaitReply(ctx, "confirm the login", client.Request{Retry: lines[0].DSeq})
	// The cluster no longer remembers this sequence number, so the bot's directory is an older copy. That also resolves
	// the sign-in.
	forgotten := reply.Code == string(session.Window)
	if err != nil && !forgotten {
		return err
	}
	// Disconnecting persists the response. Otherwise the sign-in would reappear if the client reloaded its outbox.
	b.disconnect()
	return b.connect(servers)
}

// resumeLogin determines the outcome of a sign-in that a previous run started. Simply signing in again could fail,
// because the bot would appear to be signed in elsewhere.
func (b *Bot) resumeLogin(ctx context.Context, token string) error {
	for _, line := range b.client.Pending() {
		if token == "" {
			return fmt.Errorf("%w: its login was interrupted; start it with its token", ErrLoggedOut)
		}
		_, err := b.awaitReply(ctx, "log in", client.Request{Retry: line.DSeq, Password: token})
		if errors.As(err, new(*RefusedError)) {
			return fmt.Errorf("%w: %w", ErrLoggedOut, err)
		} else if err != nil {
			return err
		}
	}
	return b.finishLogin(ctx)
}

// logIn signs in with a new device, replacing any existing one. The new device is saved before any request is sent.
func (b *Bot) logIn(ctx context.Context, servers client.Config, name, token string) error {
	if b.disconnect != nil {
		b.disconnect()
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
		_ = os.Remove(b.dir.outbox(old.ID)) // best effort, since the old outbox is never read again
	}
	if err := b.connect(servers); err != nil {
		return err
	}
	host, _ := os.Hostname() // the label is only informational
	login := chat.Login{Name: name, Token: sha256.Sum256(next.Device.Secret[:]),
		Label: strings.TrimSpace("bot " + host)}
	if _, err := b.awaitReply(ctx, "log in as "+name, client.Request{Command: login, Password: token}); err != nil {
		return err
	}
	return b.finishLogin(ctx)
}

// finishLogin records a successful sign-in. It keeps a previous device's feed position and pending responses only if
// they belong to the same account and history.
func (b *Bot) finishLogin(ctx context.Context) error {
	reply, err := b.awaitReply(ctx, "look up the bot's account", client.Request{Query: replica.Whoami{}})
	if err != nil {
		return err
	}
	me := reply.Identity
	next := b.state
	if !me.Bot { // other bots would respond to a user's account, causing loops
		_, _ = b.awaitReply(ctx, "log out", client.Request{Command: chat.Logout{}}) // on failure, the next run retries
		return fmt.Errorf("%s is a user's account. An administrator can create a bot with parley bot create NAME", me.Name)
	}
	now := historyID{reply.Pos.Epoch, b.client.Crossings()}
	if next.Account.UID != me.UID || next.History.Epoch != now.Epoch ||
		(next.Place != nil && next.Place.Event < me.Cursor) {
		// The stored feed position belongs to another account or epoch, or another device has read further.
		next.Place = nil
	}
	if next.Account.UID != me.UID || next.History.Epoch != now.Epoch {
		next.dropResponses()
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

// connect creates the client for the device in the current state.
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
	logging.Go(func() { logClientEvents(c.Events(), stop) })
	b.client = c
	b.outbox = outbox
	b.disconnect = sync.OnceFunc(func() {
		c.Close()
		close(stop)
		logging.Wait()
		_ = outbox.Close() // every change has already been synced
	})
	return nil
}
