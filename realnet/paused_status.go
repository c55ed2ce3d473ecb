package realnet

import (
	"fmt"

	"parley/core/chat"
	"parley/realnet/internal/worker"
	"parley/realnet/wire"
)

// maxPausedWarnings limits the warnings about paused bots and webhooks in one status.
const maxPausedWarnings = 10

// describePaused warns about each paused bot or webhook that something is still trying to use, because a team may be
// missing its alerts. Only the leader adds warnings.
func describePaused(reply *wire.StatusReply, state *chat.State) {
	if reply.Role != wire.Role_ROLE_LEADER {
		return
	}
	list := state.RefusedPrograms()
	for _, p := range list[:min(len(list), maxPausedWarnings)] {
		text := "the bot " + p.Name + " is paused, and its requests are being rejected. An administrator can give it a new token, resume it or revoke it"
		if p.Kind == chat.HookCredential {
			text = "the webhook " + p.Name + " in " + p.Room +
				" is paused, and its posts are being rejected. An owner of the room can give it a new URL, resume it or revoke it"
		}
		worker.AddClusterWarning(reply, fmt.Sprint("paused ", p.ID), text)
	}
}
