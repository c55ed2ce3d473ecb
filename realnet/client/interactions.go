package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// Click returns the command that clicks a button of a message, counted from 0. Submit it immediately, because it expires
// after a minute.
func Click(in chat.Where, m *chat.Message, button int) chat.Interact {
	return chat.Interact{In: in, Seq: m.Seq, Version: m.Version(), Button: uint64(button), Date: time.Now().UnixMilli()}
}

// SlashCommand returns the command that runs a bot's slash command, such as "/deploy", in a conversation. Submit it
// immediately, because it expires after a minute.
func SlashCommand(in chat.Where, name, text string) chat.Interact {
	return chat.Interact{In: in, Command: name, Text: text, Date: time.Now().UnixMilli()}
}

// SlashCommands returns the slash commands that this account may run, sorted by name. A server that is too old for slash
// commands has none.
func (c *Client) SlashCommands(ctx context.Context) ([]chat.SlashCommand, error) {
	reply, err := c.Ask(ctx, replica.ListSlashCommands{}, false)
	switch notApplied, _ := errors.AsType[*NotAppliedError](err); {
	case notApplied != nil && notApplied.Code == string(replica.OlderServer):
		return nil, nil
	case err != nil:
		return nil, err
	case reply.SlashCommands == nil:
		return nil, fmt.Errorf("list slash commands: %s", reply.Code)
	}
	return reply.SlashCommands.Commands, nil
}

// Submit returns the command that submits a form, with one value for each of its fields. Submit it immediately, because
// it expires after a minute.
func Submit(form *chat.PrivateItem, values chat.Values) chat.Interact {
	return chat.Interact{Item: form.ID, Version: form.Version, Submit: true, Values: values.Encode(),
		Date: time.Now().UnixMilli()}
}

// PrivateItems returns this account's private replies, notices and forms, oldest first. A server that is too old for them
// has none.
func (c *Client) PrivateItems(ctx context.Context) ([]chat.PrivateItem, error) {
	reply, err := c.Ask(ctx, replica.ListPrivate{}, false)
	switch notApplied, _ := errors.AsType[*NotAppliedError](err); {
	case notApplied != nil && notApplied.Code == string(replica.OlderServer):
		return nil, nil
	case err != nil:
		return nil, err
	case reply.PrivateItems == nil:
		return nil, fmt.Errorf("list private items: %s", reply.Code)
	}
	return reply.PrivateItems.Items, nil
}
