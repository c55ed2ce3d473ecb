package client_test

import (
	"crypto/sha256"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// An administrator makes a bot and a webhook. The bot logs in with its token, until that is replaced.
func TestTokensOfBotsAndHooks(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	c := realnettest.Start(t, realnettest.Options{Size: 1, NoSearch: true})
	invitation := must(realnet.ReadKeys(c.Dir(0))).Invitation(nil).String()
	ada := signUp(newDevice(invitation), "ada")
	defer ada.Close()
	must(operator.Operate(ctx, c.Dir(0), chat.SetRole{Name: "ada", Admin: true}))
	made := func(token string, r replica.Reply, err error) (string, chat.UID) {
		t.Helper()
		if err != nil || r.Code != "" {
			t.Fatal(r.Code, err)
		}
		return token, r.Result.UID
	}
	logsIn := func(token, code string) {
		t.Helper()
		cfg := newDevice(invitation)
		robot := must(client.New(cfg))
		defer robot.Close()
		if r, err := robot.Do(
			ctx, chat.Login{Name: "robot", Token: sha256.Sum256(cfg.Secret[:])}, token,
		); (err == nil) != (code == "") || r.Code != code {
			t.Fatalf("a login: %q, %v; want %q", r.Code, err, code)
		}
	}
	first, _ := made(ada.CreateBot(ctx, "robot"))
	logsIn(first, "")
	second, _ := made(ada.ReplaceBotToken(ctx, "robot"))
	logsIn(first, "E_BAD_PASSWORD")
	logsIn(second, "")

	token, id := made(ada.CreateHook(ctx, chat.Where{Name: chat.General}, "alerts"))
	if list := must(ada.Ask(ctx, replica.ListHooks{}, false)).Hooks.Hooks; len(list) != 1 || list[0].ID != id ||
		list[0].Maker != "ada" {
		t.Errorf("the webhooks are %+v, want number %d by ada", list, id)
	}
	if r := must(
		ada.Do(ctx, chat.CreateBot{Name: "other", Hash: sha256.Sum256([]byte(token))}),
	); r.Code != string(chat.BadToken) {
		t.Errorf("a bot with the webhook's token: %q, so the servers do not know that token", r.Code)
	}
}
