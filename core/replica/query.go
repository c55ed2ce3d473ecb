package replica

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/session"
)

// Query is a read; the set is closed. A query and these methods stand in the file of its feature.
type Query interface {
	// level is the feature level that must be in force for an answer.
	level() uint8
	// price is about how many messages the query gets from the store next, and the most bytes that its answer may have.
	price(m *Machine) (messages, bytes int)
	// answer replies, or begins to fetch what the reply needs. The state is as new as the call.
	answer(m *Machine, a asking)
}

// queries has one value of each type of query.
var queries = []Query{
	List{}, History{}, Whoami{}, ListBlocked{}, Search{},
	ListConversations{}, ListRooms{}, ListMembers{}, ListInvites{},
	ListDevices{}, ListFactors{}, ListAccounts{}, ListAllRooms{}, ListSettings{}, ListBelongings{},
	ListMessages{}, ListPeople{}, Typing{}, ShowNotify{}, TryNotify{}, ListChoices{},
	ListScheduled{}, ListRoomReminders{},
	ListErased{}, PreviewErasure{}, PreviewForOperator{}, ListReports{}, ListActions{},
	ListUserGroups{},
	ListHooks{}, Post{}, ImportMessages{}, FindAttachments{},
	Barrier{}, Require{}, Operate{}, Change{},
	MayUpload{}, Upload{}, OpenFile{}, SurveyFiles{},
	ListEmoji{},
	ShowEmail{},
}

// Queries gives the zero value of each type of query.
func Queries() []Query { return slices.Clone(queries) }

// shellQuery is one that only the shell asks. It needs no device unless it is forPerson, and it may raise the level
// that it needs: see lacks.
type shellQuery interface {
	Query
	fromShell()
}

// forPerson says that a query of the shell needs a device all the same.
func forPerson(q Query) bool {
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

// forBots says that a bot may ask a query with its token alone.
func forBots(q Query) bool {
	switch q := q.(type) {
	case History, ListConversations, ListRooms, ListMembers, ListPeople, ListScheduled, ListUserGroups, ListEmoji:
		return true
	case ListMessages:
		return q.Kind == Pins
	}
	return forPerson(q)
}

// access returns the account as which a call may read.
func (m *Machine) access(c *Call) (chat.UID, chat.Code) {
	if c.Bot {
		return m.chat.BotOf(chat.InviteHash(c.Token))
	}
	return m.chat.Access(chat.DeviceID(c.Device))
}

// asking is what a query is answered with.
type asking struct {
	call  *Call
	uid   chat.UID // of the device's account; 0 if the query needs none
	fetch fetch    // its turn at the store
	out   *Output
}

// evaluate answers a query from the state as it is now.
func (m *Machine) evaluate(f fetch, c *Call, out *Output) {
	if _, own := c.Query.(shellQuery); own && !forPerson(c.Query) {
		c.Query.answer(m, asking{call: c, fetch: f, out: out})
		return
	}
	if m.sessions.Authenticate(c.Device, c.Token) != session.Known && !(c.Bot && forBots(c.Query)) {
		m.refuse(c, string(session.NoSession), out)
		return
	}
	_, history := c.Query.(History) // in old input logs "#ops" is an unknown account
	switch uid, code := m.access(c); {
	case code != chat.OK:
		m.rejectQuery(c, code, out)
	case c.Query.level() > m.chat.Level() && (m.modern() || !history):
		m.refuseBelow(c.Query.level(), c, out)
	default:
		c.Query.answer(m, asking{c, uid, f, out})
	}
}

// answerNow sends the reply to a query that needed nothing of the store.
func (m *Machine) answerNow(a asking, r Reply) {
	r.Class = session.Applied
	r.Pos = m.pos(m.applied)
	m.reply(a.call, r, a.out)
}

// List asks for names beginning with Prefix, after the key After.
type List struct {
	Prefix string
	After  string
	Limit  int
}

func (q List) limit(m *Machine) int { return clampPage(q.Limit, 100, m.chat.Settings().PageAccounts) }

func (List) level() uint8                             { return chat.FirstLevel }
func (q List) price(m *Machine) (messages, bytes int) { return 0, q.limit(m) * perName }

func (q List) answer(m *Machine, a asking) {
	names, more := m.chat.ListFor(a.uid, q.Prefix, q.After, q.limit(m))
	m.charge(&m.turns.people[a.fetch.place], reading, time.Duration(len(names))*costOfName+m.costOfSeeing(a.uid))
	m.answerNow(a, Reply{Page: &Page{Names: names, More: more}})
}

// Whoami asks who the device is.
type Whoami struct{}

func (Whoami) level() uint8                         { return chat.FirstLevel }
func (Whoami) price(*Machine) (messages, bytes int) { return 0, 0 }

func (Whoami) answer(m *Machine, a asking) {
	m.answerNow(a, Reply{Identity: new(m.chat.Whoami(chat.DeviceID(a.call.Device)))})
}

// ListBlocked asks for the names that the device's account has blocked.
type ListBlocked struct{}

func (ListBlocked) level() uint8                         { return chat.FirstLevel }
func (ListBlocked) price(*Machine) (messages, bytes int) { return 0, 0 }

func (ListBlocked) answer(m *Machine, a asking) {
	m.answerNow(a, Reply{Page: &Page{Names: m.chat.Blocked(a.uid)}})
}

// Barrier asks for nothing but a position: this replica has applied all that was acknowledged, by
// anybody, before the call. It needs no device; the shell asks it for itself.
type Barrier struct{}

func (Barrier) fromShell()                           {}
func (Barrier) level() uint8                         { return chat.FirstLevel }
func (Barrier) price(*Machine) (messages, bytes int) { return 0, 0 }
func (Barrier) answer(m *Machine, a asking)          { m.answerNow(a, Reply{}) }
