package workload

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/client"
	"parley/sim/internal/service"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// filesFeature makes users upload, send, download and delete attachments. Package world simulates the transfers and
// their faults.

func filesFeature() world.Feature {
	return world.Feature{
		Name: "files",
		Mix:  addFiles,
		Ops: []world.Operation{
			{Kind: service.DoUpload, Do: upload},
			{Kind: service.DoFileRead, Do: readFiles},
			{Kind: service.DoUnshare, Do: removeAttachment},
		},
	}
}

// addFiles replaces a third of the operations in half of the plans with rooms.
func addFiles(p *plan.Plan, r *plan.Roll) {
	if !p.HasRooms() || r.UpTo(2) == 0 {
		return
	}
	for i := range p.Ops {
		if r.UpTo(3) == 0 && p.Ops[i].Kind != doChatFuzz {
			p.Ops[i].Kind = pick(r, service.DoUpload, service.DoUpload, service.DoUpload, service.DoFileRead,
				service.DoFileRead, service.DoUnshare)
		}
	}
}

// drawUpload returns a random upload, which is occasionally empty or identical to others. Its name is unique unless
// identifiers collide.
func drawUpload(c *client.Client, r *plan.Roll, op plan.Op, i int) client.Upload {
	name := fmt.Sprintf("f%d.%d.%d", c.Number, op.ID, i)
	u := client.Upload{Name: pick(r, "", "", "../", "@u0 `") + name,
		Bytes: fmt.Sprintf("%016x", r.Next())[:4+r.UpTo(13)], Type: "text/plain"}
	if cl := c.Cluster; cl.SharesIdentifiers() {
		u.Name = fmt.Sprint("f", byte(cl.Identifier(r.Next())))
		u.Bytes = fmt.Sprintf("%08x", uint32(cl.Identifier(r.Next()))) + pick(r, "", "", "", " and more")
	}
	switch r.UpTo(24) {
	case 0:
		u.Bytes = ""
	case 1, 2, 3:
		u.Bytes = "the same"
	}
	if r.UpTo(4) > 0 {
		u.Type = "image/png"
		u.Width = 64
	}
	return u
}

func upload(c *client.Client, r *plan.Roll, op plan.Op) {
	if r.UpTo(16) == 0 {
		c.Pool.AskServer(r, chat.Set{Name: "max-file", Value: pick(r, "12B", "100MiB", "100MiB")})
	} else if r.UpTo(12) == 0 {
		c.Pool.AskServer(r,
			chat.Set{Name: pick(r, "file-quota", "file-quota-cluster"), Value: pick(r, "30B", "200B", "off", "off")})
	} else if r.UpTo(12) == 0 {
		c.Pool.AskServer(r, chat.Set{Name: "guest-daily-files", Value: pick(r, "15B", "60B", "off")})
		c.Pool.AskServer(r, chat.SetRole{Name: client.AccountName(c.Account), Guest: true})
	}
	var list []client.Upload
	for i := range r.LogUpTo(3) {
		list = append(list, drawUpload(c, r, op, i))
	}
	c.Upload(r, list, func(files []chat.File) {
		switch kind := r.UpTo(12); {
		case len(files) == 0, kind == 0:
		case kind == 1:
			c.Send(chat.DropFile{File: files[0].ID})
		case kind < 4:
			c.Send(chat.SetPhoto{File: files[0].ID})
			c.QueryAsync(r, replica.ListPeople{})
		default:
			c.Send(messageWithFiles(c, r, op, files))
		}
	})
}

// messageWithFiles returns a message with attachments for a room, a thread, a group or one user.
func messageWithFiles(c *client.Client, r *plan.Roll, op plan.Op, files []chat.File) chat.Send {
	var ids []chat.FileID
	var names []string
	for _, f := range files {
		ids = append(ids, f.ID)
		names = append(names, f.Name)
	}
	v, root := pickHotMessage(c, r)
	cmd := chat.Send{To: conversationName(c, r, v), Body: chat.WithFiles(pick(r, "", uniqueText(c, r, op, 0)), names...),
		Files: chat.FileIDsOf(ids...)}
	if c.Cluster.SharesIdentifiers() { // the names alone would not make the text unique
		cmd.Body = chat.WithFiles(uniqueText(c, r, op, 0), names...)
	}
	switch kind := r.UpTo(8); {
	case kind < 2 && root != 0:
		cmd.ReplyTo = root
		cmd.Placement = pick(r, chat.InThread, chat.InBoth)
	case kind == 2:
		cmd.To = drawGroupDMName(c, r, op)
	case kind < 5:
		cmd.To = client.AccountName(op.To)
	}
	return cmd
}

// someFile returns a random file, or nil. It prefers recent files, and usually picks one that still exists and
// satisfies fits.
func someFile(c *client.Client, r *plan.Roll, fits func(*chatmodel.File) bool) *chatmodel.File {
	list := chatModel(c).Files()
	if r.UpTo(6) > 0 {
		list = slices.DeleteFunc(slices.Clone(list), func(f *chatmodel.File) bool {
			return f.State(chatmodel.Now) == 0 || !fits(f)
		})
	}
	if len(list) == 0 {
		return nil
	}
	return list[len(list)-r.LogUpTo(len(list))]
}

// readFiles downloads a file and reads the data that refers to it, with or without permission. A new member of a
// private room often tries a file from before it joined.
func readFiles(c *client.Client, r *plan.Roll, op plan.Op) {
	fits := func(f *chatmodel.File) bool {
		if f.Message == nil || f.State(chatmodel.Now) == 0 {
			return false
		}
		v := chatModel(c).Conversation(f.Message.Conversation)
		return clientMembership(c, v) != nil && f.Message.Seq < v.FirstReadableSeq(clientAccount(c), chatmodel.Now)
	}
	if op.ID%2 == 0 || !slices.ContainsFunc(chatModel(c).Files(), fits) {
		fits = func(*chatmodel.File) bool { return true }
	}
	f := someFile(c, r, fits)
	if f == nil {
		upload(c, r, op)
		return
	}
	c.Download(r, f.Key().ID)
	if f.Message == nil {
		c.QueryAsync(r, replica.ListPeople{})
		c.Pool.Files.QueryMissingFiles(r)
		return
	}
	in := chat.Where{ID: f.Message.Conversation}
	c.QueryAsync(r, replica.History{Conversation: in.ID, After: f.Message.Seq - 1, Limit: 2})
	c.Read(replica.ListMessages{Kind: replica.Files, In: in, Limit: pick(r, 0, 1, 2),
		Before: pick(r, 0, 0, f.Message.Seq)})
}

// removeAttachment usually deletes or edits one of the user's messages with attachments. Otherwise it tries to drop or
// reuse a file, which is rarely allowed.
func removeAttachment(c *client.Client, r *plan.Roll, op plan.Op) {
	f := someFile(c, r, func(f *chatmodel.File) bool { return f.Owner == clientAccount(c) })
	if f == nil {
		upload(c, r, op)
		return
	}
	file := f.At(chatmodel.Now)
	switch kind, msg := r.UpTo(8), f.Message; {
	case msg != nil && kind < 5:
		c.Send(chat.Unsend{In: chat.Where{ID: msg.Conversation}, Seq: msg.Seq})
	case msg != nil && kind == 5:
		c.Send(chat.Edit{In: chat.Where{ID: msg.Conversation}, Seq: msg.Seq,
			Body: fmt.Sprintf("e%d.%d.0", c.Number, op.ID)})
	case kind < 4:
		c.Send(pick[chat.Command](r, chat.DropFile{File: file.ID}, chat.SetPhoto{File: file.ID}, chat.SetPhoto{}))
	default:
		cmd := messageWithFiles(c, r, op, pick(r, []chat.File{file}, []chat.File{file}, []chat.File{file, file}))
		cmd.Body = uniqueText(c, r, op, 0) + pick(r, "", "\n"+chat.WithFiles("", file.Name))
		c.Send(cmd)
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
func drawEmojiUpload(m *chatmodel.Model, r *plan.Roll) client.Upload {
	u := client.Upload{Name: drawEmojiName(m, r), Bytes: fmt.Sprintf("%016x", r.Next())[:4+r.UpTo(9)], Width: 64}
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
