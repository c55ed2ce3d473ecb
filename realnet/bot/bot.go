// Package bot is a library for programs that respond to messages. See docs/programming/bots.md for a complete example.
//
// [Open] opens the bot's state directory and signs in on first use. [Bot.Messages] iterates over incoming messages.
// Inside the loop body, [Message.Reply] and related methods build up the response. [Bot.Events] also yields
// button clicks, slash commands and reactions.
//
// # Exactly once
//
// When the loop body finishes, a single atomic write stores the response and advances the bot's position past the
// message. The response is sent only after that write, and each of its commands has an idempotency key in the client's
// outbox. A bot that is killed before the write has sent nothing and receives the message again. A bot that is killed
// after the write sends the rest of the stored response when it restarts. Users therefore get the complete response
// from exactly one execution of the body, even if another execution would have responded differently.
//
// The body itself may run more than once for a message, so any side effects outside Parley must be idempotent. See
// [Message.ID]. For a click or slash command, the body runs at most once.
//
// Rejected responses and lost connections are logged to [slog.Default]. Programs that need more control should use
// package client.
package bot

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/sys/bounded"
	"parley/realnet/client"
	"parley/realnet/trust"
)

// Config specifies how a bot signs in and which messages it receives. Server, Name and Token are needed only on the
// first run.
type Config struct {
	// Server is an invite, as printed by parley invite --no-code, which contains the servers' addresses and keys. For
	// servers on this machine, a comma-separated list of addresses is enough. If it is empty, the bot uses the servers
	// stored in its directory or, on the first run, those of parleyd dev. A value that differs from the previous one
	// replaces the stored servers.
	Server string

	Name  string // the bot's account name
	Token string // used only if the directory isn't signed in, and never stored

	// HearPrograms makes Messages also yield messages from other bots and webhooks. Beware that two bots that reply to
	// each other will loop forever.
	HearPrograms bool
}

// File describes a message's attachment, or a file that was uploaded for a response. Its name is untrusted text, so
// never use it as a path.
type File = chat.File

// ErrLoggedOut means that the bot needs a token: its directory is new, its token was revoked or replaced, or it has
// signed in elsewhere. Call Open again with a valid token. The directory keeps its feed position and its stored
// responses.
var ErrLoggedOut = errors.New("the bot is not logged in")

// RefusedError means that the cluster has definitively rejected a request.
type RefusedError struct {
	Code      string // such as E_NOT_MEMBER or E_TOO_LARGE
	operation string
}

func (e *RefusedError) Error() string {
	text := e.operation + ": refused with " + e.Code
	if remedy := errorHints[e.Code]; remedy != "" {
		text += ": " + remedy
	}
	return text
}

// errorHints maps the error codes that bots commonly encounter to advice on fixing them.
var errorHints = map[string]string{
	string(replica.BadPassword):    "this is not the bot's token. An administrator can create a new one with parley bot token NAME",
	string(chat.NoSuchUser):        "no account with that name exists",
	string(chat.Suspended):         "the bot is suspended. An administrator can run parley user resume NAME",
	string(chat.Paused):            "the bot is paused. An administrator can run parley bot token NAME or parley bot resume NAME",
	string(chat.LoggedInElsewhere): "another instance of the bot is running, or was within the last minute. Stop it and try again",
	string(chat.NotMember):         "a room member can add the bot with parley room invite ROOM NAME",
	string(chat.NoSuchRoom):        "the room is archived, does not exist, or is private and has not invited the bot",
	string(chat.TooLarge):          "the text exceeds the max-body setting. Split it, or upload it as a file",
	string(chat.BadBlocks):         "a button has no label or exceeds a limit. See docs/reference/limits.md",
	string(chat.DailyLimit):        "the bot has reached its daily-bytes limit",
	string(chat.QueueFull):         "the recipient's queue of undelivered messages is full (max-queue)",
}

// Bot is one device of a bot's account. Its methods are safe for concurrent use.
type Bot struct {
	dir          *stateDir
	hearPrograms bool

	// These fields are set by Open and don't change afterwards.
	client     *client.Client
	outbox     *client.OutboxFile
	account    account
	disconnect func() // closes client and outbox and stops the event logger; nil before connecting

	// stateLock guards state and closed. It is a channel so that waiting for it can be cancelled with a context.
	stateLock chan struct{}
	state     persistentState // mirrors the state file
	closed    bool

	reading atomic.Bool // set while a loop over Messages is running
	mu      sync.Mutex  // guards err
	err     error
}

// Open opens or creates a bot's directory. The directory holds credentials, so only its owner may read it. Only one
// process can have it open at a time.
//
// If the directory is already signed in, Open waits for the cluster for as long as ctx allows, and then sends any
// commands left over from a previous run. If Config.Server is new and no server responds, Open instead fails within 10
// seconds.
func Open(ctx context.Context, dir string, cfg Config) (*Bot, error) {
	d, err := openDirectory(dir)
	if err != nil {
		return nil, fmt.Errorf("open bot %q: %w", dir, err)
	}
	b := &Bot{dir: d, hearPrograms: cfg.HearPrograms, stateLock: make(chan struct{}, 1)}
	if err := b.start(ctx, cfg); err != nil {
		return nil, errors.Join(fmt.Errorf("open bot %q: %w", dir, err), b.Close())
	}
	return b, nil
}

// Close disconnects the bot and unlocks its directory. A bot that exits without calling Close loses no data.
func (b *Bot) Close() error {
	if b.disconnect != nil {
		b.disconnect() // unblocks the current holder of stateLock
	}
	b.stateLock <- struct{}{}
	defer func() { <-b.stateLock }()
	if b.closed {
		return nil
	}
	b.closed = true
	return b.dir.close()
}

// withStateLock calls do with stateLock held. It fails if ctx is cancelled or the bot is closed.
func (b *Bot) withStateLock(ctx context.Context, do func() error) error {
	select {
	case b.stateLock <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-b.stateLock }()
	if b.closed {
		return client.ErrClosed
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return do()
}

// Send sends an unprompted message to "ada", "#ops" or "ada,bob", and waits until the cluster has accepted or rejected
// it. Each call sends one message. After any error other than a *RefusedError, or if the bot is killed during the call,
// the message may still be sent later, exactly once, so don't retry the call.
//
// To respond to a message, use [Message.Send]. A call to Bot.Send would be repeated if the message were yielded again.
func (b *Bot) Send(ctx context.Context, to, text string, files ...File) error {
	return b.send(ctx, client.Attach(chat.Send{To: to, Body: text}, files...))
}

// Ask is like Send, but shows buttons below the text. [Bot.Events] yields the clicks on them.
func (b *Bot) Ask(ctx context.Context, to, text string, buttons ...Button) error {
	return b.send(ctx, chat.Send{To: to, Body: text, Blocks: encodeButtons(buttons)})
}

func (b *Bot) send(ctx context.Context, message chat.Send) error {
	return b.withStateLock(ctx, func() error {
		if _, err := b.sendPending(ctx); err != nil { // so that any rejection below concerns this message
			return err
		}
		next := b.state
		next.addPending(message, false)
		if err := b.save(next); err != nil {
			return err
		}
		refused, err := b.sendPending(ctx)
		return errors.Join(err, refused)
	})
}

// Upload stores a file for use in a later Reply or Send. A file that isn't attached to any message expires after a day.
// If content is an [io.ReaderAt] and an [io.Seeker], such as a regular *os.File, it is read in place from its current
// offset. Any other content is first read into memory.
func (b *Bot) Upload(ctx context.Context, name string, content io.Reader) (File, error) {
	section, err := b.seekableContent(ctx, content)
	for err == nil {
		var file File
		if file, err = b.client.Upload(
			ctx, client.Upload{Name: name, Size: section.Size(), Content: section},
		); err == nil {
			return file, nil
		}
		if errors.As(err, new(*client.NotAppliedError)) { // no server accepted the upload in time, so retry
			err = ctx.Err()
		}
	}
	return File{}, fmt.Errorf("upload %q: %w", name, err)
}

// seekableContent returns content in a form that can be read again, so that the upload can be retried on another
// server.
func (b *Bot) seekableContent(ctx context.Context, content io.Reader) (*io.SectionReader, error) {
	if file, ok := content.(interface {
		io.ReaderAt
		io.Seeker
	}); ok {
		if from, err := file.Seek(0, io.SeekCurrent); err == nil { // fails for a pipe
			end, err := file.Seek(0, io.SeekEnd)
			return io.NewSectionReader(file, from, end-from), err
		}
	}
	largest, err := b.client.LargestFile(ctx)
	if err != nil {
		return nil, err
	}
	// Read one byte too many, so that the server rejects an oversized file and reports its limit.
	data, err := bounded.Head(content, largest+1)
	return io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data))), err
}

// Download writes the content of a message's attachment to to. After an error, discard whatever was written.
func (b *Bot) Download(ctx context.Context, file File, to io.Writer) error {
	if _, err := b.client.Download(ctx, client.Download{File: file.Key(), Size: file.Size, To: to}); err != nil {
		return fmt.Errorf("download %q: %w", file.Name, err)
	}
	return nil
}

// awaitReply submits a request, which the client retries until the cluster accepts or rejects it. A rejection is returned as
// ErrLoggedOut, or as a *RefusedError that describes the operation as what.
func (b *Bot) awaitReply(ctx context.Context, what string, r client.Request) (replica.Reply, error) {
	done := make(chan client.Outcome, 1)
	r.Done = func(o client.Outcome) { done <- o }
	b.client.Start(r)
	var o client.Outcome
	select {
	case o = <-done:
	case <-ctx.Done():
		return replica.Reply{}, ctx.Err()
	}
	code := o.Reply.Code
	switch err := o.Err.(type) {
	case nil:
	case *client.NotAppliedError:
		code = err.Code
	case *client.UnknownError:
		code = err.Code
	default:
		return o.Reply, fmt.Errorf("%s: %w", what, err)
	}
	switch code {
	case "":
		return o.Reply, nil
	case string(session.NoSession):
		return o.Reply, loggedOutError(replica.NoSession, o.Reply.Why)
	case string(chat.Fenced):
		return o.Reply, loggedOutError(replica.Fenced, "")
	}
	return o.Reply, &RefusedError{Code: code, operation: what}
}

func loggedOutError(why replica.Why, by string) error {
	if why == replica.Fenced || why == replica.TakenOver {
		return fmt.Errorf("%w: it has signed in elsewhere; stop the other instance, and start this one with its token",
			ErrLoggedOut)
	}
	cause := "its token may be revoked or replaced"
	if by != "" || why == replica.AccountDeleted {
		cause = client.WhyText(why, by)
	}
	return fmt.Errorf("%w: %s; start it with a valid token, from parley bot token NAME", ErrLoggedOut, cause)
}

// logClientEvents logs outages and recoveries, which explain why a bot isn't responding, until stop is closed.
func logClientEvents(news <-chan client.Note, stop <-chan struct{}) {
	for down := false; ; {
		select {
		case <-stop:
			return
		case n := <-news:
			switch {
			case n.Kind == client.NoMajority && !down:
				down = true
				reasons := []error{n.Cause}
				for _, server := range n.Unreachable {
					reasons = append(reasons, server.Err)
				}
				text := "bot: the cluster is not responding; waiting for it"
				reason := errors.Join(reasons...)
				if errors.As(reason, new(*trust.TLSError)) {
					text += ". If it has new keys, as after a restore, start the bot with a new invite as Config.Server"
				}
				slog.Warn(text, "reason", reason)
			case n.Kind == client.ServerBack && down:
				down = false
				slog.Info("bot: the cluster is responding again", "server", n.Server)
			case n.Kind == client.FeedRefused:
				slog.Warn("bot: a server rejected the feed; retrying", "reason", n.Cause)
			}
		}
	}
}
