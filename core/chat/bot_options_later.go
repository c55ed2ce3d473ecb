package chat

import "parley/core/row"

// laterBotOptions holds the options from level Everyday on, for which the table bot has no columns. An option has a row
// while its value is not 0, so a new one needs no new table.
type laterBotOptions struct{ rows rowSet[botOptionValue] }

type botOptionValue struct {
	bot    UID
	option BotOption
	value  uint64
}

func (l *laterBotOptions) value(bot UID, option BotOption) uint64 {
	v, _ := l.rows.find(botOptionValue{bot: bot, option: option}.key())
	return v.value
}

// change applies a command whose value is in range. An older entry may name the option, which its level did not know.
func (l *laterBotOptions) change(s *State, x execution, bot *account, c SetBotOption) {
	v := botOptionValue{bot.uid, c.Option, c.Value}
	switch {
	case x.at.Level < c.Option.level():
		x.out.Result = Result{Code: BadSetting}
	case c.Value == l.value(bot.uid, c.Option):
	case c.Value == 0:
		l.rows.remove(s, v.key())
		x.out.Name = bot.name
	default:
		l.rows.put(s, v)
		x.out.Name = bot.name
	}
}

// hasLegacyAPI says whether BotLegacyAPI is on. Below level Everyday, it is on for the bots that are known to be older
// than level Continuity.
//
// No row says when Continuity came into force. Once it has, only a token without a holder tells a bot's age: each token
// has got one since level Upkeep.
func (l *laterBotOptions) hasLegacyAPI(s *State, bot UID) bool {
	if s.level >= Everyday {
		return l.value(bot, BotLegacyAPI) != 0
	}
	p := s.program(bot)
	if p == nil || p.account.ended != 0 { // the label of a webhook never lives
		return false
	}
	return s.level < Continuity || (p.hasToken() && p.maker == 0)
}

// storeLegacyAPI comes just before level Everyday, so that no bot's behaviour changes with it.
func (l *laterBotOptions) storeLegacyAPI(s *State) {
	for _, p := range s.programs.all {
		if l.hasLegacyAPI(s, p.account.uid) {
			l.rows.put(s, botOptionValue{p.account.uid, BotLegacyAPI, 1})
		}
	}
}

var botOptionTable = &row.Table{
	Name: "bot_option", Key: 2, Hot: true, Later: true, Columns: numberColumns("account", "option", "value"),
}

var botOptionState = func() *table {
	t := rowSetTable(botOptionTable, func(s *State) *rowSet[botOptionValue] { return &s.botOptions.rows }, readBotOption)
	t.salvage = salvagedAt(Everyday, t.loadRow)
	return t
}()

func (v botOptionValue) key() rowKey { return rowKey{uint64(v.bot), uint64(v.option)} }

func (v botOptionValue) row() row.Row {
	return numberRow(botOptionTable, uint64(v.bot), uint64(v.option), v.value)
}

func readBotOption(s *State, values []row.Value) (botOptionValue, bool) {
	v := botOptionValue{UID(values[0].Int), BotOption(values[1].Int), uint64(values[2].Int)}
	isLater := int64(v.option) == values[1].Int && v.option.level() > Continuity
	inRange := v.value > 0 && v.value <= v.option.Max()
	return v, s.IsProgram(v.bot) && isLater && inRange
}
