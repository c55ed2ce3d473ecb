package chat

import "slices"

// This file has the restore rules for bots and webhooks.

func (c *historyComparison) compareTokens() {
	for _, p := range c.restored.bots.all {
		if !p.hasToken() || c.laterSelf(p.account) == nil || !c.later.bots.IsProgram(p.account.uid) {
			continue
		}
		if q := c.later.bots.find(p.account.uid); p.isHook() {
			c.compareHook(p, q)
		} else if q.account.isLiving() { // the operator may undo a deletion
			c.compareBot(p, q)
		}
	}
}

// findStopped lists the bots and webhooks that work only in the later state. They need no restriction, but whatever
// uses them stops, and its owner may not notice.
func (c *historyComparison) findStopped() {
	works := func(s *State, uid UID) bool { return s.bots.HasToken(uid) && s.revocations.pauseOf(uid) == 0 }
	for _, q := range c.later.bots.all {
		name := q.account.name
		isOld := uint64(q.account.uid) <= c.shared && c.backup.State.bots.IsProgram(q.account.uid)
		if !works(c.later, q.account.uid) || (isOld && works(c.backup.State, q.account.uid)) {
			continue
		}
		room := c.later.RoomName(q.room)
		if isOld {
			room = c.backup.State.RoomName(q.room)
		}
		var change PostBackupChange
		switch hook := "the webhook " + name + " of " + room; {
		case q.isHook() && isOld:
			change = revokedAccess(hook, remedy("For a new URL", "parley hook take %s %s --new-url", room, name))
		case q.isHook():
			change = revokedAccess(hook, remedy("For a new one", "parley hook create %s %s", room, name))
		case isOld:
			change = revokedAccess("the bot "+name, remedy("For a new token", "parleyd bot token %s", name))
		default:
			change = revokedAccess("the bot "+name, remedy("For a new one", "parleyd bot create %s", name))
		}
		if !slices.ContainsFunc(c.stopped, func(known PostBackupChange) bool { return known.Text == change.Text }) {
			c.stopped = append(c.stopped, change)
		}
	}
}

// Stopped returns the bots and webhooks that were created or resumed after the backup, and don't work after a restore.
func (d *HistoryDiff) Stopped() []PostBackupChange { return d.stopped }

func (c *historyComparison) compareBot(p, q *program) {
	name := p.account.name
	if p.hash != q.hash {
		c.note(revokedAccess("the bot "+name+": its token is revoked", remedy("For a new one", "parleyd bot token %s", name)),
			SetBotToken{Name: name, Keep: KeepAll})
		return
	}
	c.notePause(p, c.later.revocations.pauseOf(p.account.uid),
		revokedAccess("the bot "+name+": paused", toUndo("parleyd bot resume %s", name)))
}

func (c *historyComparison) compareHook(p, q *program) {
	cause := c.later.revocations.pauseOf(p.account.uid)
	if after := c.later.rooms.byID(p.room); after != nil && after.isDeleted() {
		cause = c.pauseInDeletedRoom(p, after)
	} else if p.hash != q.hash {
		cause = PausedByRevocation
	}
	r := c.restored.rooms.byID(p.room)
	c.notePause(p, cause, revokedAccess("the webhook "+p.account.name+" of "+r.name+": paused",
		remedy("For a new URL", "parley hook take %s %s --new-url", r.name, p.account.name)).in(r))
}

// pauseInDeletedRoom returns the reason why a webhook must be paused if the deletion of its room is undone, or 0. That
// deletion has revoked the webhook, so nothing has paused it when someone who knows its URL lost access afterwards.
func (c *historyComparison) pauseInDeletedRoom(hook *program, deleted *room) PauseReason {
	if last, isKnown := c.later.restores.accessTo(deleted, hook.account.uid); isKnown &&
		last.token != tokenFingerprint(hook) {
		return PausedByRevocation
	}
	for _, k := range c.restored.revocations.knowersOf(hook.credential()) {
		if k.account != hook.responsible && c.lossSince(deleted, k.account) != 0 {
			return PausedByDeparture
		}
	}
	return c.lossSince(deleted, hook.responsible)
}

// lossSince returns the pause that an account's later state would have caused in a deleted room, or 0.
func (c *historyComparison) lossSince(deleted *room, uid UID) PauseReason {
	switch a := c.later.byUID(uid); {
	case !a.isLiving(), a.isGuest() && !c.backup.State.IsGuest(uid):
		return PausedByDeparture
	case a.version > deleted.thread.erasedPart().changedIndex:
		return PausedByRevocation
	case a.suspended:
		return PausedBySuspension
	}
	return 0
}

// notePause pauses a bot or webhook if cause is not 0, unless it is paused for at least as long. If the later state
// lists the reasons, each is carried over, so that ending one of them doesn't end the others.
func (c *historyComparison) notePause(p *program, cause PauseReason, change PostBackupChange) {
	uid := p.account.uid
	reasons := c.laterReasons(p)
	if reasons != nil && c.restored.level >= levelPauseReasons {
		known := c.restored.revocations.reasonsOf(p)
		missing := slices.DeleteFunc(reasons, func(why pause) bool { return slices.Contains(known, why) })
		if len(missing) > 0 {
			c.note(change, RestrictRestore{Op: restrictPause, Account: uid, Value: uint64(cause), Text: encodePauses(missing)})
		}
		return
	}
	// Level 13 ends this kind of pause as soon as the holder is resumed or signs in.
	isOnlyHolders := len(reasons) == 0 || (len(reasons) == 1 && reasons[0].account == p.responsible)
	if cause == PausedBySuspension && !isOnlyHolders {
		cause = PausedByDeparture
	}
	was := c.restored.revocations.pauseOf(uid)
	if cause != 0 && cause != was && (was == 0 || was == PausedBySuspension) {
		c.note(change, RestrictRestore{Op: restrictPause, Account: uid, Value: uint64(cause)})
	}
}

// laterReasons returns the reasons for which the later state has paused the same token, if it lists them. One that names
// a newer account becomes a reason that only a person can end, because the restored cluster may reuse that UID.
func (c *historyComparison) laterReasons(p *program) []pause {
	v, _ := findRow(c.later.revocations.pauseReasons, rowKey{uint64(p.account.uid)})
	if c.later.bots.find(p.account.uid).hash != p.hash {
		return nil
	}
	list := v.list()
	for i, why := range list {
		if uint64(max(why.account, why.root)) > c.shared {
			list[i] = pause{event: OnDeparture, root: p.account.uid}
		}
	}
	return list
}

func (c *historyComparison) compareWatchedBots() {
	for _, w := range c.later.revocations.watchedBots {
		bot := c.restored.bots.find(w.bot)
		_, isWatched := findRow(c.restored.revocations.watchedBots, w.key())
		isSameToken := bot != nil && bot.hash == c.later.bots.find(w.bot).hash
		if isSameToken && !isWatched && c.restored.level >= levelWatchedBots {
			c.note(PostBackupChange{Kind: PostBackupUnlisted}, RestrictRestore{Op: restrictWatch, Account: w.knower, ID: uint64(w.bot)})
		}
	}
}

func (c *historyComparison) compareSlashCommands() {
	for _, r := range c.restored.slashCommands.records {
		after, _ := c.later.slashCommands.find(r.name)
		if r.id <= c.shared && after.bot != r.bot && c.later.byUID(r.bot).isLiving() {
			c.note(revokedAccess("the command "+r.name+" is removed",
				toUndo("parleyd bot command add %s %s", c.restored.ShownName(r.bot), r.name)),
				SetSlashCommand{Command: SlashCommand{Name: r.name}, Remove: true})
		}
	}
}
