package chatfuzz

import (
	"fmt"

	"parley/core/chat"
	"parley/sim/internal/chatmodel"
)

// restoreRooms restores two rooms, because the random choices make many restores fail.
func (c *fuzzer) restoreRooms(name string) {
	c.restoreRoom(name)
	c.restoreRoom(name)
}

// restoreRoom deletes a room and restores it through an import. Users then use the restored room, and a newer export
// updates it.
func (c *fuzzer) restoreRoom(name string) {
	former := c.newRoom(name, c.oneIn(2))
	if former == nil {
		return
	}
	if !c.oneIn(8) {
		c.commitAsOperator(chat.DeleteRoom{Room: former.ID, Name: former.Name})
	}
	begin := chat.BeginImport{Source: fmt.Sprint("backup ", c.nextSerial()), Name: former.Name, Private: !c.oneIn(4)}
	c.commitAsOperator(begin)
	v := c.model.ImportedConversation(begin.Source)
	if v == nil {
		return
	}
	for range 5 {
		c.importMessage(v, begin.Pair)
	}
	cmd := c.finishRestoreCommand(v, former)
	away := c.anyUserName()
	if c.oneIn(3) {
		c.commitAsOperator(chat.Suspend{Name: away})
		c.commitAsOperator(cmd)
		c.commitAsOperator(chat.Resume{Name: away})
	}
	c.commitAsOperator(cmd)
	in := chat.Where{ID: v.ID}
	c.readEveryWay(c.pickMemberName(v), in)
	leaver := c.pickMemberName(v)
	c.sendAs(leaver, pick[chat.Command](c, chat.ChangeRoom{Op: chat.LeaveRoom, Room: in},
		chat.MarkRead{In: in, Back: true}))
	c.sendAs(c.pickMemberName(v), chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: leaver})
	c.continueImport(name, v)
	c.readEveryWay(leaver, in)
}

func (c *fuzzer) finishRestoreCommand(v, former *chatmodel.Conversation) chat.FinishRestore {
	cmd := chat.FinishRestore{Finish: chat.FinishImport{Conversation: v.ID, Name: v.Name}, Former: former.ID, Backup: 1}
	cmd.OwnersOnly = c.model.Level() >= chat.LevelRestoredOwnersOnly && v.Last()%2 == 0
	limited := v.Private != c.oneIn(6)
	for _, name := range c.names {
		a := c.account(name)
		if a == nil {
			continue
		}
		cmd.Finish.Members = append(cmd.Finish.Members, a.UID)
		cmd.Finish.Owners = []chat.UID{a.UID}
		if limited {
			cmd.First = append(cmd.First, uint64(1+c.randIntn(int(v.Last())+1)))
		}
	}
	if last := v.Last(); last > 1 {
		cmd.Origin = chat.ImportOrigin{Source: c.exportID(), Mark: "m", Messages: uint64(c.randIntn(int(last))),
			Late: []uint64{last, last}}
	}
	return cmd
}
