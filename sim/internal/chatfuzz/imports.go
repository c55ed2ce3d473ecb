package chatfuzz

import (
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// This file exercises the commands of docs/internals/rules/imports.md, including ones that no real importer would send.

// exportID returns an ID for an object in an export. The ID is usually new.
func (c *fuzzer) exportID() string {
	if c.oneIn(5) {
		return pick(c, "", "again", "again")
	}
	return fmt.Sprint("export/S", c.nextSerial())
}

func (c *fuzzer) importAccounts(name string) {
	c.commitAsOperator(pick[chat.Command](c, chat.RecordImport{Accounts: 2}, chat.RecordExport{Private: c.oneIn(2)}))
	for range 2 {
		cmd := chat.ImportAccount{Source: c.exportID(), Name: pick(c, "ivy", "jon", name, c.borderlineName("")),
			DisplayName: "Zoë", Title: "cook",
			Role: pick(c, chat.AsMember, chat.AsMember, chat.AsGuest, chat.AsBot, chat.AsDeleted, chat.AsLabel)}
		if c.oneIn(4) {
			cmd.Name = name
			cmd.Existing = c.anyAccount().UID
		}
		c.commitAsOperator(cmd)
		c.commitAsOperator(chat.RematchImport{Source: cmd.Source, UID: c.anyAccount().UID})
	}
}

// importConversation imports a room, group DM or direct conversation while users keep working. The import may stay
// unfinished.
func (c *fuzzer) importConversation(name string) {
	begin := chat.BeginImport{Source: c.exportID(),
		Name: pick(c, c.roomName(), c.roomName(), c.roomName(), c.unicodeName()), Private: !c.oneIn(3)}
	if c.oneIn(3) {
		begin.Pair = [2]chat.UID{c.anyAccount().UID, c.anyAccount().UID}
	}
	c.commitAsOperator(begin)
	v := c.model.ImportedConversation(begin.Source)
	if v == nil {
		v = pick(c, c.model.Conversations()...)
	}
	for range pick(c, 0, 3, 6, 9) {
		c.importMessage(v, begin.Pair)
		if c.oneIn(6) {
			c.randomRound(2)
		}
	}
	c.queryAs(name, c.randomQueryAbout(name, v))
	c.finishImport(v, !begin.Private)
	c.importMessage(v, begin.Pair)
	c.finishImport(v, true)
	c.continueImport(name, v)
	reader := c.pickMemberName(v)
	c.sendAs(reader, chat.React{In: chat.Where{ID: v.ID}, Seq: c.pickThreadRoot(reader, v), Emoji: chatmodel.CustomEmoji})
	c.readEveryWay(reader, chat.Where{ID: v.ID})
}

// importWithLimitedHistory imports a private room whose members may read from different messages on.
func (c *fuzzer) importWithLimitedHistory(string) {
	owner, other := c.twoUsers()
	begin := chat.BeginImport{Source: fmt.Sprint("S", c.nextSerial()), Name: fmt.Sprint("#r", c.nextSerial()),
		Private: true}
	c.commitAsOperator(begin)
	v := c.model.ImportedConversation(begin.Source)
	if v == nil || c.account(owner) == nil || c.account(other) == nil {
		return
	}
	members := []chat.UID{c.account(owner).UID, c.account(other).UID}
	for range 3 {
		c.importMessage(v, [2]chat.UID(members))
	}
	c.commitAsOperator(chat.FinishLimitedImport{
		Finish: chat.FinishImport{Conversation: v.ID, Name: begin.Name, Members: members, Owners: members[:1]},
		First:  []uint64{1, uint64(1 + c.randIntn(int(v.Last())+1))},
	})
	c.readEveryWay(other, chat.Where{ID: v.ID})
}

func (c *fuzzer) importMessage(v *chatmodel.Conversation, pair [2]chat.UID) {
	msg := chat.ImportMessage{Conversation: v.ID, Seq: v.Last() + 1, Mark: fmt.Sprint(c.nextSerial()),
		Author: c.anyAccount().UID,
		Date:   int64(c.nextSerial()), Body: c.anyText(600), Edited: c.oneIn(4), OpensThread: !c.oneIn(3)}
	if pair[0] != 0 && !c.oneIn(4) {
		msg.Author = pick(c, pair[:]...)
	}
	switch n, earlier := c.randIntn(16), v.Last()-min(v.Last(), uint64(c.randIntn(3))); {
	case n == 0:
		msg.Seq = max(1, earlier)
	case n == 1:
		msg.Notice = true
		msg.Author = pick(c, 0, msg.Author)
	case n < 4:
		msg.Quote = pick(c, earlier, msg.Seq)
	case n < 12 && earlier > 0:
		msg.Root = earlier
		msg.Placement = pick(c, chat.InThread, chat.InBoth)
		msg.OpensThread = c.oneIn(12)
		msg.EndsThread = c.oneIn(2)
	}
	for range pick(c, 0, 0, 1, 3) {
		msg.Reactions = append(msg.Reactions,
			chat.ImportedReaction{Emoji: pick(c, chatmodel.CustomEmoji, pick(c, chatmodel.Emoji()[:4]...)),
				By: []chat.UID{c.anyAccount().UID, c.anyAccount().UID}})
	}
	if c.oneIn(5) {
		msg.PinnedBy = c.anyAccount().UID
	}
	c.addCommand(Request{Query: replica.ImportMessages{List: []chat.ImportMessage{msg}}})
	c.commitRound()
}

func (c *fuzzer) finishImport(v *chatmodel.Conversation, asRoom bool) {
	cmd := chat.FinishImport{Conversation: v.ID, Topic: "old", Archived: c.oneIn(5)}
	for range 2 + c.randIntn(4) {
		if uid := c.anyAccount().UID; !slices.Contains(cmd.Members, uid) || c.oneIn(8) {
			cmd.Members = append(cmd.Members, uid)
		}
	}
	cmd.Owners = cmd.Members[:c.randIntn(2)]
	if asRoom {
		cmd.Name = pick(c, c.roomName(), chat.General, fmt.Sprint("#r", c.nextSerial()), c.borderlineName("#"))
	}
	if !asRoom || !c.oneIn(2) {
		c.commitAsOperator(cmd)
		return
	}
	limited := chat.FinishLimitedImport{Finish: cmd}
	for range len(cmd.Members) - pick(c, 0, 0, 0, 0, 0, 1) {
		limited.First = append(limited.First, uint64(1+c.randIntn(int(v.Last())+1)))
	}
	c.commitAsOperator(limited)
}
