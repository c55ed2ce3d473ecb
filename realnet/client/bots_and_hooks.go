package client

import (
	"context"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/trust"
)

// These methods generate a token and submit a command that contains its hash. They return the reply and error from Do.
// The token is returned even on error, because a command with an unknown outcome may still be applied, and the token
// can't be retrieved later.

// CreateHook creates a webhook in a room that the account manages. The webhook's ID is Reply.Result.UID, and its URL is
// /hooks/TOKEN on any server's web address. replica.ListHooks lists webhooks, and chat.RevokeHook revokes one.
func (c *Client) CreateHook(
	ctx context.Context, room chat.Where, name string,
) (token string, r replica.Reply, err error) {
	token, hash := trust.NewToken()
	r, err = c.Do(ctx, chat.CreateHook{Room: room, Name: name, Hash: hash})
	return token, r, err
}

// CreateBot creates a bot, which signs in with the token as its password. Only administrators may call it.
func (c *Client) CreateBot(ctx context.Context, name string) (token string, r replica.Reply, err error) {
	token, hash := trust.NewToken()
	r, err = c.Do(ctx, chat.CreateBot{Name: name, Hash: hash})
	return token, r, err
}

// ReplaceBotToken issues a new token for a bot and signs out its devices. Only administrators may call it. To revoke
// the token without replacing it, send chat.SetBotToken without a hash.
func (c *Client) ReplaceBotToken(ctx context.Context, name string) (token string, r replica.Reply, err error) {
	token, hash := trust.NewToken()
	r, err = c.Do(ctx, chat.SetBotToken{Name: name, Hash: hash})
	return token, r, err
}
