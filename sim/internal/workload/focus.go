package workload

import (
	"parley/core/chat"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/client"
)

// Some runs concentrate their commands on one account, room or message (the focus). This file selects those targets.
// The account is always the first client's.

// focusedRoom returns the oldest active, user-created room that has members and that the user can know of, or nil.
func focusedRoom(c *client.Client) *chatmodel.Conversation {
	for _, v := range allConversations(c) {
		isInUse := chat.IsRoom(v.Name) && !v.IsGeneral() && v.Active(chatmodel.Now) && len(v.Members) > 0
		if isInUse && (!v.Private || v.WasMember(clientAccount(c))) {
			return v
		}
	}
	return nil
}

// focusedMessage returns the first of a conversation's last 32 to 64 messages that can have a thread. The focus
// therefore moves as the conversation grows.
func focusedMessage(v *chatmodel.Conversation) uint64 {
	for _, msg := range v.Messages[max(len(v.Messages)/32-1, 0)*32:] {
		if !msg.Notice && msg.Placement == chat.InConversation {
			return msg.Seq
		}
	}
	return max(v.Last(), 1)
}
