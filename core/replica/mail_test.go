package replica_test

import (
	"parley/core/chat"
	"parley/core/replica"
)

// setsEmail requests a confirmation link several times, and returns the last response.
func setsEmail(address string, times int) func(*alone) replica.Reply {
	return func(a *alone) (r replica.Reply) {
		ada := newest(a)
		relay := chat.MailRelay{Server: "relay:587", From: "chat@example.org", PublicURL: "https://example.org"}
		a.operator(chat.SetMailRelay{Relay: relay, Epoch: 1})
		a.apply(ada, chat.Prove{})
		for range times {
			r = a.do(ada, chat.SetEmail{Address: address, Link: chat.MailLink{Hash: chat.InviteHash{1}}})
		}
		return r
	}
}
