package chat

// A bot can submit some commands with only its token, wrapped in a Post. They run as if one of its devices had
// submitted them, but take no session lease and lock out no other device. Any number of servers and devices can
// therefore act for one bot concurrently.

// ByToken returns the bot whose token has this hash. It rejects any other token with NoSuchHook, a suspended bot with
// Suspended, and a paused bot with Paused.
func (bs *Bots) ByToken(hash InviteHash) (UID, Code) {
	switch p := bs.byHash[hash]; {
	case p == nil || p.room != 0:
		return 0, NoSuchHook
	case p.account.suspended:
		return 0, Suspended
	case bs.s.revocations.pauseOf(p.account.uid) != 0:
		return 0, Paused
	default:
		return p.account.uid, OK
	}
}

// AuthenticateUploader is like ByToken, but it also accepts the token of a webhook. Servers upload the full text of a
// long post on its behalf.
func (bs *Bots) AuthenticateUploader(hash InviteHash) (UID, Code) {
	if p := bs.byHash[hash]; p != nil && bs.isHookAllowedToUpload(p.account.uid) {
		return p.account.uid, OK
	}
	return bs.ByToken(hash)
}

func (bs *Bots) isHookAllowedToUpload(uid UID) bool {
	p := bs.find(uid)
	return bs.s.level >= levelHookUploads && p != nil && p.isHook() && bs.s.revocations.pauseOf(uid) == 0
}

// InnerCommand decodes the command that this Post wraps. It returns nil if bots may not submit that command, even at the
// newest feature level.
func (c Post) InnerCommand() Command {
	if cmd, _ := DecodeCommand([]byte(c.Command)); isBotCommand(cmd, NewestLevel) {
		return cmd
	}
	return nil
}

func isBotCommand(cmd Command, level uint8) bool {
	switch c := cmd.(type) {
	case Send, Edit, Unsend, React:
		return true
	case Schedule:
		return level >= levelScheduling && c.Kind == ScheduledMessage
	case ChangeScheduled, ManageScheduled:
		return level >= levelScheduling
	case HandleInteraction:
		return level >= levelInteractions
	case Respond, RespondPublicly, ChangeForm:
		return level >= LevelPrivateItems
	case Pin:
		return level >= levelBotRoomCommands
	case ChangeUserGroup:
		return level >= LevelUserGroups
	case ChangeRoom:
		return c.Op == JoinRoom || (level >= levelBotRoomCommands && c.Op != RemoveMember && c.Op != SetMemberRole)
	}
	return false
}

func (bs *Bots) applyCommand(x execution, p *integration, c *Post) {
	cmd := c.InnerCommand()
	evidence, err := DecodeEvidence([]byte(c.Evidence))
	if !isBotCommand(cmd, x.at.Level) || err != nil || p.room != 0 {
		x.out.Result = Result{Code: NotAllowed}
		return
	}
	x.device = &device{owner: p.account}
	x.evidence = evidence
	x.out.Result = Result{}
	if cost := bs.s.dailyCost(x.at, x.device, cmd, new(cmd.info())); cost > 0 {
		bs.s.dailyLimit.applyWithinDay(cmd, x, cost)
	} else {
		cmd.apply(bs.s, x)
	}
	if x.out.Result.Code == OK {
		bs.savePost(x, p, c)
	}
	record(x.at, p.account.name, cmd, x.out)
}

// AttachedFile is a file together with its owner and the message that it is attached to.
type AttachedFile struct {
	File
	Owner        UID
	Conversation ConversationID // 0 if the file is not attached yet
	Seq          uint64
}
