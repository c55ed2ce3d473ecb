package chatfuzz

import (
	"fmt"

	"parley/core/chat"
	"parley/core/replica"
)

// signInToDeviceLimit signs in until it reaches the device limit, and then tries an unknown name with hide-names on.
func (c *fuzzer) signInToDeviceLimit(name string) {
	c.changeSettings("max-devices", "2")
	for range 3 {
		c.login(name, !c.oneIn(3))
		c.sendAs(name, chat.Void{})
		c.commitRound()
	}
	c.changeSettings("hide-names", "on")
	c.login(fmt.Sprint("nobody", c.nextSerial()), false)
	c.commitRound()
	// Turn the setting off again, because simulated clients sign up only when told that their name is unknown.
	c.commitAsOperator(chat.Set{Name: "hide-names", Value: "off"})
}

// addGuest has an ordinary member add a guest to a room. Then the named user tries to remove the guest, and so does
// that member.
func (c *fuzzer) addGuest(name string) {
	inviter := c.names[1]
	guest := c.names[2]
	c.commitAsOperator(chat.SetRole{Name: guest, Guest: !c.oneIn(4)})
	v := c.newRoom(c.administrator(), c.oneIn(3), append([]string{inviter}, c.names[3:]...)...)
	if v == nil {
		return
	}
	in := chat.Where{ID: v.ID}
	c.reopenFeed(name)
	c.sendAs(inviter, chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: guest})
	c.commitRound()
	for _, by := range []string{name, inviter} {
		c.queryAs(by, replica.ListMembers{Room: in})
		c.sendAs(by, chat.ChangeRoom{Op: chat.RemoveMember, Room: in, User: guest})
		c.commitRound()
	}
}
