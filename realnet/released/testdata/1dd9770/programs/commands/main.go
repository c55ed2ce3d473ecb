// Commands prints what packages chat and wire say of each command and query: its level, and its bytes in the log and on the wire.
package main

import (
	"fmt"
	"log"
	"reflect"

	"google.golang.org/protobuf/proto"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/wire"
)

func main() {
	ops := chat.Where{Name: "#ops"}
	for _, cmd := range []chat.Command{
		chat.Signup{Name: "ada", Label: "desk"}, chat.Login{Name: "ada", Takeover: true}, chat.Logout{}, chat.Passwd{CloseOthers: true},
		chat.DeleteAccount{}, chat.Send{To: "bob", Body: "hello", ReplyTo: 2}, chat.Send{To: "#ops", Body: "hello"}, chat.Void{},
		chat.Block{Name: "bob"}, chat.Unblock{Name: "bob"}, chat.CreateInvite{Hash: chat.InviteHash{1}, Uses: 2, LifeNs: 3, Admin: true},
		chat.SetRole{Name: "bob", Admin: true}, chat.Suspend{Name: "bob"}, chat.Resume{Name: "bob"}, chat.ResetPassword{Name: "bob"},
		chat.ChangeRoom{Op: chat.CreateRoom, Room: ops, Topic: "deploys", Private: true}, chat.MarkRead{In: ops, Seq: 2, Back: true},
		chat.Edit{In: ops, Seq: 2, Body: "again"}, chat.Unsend{In: chat.Where{ID: 9}, Seq: 2},
		chat.Heard{Items: []chat.HeardItem{{Epoch: 1, Cursor: 2, Marks: []chat.Mark{{Conversation: 3, Seq: 4}}}}},
		chat.Expire{Leases: []chat.Lapse{{Epoch: 1}}}, chat.CloseIdle{Devices: []chat.DeviceID{{1}}}, chat.Raise{Level: chat.Rooms},
		chat.Set{Name: "max-body", Value: "9"}, chat.SetPassword{Name: "bob", Hash: "hash"}, chat.DeleteUser{Name: "bob", UID: 2, Date: 3},
		chat.ByOperator{Seq: 1, Command: chat.Suspend{Name: "bob"}},
	} {
		b := chat.EncodeCommand(cmd)
		again, err := chat.DecodeCommand(b)
		if err != nil || !reflect.DeepEqual(again, cmd) {
			log.Fatalf("%+v is read as %+v: %v", cmd, again, err)
		}
		fmt.Printf("%T: level %d, operator %t, log %x\n", cmd, chat.LevelOf(cmd), chat.OperatorMay(cmd), b)
		onTheWire(replica.Call{ID: 1, DSeq: 1, Command: cmd})
	}
	for _, q := range []replica.Query{
		replica.List{Prefix: "a", Limit: 2}, replica.History{With: "#ops", Before: 3, Limit: 2}, replica.Whoami{}, replica.ListBlocked{},
		replica.ListConversations{Only: ops}, replica.ListRooms{After: "#a", Limit: 2}, replica.ListMembers{Room: ops},
		replica.Search{Words: "hello", In: "#ops", Limit: 2},
	} {
		fmt.Printf("%T\n", q)
		onTheWire(replica.Call{ID: 1, Query: q})
	}
}

func onTheWire(call replica.Call) {
	w, err := wire.EncodeCall(&call, &wire.Secrets{})
	if err != nil {
		fmt.Println("  not for clients")
		return
	}
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(&wire.Call{What: w.What})
	if err != nil {
		log.Fatal(err)
	}
	_, _, err = wire.DecodeCall(w)
	fmt.Printf("  wire %x, needs rooms %t, accepted %t\n", b, wire.NeedsRooms(w), err == nil)
}
