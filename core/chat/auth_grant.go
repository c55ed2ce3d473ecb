package chat

import (
	"encoding/base32"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// A signInGrant is a single-use credential that signs in one device: an approval, a single-use password or a rescue
// link. An account has at most one of each kind, so expired grants need no cleanup.
type signInGrant struct {
	account  UID
	kind     Way
	logIndex uint64 // log index of the entry that created the grant
	expires  int64  // cluster time
	hash     InviteHash
	authOrigin
}

func grantKey(uid UID, kind Way) rowKey { return rowKey{uint64(uid), uint64(kind)} }

func (au *Auth) grantOf(a *account, kind Way, now int64) (signInGrant, bool) {
	g, found := findRow(au.grants, grantKey(a.uid, kind))
	return g, found && now < g.expires
}

// accountWithGrant returns the account that has a valid grant with this hash, or nil. If name is not empty, the account
// must have that name.
func (au *Auth) accountWithGrant(name string, kind Way, hash InviteHash, now int64) *account {
	for _, g := range au.grants {
		isValid := g.kind == kind && g.hash == hash && now < g.expires
		if isValid && (name == "" || au.s.byUID(g.account).key == chars.Fold(name)) {
			return au.s.byUID(g.account)
		}
	}
	return nil
}

// revokeSignInGrants revokes an account's approval and single-use password, but not an operator's rescue link.
func (au *Auth) revokeSignInGrants(a *account) {
	removeRow(au.s, &au.grants, grantKey(a.uid, ByApproval))
	removeRow(au.s, &au.grants, grantKey(a.uid, BySinglePassword))
}

// deleteGrants deletes those of an account's grants that match.
func (au *Auth) deleteGrants(a *account, matches func(signInGrant) bool) {
	for _, g := range slices.Clone(rowsOf(au.grants, a)) {
		if matches(g) {
			removeRow(au.s, &au.grants, g.key())
		}
	}
}

func (au *Auth) deleteAllGrants(a *account) { removeRowsOf(au.s, &au.grants, a) }

// createGrant creates a single-use credential (an approval or single-use password) with which one device can sign in to
// the caller's account. The calling device must have authenticated recently, and the credential inherits its
// authOrigin.
func (au *Auth) createGrant(x execution, kind Way, hash InviteHash) Code {
	switch code := au.requireRecent(x); {
	case x.caller().program:
		return IsBot
	case code != OK:
		return code
	case au.s.sso.hasFailingRefresh(x.caller()): // a new SSO sign-in confirms the account again
		return ProofNeeded
	case hash == InviteHash{}:
		return BadProof
	}
	in, _ := au.signInOf(x.device)
	putRow(au.s, &au.grants, signInGrant{x.callerUID(), kind, x.at.Index, x.at.Time + recentAuthNs, hash, in.authOrigin})
	au.s.revocations.recordGrantApprover(x, kind)
	return OK
}

// ApprovalCode is the code that a terminal displays for approval. It consists of 80 bits of the device's token, and is not
// secret, because only that device can use it.
type ApprovalCode [10]byte

// ApprovalCodeOf returns the approval code of the device with token t.
func ApprovalCodeOf(t Token) ApprovalCode { return ApprovalCode(t[:len(ApprovalCode{})]) }

// String formats the code as XXXX-XXXX-XXXX-XXXX.
func (c ApprovalCode) String() string {
	t := base32.StdEncoding.EncodeToString(c[:])
	return t[:4] + "-" + t[4:8] + "-" + t[8:12] + "-" + t[12:]
}

// ParseApprovalCode parses a code, ignoring case, hyphens and spaces. It reads the digits 0, 1 and 8 as the letters O, I
// and B.
func ParseApprovalCode(typed string) (ApprovalCode, bool) {
	plain := strings.NewReplacer("-", "", " ", "", "\t", "", "0", "o", "1", "i", "8", "b").Replace(chars.Fold(typed))
	b, err := base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").DecodeString(plain)
	if err != nil || len(b) != len(ApprovalCode{}) {
		return ApprovalCode{}, false
	}
	return ApprovalCode(b), true
}

func (c ApprovalCode) hash() (h InviteHash) {
	copy(h[:], c[:])
	return h
}

// ApproveDevice lets the device with this code sign in to the caller's account within recentAuthNs. The caller must
// have authenticated recently.
type ApproveDevice struct{ Code ApprovalCode }

func (ApproveDevice) info() Info {
	return Info{Kind: 209, Name: "approvedevice", Level: Upkeep, From: FromAccounts, Rate: Writing}
}

func (c ApproveDevice) fields(v *codec.Visitor) Command {
	v.Array(c.Code[:])
	return c
}

func (c ApproveDevice) apply(s *State, x execution) {
	x.out.Result.Code = s.auth.createGrant(x, ByApproval, c.Code.hash())
}

// CreateSinglePassword makes the password with this SHA-256 valid for one Login within recentAuthNs. It is for clients
// that support only passwords. The caller must have authenticated recently.
type CreateSinglePassword struct{ Hash InviteHash }

func (CreateSinglePassword) info() Info {
	return Info{Kind: 210, Name: "createsinglepassword", Level: Upkeep, From: FromAccounts, Rate: Writing}
}

func (c CreateSinglePassword) fields(v *codec.Visitor) Command {
	v.Array(c.Hash[:])
	return c
}

func (c CreateSinglePassword) apply(s *State, x execution) {
	x.out.Result.Code = s.auth.createGrant(x, BySinglePassword, c.Hash)
}

// SingleUsePassword returns the hash and version of an account's single-use password, if it has one that is valid at
// cluster time now. The leader checks a Login against it as it does against Credential.
func (au *Auth) SingleUsePassword(name string, now int64) (credential string, version uint64, ok bool) {
	if a := au.s.names[chars.Fold(name)]; a != nil {
		if g, ok := au.grantOf(a, BySinglePassword, now); ok {
			return TokenCredential(g.hash), g.logIndex, true
		}
	}
	return "", 0, false
}

// MaxRescueLifeNs is the maximum lifetime of a rescue link.
const MaxRescueLifeNs = dayNs

// CreateRescue creates a rescue link, which signs in one device without SSO or 2FA. Only operators may submit it, and
// they can read all data anyway. Both the creation and the use of the link are audited.
type CreateRescue struct {
	Name   string
	Hash   InviteHash
	LifeNs int64
}

func (CreateRescue) info() Info {
	return Info{Kind: 212, Name: "createrescue", Level: Upkeep, From: FromOperators, Rate: Unlimited,
		WhenDiskIsShort: true}
}

func (c CreateRescue) fields(v *codec.Visitor) Command {
	return CreateRescue(CreateReset(c).fields(v).(CreateReset))
}

func (c CreateRescue) apply(s *State, x execution) {
	if a := s.auth.resetLinkTarget(x, CreateReset(c), MaxRescueLifeNs); a != nil {
		putRow(s, &s.auth.grants, signInGrant{account: a.uid, kind: ByRescue, logIndex: x.at.Index,
			expires: x.at.Time + c.LifeNs, hash: c.Hash})
	}
}

func (c CreateRescue) audit(*Outcome) string {
	return fmt.Sprintf("made a rescue link for %s, good for %v", c.Name, time.Duration(c.LifeNs))
}

// recordRescue records the use of a rescue link in the audit log. The account now counts as claimed, so it can no
// longer be claimed by address.
func (au *Auth) recordRescue(x execution, a *account) {
	if au.s.isUnclaimed(a) {
		au.setCredential(x.at, a, noPassword)
	}
	x.out.Name = "signed in with an operator's rescue link"
}

var signInGrantTable = &row.Table{
	Name: "sign_in_grant", Key: 2, Hot: true, Later: true, Columns: columnsOf(new(signInGrant)),
}

var signInGrantState = rowSetTable(signInGrantTable, func(s *State) *rowSet[signInGrant] { return &s.auth.grants },
	validatingDecoder(func(_ *State, g signInGrant) bool {
		return g.hash != InviteHash{} && waysOf(ByApproval, ByRescue, BySinglePassword).Has(g.kind)
	})).onRestore(restoresLinks)

// originColumns lists the columns that signInGrantTable and deviceSignInTable share.
func (o *authOrigin) originColumns(c *columnVisitor) {
	c.number("fresh_until", &o.recentAuthUntil)
	c.number("way", &o.method)
	c.number("issued_at", &o.issuedAt)
	c.blob("session", &o.session)
}

func (g signInGrant) key() rowKey { return grantKey(g.account, g.kind) }

func (g *signInGrant) columns(c *columnVisitor) {
	c.number("account", &g.account)
	c.number("kind", &g.kind)
	c.number("entry", &g.logIndex)
	c.number("expires", &g.expires)
	g.originColumns(c)
	c.array("hash", g.hash[:])
}

func (g signInGrant) row() row.Row { return rowOf(signInGrantTable, &g) }
