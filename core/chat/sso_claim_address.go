package chat

import (
	"slices"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// SetClaimAddress lets the SSO user with this verified email address claim an imported account. The address is kept
// until the account is claimed or deleted, and an empty address removes it. The command does nothing if the account is
// already claimed.
type SetClaimAddress struct {
	Account UID
	Address string
}

func (SetClaimAddress) info() Info {
	return Info{Kind: 214, Name: "setclaimaddress", Level: Upkeep, From: FromOperators, Rate: Unlimited}
}

func (c SetClaimAddress) fields(v *codec.Visitor) Command {
	v.Number(&c.Account)
	v.Text(&c.Address)
	return c
}

func (c SetClaimAddress) apply(s *State, x execution) {
	switch a := s.byUID(c.Account); {
	case c.Address != "" && !validClaimAddress(c.Address):
		x.out.Result.Code = BadImport
	case a == nil || !s.isUnclaimed(a):
	case c.Address == "":
		removeRowsOf(s, &s.sso.claimAddresses, a)
	default:
		putRow(s, &s.sso.claimAddresses, claimAddress{a.uid, strings.Clone(chars.Fold(c.Address))})
	}
}

func validClaimAddress(address string) bool {
	name, domain, _ := strings.Cut(address, "@")
	return name != "" && domain != "" && len(address) <= maxClaim && chars.ValidLine(address)
}

// claimAddress is the case-folded email address with which an imported account can be claimed.
type claimAddress struct {
	account UID
	address string
}

// accountClaimableBy returns the imported account that the owner of an email address may claim, or nil unless there is
// exactly one.
func (sso *SSO) accountClaimableBy(address string) (a *account) {
	address = chars.Fold(address)
	for _, c := range sso.claimAddresses {
		if c.address != address {
			continue
		}
		if a != nil {
			return nil
		}
		a = sso.s.byUID(c.account)
	}
	return a
}

var claimAddressTable = &row.Table{
	Name: "claim_address", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(claimAddress)),
}

func (v *claimAddress) columns(c *columnVisitor) {
	c.number("account", &v.account)
	c.blob("address", &v.address)
}

var claimAddressState = rowSetTable(claimAddressTable,
	func(s *State) *rowSet[claimAddress] { return &s.sso.claimAddresses },
	validatingDecoder(func(s *State, c claimAddress) bool {
		return validClaimAddress(c.address) && s.isUnclaimed(s.byUID(c.account))
	})).onRestore(restoresAddresses)

func (c claimAddress) key() rowKey { return rowKey{uint64(c.account)} }

func (c claimAddress) row() row.Row { return rowOf(claimAddressTable, &c) }

// NeedsAddress reports whether a first SSO sign-in must wait because the provider sent no verified email address.
// unverified is the address that it did send, if any. The address is needed if it might be blocked, or might identify
// an imported account. An invited user waits only for the first reason, because an invite is the fallback if the
// provider never verifies the address.
func (sso *SSO) NeedsAddress(c Claims, unverified string, invited bool) bool {
	if c.Address != "" || sso.accountOfSubject(c.Subject) != nil {
		return false
	}
	mayClaim := slices.ContainsFunc(sso.claimAddresses, func(a claimAddress) bool {
		return (unverified == "" || a.address == chars.Fold(unverified)) && sso.accountClaimableBy(a.address) != nil
	})
	mayBeRefused := unverified == "" && len(sso.blockedAddresses) > 0 // Apply checks a known address through Claims.Aliases
	return mayBeRefused || (mayClaim && !invited)
}
