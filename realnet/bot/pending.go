package bot

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/client"
	"parley/realnet/wire"
)

// pendingCommand is a stored command whose outcome isn't known yet. Commands are sent one at a time, and each is
// removed from the state before the next is sent. Only the first one can therefore have been sent already, and its
// idempotency key in the outbox resolves that.
type pendingCommand struct {
	Key     uint64 `json:"key"`
	Command []byte `json:"command"`
	// Answer marks a response to a message. It is dropped if the cluster is restored or rolled back.
	Answer bool  `json:"answer,omitempty"`
	Date   int64 `json:"date"` // when it was stored, in Unix milliseconds
}

func (p pendingCommand) isAcknowledgement() bool {
	cmd, _ := chat.DecodeCommand(p.Command) // submit reports the error
	_, is := cmd.(chat.HandleInteraction)
	return is
}

// closedDeviceRetention is how long the cluster reports command outcomes to a signed-out device, minus a safety margin
// of one day.
const closedDeviceRetention = 6 * 24 * time.Hour

func (s *persistentState) addPending(cmd chat.Command, answer bool) {
	s.Keys++
	s.Pending = append(slices.Clip(s.Pending), pendingCommand{s.Keys, chat.EncodeCommand(cmd), answer, time.Now().UnixMilli()})
}

// dropResponses discards the pending responses after the cluster was restored or rolled back. The messages that they
// respond to either no longer exist or will be yielded again.
func (s *persistentState) dropResponses() {
	s.Pending = slices.DeleteFunc(slices.Clone(s.Pending), func(p pendingCommand) bool { return p.Answer })
}

// sendPending submits all pending commands in order. A rejected command is logged and dropped, so that it can't block
// the bot. The caller must hold stateLock.
func (b *Bot) sendPending(ctx context.Context) (refused, _ error) {
	for len(b.state.Pending) > 0 {
		next := b.state
		if next.Pending[0].Answer && b.client.Crossings() != next.History.Crossings {
			next.dropResponses()
		} else if no, err := b.submit(ctx, next.Pending[0]); err != nil {
			return refused, err
		} else {
			next.Pending = next.Pending[1:]
			if no != nil {
				slog.Warn("bot: dropped a command", "error", no)
				refused = errors.Join(refused, no)
				next.Pending = slices.DeleteFunc(slices.Clone(next.Pending), pendingCommand.isAcknowledgement)
			}
		}
		if err := b.save(next); err != nil {
			return refused, err
		}
	}
	return refused, nil
}

// submit sends one command and waits for its outcome. The command stays pending after an error, but not after a
// rejection, which is returned as refused.
func (b *Bot) submit(ctx context.Context, p pendingCommand) (refused, _ error) {
	cmd, err := chat.DecodeCommand(p.Command)
	if err != nil {
		return fmt.Errorf("read a stored command: %w", err), nil
	}
	info := chat.InfoOf(cmd)
	what := fmt.Sprintf("%s to %.100q", info.Name, info.In.Name)
	key := strconv.FormatUint(p.Key, 10)
	if err := wire.Check(cmd, nil, &wire.Secrets{}); err != nil {
		return fmt.Errorf("%s: %w", what, err), nil
	}
	given, err := b.outbox.HasKey(key)
	if err != nil {
		return nil, err
	}
	_, err = b.awaitReply(ctx, what, client.Request{Command: cmd, Key: key})
	var no *RefusedError
	switch {
	case errors.As(err, &no) && no.Code == string(session.Window):
		return fmt.Errorf("%s: the directory is an older copy, so it is unknown whether it was sent", what), nil
	case no != nil:
		return no, nil
	case errors.Is(err, ErrLoggedOut) && given && time.Since(time.UnixMilli(p.Date)) > closedDeviceRetention:
		return fmt.Errorf("%s: the bot was logged out too long ago, so it is unknown whether it was sent", what), nil
	}
	return nil, err
}

// checkHistory asks the cluster whether it has been restored or rolled back. If so, it resets the bot to continue from
// its position in the new history, and returns false. The caller must hold stateLock.
func (b *Bot) checkHistory(ctx context.Context) (same bool, _ error) {
	reply, err := b.awaitReply(ctx, "look up the bot's account", client.Request{Query: replica.Whoami{}})
	if err != nil {
		return false, err
	}
	now := historyID{reply.Pos.Epoch, b.client.Crossings()}
	next := b.state
	if now == next.History {
		return true, nil
	}
	slog.Warn("bot: the cluster was rolled back, so the bot replies again to messages whose replies were lost")
	next.History = now
	next.Place = nil
	next.dropResponses()
	return false, b.save(next)
}
