package trust

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
)

// Both forms of a reset link are read back, also from a mail. One that is cut off is refused, and the error does not
// hold the code.
func TestResetLinks(t *testing.T) {
	where := Invitation{Servers: []string{"10.0.0.1:2056", "10.0.0.2:2056"}, Keys: []Key{{1}, {2}}}
	page := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintln(w, where)
	}))
	defer page.Close()
	for _, name := range []string{"bob", "a.b-c_", "dot.", "a." + strings.Repeat("A", 30)} {
		want := ResetLink{where, name}
		want.Invitation.Code = bytes.Repeat([]byte{0xfb}, 16)
		for _, link := range []string{want.String(), want.link(page.URL)} {
			texts := []string{link, link[:40] + "\n> " + link[40:]}
			if len(name) < 22 {
				texts = append(texts, "Open <"+link+">, please",
					"Here: "+link+". Tell me when you are in again, because it expires")
			}
			for _, text := range texts {
				if got, err := ResolveResetLink(t.Context(), text); err != nil || !reflect.DeepEqual(got, want) {
					t.Errorf("%q is read as %+v, %v", text, got, err)
				}
			}
			if _, err := ResolveResetLink(t.Context(), link[:len(link)-1]); err != errCorruptResetLink {
				t.Errorf("%q without its end: %v", link, err)
			}
		}
	}
}
