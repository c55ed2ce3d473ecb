package webapi

// This file makes a text fit into one message. Programs can't split their reports and rarely check for warnings, so a
// text that exceeds max-body is never rejected or silently truncated. The message shows its beginning and has the full
// text attached. If the file can't be stored, the message says that it was truncated.

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/internal/transfer"
	"parley/realnet/slack"
	"parley/realnet/web/internal/httpbase"
)

const (
	fullTextName = "message.txt"
	// fullTextTimeout leaves enough of postTimeout to post the message without the file.
	fullTextTimeout = 5 * time.Second
)

// outgoingText is a converted text, together with the rules of the conversation that it is sent to.
type outgoingText struct {
	slack.Post
	maxBody    int
	mentions   func(name string) bool // reports whether a literal @name would mention someone
	hasDetails bool                   // the text summarises a longer one, which should be attached
}

// maxTextBytes returns how many bytes of text fit in a message that has the named attachments.
func maxTextBytes(maxBody int, fileNames []string) int {
	return max(maxBody-len(chat.WithFiles(" ", fileNames...))+1, 0)
}

// upTo returns at most most bytes of the text, in which no literal @ acts as a mention.
func (t outgoingText) upTo(most int) string {
	return chat.EscapeMentions(t.Text, t.Literals, most, t.mentions)
}

// whole returns the body of a message with the entire text and the named attachments, and whether that body fits.
func (t outgoingText) whole(fileNames []string) (body string, fits bool) {
	if len(t.Text) > t.maxBody {
		return "", false
	}
	body = chat.WithFiles(t.upTo(math.MaxInt), fileNames...)
	return body, len(body) <= t.maxBody
}

// truncated returns the body of a message that shows the beginning of the text and says so.
func (t outgoingText) truncated(fileNames []string) string {
	most := maxTextBytes(t.maxBody, fileNames)
	note := fmt.Sprintf("\n[truncated from %d bytes]", len(t.Text))
	if most < 2*len(note) { // only the ellipsis fits
		note = ""
	}
	return chat.WithFiles(t.upTo(most-len(note))+note, fileNames...)
}

// fit returns the body and attachments of a new message with the text and files. It calls store only if the text is too
// long or has details, and truncates a long text if that fails. wasLong says that the body is missing something.
func (t outgoingText) fit(files []chat.File, store func() (chat.File, bool)) (body string, _ []chat.File, wasLong bool) {
	names := (&chat.Attachments{List: files}).Names()
	body, fits := t.whole(names)
	if fits && !t.hasDetails {
		return body, files, false
	}
	withText := append(slices.Clip(names), fullTextName)
	if most := maxTextBytes(t.maxBody, withText); most > 0 && len(files) < chat.MaxFiles {
		if file, stored := store(); stored {
			return chat.WithFiles(t.upTo(most), withText...), append(slices.Clip(files), file), !fits
		}
	}
	if fits {
		return body, files, true
	}
	return t.truncated(names), files, true
}

// sharedUploadKey returns the upload key that all posts of a text share, so that the retries of a rejected post leave one
// file behind. Concurrent posts of that text also get the same file, and only the first can attach it. The others fail
// with chat.NoSuchFile and must upload the text again with a random key.
func sharedUploadKey(hash chat.InviteHash, text string) uint64 {
	sum := sha256.Sum256(append(hash[:], text...))
	return binary.BigEndian.Uint64(sum[:])
}

func (c *apiCall) storeCallText(uploadKey uint64) (chat.File, bool) {
	file, stored := c.storeFullText(c.ctx, c.r, c.tokenHash, c.postKey(c.idempotencyKey()), uploadKey, c.fullText)
	c.fullTextFile = file.ID
	return file, stored
}

// withOwnFullText replaces the full text, which is a command's last file, with an upload that no other post shares.
func (c *apiCall) withOwnFullText(cmd chat.Command) (chat.Command, error) {
	shared := chat.FileIDsOf(c.fullTextFile)
	file, stored := c.storeCallText(rand.Uint64())
	if !stored {
		return nil, busyError("the full text could not be stored")
	}
	replace := func(ids chat.FileIDs) chat.FileIDs {
		return chat.FileIDs(strings.TrimSuffix(string(ids), string(shared))) + chat.FileIDsOf(file.ID)
	}
	switch cmd := cmd.(type) {
	case chat.Send:
		cmd.Files = replace(cmd.Files)
		return cmd, nil
	case chat.Schedule:
		cmd.Files = replace(cmd.Files)
		return cmd, nil
	}
	return cmd, nil
}

// storeFullText uploads text for the post with the given token and idempotency key, which may be zero. It stores
// nothing if the post is a retry of one that succeeded, because that file would never be attached.
func (a *API) storeFullText(
	ctx context.Context, r *http.Request, hash chat.InviteHash, key chat.PostKey, uploadKey uint64, text string,
) (_ chat.File, stored bool) {
	ctx, cancel := context.WithTimeout(ctx, fullTextTimeout)
	defer cancel()
	if key != (chat.PostKey{}) {
		known := a.cfg.Gateway.QueryAsBot(ctx, hash, replica.Post{Hash: hash, Key: key, CheckOnly: true})
		if known.Code != "" || known.Replayed {
			return chat.File{}, false
		}
	}
	for {
		file, err := a.cfg.Gateway.Upload(ctx, httpbase.ConnOf(r), botCaller(hash), transfer.Upload{
			Key: uploadKey | 1, Size: int64(len(text)), Name: fullTextName, Body: strings.NewReader(text),
			SetDeadline: func(time.Time) error { return nil },
		})
		no, rejected := errors.AsType[*transfer.Rejection](err)
		if !rejected || !no.Retryable || ctx.Err() != nil {
			return file, err == nil
		}
		httpbase.Sleep(ctx, 100*time.Millisecond)
	}
}

// needsFitting reports whether a webhook's text can't be posted as it is.
func (a *API) needsFitting(m hookMessage) bool {
	maxBody := a.cfg.Gateway.Hello().GetPolicy().GetMaxBody()
	return m.details != "" || len(m.text.Literals) > 0 || uint64(len(m.text.Text)) > maxBody
}

// fitPost sets the body and files of a webhook's post from its text. It reports whether the text was too long, and
// fails if the cluster is unavailable.
func (a *API) fitPost(
	ctx context.Context, r *http.Request, post *replica.Post, m hookMessage, uploadKey uint64,
) (wasLong bool, _ error) {
	text := outgoingText{Post: m.text}
	err := a.cfg.Gateway.ReadState(ctx, func(s *chat.State) {
		text.maxBody = s.Settings().MaxBody
		text.mentions = s.Mentionable(post.Hash, chat.TruncateText(post.To, maxNameBytes))
	})
	if err != nil {
		return false, err
	}
	text.hasDetails = m.details != ""
	var files []chat.File
	post.Body, files, wasLong = text.fit(nil, func() (chat.File, bool) {
		return a.storeFullText(ctx, r, post.Hash, post.Key, uploadKey, cmp.Or(m.details, text.Text))
	})
	post.Files = fileIDsOf(files)
	return wasLong, nil
}

func fileIDsOf(files []chat.File) (ids chat.FileIDs) {
	for _, f := range files {
		ids += chat.FileIDsOf(f.ID)
	}
	return ids
}
