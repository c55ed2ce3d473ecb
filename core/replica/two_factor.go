package replica

import (
	"parley/core/chat"
	"parley/core/session"
)

// ListFactors asks for the 2FA methods of the device's account.
type ListFactors struct{}

// price estimates the maximum size of the response, allowing for 20 passkeys with IDs of the maximum length.
func (ListFactors) price(*Machine) (messages, bytes int) { return 0, 32 << 10 }

func (ListFactors) answer(m *Machine, a asking) {
	m.respondWithList(a, Reply{Factors: new(m.chat.Factors(a.uid))})
}

// findFactor looks up the authenticator app's secret or the passkey that is needed to verify a second factor, and
// records its ID and owner. Apply rejects the command if that factor has been removed from the account in the meantime.
func (m *Machine) findFactor(p *pendingProof) {
	switch info := chat.InfoOf(p.call.Command); p.call.Way {
	case chat.ByPasskey:
		p.request.Passkey, p.owner, p.factorID = m.chat.FindPasskey(p.call.Passkey)
	case chat.ByCode:
		uid, _, _ := m.chat.DeviceState(chat.DeviceID(p.call.Device))
		if info.FirstContact {
			uid, _ = m.chat.Lookup(info.Account)
		}
		p.request.Seed, p.factorID = m.chat.TOTPSecret(uid)
	}
}

// noteWrongCode logs a 2FA code that Apply has rejected. The shell's verification can't be used for this: it passes
// reused codes and wrong recovery codes, and it also sees codes from unauthenticated clients with a made-up reset link.
func (m *Machine) noteWrongCode(dev session.DeviceID, origin string, cmd chat.Command, code chat.Code, out *Output) {
	if code != chat.BadCode && code != chat.CodeUsed && code != chat.CodesLocked {
		return
	}
	switch cmd.(type) {
	case chat.Login, chat.UseReset, chat.Prove:
		m.noteGuess(WrongCode, &Call{Device: dev, Origin: origin, Command: cmd}, out)
	}
}
