package chat

import (
	"slices"

	"parley/core/row"
)

// Only administrators receive bot tokens, and they may read whatever a bot reads. Someone who loses that role still
// knows the tokens, but must never read more through a bot than they could themselves. A bot that reads nothing more
// keeps working, and is watched: the entry that gives it more to read pauses it. Resuming it ends the watch.

// watchedBot is a bot whose token is known to an account that is not an administrator.
type watchedBot struct{ bot, knower UID }

// readsMore reports whether a bot can read or do something that an account can't.
func readsMore(bot, a *account) bool {
	isHidden := func(m *membership) bool {
		return !m.room.readableBy(a) || (m.room.private && m.first() < m.room.member(a).first())
	}
	isWithOthers := func(c *conversation) bool { return c.partner(bot) != a && c.partner(bot) != bot }
	hasHigherRole := bot.admin || (a.isGuest() && !bot.isGuest())
	return hasHigherRole || slices.ContainsFunc(bot.rooms, isHidden) || slices.ContainsFunc(bot.conversations, isWithOthers)
}

func (rv *Revocations) checkWatchedBots(x execution) {
	s := rv.s
	for _, w := range slices.Clone(rv.watched) {
		bot := s.bots.find(w.bot)
		a := s.byUID(w.knower)
		if a.isLiving() && !a.admin && !readsMore(bot.account, a) {
			continue
		}
		removeRow(s, &rv.watched, w.key())
		if a.isLiving() && !a.admin {
			p := planner{Revocations: rv, revocation: &revocation{event: OnDemotion, account: a},
				rule: &revocationTable[OnDemotion], shared: rv.transferable()}
			p.decide(bot.credential(), 0)
			rv.carryOut(x, *p.revocation)
		}
	}
}

func (rv *Revocations) unwatch(p *program) { removeRowsOf(rv.s, &rv.watched, p.account) }

// watchEarlier runs when feature level 14 is enabled. That must stop nothing, so the administrators are only told about
// a working bot that already reads more than its holder. A paused one must not start again when its holder is resumed.
func (rv *Revocations) watchEarlier(p *program) {
	holder := rv.s.byUID(p.responsible)
	isBot := p.hasToken() && !p.isHook()
	switch {
	case !isBot || !holder.isLiving() || holder.admin || holder.program:
	case !readsMore(p.account, holder):
		putRow(rv.s, &rv.watched, watchedBot{p.account.uid, holder.uid})
	case rv.isPaused(p.account):
		rv.pause(execution{}, p, pause{OnDemotion, holder.uid, p.account.uid})
	default:
		rv.noteProgram(p, StopContinues, false)
	}
}

func (v *watchedBot) columns(c *columnVisitor) {
	c.number("bot", &v.bot)
	c.number("knower", &v.knower)
}

func (v watchedBot) key() rowKey  { return rowKey{uint64(v.bot), uint64(v.knower)} }
func (v watchedBot) row() row.Row { return rowOf(watchedBotTable, &v) }

var watchedBotTable = &row.Table{Name: "watched_bot", Key: 2, Hot: true, Later: true, Columns: columnsOf(new(watchedBot))}

// The entry that deletes a knower deletes its rows, in checkWatchedBots.
var watchedBotState = rowSetTableSince(watchedBotTable, Level14,
	func(s *State) *rowSet[watchedBot] { return &s.revocations.watched },
	validatingDecoder(func(s *State, v watchedBot) bool { return s.bots.HasToken(v.bot) && s.byUID(v.knower) != nil }),
).onRestore(restoresWatches)
