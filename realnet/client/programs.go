package client

import (
	"context"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/trust"
)

// These methods draw a token and give the command that has its hash. Reply and error are those of Do. The token is
// returned in every case, because a command without an answer may still be applied, and nobody can show the token
// again.

// CreateHook makes a webhook in a room that the account manages. Its id is Reply.Result.UID, and its URL is
// /hooks/TOKEN at the page of any server. replica.ListHooks lists webhooks, and chat.RevokeHook ends one.
func (c *Client) CreateHook(
	ctx context.Context, room chat.Where, name string,
) (token string, r replica.Reply, err error) {
	token, hash := trust.NewToken()
	r, err = c.Do(ctx, chat.CreateHook{Room: room, Name: name, Hash: hash})
	return token, r, err
}

// CreateBot makes a bot, which logs in with the token as its password. It is for administrators.
func (c *Client) CreateBot(ctx context.Context, name string) (token string, r replica.Reply, err error) {
	token, hash := trust.NewToken()
	r, err = c.Do(ctx, chat.CreateBot{Name: name, Hash: hash})
	return token, r, err
}

// ReplaceBotToken gives a bot a new token, and closes its devices. It is for administrators. chat.SetBotToken without a
// hash only revokes the token.
func (c *Client) ReplaceBotToken(ctx context.Context, name string) (token string, r replica.Reply, err error) {
	token, hash := trust.NewToken()
	r, err = c.Do(ctx, chat.SetBotToken{Name: name, Hash: hash})
	return token, r, err
}
