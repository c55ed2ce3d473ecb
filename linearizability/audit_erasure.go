package linearizability

// auditErasure checks that a page of history contains no text of an erased account or a deleted room, if it was
// requested after the erasure was acknowledged. Porcupine checks the same for a single deleted message. Pushes are
// exempt, because they may have been in transit, and stale reads are not recorded.
func (k *checker) auditErasure() {
	accounts := map[uint64]*call{} // the first acknowledged erasure of each account and room
	rooms := map[uint64]*call{}
	for _, c := range k.calls {
		switch {
		case !c.succeeded():
		case c.Erase:
			recordErasure(accounts, k.uidByDevice[c.Dev], c)
		case c.isAdminOp(AdminErase):
			recordErasure(accounts, c.UID, c)
		case c.isAdminOp(AdminDeleteRoom):
			recordErasure(rooms, c.Room, c)
		case c.isPageRead():
			for _, m := range c.answer.Rows {
				for _, erasure := range []*call{accounts[m.author], rooms[c.answer.Room]} {
					if erasure != nil && erasure.to < c.from && m.text != "" {
						k.violation(RuleErasure, []*call{c, erasure}, "%s read %s in %s (call %d) after %s had erased it (call %d)",
							k.describeCaller(c), k.describeMessage(m), k.objectName(k.objectOf(c)), c.ID, k.describeCaller(erasure), erasure.ID)
					}
				}
			}
		}
	}
}

func recordErasure(first map[uint64]*call, id uint64, c *call) {
	if id != 0 && (first[id] == nil || c.to < first[id].to) {
		first[id] = c
	}
}
