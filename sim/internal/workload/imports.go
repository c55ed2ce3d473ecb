package workload

import (
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/client"
	"parley/sim/internal/fault"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// Import operations. An operator imports generated workspaces, and users interact with them. Package world simulates
// the importer.

const (
	doImport plan.OpKind = "import" // start an import, or act like doImportRead if the run has had enough
	// doImportRead reads or modifies an imported conversation, even while its import is running.
	doImportRead plan.OpKind = "import-read"
	doClaim      plan.OpKind = "claim" // use an imported account for a while, or take its name before the import
)

func importsFeature() world.Feature {
	return world.Feature{
		Name:  "imports",
		Mix:   addImports,
		Marks: client.ImportMarks(),
		Ops: []world.Operation{
			{Kind: doImport, Do: beginImport},
			{Kind: doImportRead, Do: useImportedConversation},
			{Kind: doClaim, Do: useImportedAccount},
		},
	}
}

// addImports replaces a sixth of the operations in a third of the plans with rooms.
func addImports(p *plan.Plan, r *plan.Roll) {
	if !p.HasRooms() || r.UpTo(3) > 0 {
		return
	}
	early := r.UpTo(2) == 0 // import before #general has messages and users have conversations
	for i := range p.Ops {
		switch {
		case isRareOp(p.Ops[i]):
		case early && uint32(p.Ops[i].ID) <= 2:
			p.Ops[i].Kind = doImport
		case r.UpTo(6) == 0:
			p.Ops[i].Kind = pick(r, doImport, doImport, doImportRead, doImportRead, doImportRead, doClaim)
		}
	}
	fault.AddImportFaults(p, r)
}

// isRareOp reports whether few plans have this kind of operation, so that other features shouldn't replace it.
func isRareOp(op plan.Op) bool { return op.Kind == doChatFuzz }

// Imported users have the names of clients, or one of these few names.
const (
	firstImportedNumber = 2000
	importedNameCount   = 4
)

func beginImport(c *client.Client, r *plan.Roll, op plan.Op) {
	const most = 2
	if n, running := c.Pool.Imports(); n == most || (n > 0 && (running || r.UpTo(2) == 0)) {
		useImportedConversation(c, r, op)
	} else {
		c.Pool.Import(drawWorkspace(c.Pool, r, n))
	}
}

// drawWorkspace generates the nth workspace, whose source IDs and texts have their own letter prefix. If identifiers
// collide, two workspaces share users, a conversation may have the same source ID as a user, and all conversations use
// the same message marks.
func drawWorkspace(pool *client.Pool, r *plan.Roll, nth int) *chatmodel.Workspace {
	d := workspaceBuilder{r: r, index: nth, idsCollide: pool.SharesIdentifiers()}
	for n := range min(3, pool.Plan.Clients) {
		d.addPerson(n, chat.AsMember)
	}
	for n := 0; len(d.People) < 4; n++ {
		d.addPerson(firstImportedNumber+n, pick(r, chat.AsMember, chat.AsMember, chat.AsGuest))
	}
	d.addPerson(pick(r, 0, firstImportedNumber), chat.AsDeleted) // deleted accounts and labels don't reserve their names
	if r.UpTo(2) == 0 {
		d.addPerson(firstBotNumber+r.UpTo(botNameCount), chat.AsBot)
	}
	d.possibleMembers = len(d.People)
	d.addPerson(pick(r, 0, firstBotNumber), chat.AsLabel)
	for range 2 + r.UpTo(maxChannels-1) {
		d.addChannel()
	}
	return &d.Workspace
}

const maxChannels = 4

type workspaceBuilder struct {
	chatmodel.Workspace
	r               *plan.Roll
	index           int
	idsCollide      bool
	serial          int
	possibleMembers int // how many of the first People can be members of a conversation
}

func (d *workspaceBuilder) uniqueText() string {
	d.serial++
	return fmt.Sprintf("%c%d", 'i'+rune(d.index), d.serial)
}

// sourceID returns a unique source ID or, if identifiers collide, the nth of a shared pool.
func (d *workspaceBuilder) sourceID(nth int) string {
	if d.idsCollide {
		return fmt.Sprint("s", nth)
	}
	return d.uniqueText()
}

func (d *workspaceBuilder) addPerson(account int, role chat.ImportRole) {
	d.People = append(d.People,
		chat.ImportAccount{Source: d.sourceID((d.index/2*10+account)*int(chat.AsLabel) + int(role)),
			Name: client.AccountName(account), Role: role,
			DisplayName: pick(d.r, "", "Zoë Müller"), Title: pick(d.r, "", "t")})
}

// drawUserIndexes returns the 1-based indexes of n distinct random users, in ascending order.
func (d *workspaceBuilder) drawUserIndexes(n int) (places []chat.UID) {
	for len(places) < min(n, d.possibleMembers) {
		if place := chat.UID(1 + min(d.r.UpTo(d.possibleMembers),
			d.r.UpTo(d.possibleMembers+2))); !slices.Contains(places, place) {
			places = append(places, place)
		}
	}
	slices.Sort(places)
	return places
}

func (d *workspaceBuilder) addChannel() {
	r := d.r
	ch := &chatmodel.Channel{}
	ch.Begin = chat.BeginImport{Source: d.sourceID(d.index*maxChannels + len(d.Channels)),
		Name: pick(r, drawRoomName(r), drawNewName(r), chat.General), Private: r.UpTo(3) == 0}
	authors := append(d.drawUserIndexes(d.possibleMembers), chat.UID(len(d.People)), 0)
	messages := r.UpTo(10)
	switch kind := r.UpTo(6); kind {
	case 0, 1:
		authors = d.drawUserIndexes(pick(r, 1, 2, 2, 2, 2))
		ch.Begin.Private = true
		ch.Begin.Pair = [2]chat.UID{authors[0], authors[len(authors)-1]}
		messages++
	case 2:
		authors = d.drawUserIndexes(3)
		ch.Begin.Private = true
		ch.Finish.Members = authors
		messages++
	default:
		ch.Finish = chat.FinishImport{Name: ch.Begin.Name, Topic: pick(r, "", "a topic"), Archived: r.UpTo(6) == 0,
			Members: d.drawUserIndexes(r.UpTo(6))}
		ch.Finish.Owners = ch.Finish.Members[:r.UpTo(1+min(2, len(ch.Finish.Members)))]
	}
	for range messages {
		d.addMessage(ch, authors)
	}
	d.addLaterExport(ch, authors)
	d.Channels = append(d.Channels, ch)
}

// addLaterExport generates the new and amended messages that a later export contains.
func (d *workspaceBuilder) addLaterExport(ch *chatmodel.Channel, authors []chat.UID) {
	whole := &chatmodel.Channel{Begin: ch.Begin, Messages: slices.Clone(ch.Messages)}
	for range d.r.LogUpTo(5) {
		d.addMessage(whole, authors)
	}
	for i, x := range whole.Messages {
		x.FileName = ""
		x.Notice = false
		x.Note = "a note"
		if i >= len(ch.Messages) {
			ch.Later = append(ch.Later, x)
		} else if d.r.UpTo(4) == 0 {
			x.Late.Amends = true
			x.Body = pick(d.r, "", "amended "+d.uniqueText()+";")
			x.Reactions = []chat.ImportedReaction{{Emoji: chatmodel.Emoji()[4], By: authors[:1]}}
			ch.Later = append(ch.Later, x)
		}
	}
}

func (d *workspaceBuilder) addMessage(ch *chatmodel.Channel, authors []chat.UID) {
	r := d.r
	seq := uint64(len(ch.Messages) + 1)
	people := slices.DeleteFunc(slices.Clone(authors), func(place chat.UID) bool { return place == 0 })
	x := chatmodel.ExportedMessage{ImportMessage: chat.ImportMessage{Seq: seq, Mark: d.uniqueText(),
		Author: pick(r, authors...),
		Date:   int64(1000 * d.serial)}}
	x.Body = "imported " + x.Mark + ";" + pick(r, "", "", " @u0", " @u1", " @channel")
	x.Edited = r.UpTo(5) == 0
	switch kind := r.UpTo(12); {
	case kind < 5 && seq > 1:
		root := &ch.Messages[r.LogUpTo(len(ch.Messages))-1]
		if root.Root != 0 {
			root = &ch.Messages[root.Root-1]
		}
		for i := range ch.Messages {
			ch.Messages[i].EndsThread = ch.Messages[i].EndsThread && ch.Messages[i].Root != root.Seq
		}
		root.OpensThread = true
		x.EndsThread = true
		x.Root = root.Seq
		x.Placement = pick(r, chat.InThread, chat.InThread, chat.InBoth)
	case kind == 5 && seq > 1:
		x.Quote = 1 + r.Next()%(seq-1)
	case kind == 6 && ch.Begin.Pair[0] == 0:
		x.Notice = true
		x.Edited = false
	case kind == 7:
		x.Body = ""
		x.Edited = false
	}
	for _, emoji := range []string{chatmodel.Emoji()[0], chatmodel.Emoji()[2], chatmodel.CustomEmoji} {
		if x.Body != "" && (r.UpTo(6) == 0 || (d.idsCollide && seq < 3)) { // most threads start at the first two messages
			x.Reactions = append(x.Reactions, chat.ImportedReaction{Emoji: emoji, By: people[r.UpTo(len(people)):]})
		}
	}
	if x.Body != "" && r.UpTo(6) == 0 {
		x.PinnedBy = pick(r, people...)
	}
	if x.Body != "" && !x.Notice && r.UpTo(8) == 0 {
		x.FileName = "f" + x.Mark
		x.FileBytes = fmt.Sprintf("%016x", r.Next())[:4+r.UpTo(13)]
	}
	if d.idsCollide {
		x.Mark = d.sourceID(int(seq))
	}
	ch.Messages = append(ch.Messages, x)
}

// useImportedConversation reads an imported conversation, with or without permission, and then sends a command that
// affects it.
func useImportedConversation(c *client.Client, r *plan.Roll, op plan.Op) {
	list := slices.DeleteFunc(allConversations(c), func(v *chatmodel.Conversation) bool { return v.Source == "" })
	if len(list) == 0 {
		return
	}
	v := list[len(list)-r.LogUpTo(len(list))]
	in := chat.Where{ID: v.ID}
	seq := pickActiveMessage(r, v)
	c.QueryAsync(r, replica.History{Conversation: v.ID})
	c.QueryAsync(r, pick[replica.Query](r, threadQuery(c, r, v, seq), threadQuery(c, r, v, seq),
		replica.ListConversations{Groups: true}, replica.ListRooms{},
		replica.ListConversations{Only: in}, replica.ListMembers{Room: in}, replica.ListAllRooms{},
		replica.ListAccounts{}, replica.ListPeople{},
		replica.Search{Words: fmt.Sprint("m", r.Next()), From: pick(r, "", "", "alerts", client.AccountName(op.To))}))
	if v.Importing(chatmodel.Now) && c.Cluster.Plan.HasErasure() && r.UpTo(4) == 0 {
		c.Pool.AskServer(r,
			pick[chat.Command](r, chat.DeleteRoom{Room: v.ID, Name: v.Name}, chat.SetRetention{Room: v.ID, Seconds: 1}))
		return
	}
	if c.Cluster.Plan.HasErasure() && v.Last() > 0 && r.UpTo(3) == 0 {
		expireImportedMessages(c, r, v)
		return
	}
	c.Send(pick[chat.Command](r, chat.React{In: in, Seq: seq,
		Emoji: pick(r, chatmodel.Emoji()[1], chatmodel.CustomEmoji), Remove: r.UpTo(3) == 0},
		chat.Send{To: conversationName(c, r, v), Body: uniqueText(c, r, op, 0), ReplyTo: seq,
			Placement: pick(r, chat.InThread, chat.InConversation)},
		chat.Edit{In: in, Seq: seq, Body: fmt.Sprintf("e%d.%d.0", c.Number, op.ID)}, chat.Unsend{In: in, Seq: seq},
		chat.Follow{In: in, Seq: seq},
		chat.MarkRead{In: in, Seq: r.Next() % (v.Last() + 1), Back: true}, chat.ChangeRoom{Op: chat.JoinRoom, Room: in},
		chat.ConfigureRoom{Op: chat.UnarchiveRoom, Room: in}))
}

func useImportedAccount(c *client.Client, r *plan.Roll, _ plan.Op) {
	if c.Account == c.Number {
		c.SwitchAccount(firstImportedNumber+r.UpTo(importedNameCount), r.UpTo(3) == 0, true)
	}
}
