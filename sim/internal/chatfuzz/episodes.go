package chatfuzz

import (
	"cmp"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// A scripted scenario covers only the sequences that its author thought of. An episode covers others: it picks one
// object and a few kinds of commands on it, and sends them in random order. With so few kinds, many of the possible
// sequences of three occur.

// Focus is the kind of object on which a simulation run spends most of its commands.
type Focus int

// The values of Focus. Zero means no focus.
const (
	OneAccount Focus = iota + 1
	OneRoom
	OneMessage
)

const (
	episodeSteps = 24
	hour         = int64(time.Hour)
)

// An episode is a short random sequence of commands about one user, their room and their message. The other user is
// also in that room.
type episode struct {
	*fuzzer
	user, otherUser string
	// conversation contains the episode's message. It is either the room or the two users' direct conversation.
	room, conversation *chatmodel.Conversation
	originalRoomName   string
	messageSeq         uint64
	secrets            [2]chat.InviteHash // shared by all invites, links and tokens
	delayedCommands    []Request          // commands that were generated but not yet sent
}

// newEpisode picks two users and creates the room and message on which a random sequence of commands will work. It
// returns nil if creating the room was rejected.
func (c *fuzzer) newEpisode(focus Focus) *episode {
	c.signInAll()
	e := &episode{fuzzer: c,
		secrets: [2]chat.InviteHash{chatmodel.HashOf(c.nextSerial()), chatmodel.HashOf(c.nextSerial())}}
	e.user, e.otherUser = c.twoUsers()
	c.administrator() // otherwise the list queries are rejected
	e.room = c.newRoom(e.user, c.oneIn(2), e.otherUser)
	if e.room == nil {
		return nil
	}
	e.originalRoomName = e.room.Name
	to := e.room.Name
	if focus != OneRoom && c.oneIn(3) {
		to = e.otherUser
	}
	e.messageSeq = c.sendTexts(e.user, to, 1)
	place, _ := c.model.Find(c.account(e.user), chat.Where{Name: to}, chatmodel.Now)
	e.conversation = cmp.Or(place, e.room)
	return e
}

// step runs one action. Its commands may be committed together with those of the next action, or be delayed while other
// commands are sent and servers restart.
func (e *episode) step(move func()) {
	move()
	switch n := e.randIntn(64); {
	case n < 8:
		e.pendingCommands, e.delayedCommands = e.delayedCommands, e.pendingCommands
	case n < 16:
		return
	case n < 24:
		e.replayOldCall()
	case n == 24:
		e.restartAndRead()
	}
	e.commitRound()
	reader := e.eitherUser()
	e.queryAs(reader, pick(e.fuzzer, e.randomQueryAbout(reader, e.conversation),
		e.threadQuery(reader, e.conversation, e.messageSeq),
		e.threadQuery(reader, e.conversation, e.messageSeq)))
	e.queryAs(e.names[0], pick(e.fuzzer, e.adminQueries()...))
	if e.pickDevice(e.user) == nil && e.oneIn(2) {
		e.signInAll()
	}
}

// adminQueries returns an administrator's list queries. They reveal effects that no result shows, such as that of
// revoking an invite.
func (e *episode) adminQueries() []replica.Query {
	return []replica.Query{replica.ListAccounts{}, replica.ListAllRooms{}, replica.ListInvites{}, replica.ListHooks{},
		replica.ListReports{}, replica.ListDevices{Name: e.user}, replica.ListBelongings{Name: e.user}}
}

func (e *episode) eitherUser() string          { return pick(e.fuzzer, e.user, e.otherUser) }
func (e *episode) messageLocation() chat.Where { return chat.Where{ID: e.conversation.ID} }
func (e *episode) pickSecret() chat.InviteHash {
	return pick(e.fuzzer, e.secrets[0], e.secrets[0], e.secrets[1])
}

// sendOneOf has the named user send one of the commands, chosen at random.
func (e *episode) sendOneOf(name string, commands ...chat.Command) {
	e.sendAs(name, pick(e.fuzzer, commands...))
}

// sendWithAdminRights sends one of the commands, usually as an administrator or operator.
func (e *episode) sendWithAdminRights(commands ...chat.Command) {
	e.sendAdminCommand(e.otherUser, pick(e.fuzzer, commands...))
}
