package web

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/realnet/realnettest"
)

// The server refuses what cannot be an emoji, and says why. Every account may fetch one and keep it,
// until it is removed.
func TestEmojiOverHTTP(t *testing.T) {
	t.Parallel()
	c := start(t, Config{}, realnettest.Options{})
	ada := uploader(t, c, 0, "ada")
	bob := visit(t, c, 0).signUp("bob")
	path := func(name string) string { return "/api/files?emoji&key=7&name=" + url.QueryEscape(name) }
	small := picture(8, 8)
	for _, bad := range []struct {
		name, content string
		status        int
		says          string
	}{
		{"Party", small, http.StatusBadRequest, "E_BAD_EMOJI_NAME"},
		{"../party", small, http.StatusBadRequest, "E_BAD_EMOJI_NAME"},
		{"tada", small, http.StatusConflict, `"label":"standard"`},
		{"party", "", http.StatusBadRequest, "E_EMPTY"},
		{"party", small + strings.Repeat("x", chat.MaxEmojiBytes), http.StatusRequestEntityTooLarge,
			"emoji-file=256KiB"},
		{"party", `<svg xmlns="http://www.w3.org/2000/svg"/>`, http.StatusBadRequest, "holds SVG"},
		{"party", small[:len(small)-1], http.StatusBadRequest, "truncated"},
		{"party", billionPixels(), http.StatusBadRequest, "40000×25000"},
	} {
		contains(t, ada.want(bad.status, "POST", path(bad.name), bad.content), bad.says)
	}
	socket := ada.socket()
	contains(t, socket.call(`"dseq":2,"addEmoji":{"name":"party","file":`+ada.upload("party", small).id()+`}`),
		"E_BAD_FILE")

	var f uploaded
	check(t, json.Unmarshal([]byte(ada.want(http.StatusOK, "POST", path("party"), small)), &f))
	bob.headers(http.StatusNotFound, f.path())
	contains(t, socket.call(`"dseq":3,"addEmoji":{"name":"party","file":`+f.id()+`}`), "CLASS_APPLIED")
	contains(t, bob.socket().call(`"listEmoji":{}`), f.Key, `"type":"image/png"`, `"by":"ada"`, `"mayAdd":true`)
	for _, address := range []string{f.path(), f.path() + "/preview"} {
		contains(t, bob.headers(http.StatusOK, address), "Content-Type: image/png\r",
			"private, max-age=31536000, immutable")
		contains(t, bob.with("Cookie", "").headers(http.StatusForbidden, address), "no-store")
	}
	hasVersion := func() bool {
		return strings.Contains(bob.want(http.StatusOK, "GET", "/api/session", ""), `"emojiVersion":"`)
	}
	c.Until("a hello with a version", hasVersion)

	contains(t, socket.call(`"dseq":4,"removeEmoji":{"name":"party"}`), "CLASS_APPLIED")
	contains(t, bob.headers(http.StatusNotFound, f.path()), "no-store")
}
