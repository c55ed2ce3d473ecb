package workload

import (
	"parley/core/chat"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/world"
)

// What clients aim at in a world with a focus. The one account is that of the first client.

// theRoom is the oldest open room that somebody has created and that has members, or nil.
func theRoom(c *world.Client) *chatmodel.Conversation {
	for _, v := range conversations(c) {
		isInUse := chat.IsRoom(v.Name) && !v.IsGeneral() && v.Active(chatmodel.Now) && len(v.Members) > 0
		if isInUse && (!v.Private || v.WasMember(account(c))) {
			return v
		}
	}
	return nil
}

// theMessage is the first of a conversation's last 32 to 64 messages that can have a thread. So people
// move on after a while.
func theMessage(v *chatmodel.Conversation) uint64 {
	for _, msg := range v.Messages[max(len(v.Messages)/32-1, 0)*32:] {
		if !msg.Notice && msg.Placement == chat.InConversation {
			return msg.Seq
		}
	}
	return max(v.Last(), 1)
}
