package web

import (
	"net/http/httptest"
	"strings"
	"testing"

	"parley/realnet/internal/certs"
)

// Webhooks, bots and pages count as users of an old name. Crawlers do not.
func TestUsersOfAnOldName(t *testing.T) {
	for request, want := range map[string]certs.ClientKind{
		"POST /hooks/x": certs.IntegrationClient, "POST /api/chat.postMessage": certs.IntegrationClient,
		"GET /api/users.list": certs.IntegrationClient,
		"GET /api/socket":     certs.BrowserClient, "GET /hooks/x": certs.OtherClient, "GET /api/swagger.json": certs.OtherClient,
	} {
		method, path, _ := strings.Cut(request, " ")
		if got := clientKindOf(httptest.NewRequest(method, path, nil)); got != want {
			t.Errorf("%s: got %d, want %d", request, got, want)
		}
	}
}
