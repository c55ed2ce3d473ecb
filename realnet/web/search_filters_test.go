package web

import (
	"net/http"
	"testing"

	"parley/realnet/realnettest"
)

// Somebody who is signed in gets a search taken apart, or hears what is wrong with it.
func TestFiltersForThePage(t *testing.T) {
	t.Parallel()
	v := visit(t, start(t, Config{}, realnettest.Options{}), 0)
	const asked = `{"words":"plan from:me in:#ops before:today","now":86400123}`
	v.want(http.StatusForbidden, "POST", "/api/filters", asked)
	contains(t, v.signUp("ada").want(http.StatusOK, "POST", "/api/filters", asked),
		`{"from":"ada","in":"#ops","since":0,"until":86400000,"words":"plan"}`)
	contains(t, v.want(http.StatusBadRequest, "POST", "/api/filters", `{"words":"after:lunch"}`), "is not a date")
}
