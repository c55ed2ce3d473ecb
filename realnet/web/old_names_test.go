package web

import (
	"net/http/httptest"
	"strings"
	"testing"

	"parley/realnet/internal/certs"
)

// Webhooks, bots and pages count as users of an old name. Crawlers do not.
func TestUsersOfAnOldName(t *testing.T) {
	for request, want := range map[string]certs.User{
		"POST /hooks/x": certs.Program, "POST /api/chat.postMessage": certs.Program,
		"GET /api/users.list": certs.Program,
		"GET /api/socket":     certs.Page, "GET /hooks/x": certs.Other, "GET /api/swagger.json": certs.Other,
	} {
		method, path, _ := strings.Cut(request, " ")
		if got := clientKindOf(httptest.NewRequest(method, path, nil)); got != want {
			t.Errorf("%s: got %d, want %d", request, got, want)
		}
	}
}
