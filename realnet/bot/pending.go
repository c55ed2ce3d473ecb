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

// pending is a command that is stored, and is not known to be decided. Commands are sent one at a time, and each leaves
// the state before the next one is sent. So only the first can be in doubt, and its key in the outbox settles that.
type pending struct {
	Key     uint64 `json:"key"`
	Command []byte `json:"command"`
	Answer  bool   `json:"answer,omitempty"` // it is bound to the history of the message that it answers
	Date    int64  `json:"date"`             // when it was stored, in Unix milliseconds
}

// closedDevicesLast is how long the cluster tells a closed device what became of its commands, with a day to spare.
const closedDevicesLast = 6 * 24 * time.Hour

func (s *state) add(cmd chat.Command, answer bool) {
	s.Keys++
	s.Pending = append(slices.Clip(s.Pending), pending{s.Keys, chat.EncodeCommand(cmd), answer, time.Now().UnixMilli()})
}

// dropAnswers is for another history. Their messages are either lost there, or are yielded again.
func (s *state) dropAnswers() {
	s.Pending = slices.DeleteFunc(slices.Clone(s.Pending), func(p pending) bool { return p.Answer })
}

// sendPending has all pending commands decided, in order. One that is refused is logged and dropped, so it cannot
// silence the bot. The caller has the turn.
func (b *Bot) sendPending(ctx context.Context) (refused, _ error) {
	for len(b.state.Pending) > 0 {
		next := b.state
		if next.Pending[0].Answer && b.client.Crossings() != next.History.Crossings {
			next.dropAnswers()
		} else if no, err := b.decide(ctx, next.Pending[0]); err != nil {
			return refused, err
		} else {
			next.Pending = next.Pending[1:]
			if no != nil {
				slog.Warn("bot: a command is dropped", "error", no)
				refused = errors.Join(refused, no)
			}
		}
		if err := b.save(next); err != nil {
			return refused, err
		}
	}
	return refused, nil
}

// decide gives a command to the cluster. It stays pending after an error, but not after a refusal.
func (b *Bot) decide(ctx context.Context, p pending) (refused, _ error) {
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
	_, err = b.await(ctx, what, client.Request{Command: cmd, Key: key})
	var no *RefusedError
	switch {
	case errors.As(err, &no) && no.Code == string(session.Window):
		return fmt.Errorf("%s: the directory is an older copy, so nobody knows whether it was sent", what), nil
	case no != nil:
		return no, nil
	case errors.Is(err, ErrLoggedOut) && given && time.Since(time.UnixMilli(p.Date)) > closedDevicesLast:
		return fmt.Errorf("%s: the bot was logged out too long ago, so nobody knows whether it was sent", what), nil
	}
	return nil, err
}

// followHistory asks the cluster whether it was restored or put back to an older copy. If so, the bot goes on from
// where that history has it. The caller has the turn.
func (b *Bot) followHistory(ctx context.Context) (same bool, _ error) {
	reply, err := b.await(ctx, "ask who the bot is", client.Request{Query: replica.Whoami{}})
	if err != nil {
		return false, err
	}
	now := history{reply.Pos.Epoch, b.client.Crossings()}
	next := b.state
	if now == next.History {
		return true, nil
	}
	slog.Warn("bot: the cluster went back to an earlier time; messages whose answers it has lost are answered again")
	next.History = now
	next.Place = nil
	next.dropAnswers()
	return false, b.save(next)
}
