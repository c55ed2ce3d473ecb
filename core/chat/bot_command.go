package chat

// A bot can give some commands with its token alone, inside a Post. They run as if one of its devices had given them, but take no
// lease and fence nobody. So any number of servers and devices can act for one bot at once.

// BotOf returns the bot whose token has this hash. It refuses any other token with NoSuchHook, and a suspended bot with Suspended.
func (s *State) BotOf(hash InviteHash) (UID, Code) {
	switch p := s.programs.byHash[hash]; {
	case p == nil || p.room != 0:
		return 0, NoSuchHook
	case p.account.suspended:
		return 0, Suspended
	default:
		return p.account.uid, OK
	}
}

// Carried decodes c.Command. It returns nil unless that is a Send, an Edit, an Unsend, a React, or the joining of a room.
func (c Post) Carried() Command {
	cmd, _ := DecodeCommand([]byte(c.Command))
	switch inner := cmd.(type) {
	case Send, Edit, Unsend, React:
		return cmd
	case ChangeRoom:
		if inner.Op == JoinRoom {
			return cmd
		}
	}
	return nil
}

func (s *State) applyCarried(x execution, p *program, c *Post) {
	cmd := c.Carried()
	evidence, err := DecodeEvidence([]byte(c.Evidence))
	if cmd == nil || err != nil || p.room != 0 {
		x.out.Result = Result{Code: NotAllowed}
		return
	}
	x.device, x.evidence, x.out.Result = &device{owner: p.account}, evidence, Result{}
	if cost := s.dailyCost(x.at, x.device, cmd, new(cmd.info())); cost > 0 {
		s.applyWithinDay(cmd, x, cost)
	} else {
		cmd.apply(s, x)
	}
	if x.out.Result.Code == OK {
		s.keepPost(x, p, c)
	}
}

// WaitingFile returns the stored file that an account has uploaded under a key, as long as no message names it. nil: there is none.
func (s *State) WaitingFile(owner UID, key uint64) *File {
	for _, f := range s.files.waiting {
		if f.owner == owner && f.upload == key && f.State == FileStored {
			return new(f.File)
		}
	}
	return nil
}
