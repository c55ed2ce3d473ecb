package chat

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// Invites, roles and suspensions are stored as rows of the setting table, so that the stores of all versions have the
// same tables. Numbers in row names are hexadecimal. Rows with the value 0 are omitted.
const (
	// An invite's row is named invitePrefix + "hash:creator:expiry". Its value packs the invite's counters as
	// guests<<62 | admins<<32 | uses.
	invitePrefix = "invite:"
	// This row has the value 1 if signing up requires an invite.
	inviteOnlyName = "invite_only"
	// This row stores the highest message size limit that was ever in effect (see LongestBody).
	longestBodyName = "longest_body"
	// This row stores the sequence number that deduplicates operator commands (see ByOperator).
	operatorSeqName = "operator_seq"
	// rolePrefix is followed by a UID. The value 1 makes that account an administrator.
	rolePrefix = "role:"
	// suspendedPrefix is followed by a UID. The value 1 marks that account as suspended.
	suspendedPrefix = "suspended:"
)

func settingRow(name string, value int64) row.Row {
	return row.Row{Table: settingTable, Values: []row.Value{row.S(name), row.I(value)}}
}

func compareSettings(a, b row.Row) int { return strings.Compare(settingName(a), settingName(b)) }

func accountFlagRow(prefix string, uid UID, set bool) row.Row {
	return settingRow(fmt.Sprintf("%s%016x", prefix, uint64(uid)), int64(bit(set)))
}

func (v *invite) settingName() string {
	return fmt.Sprintf("%s%x:%016x:%016x", invitePrefix, v.hash[:], uint64(v.by), uint64(v.expires))
}

func (v *invite) row() row.Row {
	return settingRow(v.settingName(), int64(bit(v.createsGuests)<<62|v.admins<<32|v.uses))
}

// GenesisWithInvite returns the initial rows of a new cluster, including its first invite. The first user of that
// invite becomes an administrator, but from feature level 12 on only if the team has no administrator who can sign in.
// settings.InviteOnly must be set.
func GenesisWithInvite(settings Settings, hash InviteHash) []row.Row {
	first := invite{hash: hash, expires: FirstInviteLifeNs, uses: FirstInviteUses, admins: 1}
	return genesis(settings, first.row())
}

// change records a new value for a row of the setting table, to be written by the next Flush.
func (s *State) change(r row.Row) {
	if i, found := slices.BinarySearchFunc(s.changed.admin, r, compareSettings); found {
		s.changed.admin[i] = r
	} else {
		s.changed.admin = slices.Insert(s.changed.admin, i, r)
	}
}

func (s *State) flushAdmin(eff []row.Effect) []row.Effect {
	for _, r := range s.changed.admin {
		e := row.Effect{Op: row.Put, Row: r}
		if settingValue(r) == 0 && isAdminRow(r) {
			e.Op = row.Delete
			e.Row.Values = r.Values[:settingTable.Key]
		}
		eff = append(eff, e)
	}
	s.changed.admin = emptied(s.changed.admin)
	return eff
}

// adminRows returns the invite, role, suspension and related rows of the setting table, sorted by key.
func (s *State) adminRows() (rows []row.Row) {
	for v := range s.invites.each {
		rows = append(rows, v.row())
	}
	if s.settings.InviteOnly {
		rows = append(rows, settingRow(inviteOnlyName, 1))
	}
	if s.longestBody != 0 {
		rows = append(rows, settingRow(longestBodyName, int64(s.longestBody)))
	}
	if s.admin.operatorSeq != 0 {
		rows = append(rows, settingRow(operatorSeqName, int64(s.admin.operatorSeq)))
	}
	for _, a := range s.accounts {
		if a.admin {
			rows = append(rows, accountFlagRow(rolePrefix, a.uid, true))
		}
		if a.suspended {
			rows = append(rows, accountFlagRow(suspendedPrefix, a.uid, true))
		}
	}
	slices.SortFunc(rows, compareSettings)
	return rows
}

func isAdminRow(r row.Row) bool {
	prefixes := []string{invitePrefix, inviteOnlyName, longestBodyName, operatorSeqName, rolePrefix, suspendedPrefix}
	return fits(r, settingTable) == nil && slices.ContainsFunc(prefixes, func(p string) bool {
		return strings.HasPrefix(settingName(r), p)
	})
}

// splitAdmin separates the rows that store invites, roles and suspensions (see isAdminRow) from the other rows of the
// setting table.
func splitAdmin(settings []row.Row) (admin, rest []row.Row) {
	for _, r := range settings {
		if isAdminRow(r) {
			admin = append(admin, r)
		} else {
			rest = append(rest, r)
		}
	}
	return admin, rest
}

// loadAdmin loads invites, roles and suspensions from their rows in the setting table. The accounts must already be
// loaded. It continues after an invalid row, so that salvaging a corrupt store keeps the valid ones.
func (s *State) loadAdmin(rows []row.Row) (err error) {
	for _, r := range slices.Backward(rows) { // invites load last because they refer to administrators
		if bad := s.loadAdminRow(settingName(r), settingValue(r)); bad != nil {
			err = fmt.Errorf("setting %q: %w", settingName(r), bad)
		}
	}
	if err == nil && !slices.EqualFunc(rows, s.adminRows(), func(a, b row.Row) bool {
		return slices.Equal(a.Values, b.Values)
	}) {
		return errors.New("the rows of invites and roles are not in their form or order")
	}
	return err
}

func (s *State) loadAdminRow(name string, value int64) error {
	switch {
	case name == inviteOnlyName:
		s.settings.InviteOnly = true
		return nil
	case name == longestBodyName:
		s.longestBody = int(min(max(value, 0), MaxCommand))
		return nil
	case name == operatorSeqName:
		s.admin.operatorSeq = uint64(value)
		return nil
	case strings.HasPrefix(name, invitePrefix):
		return s.invites.load(name, uint64(value))
	}
	var uid UID
	_, digits, _ := strings.Cut(name, ":")
	_, err := fmt.Sscanf(digits, "%16x", &uid)
	switch a := s.byUID(uid); {
	case err != nil || a == nil || a.ended != 0:
		return errors.New("it names no living account")
	case strings.HasPrefix(name, rolePrefix):
		a.admin = true
	default:
		a.suspended = true
	}
	return nil
}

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

// formatCount formats a count with its noun, such as "1 day" or "30 days".
func formatCount(n int64, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}

// AuditLogRange selects the last n audit log records before a log index, newest first.
func AuditLogRange(before uint64, n int) row.Range {
	return row.Range{Table: actionTable, To: int64(before - 1), Desc: true, Limit: n}
}

// ActionOf decodes a row of an AuditLogRange.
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

var actionState = &table{Table: actionTable, forget: outlivesAccounts, salvage: (*mender).keepRowsAndRaiseLevel,
	restore: restoresAsInBackup}

// actorName returns the name under which the audit log records a device's command.
func (ad *Admin) actorName(x execution) string {
	// Take the name from the account, because the command may have paused the calling bot.
	if ad.s.level >= levelRevocation && x.device != nil {
		return x.caller().name
	}
	return ad.s.Whoami(x.id).Name
}

// ByOperator is the leader command that wraps an operator's command. Operator commands are numbered consecutively
// across the cluster, and only the next number is applied, so a delayed duplicate cannot undo a later command.
type ByOperator struct {
	Seq uint64
	// Command is the operator's command. It must be one that IsOperatorCommand allows.
	Command Command
	// Date is the wall-clock time on the operator's server, and is set from feature level Teams on. It is needed
	// because the leader learns the date only from client calls.
	Date int64
}

func (c ByOperator) info() Info {
	level := max(Administrators, LevelOf(c.Command))
	switch c.Command.(type) {
	case Suspend, Resume: // operators may submit these only from the feature level named Members on
		level = Members
	case DismissReport:
		level = Level13
	}
	if c.Date != 0 {
		level = max(level, Teams)
	}
	return Info{Kind: 68, Name: "byoperator", Level: level, From: FromLeader, Rate: Unlimited}
}

func (c ByOperator) fields(v *codec.Visitor) Command {
	v.Number(&c.Seq)
	if c.Date != 0 || bytes.HasPrefix(v.In.Rest, []byte{0}) {
		v.Byte(new(byte)) // a zero byte precedes the date, which is unambiguous because no command has kind 0
		v.Signed(&c.Date)
		v.Require(c.Date != 0, codec.ErrNotCanonical)
	}
	if !v.IsDecoding() {
		v.Out = AppendCommand(v.Out, c.Command)
		return c
	}
	// This also rejects a nested ByOperator, so the input cannot control the recursion depth.
	if inner := byKind[v.In.Byte()]; IsOperatorCommand(inner) {
		c.Command = inner.fields(v)
	} else {
		v.In.Fail(codec.ErrUnknownKind)
	}
	return c
}

func (c ByOperator) apply(s *State, x execution) {
	if c.Seq != s.admin.operatorSeq+1 {
		x.out.Result.Code = Retry
		return
	}
	s.admin.operatorSeq++
	s.change(settingRow(operatorSeqName, int64(s.admin.operatorSeq)))
	if IsOperatorCommand(c.Command) {
		x.at.Date = cmp.Or(c.Date, x.at.Date)
		c.Command.apply(s, x)
		record(x.at, "", c.Command, x.out)
	}
}

// IsOperatorCommand reports whether a command may be wrapped in a ByOperator. Such a command must be safe to apply
// twice in a row, because an operator retries it if there is no response. If it signs out devices, it must also be
// added to the linearizability checker's model.
func IsOperatorCommand(cmd Command) bool { return InfoOf(cmd).From.Any(FromOperators) }

// OperatorSeq returns the number of the last operator command, or 0.
func (ad *Admin) OperatorSeq() uint64 { return ad.operatorSeq }
