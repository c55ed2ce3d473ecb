package departure

import (
	"slices"

	"parley/core/chat"
)

// A server of release 0.9 lists neither what a revocation would stop nor what it has stopped, and a late retry gets no
// list either. The user must still be asked and told, so this file derives both lists from what the account holds.

// heldBy lists an account's webhooks, bots and scheduled items as paused. Again is set for those that already are.
func heldBy(b *chat.Belongings) (list []chat.Stop) {
	for _, h := range b.Hooks {
		list = append(list, chat.Stop{Kind: chat.HookCredential, State: chat.StopPaused, Again: h.Paused != 0,
			ID: uint64(h.ID), Name: h.Name, Room: h.RoomName})
	}
	for _, name := range b.Bots {
		list = append(list, chat.Stop{Kind: chat.BotCredential, State: chat.StopPaused,
			Again: slices.Contains(b.PausedBots, name), Name: name})
	}
	for i, count := range []uint64{b.Scheduled, b.HeldItems} {
		if count > 0 {
			list = append(list, chat.Stop{Kind: chat.ScheduledCredential, State: chat.StopPaused, Again: i == 1,
				Name: b.Name, Count: count})
		}
	}
	return list
}

// AtRiskAtLevel13 lists what a device stops at feature level 13 by revoking its own account's access, except passkeys and
// reset links.
func AtRiskAtLevel13(b *chat.Belongings, caller chat.DeviceID) []chat.Stop {
	list := heldBy(b)
	for _, v := range b.Invites {
		list = append(list, chat.Stop{Kind: chat.InviteCredential, State: chat.StopRevoked, Invite: v})
	}
	if b.Address != "" && b.AddressDevice != caller {
		list = append(list, chat.Stop{Kind: chat.AddressCredential, State: chat.StopRevoked, Name: b.Address})
	}
	return list
}

// CurrentEffects is Effects for a response without a list. It names what is paused or held now. b is nil if the query
// has failed.
func CurrentEffects(b *chat.Belongings, name string, command CommandFormatter) RevocationEffects {
	if b == nil {
		return Effects(nil, name, command)
	}
	paused := slices.DeleteFunc(heldBy(b), func(stop chat.Stop) bool { return !stop.Again })
	return derivedEffects(paused, name, command)
}

func derivedEffects(stops []chat.Stop, name string, command CommandFormatter) RevocationEffects {
	s := Effects(&chat.StopList{Stops: stops}, name, command)
	s.Unchecked = true
	s.say("the server did not say whether it has also revoked invites, passkeys or an email address")
	return s
}

// OffboardingEffects is CurrentEffects for an offboarding, after which the account holds nothing. b is from before it.
func OffboardingEffects(b *chat.Belongings, cmd chat.Offboard, command CommandFormatter) RevocationEffects {
	var list []chat.Stop
	for _, stop := range heldBy(b) {
		isHook := stop.Kind == chat.HookCredential
		switch {
		case isHook && cmd.EndHooks, stop.Kind == chat.BotCredential && !cmd.KeepTokens:
			stop.State = chat.StopRevoked
		case !isHook || cmd.KeepHooks:
			continue
		}
		list = append(list, stop)
	}
	return derivedEffects(list, cmd.Name, command)
}
