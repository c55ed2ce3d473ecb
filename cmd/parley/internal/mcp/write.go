package mcp

// This file implements the tools that need --write.

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"parley/core/chat"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/textinput"
	"parley/realnet/client"
)

const (
	maxKeyBytes = 200
	// keyPrefix separates an agent's idempotency keys from those of "parley send --id".
	keyPrefix = "mcp:"
)

// sendArguments requires a key, because only the agent knows whether the same text is a retry or a second message.
type sendArguments struct {
	Conversation string `json:"conversation" jsonschema:"#room, @person or a group such as ada,bob"`
	Text         string `json:"text" jsonschema:"supports *bold*, _italic_, code in backticks, lists and [label](url)"`
	Thread       uint64 `json:"thread,omitempty" jsonschema:"reply in the thread that contains this message number"`
	Key          string `json:"key" jsonschema:"a new unique string for each message, such as a UUID; a retry with the same key posts only once"`
}

// receipt identifies the message that was sent or reacted to.
type receipt struct {
	Conversation string `json:"conversation"`
	Number       uint64 `json:"number"`
}

func (t tools) send(ctx context.Context, a sendArguments) (receipt, error) {
	if a.Key == "" || len(a.Key) > maxKeyBytes {
		return receipt{}, fmt.Errorf("key must have between 1 and %d bytes", maxKeyBytes)
	}
	to, err := t.scope.address(ctx, a.Conversation)
	cmd := chat.Send{To: to, Body: textinput.UnixLines(a.Text)}
	if err = cmp.Or(err, textinput.CheckBody(cmd.Body)); err == nil && a.Thread != 0 {
		cmd.Placement = chat.InThread
		cmd.ReplyTo, _, err = t.findRoot(ctx, to, a.Thread)
	}
	if err != nil {
		return receipt{}, err
	}
	reply, err := t.session.Await(ctx, client.Request{Command: cmd, Key: keyPrefix + a.Key}, problem.Details{Name: to}, nil)
	switch {
	case errors.Is(err, client.ErrKeyUsed):
		return receipt{}, errors.New("the key was already used for a different message, so use a new key")
	case err != nil && problem.From(err).Exit == exit.Unknown:
		return receipt{}, errors.New("the message may or may not have been sent: call send again with the same key and text")
	case err != nil:
		return receipt{}, err
	}
	t.session.Warn("the message was sent, but its receipt could not be saved", t.session.Profile.KeepReceipt(cmd, reply))
	return receipt{format.Address(render.NameIn(to, &reply)), reply.Result.Seq}, nil
}

type reactArguments struct {
	Conversation string `json:"conversation" jsonschema:"#room, @person or a group such as ada,bob"`
	Number       uint64 `json:"number"`
	Emoji        string `json:"emoji" jsonschema:"an emoji, or its name between colons, such as :tada:"`
	Remove       bool   `json:"remove,omitempty"`
}

func (t tools) react(ctx context.Context, a reactArguments) (receipt, error) {
	if a.Number == 0 {
		return receipt{}, errNoNumber
	}
	name, err := t.scope.address(ctx, a.Conversation)
	if err != nil {
		return receipt{}, err
	}
	cmd := chat.React{In: chat.ParseWhere(name), Seq: a.Number, Emoji: cmp.Or(render.Emoji(a.Emoji), a.Emoji),
		Remove: a.Remove}
	_, err = t.session.SubmitAndWait(ctx, cmd, problem.Details{Name: name, Seq: a.Number})
	return receipt{format.Address(name), a.Number}, err
}
