package ssoworker

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"parley/core/chat"
	"parley/internal/openid"
	"parley/realnet/internal/worker"
	"parley/realnet/wire"
)

// The server makes the requests of parleyd sso, because its proxy and its root certificates may differ
// from the operator's.

// Admin serves an operator's request.
func (w *Worker) Admin(ctx context.Context, r *wire.ProviderRequest) (*wire.ProviderReply, error) {
	var p chat.Provider
	reply, err := worker.Read(ctx, w.host, func(s *chat.State) *wire.ProviderReply {
		p = s.Provider()
		return &wire.ProviderReply{Provider: chat.EncodeCommand(chat.SetProvider{Provider: p}),
			LockedOut: s.LockedOut()}
	})
	if err != nil {
		return nil, err
	}
	w.checkSecret()
	client := openid.New(p) // it reads the provider's configuration anew
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, SignInTimeout)
	defer cancel()
	switch {
	case r.GetCheck() != nil:
		err = checkProvider(ctx, r.GetCheck(), r.GetSecret())
	case r.GetChallenge() != "":
		if _, err = w.secret(); err == nil { // before anybody signs in
			reply.Address, err = client.Address(ctx, r.GetState(), r.GetChallenge(), r.GetFresh())
		}
	case r.GetProof() != "":
		err = w.trySignIn(ctx, client, r.GetProof(), reply)
	case r.GetRenew() != "":
		err = w.tryRenewal(ctx, client, r.GetRenew(), reply)
	}
	if err != nil {
		reply.Problem = worker.ErrorText(err)
	}
	return reply, nil
}

func checkProvider(ctx context.Context, command []byte, secret string) error {
	cmd, _ := chat.DecodeCommand(command)
	set, ok := cmd.(chat.SetProvider)
	if !ok {
		return errors.New("the server cannot read the configuration: it is of another version")
	}
	client := openid.New(set.Provider)
	defer client.Close()
	return client.Check(ctx, secret)
}

// trySignIn also refreshes once. Some providers then name fewer claims, which would sign everybody out each hour.
func (w *Worker) trySignIn(
	ctx context.Context, client *openid.Client, proof string, reply *wire.ProviderReply,
) error {
	secret, err := w.secret()
	if err != nil {
		return err
	}
	person, err := client.Exchange(ctx, secret, proof)
	if err == nil {
		err = w.checkGap(ctx, person)
	}
	if err != nil {
		return err
	}
	if reply.SignIn, err = w.judge(ctx, person); err != nil || person.RefreshToken == "" {
		return err
	}
	if err := w.tryRenewal(ctx, client, person.RefreshToken, reply); err != nil || reply.Failure == 0 {
		return err
	}
	return fmt.Errorf("the sign-in works, but its renewal fails: %s", reply.Reason)
}

// tryRenewal puts a failure at the provider into the reply, because a trial may hope for one.
func (w *Worker) tryRenewal(
	ctx context.Context, client *openid.Client, token string, reply *wire.ProviderReply,
) error {
	secret, err := w.secret()
	if err != nil {
		return err
	}
	renewed, err := client.Refresh(ctx, secret, token)
	reply.Token = cmp.Or(renewed.RefreshToken, token)
	if err == nil {
		err = w.checkGap(ctx, renewed)
	}
	if err != nil {
		reply.Failure = uint32(openid.FailureOf(err))
		reply.Reason = err.Error()
		return nil
	}
	reply.Refresh, err = w.judge(ctx, renewed)
	return err
}

func (w *Worker) judge(ctx context.Context, person openid.Person) (*wire.TrialVerdict, error) {
	claims, _ := json.Marshal(person.All) // they came from JSON
	v, err := worker.Read(ctx, w.host, func(s *chat.State) chat.Verdict { return s.Verdict(person.Claims) })
	if err != nil {
		return nil, worker.ErrNoMajority
	}
	return &wire.TrialVerdict{
		Claims: claims, Doubts: person.Doubts, Code: string(v.Code), Account: v.Account, Linked: v.Linked, New: v.New,
		OldSession: person.OldSession, TokenLifeSec: person.TokenLifeSec,
	}, nil
}
