package webapi

// An upload has three steps, and each may go to another server. The file's id in these steps is the key of its chat.Upload.

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/internal/transfer"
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
	if no, ok := errors.AsType[*transfer.Refusal](err); ok {
		return nil, reword(errorOfReply(replica.Reply{Code: no.Code, Why: cmp.Or(no.Why, no.Label)}), "msg_too_long", "file_upload_size_restricted")
	}
	return object{"upload_url": c.ticketURL(uploadPath, t, time.Hour), "file_id": c.ids.ID('F', t.Key)}, nil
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

// uploadedBytes finds the file in a multipart form, whose field each library names differently. Any other body is the file itself.
func uploadedBytes(r *http.Request, size int64) (io.Reader, error) {
	parts, err := r.MultipartReader()
	if err != nil && r.ContentLength >= 0 && r.ContentLength != size {
		return nil, &transfer.Refusal{Code: string(chat.BadFile), Why: fmt.Sprintf("the body has %d bytes, and length was %d", r.ContentLength, size)}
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
	if text := args["files"]; len(text) > LargePayload || json.Unmarshal([]byte(text), &list) != nil || len(list) == 0 || len(list) > chat.MaxFiles {
		return nil, refusedAs("invalid_arguments", fmt.Sprintf(`files must list 1 to %d, as in [{"id": "F…"}]`, chat.MaxFiles))
	}
	return list, nil
}

// completeUpload needs no key from its caller: a file can be sent only once.
func (c *apiCall) completeUpload() (object, error) {
	files, err := c.args.files()
	if err != nil {
		return nil, err
	}
	channel := cmp.Or(c.args["channel_id"], c.args["channels"])
	if channel == "" {
		return nil, refusedAs("channel_not_found", "give channel_id, because a file is kept only in a message")
	}
	var ids []chat.FileID
	var names []string
	err = c.look(func(v botView) {
		for _, named := range files {
			if f := v.state.WaitingFile(v.bot, c.ids.Number(named.ID)); f != nil {
				ids, names = append(ids, f.ID), append(names, f.Name)
			}
		}
	})
	var d apiDraft
	if len(ids) < len(files) {
		err = cmp.Or(err, refusedAs("file_not_found", "its bytes have not arrived, or it has been sent already"))
	} else {
		d, err = c.draft(channel, "initial_comment", names...)
	}
	d.send.Files = chat.FileIDsOf(ids...)
	_, err = c.give(cmp.Or(c.callersKey(), fmt.Sprint(channel, files)), d.send, err)
	return object{"files": files}, err
}

func (c *apiCall) showFile(f chat.File) object {
	url := c.cfg.BaseURL(c.r) + FilesPath + f.Key().String()
	return object{"id": c.ids.ID('F', uint64(f.ID)), "name": f.Name, "title": f.Name, "mimetype": f.Type, "size": f.Size,
		"url_private": url, "url_private_download": url + "?download"}
}

// ServeDownload gives a bot the file that the path value "key" names.
func (a *API) ServeDownload(w http.ResponseWriter, r *http.Request) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Time{}) // a transfer's deadlines move with its bytes
	if err := a.cfg.Download(w, r, botCaller(trust.TokenHash(botToken(r, "")))); err != nil {
		a.cfg.RefuseTransfer(w, r, err)
	}
}
