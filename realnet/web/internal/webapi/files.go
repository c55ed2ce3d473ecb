package webapi

// An upload takes three requests, each of which may reach a different server. They identify the file by the key of its
// chat.Upload.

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
	// uploadPath is the path that the web app uses too, because proxies allow large bodies only there.
	uploadPath = "/api/files"

	// FilesPath is the URL prefix from which bots download files. It is followed by the file's key.
	FilesPath = "/api/bot/files/"
)

// IsTicketUpload reports whether r is a bot's upload, as opposed to an upload from the web app, which uses the same
// path.
func IsTicketUpload(r *http.Request) bool {
	return r.Method == http.MethodPost && r.URL.Path == uploadPath && r.URL.Query().Has("ticket")
}

func botCaller(hash chat.InviteHash) transfer.Caller {
	return transfer.Caller{Token: session.Token(hash), Bot: true}
}

func (c *apiCall) beginUpload() (object, error) {
	size, err := strconv.ParseInt(c.args["length"], 10, 64)
	if err != nil || size < 1 || c.args["filename"] == "" {
		return nil, slackError("invalid_arguments", "expected a filename and a length greater than 0")
	}
	t := apiTicket{Key: rand.Uint64() | 1, Size: size, Name: chat.SanitizeFileName(c.args["filename"])}
	err = c.cfg.Gateway.MayUpload(c.ctx, httpbase.ConnOf(c.r), botCaller(c.tokenHash), t.Key, size)
	return object{"upload_url": c.ticketURL(uploadPath, t, time.Hour), "file_id": c.ids.ID('F', t.Key)},
		errorOfTransfer(err)
}

func errorOfTransfer(err error) error {
	no, refused := errors.AsType[*transfer.Rejection](err)
	if err == nil {
		return nil
	} else if !refused {
		return busyError(err.Error())
	}
	err = errorOfReply(replica.Reply{Code: no.Code, Why: cmp.Or(no.Reason, no.ExceededLimit)})
	if no.Retryable && isPermanent(err) {
		return busyError(no.Error())
	}
	return remapError(err, "msg_too_long", "file_upload_size_restricted")
}

// ServeUpload receives a file's content, from a request for which IsTicketUpload is true.
func (a *API) ServeUpload(w http.ResponseWriter, r *http.Request) {
	t, ok := a.ticketOf(w, r)
	if !ok {
		return
	}
	control := http.NewResponseController(w)
	_ = control.SetWriteDeadline(time.Time{}) // a transfer extends its own deadlines as it progresses
	body, err := uploadedBytes(r, t.Size)
	if err == nil {
		_, err = a.cfg.Gateway.Upload(r.Context(), httpbase.ConnOf(r), botCaller(t.hash()),
			transfer.Upload{Key: t.Key, Size: t.Size, Name: t.Name, Body: body, SetDeadline: control.SetReadDeadline})
	}
	if err != nil {
		a.cfg.WriteTransferError(w, r, err)
		return
	}
	httpbase.WriteWithLength(w, http.StatusOK, httpbase.PlainText, fmt.Sprint("OK - ", t.Size))
}

// uploadedBytes returns a reader for the uploaded content. In a multipart form, it accepts any of the field names that
// libraries use. Any other body is the content itself.
func uploadedBytes(r *http.Request, size int64) (io.Reader, error) {
	parts, err := r.MultipartReader()
	if err != nil && r.ContentLength >= 0 && r.ContentLength != size {
		return nil, &transfer.Rejection{Code: string(chat.BadFile),
			Reason: fmt.Sprintf("the body has %d bytes, but the declared length was %d", r.ContentLength, size)}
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
	return nil, &transfer.Rejection{Code: string(chat.BadFile), Reason: "the form contains no file"}
}

// namedFile is one element of the "files" argument.
type namedFile struct {
	ID    string `json:"id"`
	Title string `json:"title"`
}

func (args apiArguments) files() (list []namedFile, _ error) {
	text := args["files"]
	if len(text) > LargePayload || json.Unmarshal([]byte(text), &list) != nil || len(list) == 0 ||
		len(list) > chat.MaxFiles {
		return nil, slackError("invalid_arguments",
			fmt.Sprintf(`files must list 1 to %d, as in [{"id": "F…"}]`, chat.MaxFiles))
	}
	return list, nil
}

// completeUpload implements files.completeUploadExternal, which posts uploaded files. Without a channel, the files stay
// unattached until a message links to them.
func (c *apiCall) completeUpload() (object, error) {
	named, err := c.args.files()
	if err != nil {
		return nil, err
	}
	if one, list := c.args["channel_id"], c.args["channels"]; one != "" && one != list &&
		!isHarmless("channels", list) {
		c.warn("argument_ignored", "channels is ignored when channel_id is set")
	}
	files, err := c.findUploads(named)
	if channels := cmp.Or(c.args["channel_id"], c.args["channels"]); channels != "" {
		err = c.shareFiles(channels, named, files, err)
	} else if c.args.describesMessage() || titleLines(named, files) != "" {
		c.warn("argument_ignored", "a title, comment or thread requires a channel")
	}
	shown := make([]object, len(named))
	for i := range named {
		shown[i] = object{}
		// A retry succeeds even if the files can no longer be found.
		if files != nil {
			shown[i] = c.formatFile(files[i], c.bot, "")
		}
		shown[i]["id"] = named[i].ID
		shown[i]["title"] = named[i].Title
	}
	return object{"files": shown}, err
}

// describesMessage reports whether an upload has an argument that is meaningful only if it posts a message.
func (args apiArguments) describesMessage() bool {
	asks := func(name string) bool { return !isHarmless(name, args[name]) }
	return args["initial_comment"]+args["markdown_text"] != "" || asks("blocks") ||
		asks("attachments") || asks("thread_ts")
}

// findUploads returns the named uploads, or an error if any is missing.
func (c *apiCall) findUploads(named []namedFile) (files []chat.File, _ error) {
	err := c.withView(func(v botView) {
		for _, n := range named {
			if f, ok := v.findUpload(c.ids.Number(n.ID)); ok {
				files = append(files, f.File)
			}
		}
	})
	if len(files) < len(named) {
		return nil, cmp.Or(err, slackError("file_not_found", "the file has not been uploaded, or has already been sent"))
	}
	return files, nil
}

// shareFiles posts the files to each channel. A file belongs to one message, so every channel except the first gets
// copies. The first channel is posted last, so that a retry still finds the originals unattached. The caller needn't
// supply an idempotency key, because a file can be posted only once.
func (c *apiCall) shareFiles(channels string, named []namedFile, files []chat.File, refusal error) error {
	key := cmp.Or(c.idempotencyKey(), fmt.Sprint(channels, named))
	list, badChannel := c.channelsOfUpload(channels)
	text, badText := c.commentOfUpload(titleLines(named, files))
	if err := cmp.Or(refusal, badChannel, badText); err != nil {
		_, err = c.submit(key, nil, err)
		return err
	}
	send := func(key string, in apiChannel, files []chat.File) error {
		d, err := c.draftMessage(in, c.args["thread_ts"], text, files)
		_, err = c.submitPost(key, d.post(), err)
		return err
	}
	for i, in := range list[1:] {
		keyOfCopies := fmt.Sprint(key, "\x00", i)
		copies, err := c.copyFiles(files, keyOfCopies)
		if err == nil {
			err = send(keyOfCopies, in, copies)
		} else {
			_, err = c.submit(keyOfCopies, nil, err)
		}
		if err != nil {
			return err
		}
	}
	return send(key, list[0], files)
}

// maxShares is the maximum number of channels that one upload can be posted to.
const maxShares = 10

func (c *apiCall) channelsOfUpload(text string) (list []apiChannel, _ error) {
	// Try the whole text first, because "ada,bob" names a single group.
	if in, err := c.writableChannel(text); err != errNoChannel {
		return []apiChannel{in}, err
	}
	names := listArgument(text)
	switch {
	case len(names) == 0:
		return nil, errNoChannel
	case len(names) > maxShares:
		return nil, slackError("channels_limit_exceeded",
			fmt.Sprintf("an upload can be shared in at most %d channels", maxShares))
	case len(names) > 1 && c.args["thread_ts"] != "":
		return nil, slackError("invalid_arguments", "with thread_ts, pass only one channel")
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

// commentOfUpload converts an upload's comment. The file titles go in the attachments part, so that chat.update keeps
// them.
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

// commentAboveBlocks combines an upload's comment and blocks. Slack shows only the comment, but different programs rely
// on one or the other. Invalid blocks are skipped with a warning, because Slack doesn't parse them here.
func (c *apiCall) commentAboveBlocks(content apiArguments) (slack.Post, error) {
	comment, err := c.convertContent(apiArguments{"text": content["text"]})
	if err != nil {
		return comment, err
	}
	delete(content, "text")
	rest, err := c.convertContent(content)
	if hasErrorCode(err, "invalid_blocks") {
		c.warn("argument_ignored", "blocks is ignored, because its JSON is invalid or nested too deeply")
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

// copyFiles re-uploads files that are still unattached. The upload keys are derived from purpose, so a retry reuses the
// copies that already exist.
func (c *apiCall) copyFiles(files []chat.File, purpose string) (copies []chat.File, _ error) {
	for _, f := range files {
		sum := sha256.Sum256(fmt.Append(nil, f.ID, purpose))
		key := binary.BigEndian.Uint64(sum[:]) | 1
		var original, copied chat.AttachedFile
		err := c.withView(func(v botView) {
			original, _ = v.state.Files().FindAttached(v.bot, f.ID)
			copied, _ = v.findUpload(key)
		})
		if original.Conversation != 0 {
			err = slackError("file_not_found", "the message has already been sent")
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

// copyFile uploads a copy of f under key. It ignores the call's timeout, because a large file could otherwise never be
// copied.
func (c *apiCall) copyFile(f chat.File, key uint64) (chat.File, error) {
	ctx := c.r.Context()
	conn := httpbase.ConnOf(c.r)
	bot := botCaller(c.tokenHash)
	source, err := c.cfg.Gateway.OpenFile(ctx, conn, bot, f.ID)
	if err != nil {
		return f, errorOfTransfer(err)
	}
	defer source.Close()
	f, err = c.cfg.Gateway.Upload(ctx, conn, bot, transfer.Upload{Key: key, Size: f.Size, Name: f.Name,
		Body: io.NewSectionReader(source, 0, f.Size), SetDeadline: func(time.Time) error { return nil }})
	return f, errorOfTransfer(err)
}

// ServeDownload serves a bot the file that the path value "key" names.
func (a *API) ServeDownload(w http.ResponseWriter, r *http.Request) {
	// A transfer extends its own deadlines as it progresses.
	_ = http.NewResponseController(w).SetWriteDeadline(time.Time{})
	if err := a.cfg.Download(w, r, botCaller(trust.TokenHash(botToken(r, "")))); err != nil {
		a.cfg.WriteTransferError(w, r, err)
	}
}
