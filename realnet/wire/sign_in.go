package wire

import (
	"errors"

	"parley/core/chat"
)

// maxProof limits Secrets.Proof, the credential (such as a 2FA code or passkey assertion) that accompanies a
// command.
const maxProof = 16 << 10

// signInCodecs encode, decode and validate the commands for signing in without a password.
var signInCodecs = []*callCodec{
	newCallCodec(
		func(c chat.SignIn) *Call_SignIn {
			return &Call_SignIn{&SignIn{Name: c.Name, Label: c.Label, Takeover: c.Takeover}}
		},
		func(w *Call) (chat.SignIn, error) {
			m := w.GetSignIn()
			return chat.SignIn{Name: m.GetName(), Token: callerToken(w), Label: m.GetLabel(),
				Takeover: m.GetTakeover()}, nil
		},
		func(c chat.SignIn) error { return errors.Join(text("name", c.Name), text("label", c.Label)) },
	),
	newCallCodec(
		func(chat.Prove) *Call_Prove { return &Call_Prove{&FreshProof{}} },
		func(*Call) (chat.Prove, error) { return chat.Prove{}, nil },
		noTextToCheck[chat.Prove],
	),
	newCallCodec(
		func(chat.LinkProvider) *Call_LinkProvider { return &Call_LinkProvider{&LinkProvider{}} },
		func(*Call) (chat.LinkProvider, error) { return chat.LinkProvider{}, nil },
		noTextToCheck[chat.LinkProvider],
	),
	newCallCodec(
		func(c chat.Unlink) *Call_Unlink { return &Call_Unlink{&Unlink{Name: c.Name}} },
		func(w *Call) (chat.Unlink, error) { return chat.Unlink{Name: w.GetUnlink().GetName()}, nil },
		func(c chat.Unlink) error { return text("name", c.Name) },
	),
	newCallCodec(
		func(c chat.ApproveDevice) *Call_ApproveDevice {
			return &Call_ApproveDevice{&ApproveDevice{Code: c.Code.String()}}
		},
		func(w *Call) (chat.ApproveDevice, error) {
			// A user typed the code, so an invalid one is passed on for Apply to reject rather than treated as a
			// protocol error.
			code, _ := chat.ParseApprovalCode(w.GetApproveDevice().GetCode())
			return chat.ApproveDevice{Code: code}, nil
		},
		noTextToCheck[chat.ApproveDevice],
	),
	newCallCodec(
		func(c chat.CreateSinglePassword) *Call_CreateSinglePassword {
			return &Call_CreateSinglePassword{&CreateSinglePassword{Hash: clone(c.Hash[:])}}
		},
		func(w *Call) (c chat.CreateSinglePassword, err error) {
			err = fillAll("hash of a password", c.Hash[:], w.GetCreateSinglePassword().GetHash())
			return c, err
		},
		noTextToCheck[chat.CreateSinglePassword],
	),
}
