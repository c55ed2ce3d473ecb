package web

import (
	"net/http"
	"testing"

	"parley/realnet/realnettest"
)

// Somebody who is signed in learns where a search matches, in offsets as JavaScript counts them.
func TestMatchesForThePage(t *testing.T) {
	t.Parallel()
	v := visit(t, start(t, Config{}, realnettest.Options{}), 0)
	const asked = `{"words":"lodz C++","texts":["👍 Łódź, C or C++","none"]}`
	v.want(http.StatusForbidden, "POST", "/api/matches", asked)
	contains(t, v.signUp("ada").want(http.StatusOK, "POST", "/api/matches", asked), `{"matches":[[[3,7],[14,17]],[]]}`)
	v.want(http.StatusBadRequest, "POST", "/api/matches", `{"words":"?"}`)
}
