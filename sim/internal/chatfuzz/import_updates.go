package chatfuzz

import (
	"fmt"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// continueImport updates an imported conversation from a newer export. Users change each message after the importer has
// read it.
func (c *fuzzer) continueImport(name string, v *chatmodel.Conversation) {
	c.commitAsOperator(chat.NoteImport{Key: c.exportID(), Note: "a note"})
	for range 5 {
		if since, _ := c.model.OpenImportUpdate(); since < uint64(v.ID) {
			c.commitAsOperator(chat.UpdateImport{})
		}
		if len(v.ImportedMessages()) > 0 && !v.Importing(chatmodel.Now) {
			c.sendUpdateStep(v)
		}
	}
	since, _ := c.model.OpenImportUpdate()
	c.commitAsOperator(chat.UpdateImport{End: pick(c, since, 1)})
	for range 3 {
		op := pick(c, chat.AdjustMakePrivate, chat.AdjustOp(1+c.randIntn(9)), chat.AdjustOp(1+c.randIntn(9)))
		c.commitAsOperator(chat.AdjustImport{Op: op, Room: v.ID, User: c.anyAccount().UID,
			Text: pick(c, c.roomName(), fmt.Sprint("#r", c.nextSerial()))})
	}
	c.queryAs(name, c.randomQueryAbout(name, v), c.randomSearch(""),
		replica.ListRooms{Archived: true, After: pick(c, "", fmt.Sprint("#a:", v.ID-1)), Limit: c.randIntn(3)})
}

func (c *fuzzer) sendUpdateStep(v *chatmodel.Conversation) {
	there := v.ImportedMessages()
	ordinal := 1 + c.randIntn(len(there))
	old := there[ordinal-1]
	since, steps := c.model.OpenImportUpdate()
	step := chat.ImportMessage{
		Conversation: v.ID, Seq: uint64(len(there) + 1), Author: pick(c, old.Author, old.Author, c.anyAccount().UID),
		Date: int64(c.nextSerial()), Body: c.anyText(600),
		Reactions: pick(
			c, nil, []chat.ImportedReaction{{Emoji: chatmodel.Emoji()[2], By: []chat.UID{c.anyAccount().UID}}},
		), PinnedBy: pick(c, 0, 0, c.anyAccount().UID),
		Note: "n", Late: chat.LateImport{Update: max(since, 1), Step: steps + 1, Basis: v.ImportBasis(uint64(ordinal)),
			Shows: c.oneIn(2)},
	}
	switch c.randIntn(5) {
	case 0, 1:
		step.Seq = uint64(ordinal)
		step.OpensThread = c.oneIn(2)
		step.Late.Amends = true
		step.Late.Unpins = c.oneIn(4)
		step.Late.Withdrawn = []chat.ImportedReaction{
			{Emoji: chatmodel.CustomEmoji, By: []chat.UID{c.anyAccount().UID}},
		}
	case 2, 3:
		step.Root = uint64(ordinal)
		step.Placement = pick(c, chat.InThread, chat.InBoth)
		step.EndsThread = c.oneIn(2)
	}
	in := chat.Where{ID: v.ID}
	if author := c.model.Account(old.Author); author != nil && c.oneIn(3) {
		c.sendAs(author.Name, pick[chat.Command](c, chat.Edit{In: in, Seq: old.Seq, Body: c.anyText(600)},
			chat.Unsend{In: in, Seq: old.Seq}))
	}
	c.sendAs(c.pickMemberName(v), pick[chat.Command](c, chat.React{In: in, Seq: old.Seq, Emoji: chatmodel.Emoji()[4]},
		chat.Follow{In: in, Seq: old.Seq},
		chat.Send{To: v.Name, Body: c.anyText(600), ReplyTo: old.Seq, Placement: chat.InThread}))
	if c.oneIn(2) {
		c.commitRound()
	}
	c.addCommand(Request{Query: replica.ImportMessages{List: []chat.ImportMessage{step}}})
	c.commitRound()
}
