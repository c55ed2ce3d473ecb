package workload

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// doEmoji adds, uses and removes custom emoji while users' permissions change. Attachment faults affect these files
// too. Clients rarely provoke a rejection, because the linearizability checker doesn't model those.

const doEmoji plan.OpKind = "emoji"

func emojiFeature() world.Feature {
	return world.Feature{Name: "custom emoji", Mix: addEmojiOps, Ops: []world.Operation{{Kind: doEmoji, Do: useEmoji}}}
}

// addEmojiOps replaces a third of the operations, other than uploads, in most plans that have files and the newest
// level.
func addEmojiOps(p *plan.Plan, r *plan.Roll) {
	hasFiles := slices.ContainsFunc(p.Ops, func(op plan.Op) bool { return op.Kind == world.DoUpload })
	if !hasFiles || !p.Newest || r.UpTo(4) == 0 {
		return
	}
	for i, op := range p.Ops {
		if r.UpTo(3) == 0 && op.Kind != doCrowd && op.Kind != world.DoUpload {
			p.Ops[i].Kind = doEmoji
		}
	}
}

// drawEmojiName returns an emoji name that is usually free. One candidate is the name that imported reactions use.
func drawEmojiName(m *chatmodel.Model, r *plan.Roll) string {
	name := pick(r, strings.Trim(chatmodel.CustomEmoji, ":"), "e1", "+1-ish", "é")
	isTaken := slices.ContainsFunc(m.CustomEmoji(chatmodel.Now), func(f *chatmodel.File) bool {
		return f.At(chatmodel.Now).Name == name
	})
	if isTaken && r.UpTo(8) > 0 {
		return fmt.Sprint("j", r.UpTo(1000))
	}
	return name
}

// drawEmojiUpload usually returns an upload that a server has validated as an emoji. Apply must reject the others.
func drawEmojiUpload(m *chatmodel.Model, r *plan.Roll) world.Upload {
	u := world.Upload{Name: drawEmojiName(m, r), Bytes: fmt.Sprintf("%016x", r.Next())[:4+r.UpTo(9)], Width: 64}
	u.Type = "image/gif" + chatmodel.ForEmoji
	switch r.UpTo(50) {
	case 0:
		u.Type = "image/gif"
	case 1:
		u.Width = pick[uint32](r, 1024, 1025)
	case 2:
		u.Name = "No Name"
	}
	return u
}

func useEmoji(c *world.Client, r *plan.Roll, op plan.Op) {
	m := model(c)
	all := m.CustomEmoji(chatmodel.Now)
	kind := r.UpTo(12)
	anyway := r.UpTo(8) == 0
	switch wantsToAdd := len(all) == 0 || kind < 4; {
	case wantsToAdd && (anyway || m.MayAddEmoji(account(c))):
		addEmoji(c, r)
		return
	case len(all) == 0:
		c.World.AskServer(r, chat.Set{Name: "add-emoji", Value: "members"})
		return
	}
	f := pick(r, all...)
	name := f.At(chatmodel.Now).Name
	switch {
	case kind < 7 && anyway:
		reactWithName(c, r, op, "absent")
	case kind < 7:
		reactWithName(c, r, op, name)
	case kind < 9 && (anyway || f.MayBeRemovedBy(account(c), chatmodel.Now)):
		c.Send(chat.RemoveEmoji{Name: name})
	case kind == 9:
		changeEmojiRights(c, r, f)
	}
	c.Download(r, f.Key().ID)
	c.QueryAsync(r, pick(r, replica.ListEmoji{}, replica.ListEmoji{After: name, Limit: 1},
		replica.ListEmoji{Only: name + ",e1"}))
}

// addEmoji uploads and adds an emoji. It occasionally uses a different name than the upload's, or any user's pending
// upload.
func addEmoji(c *world.Client, r *plan.Roll) {
	c.Upload(r, []world.Upload{drawEmojiUpload(model(c), r)}, func(files []chat.File) {
		for _, f := range files {
			other := someFile(c, r, func(f *chatmodel.File) bool { return f.IsPending(chatmodel.Now) })
			if kind := r.UpTo(40); kind == 0 {
				f.Name = drawEmojiName(model(c), r)
			} else if kind == 1 && other != nil {
				f = other.At(chatmodel.Now)
			}
			c.Send(chat.AddEmoji{Name: f.Name, File: f.ID})
		}
	})
}

func reactWithName(c *world.Client, r *plan.Roll, op plan.Op, name string) {
	v, seq := pickHotMessage(c, r)
	if v.Last() == 0 {
		c.Send(chat.Send{To: conversationName(c, r, v), Body: uniqueText(c, r, op, 0)})
		return
	}
	c.Send(chat.React{In: where(c, r, v), Seq: seq, Emoji: ":" + name + ":", Remove: r.UpTo(4) == 0})
}

// changeEmojiRights makes an operator change a setting or role that affects the emoji f, remove the emoji, or delete
// the user who added it.
func changeEmojiRights(c *world.Client, r *plan.Roll, f *chatmodel.File) {
	if f.Owner != nil && f.Owner != account(c) && r.UpTo(4) == 0 {
		c.World.AskServer(r, chat.DeleteUser{Name: f.Owner.Name, UID: f.Owner.UID, Date: c.World.Date()})
		return
	}
	c.World.AskServer(r, pick[chat.Command](r,
		chat.Set{Name: "add-emoji", Value: "admins"}, chat.Set{Name: "add-emoji", Value: "members"},
		chat.Set{Name: "add-emoji", Value: "members"},
		chat.SetRole{Name: world.AccountName(c.Account), Guest: r.UpTo(2) == 0},
		chat.Set{Name: "file-quota", Value: pick(r, "20B", "off")},
		chat.RemoveEmoji{Name: f.At(chatmodel.Now).Name}))
}
