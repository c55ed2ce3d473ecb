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

// People add custom emoji, use them and remove them, while their rights change. The faults of files reach these files too.

const doEmoji plan.OpKind = "emoji"

func emojiFeature() world.Feature {
	return world.Feature{Name: "custom emoji", Mix: addEmojiOps, Ops: []world.Operation{{Kind: doEmoji, Do: useEmoji}}}
}

// addEmojiOps replaces a third of the ops, in most of the plans that have files and the newest level. Uploads stay.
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

// drawEmojiName has few names, so that they are often taken. One is that of the reactions which imports bring.
func drawEmojiName(r *plan.Roll) string {
	return pick(r, strings.Trim(chatmodel.CustomEmoji, ":"), "e1", "e2", "+1-ish", "é")
}

// drawEmojiUpload is mostly one that a server has checked. Apply must refuse the others.
func drawEmojiUpload(r *plan.Roll) world.Upload {
	u := world.Upload{Name: drawEmojiName(r), Bytes: fmt.Sprintf("%016x", r.Next())[:4+r.UpTo(9)], Width: 64}
	u.Type = "image/gif" + chatmodel.ForEmoji
	switch r.UpTo(20) {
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
	if model(c).Level() < chat.Everyday {
		askUpgrade(c.World, r)
		return
	}
	all := model(c).CustomEmoji(chatmodel.Now)
	kind := r.UpTo(12)
	if len(all) == 0 || kind < 4 {
		addEmoji(c, r)
		return
	}
	f := pick(r, all...)
	name := pick(r, f.At(chatmodel.Now).Name, f.At(chatmodel.Now).Name, drawEmojiName(r))
	switch {
	case kind < 7:
		reactWithName(c, r, op, name)
	case kind < 9:
		c.Send(chat.RemoveEmoji{Name: name})
	case kind == 9:
		changeEmojiRights(c, r, f)
	}
	c.Download(r, f.Key().ID)
	c.AskAside(r, pick(r, replica.ListEmoji{}, replica.ListEmoji{After: name, Limit: 1}, replica.ListEmoji{Only: name + ",e1"}))
}

func addEmoji(c *world.Client, r *plan.Roll) {
	c.Upload(r, []world.Upload{drawEmojiUpload(r)}, func(files []chat.File) {
		for _, f := range files {
			add := chat.AddEmoji{Name: f.Name, File: f.ID}
			switch other := someFile(c, r, func(f *chatmodel.File) bool { return f.Waits(chatmodel.Now) }); r.UpTo(16) {
			case 0:
				add.Name = drawEmojiName(r)
			case 1:
				if other != nil {
					add = chat.AddEmoji{Name: other.At(chatmodel.Now).Name, File: other.Key().ID}
				}
			}
			c.Send(add)
			c.Send(chat.DropFile{File: f.ID}) // it frees the file only if that was refused
		}
	})
}

func reactWithName(c *world.Client, r *plan.Roll, op plan.Op, name string) {
	v, seq := meetingPlace(c, r)
	if v.Last() == 0 {
		c.Send(chat.Send{To: address(c, r, v), Body: text(c, r, op, 0)})
		return
	}
	c.Send(chat.React{In: where(c, r, v), Seq: seq, Emoji: ":" + name + ":", Remove: r.UpTo(4) == 0})
}

// changeEmojiRights has an operator change what decides about the emoji f, remove it, or delete who has added it.
func changeEmojiRights(c *world.Client, r *plan.Roll, f *chatmodel.File) {
	if f.Owner != nil && f.Owner != account(c) && r.UpTo(4) == 0 {
		c.World.AskServer(r, chat.DeleteUser{Name: f.Owner.Name, UID: f.Owner.UID, Date: c.World.Date()})
		return
	}
	c.World.AskServer(r, pick[chat.Command](r,
		chat.Set{Name: "add-emoji", Value: "admins"}, chat.Set{Name: "add-emoji", Value: "members"},
		chat.Set{Name: "add-emoji", Value: "members"},
		chat.SetRole{Name: world.AccountName(c.Account), Guest: r.UpTo(2) == 0}, chat.Set{Name: "file-quota", Value: pick(r, "20B", "off")},
		chat.RemoveEmoji{Name: f.At(chatmodel.Now).Name}))
}
