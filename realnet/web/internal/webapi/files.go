package webapi

// An upload has three steps, and each may go to another server. The file's id in these steps is the key
// of its chat.Upload.

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/internal/transfer"
	"parley/realnet/slack"
	"parley/realnet/trust"
	"parley/realnet/web/internal/httpbase"
)

const (
	uploadPath = "/api/files" // as for the page, because proxies let large bodies pass only there

	// FilesPath is where a bot downloads a file. Its key follows.
	FilesPath = "/api/bot/files/"
)

// UploadsWithTicket tells the upload of a bot from that of a page, which has the same path.
func UploadsWithTicket(r *http.Request) bool {
	return r.Method == http.MethodPost && r.URL.Path == uploadPath && r.URL.Query().Has("ticket")
}

func botCaller(hash chat.InviteHash) transfer.Caller {
	return transfer.Caller{Token: session.Token(hash), Bot: true}
}

func (c *apiCall) beginUpload() (object, error) {
	size, err := strconv.ParseInt(c.args["length"], 10, 64)
	if err != nil || size < 1 || c.args["filename"] == "" {
		return nil, refusedAs("invalid_arguments", "want a filename, and a length above 0")
	}
	t := apiTicket{Key: rand.Uint64() | 1, Size: size, Name: chat.FileName(c.args["filename"])}
	err = c.cfg.Gateway.MayUpload(c.ctx, httpbase.ConnOf(c.r), botCaller(c.hash), t.Key, size)
	return object{"upload_url": c.ticketURL(uploadPath, t, time.Hour), "file_id": c.ids.ID('F', t.Key)},
		errorOfTransfer(err)
}

func errorOfTransfer(err error) error {
	no, refused := errors.AsType[*transfer.Refusal](err)
	if err == nil {
		return nil
	} else if !refused {
		return busy(err.Error())
	}
	err = errorOfReply(replica.Reply{Code: no.Code, Why: cmp.Or(no.Why, no.Label)})
	if no.Again && isFinal(err) {
		return busy(no.Error())
	}
	return reword(err, "msg_too_long", "file_upload_size_restricted")
}

// ServeUpload takes the bytes of a file, from a request for which UploadsWithTicket is true.
func (a *API) ServeUpload(w http.ResponseWriter, r *http.Request) {
	t, ok := a.ticketOf(w, r)
	if !ok {
		return
	}
	control := http.NewResponseController(w)
	_ = control.SetWriteDeadline(time.Time{}) // a transfer's deadlines move with its bytes
	body, err := uploadedBytes(r, t.Size)
	if err == nil {
		_, err = a.cfg.Gateway.Upload(r.Context(), httpbase.ConnOf(r), botCaller(t.hash()),
			transfer.Upload{Key: t.Key, Size: t.Size, Name: t.Name, Body: body, SetDeadline: control.SetReadDeadline})
	}
	if err != nil {
		a.cfg.RefuseTransfer(w, r, err)
		return
	}
	httpbase.WriteWhole(w, http.StatusOK, httpbase.PlainText, fmt.Sprint("OK - ", t.Size))
}

// uploadedBytes finds the file in a multipart form, whose field each library names differently. Any other
// body is the file itself.
func uploadedBytes(r *http.Request, size int64) (io.Reader, error) {
	parts, err := r.MultipartReader()
	if err != nil && r.ContentLength >= 0 && r.ContentLength != size {
		return nil, &transfer.Refusal{Code: string(chat.BadFile),
			Why: fmt.Sprintf("the body has %d bytes, and length was %d", r.ContentLength, size)}
	} else if err != nil {
		return r.Body, nil
	}
	for range maxArguments {
		part, err := parts.NextRawPart()
		if err != nil {
			break
		}
		if name := part.FormName(); part.FileName() != "" || name == "body" || name == "file" || name == "content" {
			return part, nil
		}
	}
	return nil, &transfer.Refusal{Code: string(chat.BadFile), Why: "the form has no file"}
}

// namedFile is an item of the argument files.
type namedFile struct {
	ID    string `json:"id"`
	Title string `json:"title"`
}

func (args apiArguments) files() (list []namedFile, _ error) {
	text := args["files"]
	if len(text) > LargePayload || json.Unmarshal([]byte(text), &list) != nil || len(list) == 0 ||
		len(list) > chat.MaxFiles {
		return nil, refusedAs("invalid_arguments",
			fmt.Sprintf(`files must list 1 to %d, as in [{"id": "F…"}]`, chat.MaxFiles))
	}
	return list, nil
}

// completeUpload sends files. Without a channel they go on waiting, for a post that links to them.
func (c *apiCall) completeUpload() (object, error) {
	named, err := c.args.files()
	if err != nil {
		return nil, err
	}
	if one, list := c.args["channel_id"], c.args["channels"]; one != "" && one != list &&
		!isHarmless("channels", list) {
		c.warn("argument_ignored", "channels is ignored beside channel_id")
	}
	files, err := c.uploads(named)
	if channels := cmp.Or(c.args["channel_id"], c.args["channels"]); channels != "" {
		err = c.share(channels, named, files, err)
	} else if c.args.describesMessage() || titleLines(named, files) != "" {
		c.warn("argument_ignored", "without a channel there is no message for a title, a comment or a thread")
	}
	shown := make([]object, len(named))
	for i := range named {
		shown[i] = object{}
		if files != nil { // a repeat succeeds even if they are gone
			shown[i] = c.showFile(files[i], c.bot, "")
		}
		shown[i]["id"] = named[i].ID
		shown[i]["title"] = named[i].Title
	}
	return object{"files": shown}, err
}

// describesMessage says whether an upload has an argument that only a message can use.
func (args apiArguments) describesMessage() bool {
	asks := func(name string) bool { return !isHarmless(name, args[name]) }
	return args["initial_comment"]+args["markdown_text"] != "" || asks("blocks") ||
		asks("attachments") || asks("thread_ts")
}

// uploads finds all files that a call names, or none.
func (c *apiCall) uploads(named []namedFile) (files []chat.File, _ error) {
	err := c.look(func(v botView) {
		for _, n := range named {
			if f, ok := v.upload(c.ids.Number(n.ID)); ok {
				files = append(files, f.File)
			}
		}
	})
	if len(files) < len(named) {
		return nil, cmp.Or(err, refusedAs("file_not_found", "its bytes have not arrived, or it has been sent already"))
	}
	return files, nil
}

// share sends a message to each channel. A file belongs to one message, so all but the first channel get copies. The
// first comes last, so that a repeat finds the originals. It needs no key from its caller: a file is sent only once.
func (c *apiCall) share(channels string, named []namedFile, files []chat.File, refusal error) error {
	key := cmp.Or(c.callersKey(), fmt.Sprint(channels, named))
	list, badChannel := c.channelsOfUpload(channels)
	text, badText := c.commentOfUpload(titleLines(named, files))
	if err := cmp.Or(refusal, badChannel, badText); err != nil {
		_, err = c.give(key, nil, err)
		return err
	}
	send := func(key string, in apiChannel, files []chat.File) error {
		d, err := c.draft(in, c.args["thread_ts"], text, files)
		_, err = c.givePost(key, d.post(), err)
		return err
	}
	for i, in := range list[1:] {
		keyOfCopies := fmt.Sprint(key, "\x00", i)
		copies, err := c.copyFiles(files, keyOfCopies)
		if err == nil {
			err = send(keyOfCopies, in, copies)
		} else {
			_, err = c.give(keyOfCopies, nil, err)
		}
		if err != nil {
			return err
		}
	}
	return send(key, list[0], files)
}

// maxShares is to how many channels one upload can go.
const maxShares = 10

func (c *apiCall) channelsOfUpload(text string) (list []apiChannel, _ error) {
	if in, err := c.writableChannel(text); err != errNoChannel { // ada,bob is one group
		return []apiChannel{in}, err
	}
	names := listArgument(text)
	switch {
	case len(names) == 0:
		return nil, errNoChannel
	case len(names) > maxShares:
		return nil, refusedAs("channels_limit_exceeded",
			fmt.Sprintf("an upload goes to at most %d channels", maxShares))
	case len(names) > 1 && c.args["thread_ts"] != "":
		return nil, refusedAs("invalid_arguments", "with thread_ts, give only one channel")
	}
	for _, name := range names {
		in, err := c.writableChannel(name)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(list, func(other apiChannel) bool { return other.Name == in.Name }) {
			list = append(list, in)
		}
	}
	return list, nil
}

// commentOfUpload has the titles as an attachment, so that an update keeps them.
func (c *apiCall) commentOfUpload(titles string) (slack.Post, error) {
	content := apiArguments{"text": c.args["initial_comment"], "blocks": c.args["blocks"],
		"markdown_text": c.args["markdown_text"], "attachments": c.args["attachments"]}
	convert := c.convertContent
	if content["text"] != "" && content.hasList("blocks") && content["markdown_text"] == "" {
		convert = c.commentAboveBlocks
	}
	text, err := convert(content)
	return withLiteralLines(text, titles), err
}

// commentAboveBlocks shows both, although Slack shows only the comment. Programs rely on either of them. Broken blocks
// cost only themselves, since Slack does not read them here.
func (c *apiCall) commentAboveBlocks(content apiArguments) (slack.Post, error) {
	comment, err := c.convertContent(apiArguments{"text": content["text"]})
	if err != nil {
		return comment, err
	}
	delete(content, "text")
	rest, err := c.convertContent(content)
	if hasWord(err, "invalid_blocks") {
		c.warn("argument_ignored", "blocks is ignored, because its JSON is broken or nested too deeply")
		delete(content, "blocks")
		rest, err = c.convertContent(content)
	}
	own, _ := slices.BinarySearch(rest.Literals, len(comment.Text))
	mentionsTheSame := own == 0 || slices.Equal(rest.Literals[:own], comment.Literals)
	switch {
	case err != nil || comment.Text == "":
		return rest, err
	case rest.Text == "":
		return comment, nil
	case splitText(rest.Text, rest.AttachmentsLine).own == comment.Text && mentionsTheSame:
		rest.Literals = rest.Literals[own:]
	default:
		rest = withHeading(comment.Text, rest)
	}
	rest.Literals = slices.Concat(comment.Literals, rest.Literals)
	return rest, nil
}

// copyFiles uploads files again that still wait. The same purpose gives the same copies, so a repeat goes on with them.
func (c *apiCall) copyFiles(files []chat.File, purpose string) (copies []chat.File, _ error) {
	for _, f := range files {
		sum := sha256.Sum256(fmt.Append(nil, f.ID, purpose))
		key := binary.BigEndian.Uint64(sum[:]) | 1
		var original, copied chat.PlacedFile
		err := c.look(func(v botView) {
			original, _ = v.state.FindFile(v.bot, f.ID)
			copied, _ = v.upload(key)
		})
		if original.Conversation != 0 {
			err = refusedAs("file_not_found", "it has been sent already")
		}
		if err == nil && copied.ID == 0 {
			copied.File, err = c.copyFile(f, key)
		}
		if err != nil {
			return nil, err
		}
		copies = append(copies, copied.File)
	}
	return copies, nil
}

// copyFile may outlast the call's own time, or a large file could never be copied.
func (c *apiCall) copyFile(f chat.File, key uint64) (chat.File, error) {
	ctx := c.r.Context()
	conn := httpbase.ConnOf(c.r)
	bot := botCaller(c.hash)
	source, err := c.cfg.Gateway.OpenFile(ctx, conn, bot, f.ID)
	if err != nil {
		return f, errorOfTransfer(err)
	}
	defer source.Close()
	f, err = c.cfg.Gateway.Upload(ctx, conn, bot, transfer.Upload{Key: key, Size: f.Size, Name: f.Name,
		Body: io.NewSectionReader(source, 0, f.Size), SetDeadline: func(time.Time) error { return nil }})
	return f, errorOfTransfer(err)
}

// ServeDownload gives a bot the file that the path value "key" names.
func (a *API) ServeDownload(w http.ResponseWriter, r *http.Request) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Time{}) // a transfer's deadlines move with its bytes
	if err := a.cfg.Download(w, r, botCaller(trust.TokenHash(botToken(r, "")))); err != nil {
		a.cfg.RefuseTransfer(w, r, err)
	}
}
