// Package bot is a library for programs that respond to messages. See docs/programming/bots.md for a complete example.
//
// [Open] opens the bot's state directory and signs in on first use. [Bot.Messages] iterates over incoming messages.
// Inside the loop body, [Message.Reply] and related methods build up the response.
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
// [Message.ID].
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
	"parley/realnet/client"
	"parley/realnet/trust"
)

// Config says how a bot logs in, and what it hears. Only the first run needs Server, Name and Token.
type Config struct {
	// Server is an invite, as parley invite --no-code prints it: it has the servers' addresses and keys. Addresses
	// between commas do for servers on this machine. Empty means the directory's servers, or at first those of parleyd
	// dev. Another value than last time replaces them.
	Server string

	Name  string // of the bot's account
	Token string // used only when the directory is not logged in, and never stored

	// HearPrograms has Messages also yield what other bots and webhooks write. Two bots that answer each
	// other never stop.
	HearPrograms bool
}

// File describes a file of a message, or one that was uploaded for an answer. Its name is text: never use it as a path.
type File = chat.File

// ErrLoggedOut says that the directory needs a token: it is new, its token was revoked or replaced, or the bot has
// logged in elsewhere. Open it with a valid one. It keeps its place and its stored answers.
var ErrLoggedOut = errors.New("the bot is not logged in")

// RefusedError is the cluster's final no.
type RefusedError struct {
	Code string // such as E_NOT_MEMBER or E_TOO_LARGE
	what string
}

func (e *RefusedError) Error() string {
	text := e.what + ": refused with " + e.Code
	if remedy := remedies[e.Code]; remedy != "" {
		text += ": " + remedy
	}
	return text
}

// remedies explain the refusals that a bot commonly meets.
var remedies = map[string]string{
	string(replica.BadPassword):    "this is not the bot's token; an administrator makes a new one with parley bot token NAME",
	string(chat.NoSuchUser):        "no account has that name",
	string(chat.Suspended):         "the bot is suspended; an administrator ends that with parley user resume NAME",
	string(chat.LoggedInElsewhere): "the bot runs elsewhere, or did within the last minute; stop that one, and try again",
	string(chat.NotMember):         "a member adds the bot with parley room invite ROOM NAME",
	string(chat.NoSuchRoom):        "the room is archived, does not exist, or is private and has not invited the bot",
	string(chat.TooLarge):          "the text is longer than the setting max-body allows; split it, or upload it as a file",
	string(chat.DailyLimit):        "the bot has written as much as the setting daily-bytes allows in a day",
	string(chat.QueueFull):         "the recipient has as many waiting messages as the setting max-queue allows",
}

// Bot is one device of a bot's account. Its methods are safe for concurrent use.
type Bot struct {
	dir          *directory
	hearPrograms bool

	// These are set by Open, and stay.
	client  *client.Client
	outbox  *client.OutboxFile
	account account
	hangUp  func() // ends client, outbox and the goroutine that logs their news; nil: there are none

	// turn is a lock that a context can interrupt. Its holder may use state and closed.
	turn   chan struct{}
	state  state // as it is on the disk
	closed bool

	reading atomic.Bool // a loop over Messages runs
	mu      sync.Mutex  // of err
	err     error
}

// Open opens a bot's directory, or makes it. The directory holds the login, so only its owner may read it, and only one
// process can have it open.
//
// A directory that is logged in waits for the cluster as long as ctx allows, and then sends what an earlier run has
// left. If Config.Server is new and no server answers, Open fails at once.
func Open(ctx context.Context, dir string, cfg Config) (*Bot, error) {
	d, err := openDirectory(dir)
	if err != nil {
		return nil, fmt.Errorf("open bot %q: %w", dir, err)
	}
	b := &Bot{dir: d, hearPrograms: cfg.HearPrograms, turn: make(chan struct{}, 1)}
	if err := b.start(ctx, cfg); err != nil {
		return nil, errors.Join(fmt.Errorf("open bot %q: %w", dir, err), b.Close())
	}
	return b, nil
}

// Close hangs up, and frees the directory. A bot that ends without it loses nothing.
func (b *Bot) Close() error {
	if b.hangUp != nil {
		b.hangUp() // so the holder of the turn stops waiting
	}
	b.turn <- struct{}{}
	defer func() { <-b.turn }()
	if b.closed {
		return nil
	}
	b.closed = true
	return b.dir.close()
}

// inTurn runs do as the only user of the state.
func (b *Bot) inTurn(ctx context.Context, do func() error) error {
	select {
	case b.turn <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-b.turn }()
	if b.closed {
		return client.ErrClosed
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return do()
}

// Send writes to "ada", "#ops" or "ada,bob" of the bot's own accord, and waits until the cluster has decided. Each call
// sends one message. After any error but a *RefusedError, and if the bot is killed during the call, the message may
// still be sent later, once. So do not repeat the call.
//
// To answer a message, use [Message.Send]: a call of this one is repeated if the message is yielded again.
func (b *Bot) Send(ctx context.Context, to, text string, files ...File) error {
	return b.inTurn(ctx, func() error {
		if _, err := b.sendPending(ctx); err != nil { // so the refusal below is this message's
			return err
		}
		next := b.state
		next.add(client.Attach(chat.Send{To: to, Body: text}, files...), false)
		if err := b.save(next); err != nil {
			return err
		}
		refused, err := b.sendPending(ctx)
		return errors.Join(err, refused)
	})
}

// Upload stores a file for a later Reply or Send. A file that no message names expires after a day. Content that is an
// [io.ReaderAt] and an [io.Seeker], such as a regular *os.File, is read where it is, from its present offset. Other
// content is first read into memory.
func (b *Bot) Upload(ctx context.Context, name string, content io.Reader) (File, error) {
	section, err := b.rereadable(ctx, content)
	for err == nil {
		var file File
		if file, err = b.client.Upload(
			ctx, client.Upload{Name: name, Size: section.Size(), Content: section},
		); err == nil {
			return file, nil
		}
		if errors.As(err, new(*client.NotAppliedError)) { // no server could take it for a while
			err = ctx.Err()
		}
	}
	return File{}, fmt.Errorf("upload %q: %w", name, err)
}

// rereadable gives content in a form that a second server can get too.
func (b *Bot) rereadable(ctx context.Context, content io.Reader) (*io.SectionReader, error) {
	if file, ok := content.(interface {
		io.ReaderAt
		io.Seeker
	}); ok {
		if from, err := file.Seek(0, io.SeekCurrent); err == nil { // a pipe cannot
			end, err := file.Seek(0, io.SeekEnd)
			return io.NewSectionReader(file, from, end-from), err
		}
	}
	largest, err := b.client.LargestFile(ctx)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(io.LimitReader(content, largest+1)) // the servers refuse that size, and name their limit
	return io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data))), err
}

// Download writes the bytes of a message's file. After an error, discard what was written.
func (b *Bot) Download(ctx context.Context, file File, to io.Writer) error {
	if _, err := b.client.Download(ctx, client.Download{File: file.Key(), Size: file.Size, To: to}); err != nil {
		return fmt.Errorf("download %q: %w", file.Name, err)
	}
	return nil
}

// await repeats a request until the cluster decides it. A refusal is a *RefusedError that names what, or ErrLoggedOut.
func (b *Bot) await(ctx context.Context, what string, r client.Request) (replica.Reply, error) {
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
		return o.Reply, loggedOut(replica.NoSession, o.Reply.Why)
	case string(chat.Fenced):
		return o.Reply, loggedOut(replica.Fenced, "")
	}
	return o.Reply, &RefusedError{Code: code, what: what}
}

func loggedOut(why replica.Why, by string) error {
	if why == replica.Fenced || why == replica.TakenOver {
		return fmt.Errorf("%w: it has logged in elsewhere; stop that one, and start this one with its token",
			ErrLoggedOut)
	}
	cause := "its token may be revoked or replaced"
	if by != "" || why == replica.AccountDeleted {
		cause = client.WhyText(why, by)
	}
	return fmt.Errorf("%w: %s; start it with a valid token, from parley bot token NAME", ErrLoggedOut, cause)
}

// logNews says why a bot is silent, until stop is closed.
func logNews(news <-chan client.Note, stop <-chan struct{}) {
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
				text := "bot: the cluster does not answer; waiting for it"
				reason := errors.Join(reasons...)
				if errors.As(reason, new(*trust.TLSError)) {
					text += ". If it has new keys, as after a restore, start the bot with a new invite as Config.Server"
				}
				slog.Warn(text, "reason", reason)
			case n.Kind == client.ServerBack && down:
				down = false
				slog.Info("bot: the cluster answers again", "server", n.Server)
			case n.Kind == client.FeedRefused:
				slog.Warn("bot: a server refuses the feed; trying on", "reason", n.Cause)
			}
		}
	}
}
