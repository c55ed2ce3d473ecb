package chatfuzz

import (
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
)

// expireImportedMessages imports a room in which some messages are dated over an hour ago, and sets a retention of one
// hour. A settings change may race with the expiry.
func (c *fuzzer) expireImportedMessages(name string) {
	const hourMs = 3_600_000
	begin := chat.BeginImport{Source: fmt.Sprint("S", c.nextSerial()), Name: fmt.Sprint("#r", c.nextSerial())}
	c.commitAsOperator(begin)
	v := c.model.ImportedConversation(begin.Source)
	if v == nil {
		return
	}
	hours := pick(c, []int64{0, 1, 2, 3}, []int64{0, 1, 2, 3}, []int64{0, 3, 0, 0})
	for _, i := range hours {
		c.addCommand(Request{Query: replica.ImportMessages{
			List: []chat.ImportMessage{{Conversation: v.ID, Seq: v.Last() + 1, Date: i * hourMs, Body: "old"}},
		}})
		c.commitRound()
	}
	c.commitAsOperator(chat.FinishImport{Conversation: v.ID, Name: begin.Name})
	c.sendAs(name, chat.ChangeRoom{Op: chat.JoinRoom, Room: chat.Where{ID: v.ID}})
	c.sendTexts(name, begin.Name, 1)
	c.commitAsOperator(chat.SetRetention{Room: v.ID, Seconds: hourMs / 1000})
	today := pick[int64](c, -1, hourMs, 3*hourMs, 3*hourMs, 1e14)
	preview := replica.PreviewErasure{Kind: replica.PreviewRetention, Name: begin.Name, Seconds: 60,
		DateMs: today, Pins: true}
	// With unsorted dates, the preview's count would only be a bound.
	if !slices.IsSorted(hours) {
		preview.Seconds = chat.KeepForever
	}
	c.queryAs(c.administrator(), preview)
	c.commitAsOperator(chat.AgeImports{DateMs: today})
	if c.oneIn(3) {
		c.commitAsOperator(pick[chat.Command](c, chat.AgeImports{}, chat.SetRetention{Room: v.ID, Seconds: chat.KeepForever}))
	}
	c.queryAs(c.administrator(), preview)
	c.sendTexts(name, begin.Name, 1)
	c.readEveryWay(name, chat.Where{ID: v.ID})
	c.commitAsOperator(chat.AgeImports{})
}
