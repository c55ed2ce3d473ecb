package chat

import (
	"fmt"
	"strings"

	"parley/core/row"
)

// Action is an audit log record of something that an administrator or operator did. It never contains message text, and
// is never erased.
type Action struct {
	Index uint64 `json:"position"`
	Date  int64  `json:"date_ms"`
	By    string `json:"by"`   // account name; empty for an operator
	Kind  string `json:"kind"` // Info.Name of the command
	// Text describes what was done, such as "suspended eve". See Audit.
	Text string `json:"text"`
}

// record appends a command to the audit log if Audit describes it. Background commands are omitted.
func record(at Stamp, by string, cmd Command, out *Outcome) {
	text := Audit(cmd, out)
	if at.Level < levelAuditLog || text == "" || cmd.info().Background {
		return
	}
	r := rowOf(actionTable, &Action{at.Index, at.Date, by, cmd.info().Name, strings.ToValidUTF8(text, "?")})
	out.Effects = append(out.Effects, row.Effect{Op: row.Insert, Row: r})
}

// countOf formats a count with its noun, such as "1 day" or "30 days".
func countOf(n int64, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}

// ActionRange selects the last n audit log records before a log index, newest first.
func ActionRange(before uint64, n int) row.Range {
	return row.Range{Table: actionTable, To: int64(before - 1), Desc: true, Limit: n}
}

// ActionOf decodes a row of an ActionRange.
func ActionOf(r row.Row) (a Action) {
	readRow(r.Values, &a)
	return a
}

var actionTable = &row.Table{
	Name: "admin_action", Key: 1, Sequential: true, Later: true,
	Columns: columnsOf(new(Action)),
}

func (a *Action) columns(c *columnVisitor) {
	c.number("entry", &a.Index)
	c.number("date", &a.Date)
	c.text("account", &a.By)
	c.text("kind", &a.Kind)
	c.text("text", &a.Text)
}

var actionState = &table{Table: actionTable, forget: outlivesAccounts, salvage: (*mender).keepAtTeams,
	restore: restoresAsInBackup}

// actorName returns the name under which the audit log records a device's command.
func (ad *Admin) actorName(x execution) string {
	if ad.s.level >= levelRevocation && x.device != nil { // a bot's command may have paused that bot
		return x.caller().name
	}
	return ad.s.Whoami(x.id).Name
}
