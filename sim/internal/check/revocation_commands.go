package check

import (
	"cmp"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// This file tells the "revocation" checker what each command means: which assets it uses, creates or keeps, and whose
// access it ends. Whether a use was accepted always comes from core. The model only supplies context, such as whether a
// room is private or a command is a retry.

func (r *revocationCheck) applied(a AppliedCommand) {
	if r.k.findings.Failed() {
		return
	}
	r.entry = a.Entry
	r.caller = actor{}
	cmd := unwrapOperatorCommand(a.Command)
	result := a.Outcome.Result
	if req, _ := r.k.RequestAt(a.Entry.Index); req.Numbered {
		r.caller = actor{r.k.Ledger.Devices[req.Device].UID, chat.DeviceID(req.Device)}
	}
	if post, ok := cmd.(chat.Post); ok {
		cmd = r.posted(post, result)
	}
	r.checkUse(cmd, a.Outcome)
	if result.Code == chat.OK {
		r.recordEnd(cmd, result)
		r.recordChoice(cmd, result)
		r.recordCreation(cmd, result)
	}
	r.recordDepartures(a.Outcome)
}

func (r *revocationCheck) index() uint64 { return uint64(r.entry.Index) }

func (r *revocationCheck) account(uid chat.UID) *chatmodel.Account {
	return cmp.Or(r.k.Ledger.Model.Account(uid), &chatmodel.Account{})
}

// proof returns the credential that the leader has verified for the current entry's command.
func (r *revocationCheck) proof() chat.Proof {
	evidence, _ := replica.EvidenceOf(r.entry.Data)
	return *cmp.Or(evidence.Proof, &chat.Proof{})
}

// presentedCode returns the invite or link that came with the current entry's command.
func (r *revocationCheck) presentedCode() chat.InviteHash {
	evidence, _ := replica.EvidenceOf(r.entry.Data)
	return evidence.Invite
}

// posted checks a post's token. If the post has run a bot's command, it makes that bot the caller and returns the
// command.
func (r *revocationCheck) posted(c chat.Post, result chat.Result) chat.Command {
	_, storedAt := r.k.Ledger.Chat.FindPost(c.Hash, c.Key)
	accepted := result.Code == chat.OK && storedAt == r.index()
	bot := assetKey{kind: botTokenAsset, secret: c.Hash}
	r.triedInEntry(accepted, bot, assetKey{kind: webhookAsset, secret: c.Hash})
	if !accepted || r.byKey[bot] == nil {
		return nil
	}
	r.caller = actor{account: r.byKey[bot].program}
	return chatmodel.EmbeddedCommand(c)
}

// checkUse checks the assets that a command relies on.
func (r *revocationCheck) checkUse(cmd chat.Command, out *chat.Outcome) {
	ok := out.Result.Code == chat.OK
	if !IsLogin(cmd) {
		r.triedInEntry(ok, assetKey{kind: deviceAsset, device: r.caller.device})
	}
	if p := r.proof(); p.Way == chat.ByPasskey {
		r.triedInEntry(ok, assetKey{kind: passkeyAsset, number: p.Version})
	}
	switch c := cmd.(type) {
	case chat.Signup:
		r.triedInEntry(ok, assetKey{kind: inviteAsset, secret: r.presentedCode()})
	case chat.Login:
		r.checkSignIn(c.Name, out.Result)
	case chat.SignIn:
		r.checkSignIn(c.Name, out.Result)
	case chat.UseReset:
		uid, _ := r.k.Ledger.Chat.Lookup(c.Name)
		r.triedInEntry(ok, assetKey{kind: resetLinkAsset, secret: r.presentedCode(), target: uid},
			assetKey{kind: addressAsset, secret: r.presentedCode(), target: uid})
	case chat.ResendInvite:
		if out.Result.Sent {
			r.triedInEntry(true, r.invitationKey(c.Hash))
		}
	case chat.RequestReset:
		r.triedInEntry(out.Result.Sent, assetKey{kind: addressAsset, target: c.Account})
	case chat.ConfirmEmail:
		r.triedInEntry(ok, assetKey{kind: addressAsset, secret: c.Hash, target: r.caller.account})
	case chat.Fire:
		r.triedInEntry(out.Message != nil, assetKey{kind: itemAsset, number: uint64(c.ID)})
	}
}

// checkSignIn checks a sign-in that may use something other than the user's own password, factor or SSO identity.
func (r *revocationCheck) checkSignIn(name string, result chat.Result) {
	ok := result.Code == chat.OK
	uid, _ := r.k.Ledger.Chat.Lookup(name)
	if ok {
		uid = result.UID
	}
	switch way := r.proof().Way; way {
	case chat.ByApproval, chat.BySinglePassword:
		r.triedInEntry(ok, assetKey{kind: signInCodeAsset, target: uid, number: uint64(way)})
	case chat.ByProvider:
		if ok && r.k.Ledger.Model.IsFirstSSOSignIn(r.account(uid)) {
			r.triedInEntry(true, assetKey{kind: inviteAsset, secret: r.presentedCode()},
				assetKey{kind: resetLinkAsset, secret: r.presentedCode(), target: uid})
		}
	default:
		// A bot's password is its token.
		if token := r.programs[uid]; token != nil && r.k.w.Plan().Password {
			r.triedInEntry(ok, token.assetKey)
		}
	}
}

// invitationKey returns the key that a code has as a link in the invitation that the current entry has emailed.
func (r *revocationCheck) invitationKey(code chat.InviteHash) assetKey {
	if l := r.k.Ledger.Model.QueuedEmail(r.index()); l != nil && l.Account != nil {
		return assetKey{kind: resetLinkAsset, secret: code, target: l.Account.UID}
	}
	return assetKey{kind: inviteAsset, secret: code}
}

// recordCreation records the assets that a successful command has created.
func (r *revocationCheck) recordCreation(cmd chat.Command, result chat.Result) {
	own := r.caller.account
	// A passkey belongs to the last device that has proved to have it.
	if p := r.proof(); p.Way == chat.ByPasskey {
		r.create(assetKey{kind: passkeyAsset, number: p.Version})
	} else if p.Factor.Passkey.Key != "" {
		r.create(assetKey{kind: passkeyAsset, number: r.index()})
	}
	switch c := cmd.(type) {
	case chat.Signup, chat.Login, chat.SignIn, chat.UseReset:
		r.create(assetKey{kind: deviceAsset, device: r.caller.device})
		isNewUser := uint64(own) == r.index()
		if invite := r.byKey[assetKey{kind: inviteAsset, secret: r.presentedCode()}]; invite != nil && isNewUser {
			invite.learnedBy = append(invite.learnedBy, own)
		}
	case chat.ApproveDevice:
		r.create(assetKey{kind: signInCodeAsset, target: own, number: uint64(chat.ByApproval)})
	case chat.CreateSinglePassword:
		r.create(assetKey{kind: signInCodeAsset, target: own, number: uint64(chat.BySinglePassword)})
	case chat.CreateInvite:
		r.create(assetKey{kind: inviteAsset, secret: c.Hash})
	case chat.CreateReset:
		r.create(assetKey{kind: resetLinkAsset, secret: c.Hash, target: result.UID})
	case chat.Schedule:
		r.create(assetKey{kind: itemAsset, number: result.Seq})
	case chat.ManageReminder:
		if c.Op == chat.TakeOverReminder {
			r.create(assetKey{kind: itemAsset, number: result.Seq})
		}
	case chat.CreateHook:
		r.createToken(webhookAsset, c.Hash, result)
	case chat.CreateBot:
		if uint64(result.UID) == r.index() {
			r.createToken(botTokenAsset, c.Hash, result)
		}
	case chat.SetBotToken:
		if r.changesToken(c, result) {
			r.createToken(botTokenAsset, c.Hash, result)
		}
	default:
		r.recordEmailed(cmd, result)
	}
}

// recordEmailed records addresses and the links that are sent to them. A link counts as part of its address.
func (r *revocationCheck) recordEmailed(cmd chat.Command, result chat.Result) {
	own := assetKey{kind: addressAsset, target: r.caller.account}
	switch c := cmd.(type) {
	case chat.SetEmail:
		r.create(assetKey{kind: addressAsset, secret: c.Link.Hash, target: own.target})
	case chat.ConfirmEmail:
		r.create(own)
	case chat.AnswerEmailOffer:
		if c.Accept {
			r.create(own)
		}
	case chat.RequestReset:
		if address := r.byKey[assetKey{kind: addressAsset, target: c.Account}]; address != nil && result.Sent {
			r.create(assetKey{kind: addressAsset, secret: c.Link.Hash, target: c.Account}).creator = address.creator
		}
	case chat.MailInvite:
		if result.Sent {
			r.create(r.invitationKey(c.Link.Hash))
		}
	case chat.ResendInvite:
		if old := r.byKey[r.invitationKey(c.Hash)]; old != nil && result.Sent {
			r.create(r.invitationKey(c.Link.Hash)).creator = old.creator
		}
	}
}

// createToken records the new token of the bot or webhook in a result, or that it has none.
func (r *revocationCheck) createToken(kind assetKind, hash chat.InviteHash, of chat.Result) {
	delete(r.programs, of.UID)
	if hash == (chat.InviteHash{}) {
		return
	}
	token := r.create(assetKey{kind: kind, secret: hash})
	token.program = of.UID
	token.room = of.Conversation
	r.programs[of.UID] = token
}

func (r *revocationCheck) changesToken(c chat.SetBotToken, result chat.Result) bool {
	return r.account(result.UID).TokenAt(r.index()-1) != c.Hash
}

// recordChoice records the assets that someone has explicitly chosen to keep after their access ended.
func (r *revocationCheck) recordChoice(cmd chat.Command, result chat.Result) {
	switch c := cmd.(type) {
	case chat.Resume:
		if suspension := r.suspensions[result.UID]; suspension != nil {
			suspension.lifted = true
			delete(r.suspensions, result.UID)
		}
	case chat.ResumeProgram:
		r.keep(r.programs[c.ID])
	case chat.TakeHook:
		old := cmp.Or(r.programs[c.ID], &asset{})
		r.end(old)
		r.createToken(webhookAsset, cmp.Or(c.Hash, old.secret), result)
	case chat.ChangeScheduled:
		r.keep(r.byKey[assetKey{kind: itemAsset, number: uint64(c.ID)}])
	case chat.ManageScheduled:
		r.keep(r.byKey[assetKey{kind: itemAsset, number: uint64(c.ID)}])
	}
}

// recordEnd records whose access a successful command has ended.
func (r *revocationCheck) recordEnd(cmd chat.Command, result chat.Result) {
	uid := result.UID
	switch c := cmd.(type) {
	case chat.Passwd:
		r.end(slices.DeleteFunc(r.exposed(r.caller.account, c.Keep, passkeyAsset), func(x *asset) bool {
			return x.kind == deviceAsset && !c.CloseOthers
		})...)
	case chat.EndDevices:
		r.signedOut(c, uid)
	case chat.ResetPassword:
		r.end(r.exposed(uid, c.Keep, passkeyAsset)...)
	case chat.SetPassword:
		r.end(r.exposed(uid, c.Keep, passkeyAsset)...)
	case chat.UseReset:
		r.passwordWasReset(uid)
	case chat.Unlink:
		if r.account(uid).HasSSOLink(r.index() - 1) {
			r.end(r.exposed(uid, 0)...)
		}
	case chat.SetBotToken:
		if r.changesToken(c, result) {
			r.end(append(r.exposed(uid, c.Keep), r.programs[uid])...)
		}
	case chat.RevokeHook:
		r.end(r.programs[c.ID])
	case chat.SetRole:
		r.roleWasSet(c, uid)
	case chat.Suspend:
		r.suspend(uid)
	case chat.Offboard:
		r.offboard(c)
	case chat.DeleteAccount:
		r.delete(r.caller.account)
	case chat.DeleteUser, chat.EraseUser:
		if !r.deleted[uid] {
			r.end(r.learnedBy(uid)...)
			r.delete(uid)
		}
	}
}

// exposed returns the assets that a thief of the account could have created, except those that the caller keeps. The
// device that ends the thief's access is not the thief's. A new password also replaces the given credentials.
func (r *revocationCheck) exposed(uid chat.UID, keep chat.Keep, credentials ...assetKind) []*asset {
	kinds := []assetKind{deviceAsset, signInCodeAsset}
	if keep&chat.KeepCreated == 0 {
		kinds = append(kinds, botTokenAsset, webhookAsset, inviteAsset, resetLinkAsset, itemAsset)
		kinds = append(kinds, credentials...)
	}
	if keep&chat.KeepAddress == 0 {
		kinds = append(kinds, addressAsset)
	}
	return slices.DeleteFunc(r.createdBy(uid, kinds...), func(x *asset) bool {
		return x.creator == r.caller
	})
}

// sharedSecrets returns the secrets that an account has created and that work without it.
func (r *revocationCheck) sharedSecrets(uid chat.UID) []*asset {
	return r.createdBy(uid, botTokenAsset, webhookAsset, inviteAsset, resetLinkAsset)
}

// learnedBy returns the invite with which an account signed up, if any.
func (r *revocationCheck) learnedBy(uid chat.UID) []*asset {
	return slices.DeleteFunc(slices.Clone(r.assets), func(x *asset) bool { return !slices.Contains(x.learnedBy, uid) })
}

func (r *revocationCheck) signedOut(c chat.EndDevices, uid chat.UID) {
	assets := r.exposed(uid, c.Keep)
	if !c.All {
		isOpen := slices.ContainsFunc(r.k.Ledger.Open(uid), func(d *Device) bool { return chat.DeviceID(d.ID) == c.Device })
		assets = slices.DeleteFunc(assets, func(x *asset) bool { return !isOpen || x.creator.device != c.Device })
	}
	r.end(assets...)
}

// passwordWasReset handles a reset link. Its user is asked about tokens and scheduled messages afterwards, and has
// chosen the address that received the link.
func (r *revocationCheck) passwordWasReset(uid chat.UID) {
	link := r.byKey[assetKey{kind: addressAsset, secret: r.presentedCode(), target: uid}]
	wasEmailed := link != nil && len(r.endsOf(link)) == 0
	r.end(r.createdBy(uid, deviceAsset, signInCodeAsset, passkeyAsset, inviteAsset, resetLinkAsset, addressAsset)...)
	if wasEmailed {
		r.create(assetKey{kind: addressAsset, target: uid})
	}
}

func (r *revocationCheck) roleWasSet(c chat.SetRole, uid chat.UID) {
	if !c.Admin {
		r.end(r.createdBy(uid, inviteAsset, resetLinkAsset)...)
	}
	if c.Guest && !r.account(uid).WasGuest(r.index()-1) {
		r.end(slices.Concat(r.sharedSecrets(uid), r.learnedBy(uid))...)
	}
}

func (r *revocationCheck) suspend(uid chat.UID) {
	r.end(r.learnedBy(uid)...)
	if r.suspensions[uid] == nil && !r.deleted[uid] {
		r.suspensions[uid] = r.end(append(r.createdBy(uid, allAssetKinds()...), r.programs[uid])...)
		r.suspensions[uid].isSuspension = true
	}
}

func (r *revocationCheck) offboard(c chat.Offboard) {
	r.suspend(c.UID)
	r.end(r.createdBy(c.UID, addressAsset)...)
	successor, _ := r.k.Ledger.Chat.Lookup(c.To)
	for _, x := range r.sharedSecrets(c.UID) {
		isValidToken := x.kind == botTokenAsset && r.account(x.program).TokenAt(r.index()-1) == x.secret
		isKept := (isValidToken && c.KeepTokens) || (x.kind == webhookAsset && c.KeepHooks)
		if isKept && r.programs[x.program] == x {
			r.keep(x)
		} else {
			r.end(x)
		}
		if isValidToken && !isKept { // the token no longer exists, even below the feature level that records its end
			x.creator = actor{}
		}
		if x.kind == webhookAsset && successor != 0 {
			x.creator = actor{account: successor}
		}
	}
}

func (r *revocationCheck) delete(uid chat.UID) {
	r.deleted[uid] = true
	r.end(append(r.createdBy(uid, allAssetKinds()...), r.programs[uid])...)
}

// recordDepartures handles the ends of access that many different commands can cause: removal at the SSO provider, and
// leaving a private room.
func (r *revocationCheck) recordDepartures(out *chat.Outcome) {
	m := r.k.Ledger.Model
	for _, a := range m.RemovedByProvider() {
		r.end(slices.Concat(r.sharedSecrets(a.UID), r.learnedBy(a.UID))...)
	}
	for _, e := range out.Events {
		hasLeft := e.Kind == chat.LeftEvent || e.Kind == chat.RemovedEvent
		if v := m.Conversation(e.Conversation); hasLeft && v != nil && v.Private {
			r.end(slices.DeleteFunc(r.createdBy(e.Account, webhookAsset), func(x *asset) bool { return x.room != v.ID })...)
		}
	}
}
