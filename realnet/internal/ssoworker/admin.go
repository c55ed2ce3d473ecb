package ssoworker

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"parley/core/chat"
	"parley/internal/auth/openid"
	"parley/realnet/internal/worker"
	"parley/realnet/wire"
)

// This file runs the tests of parleyd sso. The server makes the requests instead of the CLI, because its proxy and root
// certificates may differ from the operator's.

// HandleAdminRequest serves an operator's request. It returns the provider's configuration and performs at most one
// test step. A failed test is reported in the response instead of as an error.
func (w *Worker) HandleAdminRequest(ctx context.Context, r *wire.ProviderRequest) (*wire.ProviderReply, error) {
	var p chat.Provider
	reply, err := worker.Read(ctx, w.host, func(s *chat.State) *wire.ProviderReply {
		p = s.SSO().Provider()
		return &wire.ProviderReply{Provider: chat.EncodeCommand(chat.SetProvider{Provider: p}),
			LockedOut: s.Auth().UsersDependentOnSSO()}
	})
	if err != nil {
		return nil, err
	}
	w.checkSecret()
	client := openid.New(p) // a new client fetches the discovery document again
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, SignInTimeout)
	defer cancel()
	switch {
	case r.GetCheck() != nil:
		err = checkProvider(ctx, r.GetCheck(), r.GetSecret())
	case r.GetChallenge() != "":
		if _, err = w.secretFor(client.Provider()); err == nil { // fail before the operator signs in
			reply.Address, err = client.AuthorizationURL(ctx, r.GetState(), r.GetChallenge(), r.GetFresh())
		}
	case r.GetProof() != "":
		err = w.testSignIn(ctx, client, r.GetProof(), reply)
	case r.GetRenew() != "":
		err = w.testRefresh(ctx, client, r.GetRenew(), reply)
	}
	if err != nil {
		reply.Problem = worker.ErrorText(err)
	}
	return reply, nil
}

// checkProvider tests a proposed configuration, which is encoded as a chat.SetProvider command.
func checkProvider(ctx context.Context, command []byte, secret string) error {
	cmd, _ := chat.DecodeCommand(command)
	set, ok := cmd.(chat.SetProvider)
	if !ok {
		return errors.New("the server cannot read the configuration, because it runs a different version")
	}
	client := openid.New(set.Provider)
	defer client.Close()
	return client.Check(ctx, secret)
}

// testSignIn exchanges a test sign-in's code and then refreshes its token once. Some providers return fewer claims on a
// refresh, which would sign out every user at each refresh.
func (w *Worker) testSignIn(
	ctx context.Context, client *openid.Client, proof string, reply *wire.ProviderReply,
) error {
	secret, err := w.secretFor(client.Provider())
	if err != nil {
		return err
	}
	person, err := client.Exchange(ctx, secret, proof)
	if err == nil {
		err = w.checkMissingClaims(ctx, person)
	}
	if err != nil {
		return err
	}
	if reply.SignIn, err = w.evaluateClaims(ctx, person); err != nil || person.RefreshToken == "" {
		return err
	}
	if err := w.testRefresh(ctx, client, person.RefreshToken, reply); err != nil || reply.Failure == 0 {
		return err
	}
	return fmt.Errorf("the sign-in works, but refreshing its token fails: %s", reply.Reason)
}

// testRefresh tests a refresh token. A failure at the provider goes into the response instead of the error, because the
// test may expect one.
func (w *Worker) testRefresh(
	ctx context.Context, client *openid.Client, token string, reply *wire.ProviderReply,
) error {
	secret, err := w.secretFor(client.Provider())
	if err != nil {
		return err
	}
	renewed, err := client.Refresh(ctx, secret, token)
	reply.Token = cmp.Or(renewed.RefreshToken, token)
	if err == nil {
		err = w.checkMissingClaims(ctx, renewed)
	}
	if err != nil {
		reply.Failure = uint32(openid.FailureOf(err))
		reply.Reason = err.Error()
		return nil
	}
	reply.Refresh, err = w.evaluateClaims(ctx, renewed)
	return err
}

// evaluateClaims returns what the admission rules would decide for a user, without changing anything.
func (w *Worker) evaluateClaims(ctx context.Context, person openid.Person) (*wire.TrialVerdict, error) {
	claims, _ := json.Marshal(person.All) // can't fail: the claims were decoded from JSON
	v, err := worker.Read(ctx, w.host,
		func(s *chat.State) chat.SignInPreview { return s.SSO().PreviewSignIn(person.Claims) })
	if err != nil {
		return nil, worker.ErrNoMajority
	}
	return &wire.TrialVerdict{
		Claims: claims, Doubts: person.Warnings, Code: string(v.Code), Account: v.Account, Linked: v.Linked, New: v.New,
		OldSession: person.OldSession, TokenLifeSec: person.TokenLifeSec,
	}, nil
}
