package realnet

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"parley/core/chat"
	"parley/internal/openid"
	"parley/realnet/wire"
)

// The server makes the requests of parleyd sso, because its proxy and its root certificates may differ
// from the operator's.

// AskProvider asks the server that runs in dir about company sign-in. It changes nothing in the cluster.
func AskProvider(ctx context.Context, dir string, request *wire.ProviderRequest) (*wire.ProviderReply, error) {
	cc, err := dialAdmin(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer cc.Close()
	ctx, cancel := context.WithTimeout(ctx, pageWithin+signInWithin)
	defer cancel()
	reply, err := wire.NewAdminClient(cc).Provider(ctx, request)
	if err != nil {
		return nil, adminError(err, errNoMajority)
	}
	return reply, nil
}

// Provider implements the wire's Admin.
func (a *admin) Provider(ctx context.Context, r *wire.ProviderRequest) (*wire.ProviderReply, error) {
	var p chat.Provider
	reply, err := readChat(ctx, a.server, func(s *chat.State) *wire.ProviderReply {
		p = s.Provider()
		return &wire.ProviderReply{Provider: chat.EncodeCommand(chat.SetProvider{Provider: p}),
			LockedOut: s.LockedOut()}
	})
	if err != nil {
		return nil, err
	}
	w := a.server.provider
	w.checkSecret()
	client := openid.New(p) // it reads the provider's configuration anew
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, signInWithin)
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
		reply.Problem = problemOf(err)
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
func (w *providerWorkers) trySignIn(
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
func (w *providerWorkers) tryRenewal(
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

func (w *providerWorkers) judge(ctx context.Context, person openid.Person) (*wire.TrialVerdict, error) {
	claims, _ := json.Marshal(person.All) // they came from JSON
	v, err := readChat(ctx, w.server, func(s *chat.State) chat.Verdict { return s.Verdict(person.Claims) })
	if err != nil {
		return nil, errNoMajority
	}
	return &wire.TrialVerdict{
		Claims: claims, Doubts: person.Doubts, Code: string(v.Code), Account: v.Account, Linked: v.Linked, New: v.New,
		OldSession: person.OldSession, TokenLifeSec: person.TokenLifeSec,
	}, nil
}
