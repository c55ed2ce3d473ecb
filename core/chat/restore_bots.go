package chat

import "slices"

// This file contains the restore rules for bots and webhooks.

func (c *historyComparison) compareTokens() {
	for _, p := range c.restored.bots.all {
		if !p.hasToken() || c.newerVersionOf(p.account) == nil || !c.newer.bots.IsIntegration(p.account.uid) {
			continue
		}
		if q := c.newer.bots.find(p.account.uid); p.isHook() {
			c.compareHook(p, q)
		} else if q.account.isLiving() { // skip a deleted bot, because the operator may choose to undo the deletion
			c.compareBot(p, q)
		}
	}
}

// findStoppedIntegrations lists the bots and webhooks that work in the newer state but not in the backup. They need no
// restriction, but the systems that use them will stop working, and their owners may not notice.
func (c *historyComparison) findStoppedIntegrations() {
	works := func(s *State, uid UID) bool { return s.bots.HasToken(uid) && s.revocations.pauseOf(uid) == 0 }
	for _, q := range c.newer.bots.all {
		name := q.account.name
		isOld := uint64(q.account.uid) <= c.lastCommonIndex && c.backup.State.bots.IsIntegration(q.account.uid)
		if !works(c.newer, q.account.uid) || (isOld && works(c.backup.State, q.account.uid)) {
			continue
		}
		room := c.newer.RoomName(q.room)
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
		if !slices.ContainsFunc(c.stoppedIntegrations, func(known PostBackupChange) bool { return known.Text == change.Text }) {
			c.stoppedIntegrations = append(c.stoppedIntegrations, change)
		}
	}
}

// StoppedIntegrations returns the bots and webhooks that were created or resumed after the backup, and don't work after
// a restore.
func (d *HistoryDiff) StoppedIntegrations() []PostBackupChange { return d.stoppedIntegrations }

func (c *historyComparison) compareBot(p, q *integration) {
	name := p.account.name
	if p.hash != q.hash {
		c.recordChange(revokedAccess("the bot "+name+": its token is revoked", remedy("For a new one", "parleyd bot token %s", name)),
			SetBotToken{Name: name, Keep: KeepAll})
		return
	}
	c.recordPause(p, c.newer.revocations.pauseOf(p.account.uid),
		revokedAccess("the bot "+name+": paused", undoRemedy("parleyd bot resume %s", name)))
}

func (c *historyComparison) compareHook(p, q *integration) {
	cause := c.newer.revocations.pauseOf(p.account.uid)
	if after := c.newer.rooms.byID(p.room); after != nil && after.isDeleted() {
		cause = c.pauseInDeletedRoom(p, after)
	} else if p.hash != q.hash {
		cause = PausedByRevocation
	}
	r := c.restored.rooms.byID(p.room)
	c.recordPause(p, cause, revokedAccess("the webhook "+p.account.name+" of "+r.name+": paused",
		remedy("For a new URL", "parley hook take %s %s --new-url", r.name, p.account.name)).withRoom(r))
}

// pauseInDeletedRoom returns the reason why a webhook must be paused if the restore brings back its deleted room, or 0.
// The deletion revoked the webhook, so it was not paused if someone who knows its URL lost access afterwards.
func (c *historyComparison) pauseInDeletedRoom(hook *integration, deleted *room) PauseReason {
	if last, isKnown := c.newer.restores.accessTo(deleted, hook.account.uid); isKnown &&
		last.tokenFingerprint != tokenFingerprint(hook) {
		return PausedByRevocation
	}
	for _, k := range c.restored.revocations.knowersOf(hook.credential()) {
		if k.account != hook.responsible && c.pauseReasonSinceDeletion(deleted, k.account) != 0 {
			return PausedByDeparture
		}
	}
	return c.pauseReasonSinceDeletion(deleted, hook.responsible)
}

// pauseReasonSinceDeletion returns the reason why changes to an account would have paused its webhooks in a room, had
// the room not been deleted. It returns 0 if there is none.
func (c *historyComparison) pauseReasonSinceDeletion(deleted *room, uid UID) PauseReason {
	switch a := c.newer.byUID(uid); {
	case !a.isLiving(), a.isGuest() && !c.backup.State.IsGuest(uid):
		return PausedByDeparture
	case a.version > deleted.thread.erasedPart().changedIndex:
		return PausedByRevocation
	case a.suspended:
		return PausedBySuspension
	}
	return 0
}

// recordPause adds the commands that pause a bot or webhook if cause is not 0, unless it already has a pause that lasts
// at least as long. If the newer state lists several reasons, each is carried over, so that ending one of them doesn't
// end the others.
func (c *historyComparison) recordPause(p *integration, cause PauseReason, change PostBackupChange) {
	uid := p.account.uid
	reasons := c.newerPauseReasons(p)
	if reasons != nil && c.restored.level >= levelPauseReasons {
		known := c.restored.revocations.pauseReasonsOf(p)
		missing := slices.DeleteFunc(reasons, func(why pauseRecord) bool { return slices.Contains(known, why) })
		if len(missing) > 0 {
			c.recordChange(change, RestrictRestore{Op: restrictPause, Account: uid, Value: uint64(cause), Text: encodePauses(missing)})
		}
		return
	}
	// Feature level 13 ends a PausedBySuspension as soon as the token holder is resumed or signs in, so use a lasting
	// reason if the pause concerns someone else.
	isOnlyHolders := len(reasons) == 0 || (len(reasons) == 1 && reasons[0].account == p.responsible)
	if cause == PausedBySuspension && !isOnlyHolders {
		cause = PausedByDeparture
	}
	was := c.restored.revocations.pauseOf(uid)
	if cause != 0 && cause != was && (was == 0 || was == PausedBySuspension) {
		c.recordChange(change, RestrictRestore{Op: restrictPause, Account: uid, Value: uint64(cause)})
	}
}

// newerPauseReasons returns the reasons for which the newer state has paused the same token, if it lists them. A reason
// that refers to an account created after the backup is replaced by one that only a person can end, because the
// restored cluster may reuse that UID.
func (c *historyComparison) newerPauseReasons(p *integration) []pauseRecord {
	v, _ := findRow(c.newer.revocations.pauseReasons, rowKey{uint64(p.account.uid)})
	if c.newer.bots.find(p.account.uid).hash != p.hash {
		return nil
	}
	list := v.list()
	for i, why := range list {
		if uint64(max(why.account, why.rootIntegration)) > c.lastCommonIndex {
			list[i] = pauseRecord{event: OnDeparture, rootIntegration: p.account.uid}
		}
	}
	return list
}

func (c *historyComparison) compareWatchedBots() {
	for _, w := range c.newer.revocations.watchedBots {
		bot := c.restored.bots.find(w.bot)
		_, isWatched := findRow(c.restored.revocations.watchedBots, w.key())
		isSameToken := bot != nil && bot.hash == c.newer.bots.find(w.bot).hash
		if isSameToken && !isWatched && c.restored.level >= levelWatchedBots {
			c.recordChange(PostBackupChange{Kind: PostBackupUnlisted}, RestrictRestore{Op: restrictWatch, Account: w.tokenHolder, ID: uint64(w.bot)})
		}
	}
}

func (c *historyComparison) compareSlashCommands() {
	for _, r := range c.restored.slashCommands.records {
		after, _ := c.newer.slashCommands.find(r.name)
		if r.id <= c.lastCommonIndex && after.bot != r.bot && c.newer.byUID(r.bot).isLiving() {
			c.recordChange(revokedAccess("the command "+r.name+" is removed",
				undoRemedy("parleyd bot command add %s %s", c.restored.ShownName(r.bot), r.name)),
				SetSlashCommand{Command: SlashCommand{Name: r.name}, Remove: true})
		}
	}
}
