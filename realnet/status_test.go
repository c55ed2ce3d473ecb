package realnet_test

import (
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"parley/realnet"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// The details of a status go only to who has the key of the cluster's directories. A proof is good only at the server,
// and with the encryption, that it was made for.
func TestStatusDetailsNeedADirectory(t *testing.T) {
	g := startGuarded(t)
	address := g.Addresses()[0]
	own, err := realnet.ReadKeys(g.Dir(0))
	if err != nil {
		t.Fatal(err)
	}
	invited := own.Invitation(nil).ClusterKeys()
	other := own
	other.StatusKey = wire.StatusKey([]byte("of another cluster"))
	for name, c := range map[string]struct {
		keys     trust.ClusterKeys
		accounts uint64
	}{
		"a stranger": {trust.ClusterKeys{}, 0}, "with an invite": {invited, 0}, "with a wrong key": {other, 0},
		"with the directory": {own, 2}, "the same in clear text": {trust.ClusterKeys{StatusKey: own.StatusKey}, 2},
	} {
		r, err := c.keys.AskStatus(g.ctx, address)
		hidden := c.accounts == 0
		hidesRightly := r.GetDetailsHidden() == hidden && (r.GetVersion() == wire.Hidden) == hidden
		if err != nil || r.GetAccounts() != c.accounts || !hidesRightly || r.GetLeader() != 1 {
			t.Errorf("%s: %v, %v", name, r, err)
		}
	}

	cc, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithNoProxy())
	if err != nil {
		t.Fatal(err)
	}
	defer cc.Close()
	impostor := trust.Key{1}
	r, err := wire.NewChatClient(cc).Status(g.ctx,
		&wire.StatusRequest{Proof: wire.ProveStatus(own.StatusKey, impostor[:])})
	if err != nil || !r.GetDetailsHidden() {
		t.Errorf("with a proof that was made for another key: %v, %v", r, err)
	}
	stream, err := wire.NewChatClient(cc).Session(g.ctx)
	if err == nil {
		err = stream.Send(&wire.ClientFrame{Hello: &wire.ClientHello{Protocol: wire.Protocol}})
	}
	if err != nil {
		t.Fatal(err)
	}
	if f, err := stream.Recv(); err != nil || f.GetHello().GetVersion() != wire.Hidden {
		t.Errorf("the hello is %v, %v", f, err)
	}
}
