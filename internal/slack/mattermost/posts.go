package mattermost

import (
	"cmp"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"parley/internal/slack/archive"
)

// This file converts posts to Slack's records. Their text stays Markdown until the importer has planned the names.
//
// Posts have no IDs. A record's ts is the post's millisecond, followed by its rank among the conversation's posts in that
// millisecond. The rank can differ in the next export, so the importer pairs such posts by author and text.

const (
	maxPerMillisecond = 10_000 // pairing takes quadratic time
	maxDateMs         = 1 << 33 * 1000
)

func (c *converter) addThread(l *line) error {
	var t *thread
	var in *conversation
	switch {
	case l.Type == "direct_post" && l.DirectPost != nil:
		t = l.DirectPost
		in = c.direct(t.Members)
	case l.Type == "direct_post" || l.Post == nil:
		return errors.New("it has no post")
	case l.Post.Team == "" || l.Post.Channel == "":
		t = l.Post
		in = c.direct(nil)
	default:
		t = l.Post
		in = c.channel(t.Team, t.Channel)
	}
	c.counts.posts += 1 + len(t.Replies)
	if t.Root.Type == "" || !membershipNotice.MatchString(t.Root.Type) {
		in.threads++
	}
	if err := c.lines.CheckRecordCount(c.counts.posts); err != nil {
		return err
	}
	root, err := c.addPost(in, &t.Root, 0, len(t.Replies) > 0)
	for i := 0; i < len(t.Replies) && err == nil; i++ {
		_, err = c.addPost(in, &t.Replies[i], root, false)
	}
	return err
}

// addPost spools the record of a post, and returns its ts in nanoseconds. root is the ts of its thread, or 0.
func (c *converter) addPost(in *conversation, p *post, root int64, hasReplies bool) (ts int64, _ error) {
	p.Message = strings.ReplaceAll(p.Message, "\x00", "")
	skip := c.subtypeOf(in, p)
	ms := validDate(p.CreatedMs)
	looksLikeSeconds := 1e9 <= ms && ms < 1e10
	if looksLikeSeconds || (ms == 0 && p.CreatedMs != "" && p.CreatedMs != "0") {
		return 0, fmt.Errorf("create_at is %.30q, but must be a date in milliseconds since 1970", p.CreatedMs)
	}
	if ms != 0 && ms < root/1e6 { // Mattermost's own importer does the same
		ms = root / 1e6
		c.counts.earlyReplies++
	}
	ts = ms * 1e6
	if ms != 0 && (skip == "" || hasReplies) {
		if in.ranks == nil {
			in.ranks = map[int64]int{}
		}
		if in.ranks[ms] == maxPerMillisecond {
			return 0, fmt.Errorf("more than %d posts of one conversation have the same create_at", maxPerMillisecond)
		}
		ts += int64(in.ranks[ms])
		in.ranks[ms]++
	}
	b := appendTS(append(c.record[:0], `{"ts":`...), ts)
	if root != 0 {
		b = appendTS(append(b, `,"thread_ts":`...), root)
	}
	b = appendAuthor(b, in, p)
	if skip != "" {
		b = appendString(b, `,"subtype":`, skip)
	} else {
		b = c.appendFiles(appendContent(b, p), p)
	}
	c.record = append(b, '}')
	if len(c.record) >= archive.MaxRecordBytes-1 { // a comma precedes it
		return 0, fmt.Errorf("a post is larger than %d MiB", archive.MaxRecordBytes>>20)
	}
	c.spool.add(&in.records, c.record)
	return ts, nil
}

// validDate returns a date in milliseconds, or 0 if a ts can't represent it.
func validDate(text archive.String) int64 {
	if ms := text.Number(); ms > 0 && ms < maxDateMs {
		return ms
	}
	return 0
}

// subtypeOf returns the subtype that makes the importer skip a post, or "". It counts content that Parley can't show.
func (c *converter) subtypeOf(in *conversation, p *post) string {
	extra := &p.Props.Is
	hasLayout := bool(extra.Card || extra.Cards || extra.Blocks || extra.OwnBlocks)
	switch {
	case strings.HasPrefix(p.Type, "system_") || p.Type == "add_bot_teams_channels":
		return archive.SystemPost
	case in.Team == "" && len(in.members) == 0:
		return archive.UnplacedPost
	case !hasLayout && slices.Contains([]string{"", "me", "slack_attachment", "reminder"}, p.Type):
		return ""
	}
	c.counts.pluginPosts[cmp.Or(p.Type, "card")]++
	isEmpty := strings.TrimSpace(p.Message) == "" && len(p.Files) == 0 && extra.Attachments.Kind() != '['
	if isEmpty || p.Type == "burn_on_read" { // its readers weren't meant to keep it
		return archive.UnsupportedPost
	}
	return ""
}

// appendAuthor attributes a webhook's post to the name that Mattermost shows, rather than to the webhook's owner. Only
// its members can write in a DM, so there the name goes into the text.
func appendAuthor(b []byte, in *conversation, p *post) []byte {
	if extra := &p.Props.Is; bool(extra.FromWebhook) && extra.Username != "" {
		b = appendString(b, `,"username":`, extra.Username)
		if in.Team != "" {
			return append(b, `,"bot_id":"webhook"`...)
		}
	}
	return appendString(b, `,"user":`, p.User)
}

func appendContent(b []byte, p *post) []byte {
	b = appendString(b, `,"text":`, p.Message)
	if cards := p.Props.Is.Attachments; cards.Kind() == '[' {
		b = append(append(b, `,"attachments":`...), cards...)
	}
	if ms := validDate(p.EditedMs); ms != 0 {
		b = append(appendTS(append(b, `,"edited":{"ts":`...), ms*1e6), '}')
	}
	if p.Pinned {
		b = append(b, `,"pinned_to":true`...)
	}
	start := `,"reactions":[{"name":`
	for _, r := range p.Reactions {
		b = appendString(b, start, slackEmojiName(string(r.Emoji)))
		b = append(appendString(b, `,"users":[`, r.User), "]}"...)
		start = `,{"name":`
	}
	if len(p.Reactions) > 0 {
		b = append(b, ']')
	}
	return b
}

func (c *converter) appendFiles(b []byte, p *post) []byte {
	start := `,"files":[{"id":`
	for _, f := range p.Files {
		b = appendString(appendString(b, start, f.Path), `,"name":`, path.Base(cleanPath(f.Path)))
		if upload := c.find(f.Path); upload != nil {
			c.out.Uploads[f.Path] = upload
			c.counts.usedFiles[upload] = true
			b = strconv.AppendInt(append(b, `,"size":`...), upload.Size, 10)
		}
		b = append(b, '}')
		start = `,{"id":`
	}
	if len(p.Files) > 0 {
		b = append(b, ']')
	}
	return b
}

func appendString[T ~string](b []byte, before string, text T) []byte {
	b, _ = jsontext.AppendQuote(append(b, before...), text) // invalid UTF-8 is replaced
	return b
}

func appendTS(b []byte, ns int64) []byte { return fmt.Appendf(b, `"%d.%09d"`, ns/1e9, ns%1e9) }

// slackEmojiName converts a name such as wave_dark_skin_tone to wave::skin-tone-6.
func slackEmojiName(emoji string) string {
	if rest, isToned := strings.CutSuffix(emoji, "_skin_tone"); isToned {
		for _, tone := range []string{"3_medium_light", "5_medium_dark", "2_light", "4_medium", "6_dark"} {
			if base, found := strings.CutSuffix(rest, tone[1:]); found {
				return base + "::skin-tone-" + tone[:1]
			}
		}
	}
	return emoji
}
