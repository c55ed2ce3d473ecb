package chat

import (
	"slices"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/row"
)

// An email address can reset the password, and a passkey signs in without it, so a thief who adds either keeps access
// after the password has changed. At feature level 13, the state records which device last added or used each of them,
// and a password change keeps only those of the calling device. Level 14 replaces these records with those in
// revocation_knowers.go.

// credentialDevice is the device that confirmed an account's email address, or that last added or used one of its
// passkeys. The device may have signed out since.
type credentialDevice struct {
	account    UID
	credential uint64 // a passkey's ID, or addressID
	device     DeviceID
}

// addressID is the value of credentialDevice.credential that means the account's email address.
const addressID = 0

func (rv *Revocations) recordCredentialDevice(x execution, a *account, credential uint64) {
	if rv.s.level >= levelRevocation {
		putRow(rv.s, &rv.credentialDevices, credentialDevice{a.uid, credential, x.id})
	}
}

func (rv *Revocations) forgetCredentialDevice(a *account, credential uint64) {
	removeRow(rv.s, &rv.credentialDevices, rowKey{uint64(a.uid), credential})
}

// deviceThatProvedCredential returns the device that last added or used a passkey or email address, or zero if it is
// unknown.
func (rv *Revocations) deviceThatProvedCredential(a *account, credential uint64) DeviceID {
	known, _ := findRow(rv.credentialDevices, rowKey{uint64(a.uid), credential})
	return known.device
}

func (rv *Revocations) isCallersCredential(x execution, a *account, credential uint64) bool {
	return x.callerUID() == a.uid && rv.deviceThatProvedCredential(a, credential) == x.id
}

// revokePasskeysOfOtherDevices removes the passkeys that the calling device did not add or last use, when an account's
// password changes. The account still requires 2FA afterwards, so that setting a password cannot bypass it.
func (rv *Revocations) revokePasskeysOfOtherDevices(x execution, a *account, keep Keep) {
	if keep&KeepCreated != 0 {
		return
	}
	var names []string
	for _, k := range slices.Clone(a.factors().passkeys) {
		if !rv.isCallersCredential(x, a, k.id) {
			names = append(names, chars.Quote(k.Name))
			rv.revokePasskey(a, k)
		}
	}
	if len(names) == 0 {
		return
	}
	text := "The password change removed these passkeys, because they sign in without the password: " +
		strings.Join(names, ", ") + ". Add your own again in the web app."
	if f := a.factors(); f.count() == 0 {
		text += " Until you add a passkey or an authenticator app, signing in needs a recovery code."
	}
	rv.s.schedules.queueNotice([]*account{a}, text)
}

func (v *credentialDevice) columns(c *columnVisitor) {
	c.number("account", &v.account)
	c.number("credential", &v.credential)
	c.array("device", v.device[:])
}

func (v credentialDevice) key() rowKey  { return rowKey{uint64(v.account), v.credential} }
func (v credentialDevice) row() row.Row { return rowOf(credentialDeviceTable, &v) }

var credentialDeviceTable = &row.Table{
	Name: "credential_device", Key: 2, Hot: true, Later: true, Columns: columnsOf(new(credentialDevice)),
}

var credentialDeviceState = rowSetTableSince(credentialDeviceTable, Level13,
	func(s *State) *rowSet[credentialDevice] { return &s.revocations.credentialDevices },
	validatingDecoder(func(_ *State, v credentialDevice) bool { return v.credential <= maxKey })).onRestore(restoresAsInBackup)
