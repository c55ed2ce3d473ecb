package chatmodel_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"parley/core/chat"
	"parley/sim/internal/chatmodel"
)

// Core and the model agree on the roles that the founding invite assigns, whatever has happened to the other
// administrators and whenever the cluster is upgraded. Simulation runs begin without that invite.
func TestFoundingInviteFollowsTheModel(t *testing.T) {
	founding := chatmodel.HashOf(1)
	settings := chat.DefaultSettings()
	settings.InviteOnly = true
	settings.OpenAuth = true
	for seed := range uint64(500) {
		l := &log{state: chat.New(settings)}
		if err := l.state.Load(chat.GenesisWithInvite(settings, founding)); err != nil {
			t.Fatal(err)
		}
		l.model = chatmodel.New(settings, chat.Sizes{}, l)
		l.model.AddFoundingInvite(founding)
		operate := func(cmd chat.Command) { l.run(chat.DeviceID{}, chat.ByOperator{Seq: l.last, Command: cmd}, nil) }
		l.run(chat.DeviceID{}, chat.Raise{Level: chat.FloorLevel}, nil)
		invites := []chat.InviteHash{founding, chatmodel.HashOf(2), chatmodel.HashOf(3), chatmodel.HashOf(3)}
		operate(chat.CreateInvite{Hash: invites[1], Uses: 2, LifeNs: 1e9, Admin: true})
		operate(chat.CreateInvite{Hash: invites[2], Uses: 9, LifeNs: 1e9})

		r := rand.New(rand.NewPCG(seed, 0))
		for range 20 {
			n := r.IntN(4)
			name := fmt.Sprint("user", n)
			switch r.IntN(6) {
			case 0:
				l.run(chat.DeviceID{}, chat.Raise{Level: chat.NewestLevel}, nil)
			case 1:
				operate(chat.SetRole{Name: name, Admin: r.IntN(2) == 0})
			case 2:
				operate(chat.Suspend{Name: name})
			default:
				l.invite = invites[r.IntN(len(invites))]
				l.run(chat.DeviceID{byte(n + 1)}, chat.Signup{Name: name}, nil)
			}
			for _, a := range l.state.Admin().Accounts("", 9) {
				if want := l.model.Account(a.UID).Admin(); a.Admin != want {
					t.Fatalf("seed %d, entry %d: %s has Admin %v, want %v", seed, l.last, a.Name, a.Admin, want)
				}
			}
		}
		l.want(t)
	}
}
