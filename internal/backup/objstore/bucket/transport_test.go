package bucket

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"parley/internal/sys/bounded"
)

// fixedResponse responds to every request with one status and body.
type fixedResponse struct {
	status int
	body   string
}

func (f fixedResponse) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: f.status, Body: io.NopCloser(strings.NewReader(f.body))}, nil
}

// An object can have any size, but a listing or an error can't.
func TestOnlyObjectsAreUnlimited(t *testing.T) {
	large := strings.Repeat(" ", bounded.Record+1)
	for _, c := range []struct {
		method, target string
		status         int
		isLimited      bool
	}{
		{http.MethodGet, "/bucket/object", http.StatusOK, false},
		{http.MethodGet, "/bucket/object", http.StatusPartialContent, false},
		{http.MethodGet, "/bucket/object", http.StatusBadGateway, true},
		{http.MethodGet, "/bucket/?list-type=2", http.StatusOK, true},
		{http.MethodPost, "/bucket/object?uploads", http.StatusOK, true},
	} {
		response, err := limitedTransport{fixedResponse{c.status, large}}.RoundTrip(httptest.NewRequest(c.method, c.target, nil))
		if err == nil {
			_, err = io.Copy(io.Discard, response.Body)
		}
		if (err != nil) != c.isLimited {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
