package client_test

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"log"
	"log/slog"
	"os"
	"path/filepath"
	"sync"

	"parley/core/chat"
	"parley/core/raft"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/loopback"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
)

// startCluster runs three servers in this process, until stop is called.
func startCluster() (invitation string, stop func()) { return startServers(3) }

func startServers(n int) (invitation string, stop func()) {
	dir := must(os.MkdirTemp("", "parley-example"))
	addresses, release, err := loopback.Reserve(n)
	check(err)
	var members []serverdir.Member
	for i, address := range addresses {
		members = append(members, serverdir.Member{ID: raft.ID(i + 1), Address: address})
	}
	birth := must(serverdir.NewBirth("example", members, realnettest.Settings()))
	keys := trust.ClusterKeys{Servers: map[string]trust.Key{}}
	var servers []*realnet.Server
	var running sync.WaitGroup
	for _, m := range members {
		home := filepath.Join(dir, serverdir.NodeName(m.ID))
		check(serverdir.CreateHome(home, serverdir.Home{Birth: birth, ID: m.ID, Listen: m.Address}, nil))
		s := must(realnet.OpenServer(realnet.ServerConfig{Dir: home, Logger: slog.New(slog.DiscardHandler),
			Argon: realnettest.CheapArgon}))
		keys.Servers[m.Address] = must(realnet.ReadKeys(home)).Servers[m.Address]
		servers = append(servers, s)
		running.Go(func() { _ = s.Serve(context.Background()) }) // ends with Abort
	}
	return keys.Invitation(nil).String(), func() {
		for _, s := range servers {
			s.Abort()
		}
		running.Wait()
		release()
		check(os.RemoveAll(dir))
	}
}

// newDevice is the configuration of a device that the cluster does not know yet.
func newDevice(invitation string) client.Config {
	invite := must(trust.ParseInvitation(invitation))
	cfg := client.Config{Servers: invite.Servers, Keys: trust.NewKeyring(invite.ClusterKeys(), nil),
		Timeout: realnettest.Patience}
	rand.Read(cfg.Device[:])
	rand.Read(cfg.Secret[:])
	return cfg
}

// signUp gives the client of a new account.
func signUp(cfg client.Config, name string) *client.Client {
	c := must(client.New(cfg))
	if o := <-c.Submit(chat.Signup{Name: name, Token: sha256.Sum256(cfg.Secret[:])}, "a password"); o.Err != nil ||
		o.Reply.Code != "" {
		log.Panicln("sign up:", o.Reply.Code, o.Err)
	}
	return c
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}
