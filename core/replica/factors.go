package replica

import (
	"parley/core/chat"
	"parley/core/session"
)

// ListFactors asks for the second factors of the device's account.
type ListFactors struct{}

func (ListFactors) level() uint8                         { return chat.Upkeep }
func (ListFactors) price(*Machine) (messages, bytes int) { return 0, 32 << 10 } // 20 passkeys with the longest ids

func (ListFactors) answer(m *Machine, a asking) {
	m.answerList(a, Reply{Factors: new(m.chat.Factors(a.uid))})
}

// findFactor gives the shell the seed or the key with which it checks a proof, and notes whose that is. Apply refuses
// the proof if the account has lost that factor by then.
func (m *Machine) findFactor(p *pendingProof) {
	switch info := chat.InfoOf(p.call.Command); p.call.Way {
	case chat.ByPasskey:
		p.asked.Passkey, p.owner, p.factor = m.chat.FindPasskey(p.call.Passkey)
	case chat.ByCode:
		uid, _, _ := m.chat.DeviceState(chat.DeviceID(p.call.Device))
		if info.FirstContact {
			uid, _ = m.chat.Lookup(info.Account)
		}
		p.asked.Seed, p.factor = m.chat.AppSeed(uid)
	}
}

// noteWrongCode tells the operator of a code that the log has refused. The shell's check cannot do that: it passes used
// codes and wrong recovery codes, and also sees the codes of strangers who have made up a reset link.
func (m *Machine) noteWrongCode(dev session.DeviceID, origin string, cmd chat.Command, code chat.Code, out *Output) {
	if code != chat.BadCode && code != chat.CodeUsed && code != chat.CodesLocked {
		return
	}
	switch cmd.(type) {
	case chat.Login, chat.UseReset, chat.Prove:
		m.noteGuess(WrongCode, &Call{Device: dev, Origin: origin, Command: cmd}, out)
	}
}
