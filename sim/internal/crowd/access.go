package crowd

import (
	"fmt"

	"parley/core/chat"
	"parley/core/replica"
)

// signInOften reaches the limit of devices, and tries a name that nobody has.
func (c *crowd) signInOften(name string) {
	c.set("max-devices", "2")
	for range 3 {
		c.login(name, !c.oneIn(3))
		c.do(name, chat.Void{})
		c.commit()
	}
	if c.model.Level() < chat.Upkeep {
		return
	}
	c.set("hide-names", "on")
	c.login(fmt.Sprint("nobody", c.next()), false)
	c.commit()
	// the clients of a world sign up when they hear that their name is unknown
	c.operate(chat.Set{Name: "hide-names", Value: "off"})
}

// addGuest has a plain member add a guest to a room. Then somebody tries to remove it, and so does that member.
func (c *crowd) addGuest(name string) {
	inviter := c.names[1]
	guest := c.names[2]
	c.operate(chat.SetRole{Name: guest, Guest: !c.oneIn(4)})
	v := c.newRoom(c.administrator(), c.oneIn(3), append([]string{inviter}, c.names[3:]...)...)
	if v == nil {
		return
	}
	in := chat.Where{ID: v.ID}
	c.attach(name)
	c.do(inviter, chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: guest})
	c.commit()
	for _, by := range []string{name, inviter} {
		c.ask(by, replica.ListMembers{Room: in})
		c.do(by, chat.ChangeRoom{Op: chat.RemoveMember, Room: in, User: guest})
		c.commit()
	}
}
