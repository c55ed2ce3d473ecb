package check

import (
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/session"
	"parley/sim/internal/describe"
	"parley/sim/plan"
)

// The "revocation" checker verifies one rule: whatever an account or a stolen device created or learned, none of it
// reads or writes after that access has ended, unless someone chose to keep it.
//
// The chat model follows the specification, so it would share a gap in the specification with core. This checker knows
// nothing about pausing, holding or closing. It only records who is behind each asset, when their access ended, and
// when someone chose to keep the asset, and fails if core then accepts the asset. revocation_commands.go says which
// commands do each of these.

const ofRevocation = "revocation"

// assetKind is a kind of thing that reads or writes for an account without its password.
type assetKind string

const (
	deviceAsset     assetKind = "a device"
	signInCodeAsset assetKind = "a device approval or single-use password"
	passkeyAsset    assetKind = "a passkey"
	botTokenAsset   assetKind = "a bot token"
	webhookAsset    assetKind = "a webhook"
	inviteAsset     assetKind = "an invite"
	resetLinkAsset  assetKind = "a reset link"
	addressAsset    assetKind = "an email address"
	itemAsset       assetKind = "a scheduled message"
)

func allAssetKinds() []assetKind {
	return []assetKind{deviceAsset, signInCodeAsset, passkeyAsset, botTokenAsset, webhookAsset, inviteAsset,
		resetLinkAsset, addressAsset, itemAsset}
}

// Coverage points that show that the revocation rule was put to the test. A correct leader rejects a removed passkey
// without an entry, so the checker never sees that attempt.
const (
	deviceTriedAfterEnd     plan.Mark = "a device tried after its access ended"
	signInCodeTriedAfterEnd plan.Mark = "a device approval or single-use password tried after its access ended"
	botTokenTriedAfterEnd   plan.Mark = "a bot token tried after its access ended"
	webhookTriedAfterEnd    plan.Mark = "a webhook tried after its access ended"
	inviteTriedAfterEnd     plan.Mark = "an invite tried after its access ended"
	resetLinkTriedAfterEnd  plan.Mark = "a reset link tried after its access ended"
	addressTriedAfterEnd    plan.Mark = "an email address tried after its access ended"
	itemTriedAfterEnd       plan.Mark = "a scheduled message tried after its access ended"
	keptAssetUsed           plan.Mark = "something used that was kept when its access ended"
)

// triedAfterEnd is the coverage point for an attempt to use an asset that the rule forbids.
func (kind assetKind) triedAfterEnd() plan.Mark {
	return plan.Mark(kind + " tried after its access ended")
}

// RevocationMarks returns the coverage points of the revocation checker.
func RevocationMarks() []plan.Mark {
	return []plan.Mark{keptAssetUsed, deviceTriedAfterEnd, signInCodeTriedAfterEnd, botTokenTriedAfterEnd, webhookTriedAfterEnd,
		inviteTriedAfterEnd, resetLinkTriedAfterEnd, addressTriedAfterEnd, itemTriedAfterEnd}
}

func revocationChecker() Checker {
	return Checker{
		Name:   ofRevocation,
		Demand: "nothing that an account or a device created or learned reads or writes after that access has ended, unless someone chose to keep it",
		Marks:  RevocationMarks(),
		Begin: func(k *Checks) Hooks {
			r := &revocationCheck{k: k, byKey: map[assetKey]*asset{}, programs: map[chat.UID]*asset{},
				suspensions: map[chat.UID]*accessEnd{}, deleted: map[chat.UID]bool{}}
			return Hooks{Applied: r.applied, Answered: r.answered}
		},
	}
}

// revocationCheck is the checker's state. Its maps are never iterated.
type revocationCheck struct {
	k           *Checks
	assets      []*asset
	byKey       map[assetKey]*asset // the newest asset with each key
	programs    map[chat.UID]*asset // the newest token of each bot and webhook
	suspensions map[chat.UID]*accessEnd
	deleted     map[chat.UID]bool

	// These fields describe the entry that is being checked.
	entry  *raft.Entry
	caller actor
}

// actor is the account and device behind a command. An operator has neither, and a bot's post has no device.
type actor struct {
	account chat.UID
	device  chat.DeviceID
}

// assetKey identifies an asset by what its user presents. Only the fields that its kind needs are set.
type assetKey struct {
	kind   assetKind
	secret chat.InviteHash
	device chat.DeviceID
	target chat.UID // the account that the asset signs in to
	number uint64
}

// asset is a device, passkey, token, invite, link, address or scheduled message.
type asset struct {
	assetKey
	creator   actor      // or whoever has taken it over
	learnedBy []chat.UID // the accounts that signed up with an invite
	program   chat.UID   // the bot or webhook that a token belongs to
	room      chat.ConversationID
	// chosenAt is the entry that created the asset or last chose to keep it. Earlier ends of access don't count.
	chosenAt raft.Index
	ends     []*accessEnd
}

// accessEnd is an entry that ended the access behind some assets.
type accessEnd struct {
	at raft.Index
	// isSuspension is set if resuming the account takes the end back, and lifted once that has happened.
	isSuspension, lifted bool
}

// create records an asset of the caller.
func (r *revocationCheck) create(key assetKey) *asset {
	x := &asset{assetKey: key, creator: r.caller, chosenAt: r.entry.Index}
	r.assets = append(r.assets, x)
	r.byKey[key] = x
	return x
}

// keep records that someone has chosen to keep an asset, which may be nil.
func (r *revocationCheck) keep(x *asset) {
	if x != nil {
		x.chosenAt = r.entry.Index
	}
}

// createdBy returns an account's assets of the given kinds.
func (r *revocationCheck) createdBy(account chat.UID, kinds ...assetKind) (list []*asset) {
	for _, x := range r.assets {
		if account != 0 && x.creator.account == account && slices.Contains(kinds, x.kind) {
			list = append(list, x)
		}
	}
	return list
}

// end records that the current entry ends the access behind the assets, some of which may be nil.
func (r *revocationCheck) end(assets ...*asset) *accessEnd {
	end := &accessEnd{at: r.entry.Index}
	for _, x := range assets {
		isOver := x == nil || slices.ContainsFunc(r.endsOf(x), func(e *accessEnd) bool { return !e.isSuspension })
		if !isOver {
			x.ends = append(x.ends, end)
		}
	}
	return end
}

// endsOf returns the reasons why an asset must not work. What a bot has created also ends with the bot's token.
func (r *revocationCheck) endsOf(x *asset) (ends []*accessEnd) {
	var since raft.Index
	for seen := []*asset{}; x != nil && !slices.Contains(seen, x); x = r.programs[x.creator.account] {
		seen = append(seen, x)
		since = max(since, x.chosenAt)
		for _, end := range x.ends {
			if end.at > since && !end.lifted {
				ends = append(ends, end)
			}
		}
	}
	return ends
}

// tried checks an attempt to use an asset, which may be nil, by a server that had applied the log up to at.
func (r *revocationCheck) tried(x *asset, at raft.Index, accepted bool, how func() string) {
	if x == nil {
		return
	}
	k := r.k
	k.Looked(ofRevocation)
	ends := slices.DeleteFunc(r.endsOf(x), func(end *accessEnd) bool { return end.at > at })
	switch {
	case len(ends) == 0:
		k.markIf(accepted && len(x.ends) > 0 && x.ends[0].at <= x.chosenAt, keptAssetUsed)
	case accepted:
		k.fail(ofRevocation, "%s worked after the access behind it had ended\n%s\naccount %d created it, or it was last kept, in %s\nthe access ended in %s",
			x.kind, how(), x.creator.account, r.entryText(x.chosenAt), r.entryText(ends[0].at))
	case x.kind != passkeyAsset:
		k.mark(x.kind.triedAfterEnd())
	}
}

// triedInEntry checks the current entry's attempt to use an asset. Simulation runs reuse secrets, so an attempt that
// fits several assets is allowed if one of them is.
func (r *revocationCheck) triedInEntry(accepted bool, keys ...assetKey) {
	var used *asset
	for _, key := range keys {
		if x := r.byKey[key]; x != nil && (used == nil || len(r.endsOf(x)) == 0) {
			used = x
		}
	}
	r.tried(used, r.entry.Index, accepted, func() string { return "it was used in " + r.entryText(r.entry.Index) })
}

// answered checks the reads of devices and bot tokens.
func (r *revocationCheck) answered(a Response) {
	x := r.byKey[assetKey{kind: deviceAsset, device: chat.DeviceID(a.Call.Device)}]
	if a.Call.Bot {
		x = r.byKey[assetKey{kind: botTokenAsset, secret: chat.InviteHash(a.Call.Token)}]
	}
	reply := a.Reply
	hasData := reply.Thread != nil || reply.Found != nil || reply.Listing != nil || reply.People != nil
	if a.Call.Query != nil && (hasData || reply.Class != session.Applied) {
		r.tried(x, a.Call.appliedAtArrival, hasData, func() string {
			return fmt.Sprintf("n%d responded to %s", a.Server.ID, describe.Query(a.Call.Query))
		})
	}
}

func (r *revocationCheck) entryText(i raft.Index) string {
	return fmt.Sprintf("entry %d: %s", i, describe.Entry(r.k.Log[i-1]))
}
