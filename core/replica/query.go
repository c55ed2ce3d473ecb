package replica

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/session"
)

// Query is a read request. Only this package can implement it. Each query and its methods are defined in the file of
// the feature that it belongs to.
type Query interface {
	// price estimates how many messages the query's next read loads from the store, and the maximum size of its
	// response in bytes.
	price(m *Machine) (messages, bytes int)
	// answer responds to the query, or starts fetching the rows that the response needs. The state is at least as
	// recent as the call, except for stale reads and the few queries that skip the read index (see Machine.query).
	answer(m *Machine, a asking)
}

// queries contains the zero value of each query type.
var queries = []Query{
	List{}, History{}, Whoami{}, ListBlocked{}, Search{},
	ListConversations{}, ListRooms{}, ListMembers{}, ListInvites{},
	ListDevices{}, ListFactors{}, ListAccounts{}, ListAllRooms{}, ListSettings{}, ListBelongings{},
	ListMessages{}, ListPeople{}, Typing{}, ShowNotify{}, TryNotify{}, ListChoices{},
	ListScheduled{}, ListRoomReminders{},
	ListErased{}, PreviewErasure{}, PreviewForOperator{}, ListReports{}, ReportsForOperator{}, ListActions{},
	ListUserGroups{},
	ListHooks{}, Post{}, ImportMessages{}, FindAttachments{},
	Barrier{}, Require{}, Operate{}, Change{},
	MayUpload{}, Upload{}, OpenFile{}, SurveyFiles{},
	ListEmoji{}, ListSlashCommands{}, ListPrivate{},
	ShowEmail{}, ListMailFailures{},
}

// Queries returns the zero value of each query type.
func Queries() []Query { return slices.Clone(queries) }

// shellQuery is a query that only the server's own I/O layer may send, never a client. It needs no device unless
// needsCaller says so.
type shellQuery interface {
	Query
	fromShell()
}

// needsCaller reports whether a query from the server's own I/O layer is made on behalf of a user or bot, who must be
// authenticated.
func needsCaller(q Query) bool {
	switch q := q.(type) {
	case MayUpload:
		return !q.ByOperator
	case Upload:
		return !q.ByOperator
	case OpenFile:
		return !q.ByOperator
	case FindAttachments:
		return true
	}
	return false
}

// forBots reports whether a bot may send a query with only its token, without a device.
func forBots(q Query) bool {
	switch q := q.(type) {
	case History, ListConversations, ListRooms, ListMembers, ListPeople, ListScheduled, ListUserGroups, ListEmoji, Search:
		return true
	case ListMessages:
		return q.Kind == Pins
	}
	return needsCaller(q)
}

func isUpload(q Query) bool {
	switch q.(type) {
	case MayUpload, Upload:
		return true
	}
	return false
}

// access returns the account on whose behalf a call reads, or an error code if it has no access.
func (m *Machine) access(c *Call) (chat.UID, chat.Code) {
	if c.Bot && isUpload(c.Query) {
		return m.chat.Bots().AuthenticateUploader(chat.InviteHash(c.Token))
	}
	if c.Bot {
		return m.chat.Bots().ByToken(chat.InviteHash(c.Token))
	}
	return m.chat.Access(chat.DeviceID(c.Device))
}

// asking is the context in which a query is served.
type asking struct {
	call *Call
	uid  chat.UID // the caller's account, or 0 if the query needs none
	// fetch holds the read capacity and response memory that have been reserved for the query.
	fetch fetch
	out   *Output
}

// evaluate authenticates a query and serves it from the current state.
func (m *Machine) evaluate(f fetch, c *Call, out *Output) {
	if _, own := c.Query.(shellQuery); own && !needsCaller(c.Query) {
		c.Query.answer(m, asking{call: c, fetch: f, out: out})
		return
	}
	if m.sessions.Authenticate(c.Device, c.Token) != session.Known && !(c.Bot && forBots(c.Query)) {
		m.refuse(c, string(session.NoSession), out)
		return
	}
	uid, code := m.access(c)
	if code != chat.OK {
		m.rejectQuery(c, code, out)
		return
	}
	c.Query.answer(m, asking{c, uid, f, out})
}

// respondNow sends a successful response at the current applied position.
func (m *Machine) respondNow(a asking, r Reply) {
	r.Class = session.Applied
	r.Pos = m.pos(m.applied)
	m.reply(a.call, r, a.out)
}

// List asks for the account names that start with Prefix and whose keys sort after After.
type List struct {
	Prefix string
	After  string
	Limit  int
}

func (q List) limit(m *Machine) int { return clampPage(q.Limit, 100, m.chat.Settings().PageAccounts) }

func (q List) price(m *Machine) (messages, bytes int) { return 0, q.limit(m) * perName }

func (q List) answer(m *Machine, a asking) {
	names, more := m.chat.ListFor(a.uid, q.Prefix, q.After, q.limit(m))
	m.shares.chargeRead(m, a.fetch.place, time.Duration(len(names))*costOfName+m.costOfVisibilityCheck(a.uid))
	m.respondNow(a, Reply{Page: &Page{Names: names, More: more}})
}

// Whoami asks which account the device is signed in to.
type Whoami struct{}

func (Whoami) price(*Machine) (messages, bytes int) { return 0, 0 }

func (Whoami) answer(m *Machine, a asking) {
	m.respondNow(a, Reply{Identity: new(m.chat.Whoami(chat.DeviceID(a.call.Device)))})
}

// ListBlocked asks for the names that the device's account has blocked.
type ListBlocked struct{}

func (ListBlocked) price(*Machine) (messages, bytes int) { return 0, 0 }

func (ListBlocked) answer(m *Machine, a asking) {
	m.respondNow(a, Reply{Page: &Page{Names: m.chat.Blocked(a.uid)}})
}

// Barrier returns only a log position. When it succeeds, this replica has applied every command that any server
// acknowledged before the call. It needs no device, because the shell sends it for its own purposes.
type Barrier struct{}

func (Barrier) fromShell()                           {}
func (Barrier) price(*Machine) (messages, bytes int) { return 0, 0 }
func (Barrier) answer(m *Machine, a asking)          { m.respondNow(a, Reply{}) }
