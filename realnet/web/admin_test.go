package web

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// The page has words for each setting and for each choice of one, and for nothing else.
func TestPageExplainsEverySetting(t *testing.T) {
	var want, got []string
	for _, s := range chat.New(chat.DefaultSettings()).DescribeSettings() {
		want = append(want, s.Name)
		if regexp.MustCompile(`^(\w+, )*\w+ or \w+$`).MatchString(s.Allowed) {
			for _, choice := range regexp.MustCompile(`, | or `).Split(s.Allowed, -1) {
				want = append(want, s.Name+"="+choice)
			}
		}
	}
	for _, key := range regexp.MustCompile(`'([a-z=-]+)':[\s\[]+'`).FindAllStringSubmatch(
		webAppSources()["parts/admin/settings.js"], -1,
	) {
		got = append(got, key[1])
	}
	for _, name := range slices.Concat(want, got) {
		if slices.Contains(want, name) != slices.Contains(got, name) {
			t.Errorf("%s is only in the settings, or only in WORDS or CHOICES of page/parts/admin/settings.js", name)
		}
	}
}

// A reset link works once, and only as a request for a new device. That takes the place of the browser's
// device, which ends.
func TestResetLinkReplacesTheDevice(t *testing.T) {
	t.Parallel()
	c := start(t, Config{}, realnettest.Options{Size: 3})
	follower := (c.Leader() + 1) % 3 // so a command of the newest level is forwarded
	ada := visit(t, c, follower).signUp("ada")
	bob := visit(t, c, follower).signUp("bob")
	code := []byte("sixteen of these")
	_, err := operator.Operate(t.Context(), c.Dir(0),
		chat.CreateReset{Name: "bob", Hash: sha256.Sum256(code), LifeNs: 3600e9})
	check(t, err)
	use := fmt.Sprintf(`"useReset":{"name":"bob","code":%q},"password":"another"`,
		base64.RawURLEncoding.EncodeToString(code))
	contains(t, ada.socket().call(`"dseq":2,`+use), codeBadRequest)
	contains(t, ada.want(http.StatusOK, "GET", "/reset", ""), "<title>Parley")

	before := ada.with("Cookie", ada.header.Get("Cookie"))
	ada.want(http.StatusForbidden, "POST", "/api/session", "{"+strings.Replace(use, `"c2`, `"d2`, 1)+"}")
	contains(t, ada.want(http.StatusOK, "GET", "/api/session", ""), `"name":"ada"`)

	ada.want(http.StatusOK, "POST", "/api/session", "{"+use+"}")
	contains(t, ada.want(http.StatusOK, "GET", "/api/session", ""), `"name":"bob"`)
	for _, ended := range []*visitor{before, bob} {
		c.Until("the follower knows of the end", func() bool {
			return strings.Contains(ended.want(http.StatusOK, "GET", "/api/session", ""), "E_NO_SESSION")
		})
	}
	contains(t, bob.want(http.StatusForbidden, "POST", "/api/session", "{"+use+"}"), "E_NO_SUCH_RESET")
}

// The server closes the socket of a device that somebody else has ended, also if the page does not.
func TestEndedDeviceLosesItsSocket(t *testing.T) {
	t.Parallel()
	c := start(t, Config{}, realnettest.Options{})
	s := visit(t, c, 0).signUp("ada").socket()
	contains(t, s.exchange(`{"attaches":[{"sub":1,"fromCursor":true}],"calls":[{"id":1,"whoami":{}}]}`), `"name":"ada"`)
	c.Until("a feed", func() bool { return c.Status(0).GetFeeds() == 1 })
	_, err := operator.Operate(t.Context(), c.Dir(0), chat.Suspend{Name: "ada"})
	check(t, err)
	contains(t, s.exchange(`{}`), "this device was signed out")
}
