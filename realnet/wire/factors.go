package wire

import (
	"errors"

	"parley/core/chat"
	"parley/core/replica"
)

// factorCodecs encode, decode and validate the commands and queries for 2FA.
var factorCodecs = []*callCodec{
	newCallCodec(
		func(chat.AddFactor) *Call_AddFactor { return &Call_AddFactor{&AddFactor{}} },
		func(*Call) (chat.AddFactor, error) { return chat.AddFactor{}, nil },
		noTextToCheck[chat.AddFactor],
	),
	newCallCodec(
		func(c chat.RemoveFactor) *Call_RemoveFactor { return &Call_RemoveFactor{&RemoveFactor{Id: c.ID}} },
		func(w *Call) (chat.RemoveFactor, error) {
			return chat.RemoveFactor{ID: w.GetRemoveFactor().GetId()}, nil
		},
		noTextToCheck[chat.RemoveFactor],
	),
	newCallCodec(
		func(c chat.ResetFactors) *Call_ResetFactors { return &Call_ResetFactors{&ResetFactors{Name: c.Name}} },
		func(w *Call) (chat.ResetFactors, error) {
			return chat.ResetFactors{Name: w.GetResetFactors().GetName()}, nil
		},
		func(c chat.ResetFactors) error { return text("name", c.Name) },
	),
	newCallCodec(
		func(replica.ListFactors) *Call_ListFactors { return &Call_ListFactors{&ListFactors{}} },
		func(*Call) (replica.ListFactors, error) { return replica.ListFactors{}, nil },
		noTextToCheck[replica.ListFactors],
	),
}

func encodeFactors(l *chat.FactorList) *FactorList {
	if l == nil {
		return nil
	}
	w := &FactorList{Recovery: encodeLimit(l.Recovery)}
	for _, f := range l.List {
		w.List = append(w.List, &Factor{Id: f.ID, Passkey: f.Passkey, Name: f.Name, Host: f.Host,
			Credential: []byte(f.Credential), Added: f.Added, Used: f.Used})
	}
	return w
}

func decodeFactors(w *FactorList) (*chat.FactorList, error) {
	list, err := decodeEach("factors", w.GetList(), func(f *Factor) (chat.Factor, error) {
		return chat.Factor{
			ID: f.GetId(), Passkey: f.GetPasskey(), Name: f.GetName(), Host: f.GetHost(),
			Credential: string(f.GetCredential()),
			Added:      f.GetAdded(), Used: f.GetUsed(),
		}, errors.Join(text("name", f.GetName()), text("host", f.GetHost()))
	})
	return &chat.FactorList{List: list, Recovery: limit(w.GetRecovery())}, err
}
