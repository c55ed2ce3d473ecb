package webclient

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"parley/core/chat"
	"parley/internal/sys/bounded"
	"parley/realnet/client"
	"parley/realnet/wire"
)

// Upload is like client.Client.Upload, but makes only one attempt. Like parts/upload/transfer.js, it sends a preflight
// check before any content.
func (p *Page) Upload(ctx context.Context, u client.Upload) (chat.File, error) {
	content, err := bounded.ReadAll(io.NewSectionReader(u.Content, 0, u.Size), bounded.Journal)
	if err != nil {
		return chat.File{}, err
	}
	check := Request{Method: http.MethodPost, Path: fmt.Sprintf("/api/files/check?size=%d&key=%d", u.Size, u.Key)}
	if _, err := p.transfer(ctx, check, http.StatusNoContent); err != nil {
		return chat.File{}, err
	}
	path := fmt.Sprintf("/api/files?name=%s&key=%d", url.QueryEscape(u.Name), u.Key)
	a, err := p.transfer(ctx, Request{Method: http.MethodPost, Path: path, Body: content}, http.StatusOK)
	if err != nil {
		return chat.File{}, err
	}
	var stored wire.File
	if err := decode(a.Body, &stored); err != nil {
		return chat.File{}, fmt.Errorf("read the answer to an upload: %w", err)
	}
	return wire.DecodeFile(&stored)
}

// Download is like client.Client.Download, but makes only one attempt. Like a browser, it does not verify the content,
// and it returns no metadata.
func (p *Page) Download(ctx context.Context, d client.Download) (chat.File, error) {
	get := Request{Method: http.MethodGet, Path: "/api/files/" + d.File.String(), Expected: d.Size}
	a, err := p.transfer(ctx, get, http.StatusOK)
	if err == nil {
		_, err = d.To.Write(a.Body)
	}
	return chat.File{}, err
}

// transfer is like Fetch, but returns an error unless the response has the given status.
func (p *Page) transfer(ctx context.Context, r Request, status int) (Answer, error) {
	a, err := p.Fetch(ctx, r)
	if err != nil || a.Status == status {
		return a, err
	}
	refusal := &client.FileError{}
	if json.Unmarshal(a.Body, refusal) != nil || refusal.Code == "" {
		return a, fmt.Errorf("%s %s is answered with %v", r.Method, r.Path, a)
	}
	return a, refusal
}
