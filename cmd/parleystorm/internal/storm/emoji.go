//go:build linux

package storm

import (
	"bytes"
	"image"
	"image/png"
	"maps"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/client"
)

// Users add custom emoji and remove their own. At the end, every user must see exactly the emoji that the acknowledged
// commands left.

var emojiWorkload = []operation{
	{"add-emoji", 2, (*person).addEmoji},
	{"remove-emoji", 1, func(p *person) bool {
		if len(p.ownEmoji) == 0 {
			return false
		}
		name := p.ownEmoji[0]
		p.ownEmoji = p.ownEmoji[1:]
		if !p.do(chat.RemoveEmoji{Name: name}) {
			p.failf("the emoji %s cannot be removed", name)
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.customEmoji, name)
		return true
	}},
}

func (p *person) addEmoji() bool {
	var picture bytes.Buffer
	// Writing to a buffer cannot fail.
	_ = png.Encode(&picture, image.NewGray(image.Rect(0, 0, 1+p.random.IntN(64), 1+p.random.IntN(64))))
	u := client.Upload{Name: p.uniqueText(), ForEmoji: true, Size: int64(picture.Len()),
		Content: bytes.NewReader(picture.Bytes()),
		Key:     p.random.Uint64() | 1}
	var f chat.File
	err := p.retryTransfer(func() (err error) {
		f, err = p.transport().Upload(p.ctx, u)
		return err
	})
	if err != nil || !p.do(chat.AddEmoji{Name: u.Name, File: f.ID}) {
		p.failf("the emoji %s cannot be added; its upload gives %+v and the error %v", u.Name, f, err)
		return false
	}
	p.ownEmoji = append(p.ownEmoji, u.Name)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.customEmoji[u.Name] = f.ID
	return true
}

// checkEmoji compares the cluster's emoji list with the acknowledged commands. All writes must have finished.
func (p *person) checkEmoji() {
	listed := map[string]chat.FileID{}
	for q, more := (replica.ListEmoji{}), true; more; {
		page := p.request(client.Request{Query: q}).Emoji
		if page == nil {
			p.failf("the list of emoji is refused")
			return
		}
		for _, e := range page.List {
			listed[e.Name] = e.File.ID
			q.After = e.Name
		}
		more = page.More
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !maps.Equal(listed, p.customEmoji) {
		p.failf("the custom emoji and their files are\n  %v\nand acknowledged were\n  %v", listed, p.customEmoji)
	}
}
