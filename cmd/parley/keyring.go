package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"parley/realnet"
)

// knownKeys is the file PROFILE/keys: the keys of each cluster that the profile has spoken to.
type knownKeys struct {
	V        int                   `json:"v"`
	Clusters []realnet.ClusterKeys `json:"clusters"`
}

func (a *app) keysPath() string {
	return a.places.file(a.settings.profile, "keys")
}

func (a *app) readKeys() (k knownKeys, err error) {
	data, err := os.ReadFile(a.keysPath())
	if err == nil {
		err = json.Unmarshal(data, &k)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return knownKeys{}, badConfig("remove the file, then give parley join an invite without a code: the login stays", "%s: %v", a.keysPath(), err)
	}
	return k, nil
}

// ours says whether keys are those of the servers that are asked.
func (a *app) ours(k realnet.ClusterKeys) bool {
	return slices.ContainsFunc(a.settings.servers, func(address string) bool {
		_, ok := k.Servers[address]
		return ok
	})
}

// recallKeys takes the keys that the profile has for its servers.
func (a *app) recallKeys() error {
	known, err := a.readKeys()
	var keys realnet.ClusterKeys
	if i := slices.IndexFunc(known.Clusters, a.ours); i >= 0 {
		keys = known.Clusters[i]
	}
	a.trust(keys)
	return err
}

// trust has these keys accepted. They are saved once a server has shown one of them.
func (a *app) trust(keys realnet.ClusterKeys) {
	a.keyring = realnet.NewKeyring(keys, func(keys realnet.ClusterKeys) {
		known, _ := a.readKeys() // it could be read at the start
		same := func(k realnet.ClusterKeys) bool { return a.ours(k) || k.Cluster == keys.Cluster }
		data, _ := json.Marshal(knownKeys{1, append(slices.DeleteFunc(known.Clusters, same), keys)})
		if err := replaceFile(a.keysPath(), append(data, '\n')); !errors.Is(err, fs.ErrNotExist) { // parley status makes no profile
			a.warn("the servers' keys cannot be remembered", err)
		}
	})
}

// confirmKey shows the key of a server on another machine that the profile has never spoken to, and asks whether it is right.
// If nobody is there to ask, the hint names the parley join that does what c was to do.
func (s *seat) confirmKey(ctx context.Context, c contact, passwordFlag string) error {
	if s.settings.insecure || !slices.ContainsFunc(s.settings.servers, s.keyring.Unknown) {
		return nil
	}
	var p *problem
	if _, err := s.anyServer(ctx); !errors.As(err, &p) || p.tls == nil || p.tls.Problem != realnet.UnknownKey {
		return nil // whatever else is wrong is told by what follows
	}
	if !s.typedAt() {
		switch d := s.profile.device; {
		case d.known() && !d.Over: // the login stays
		case c.signup:
			p.hint += " --name " + c.name + passwordFlag
		default:
			p.hint += " --login --name " + c.name + passwordFlag
		}
		return p
	}
	fmt.Fprintf(s.stderr, "This is the first contact with %s. Its key is\n\n  %v\n\n"+
		"Whoever runs it sees the key in parleyd status. ", safe(p.tls.Server), p.tls.Got)
	if err := s.confirm(ctx, "Is it the same?"); err != nil {
		return err
	}
	s.trust(invitationTo(p.tls).ClusterKeys())
	_, err := s.anyServer(ctx) // it tells the keys of the others
	return err
}

// confirm is an error unless the person says yes.
func (a *app) confirm(ctx context.Context, question string) error {
	answer, err := a.prompt(ctx, question+" (y/n) ")
	if answer = strings.ToLower(answer); err == nil && answer != "y" && answer != "yes" {
		return &problem{exit: exitNo, text: "not confirmed: nothing was sent"}
	}
	return err
}

// invitationTo is an invite that accepts the key which a server has shown.
func invitationTo(e *realnet.TLSError) realnet.Invitation {
	return realnet.Invitation{Servers: []string{e.Server}, Keys: []realnet.Key{e.Got}}
}

// obstacle is the problem of a client that is kept from a cluster which may be well; nil: err is not of that kind.
func obstacle(err error) *problem {
	p := &problem{exit: exitNotApplied, class: "not applied", code: "E_UNAVAILABLE"}
	var leader *realnet.LeaderError
	switch {
	case errors.As(err, &p.tls):
	case errors.Is(err, realnet.ErrOlderEpoch):
		p.text, p.hint = err.Error(), "start the restored cluster, or give parley join its invite. For another cluster, use another --profile"
		return p
	case errors.As(err, &leader):
		p.text = fmt.Sprintf("the servers name %s as their leader, and it cannot be reached from here: %s", leader.Server, trouble(leader.Err))
		p.hint = "clients must reach each server at the address that the cluster has for it; parley status shows all servers"
		return p
	default:
		return nil
	}
	p.text = p.tls.Error()
	accept := fmt.Sprintf("parley join '%v'", invitationTo(p.tls))
	switch p.tls.Problem {
	case realnet.NoTLS:
		p.hint = "it is not Parley, or an older version: upgrade it. Without an invite, on a network that you trust, --insecure allows clear text"
		if p.tls.Want != (realnet.Key{}) {
			p.hint = "an older version was put back there, or somebody poses as the server. Ask whoever runs it"
		}
	case realnet.UnknownKey:
		p.hint = "if parleyd status shows this key on that server, run  " + accept
	case realnet.OtherCluster:
		p.exit = exitProtocol
		p.hint = "the address is wrong, the cluster was made anew or restored, or somebody poses as it. Ask whoever runs it for an invite, and run parley join"
	case realnet.ChangedKey:
		p.exit = exitProtocol
		p.hint = "the server was set up anew, or somebody poses as it. Only if parleyd status shows the new key on that server, run  " + accept
	}
	return p
}
