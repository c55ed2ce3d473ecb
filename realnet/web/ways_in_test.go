package web

import (
	"encoding/hex"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"parley/core/chat"
	"parley/internal/auth/openid"
	"parley/internal/testing/oidctest"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/web/internal/webapi"
	"parley/realnet/wire"
)

// routeHandlers has each handler that a route names, with a request for it. FILE is a file of the account, and SECRET a
// credential. Those without a request act for no account.
var routeHandlers = map[string]string{
	"serveFile": "", "manifest": "", "serveReadiness": "", "preflight": "", "webapi.ExplainHook": "",
	"forgetDevice": "", "func": "", // the list of servers
	"finishSignOut":   "",
	"providerAddress": "", "signOutAddress": "", "providerLogout": "", "passkeyChallenge": "", "authenticatorSeed": "",
	"checkLink": "", "requestReset": "", "offerUnsubscribe": "", "unsubscribe": "",
	"serveSession": "", "redeemTicket": "", "serveSocket": "", // these answer everybody, so the test looks at what they give

	"signIn":             "POST /api/session",
	"issueTickets":       "POST /api/tickets",
	"parseSearchFilters": "POST /api/filters",
	"serveMatches":       "POST /api/matches",
	"serveLinkPreview":   "POST /api/preview",
	"checkUpload":        "POST /api/files/check",
	"serveUpload":        "POST /api/files",
	"serveDownload":      "GET /api/files/FILE",
	"servePreview":       "GET /api/files/FILE/preview",
	"serveClusterStatus": "GET /api/cluster",

	"bots.ServeHook":     "POST " + webapi.HooksPath + "SECRET",
	"bots.ServeSocket":   "GET " + webapi.SocketPath,
	"bots.ServeResponse": "POST " + webapi.ResponsePath,
	"bots.ServeDownload": "GET " + webapi.FilesPath + "FILE",
}

// A new route, or a new rpc for clients, needs a place in TestNoRouteOutlastsARemoval.
func TestEveryRouteIsListed(t *testing.T) {
	files, _ := filepath.Glob("*.go")
	route := regexp.MustCompile(`routes\.Handle(?:Func)?\([^,]+, (?:h\.\w+\()*(?:h\.)?([\w.]+)`)
	found := map[string]bool{}
	for _, name := range files {
		source, err := os.ReadFile(name)
		check(t, err)
		for _, m := range route.FindAllStringSubmatch(string(source), -1) {
			if _, listed := routeHandlers[m[1]]; !listed || found[m[1]] {
				t.Errorf("%s: routeHandlers does not know %s", name, m[0])
			}
			found[m[1]] = true
		}
	}
	if len(found) != len(routeHandlers) {
		t.Errorf("%d routes found, and %d listed", len(found), len(routeHandlers))
	}
	// TestAccessTestsKnowEveryCall has the service Chat. Admin is on the operator's socket, and Peers and Succession
	// are for servers.
	if services := wire.File_parley_proto.Services(); services.Len() != 5 ||
		services.ByName("Files").Methods().Len() != 2 {
		t.Error("there is a new service, or Files has a new method")
	}
}

// An administrator links her account, and the provider removes her. Then no route and no rpc takes her former password,
// her cookie, her device's secret, or a ticket from before (G22).
func TestNoRouteOutlastsARemoval(t *testing.T) {
	d := startDomain(t)
	provider := oidctest.Start()
	proof := openid.NewProof()
	defer provider.Close()
	provider.Add("ada", nil)
	d.Upgraded()
	ada := d.at(0, "chat.test").signUp("ada")
	for server := range 2 {
		check(t, os.WriteFile(filepath.Join(d.Dir(server), openid.SecretFile), []byte(oidctest.ClientSecret), 0o600))
	}
	for _, cmd := range []chat.Command{chat.SetRole{Name: "ada", Admin: true},
		chat.SetProvider{Provider: chat.Provider{Issuer: provider.Issuer, ClientID: oidctest.ClientID,
			RefreshSec: 1, Epoch: 1,
			Options: `{"page":"` + sharedURL + `"}`}}} {
		_, err := operator.Operate(t.Context(), d.Dir(0), cmd)
		check(t, err)
	}
	address, err := operator.QuerySSO(t.Context(), d.Dir(0), &wire.ProviderRequest{Challenge: proof.Challenge()})
	check(t, err)
	proof.Code = provider.Code(address.GetAddress(), "ada")

	_, cookie, _ := strings.Cut(ada.header.Get("Cookie"), "=")
	own, err := hex.DecodeString(cookie)
	check(t, err)
	rpc := realnettest.NewPerson("ada", "right", d.Addresses())
	defer rpc.Close()
	copy(rpc.Secrets.Device[:], own[copy(rpc.Device[:], own):])
	rpc.DSeq = 1
	gives := func(cmd chat.Command, want string) {
		t.Helper()
		if r, err := rpc.Command(t.Context(), cmd); err != nil || r.Code != want {
			t.Fatalf("%T: %q, %v; want %q", cmd, r.Code, err, want)
		}
	}
	gives(chat.Prove{}, "")
	rpc.Secrets.Way = chat.ByProvider
	rpc.Secrets.Proof = proof.JSON()
	gives(chat.LinkProvider{}, "")
	rpc.Secrets.Way = chat.ByPassword
	rpc.Secrets.Proof = ""
	file := ada.upload("plan.png", picture(2, 2))
	tickets := ada.tickets()
	ada.want(http.StatusOK, "GET", file.path(), "")

	provider.Remove("ada")
	d.Until("the removal", func() bool {
		return strings.Contains(ada.want(http.StatusOK, "GET", "/api/session", ""), "E_NO_SESSION")
	})
	byTicket := d.at(0, "n1.chat.test")
	byTicket.want(http.StatusOK, "POST", "/api/cookie", tickets)
	contains(t, byTicket.want(http.StatusOK, "GET", "/api/session", ""), "E_NO_SESSION")
	for secret, v := range map[string]*visitor{"right": ada, cookie: byTicket} {
		v.with("Authorization", "Bearer "+secret).wantEveryRouteRefused(ada.device, secret, file)
	}

	ws, _, err := websocket.Dial(t.Context(), ada.url+"/api/socket?device="+ada.device,
		&websocket.DialOptions{HTTPHeader: ada.header, Host: "chat.test", HTTPClient: anyCertificate})
	check(t, err)
	defer ws.CloseNow()
	contains(t, (&testSocket{ws, t, t.Context()}).call(`"whoami":{}`), "E_NO_SESSION")

	gives(chat.Send{To: "ada", Body: "hi"}, "E_NO_SESSION")
	_, err = rpc.Download(t.Context(), d.Addresses()[0], chat.FileKey{ID: 1}, 0)
	contains(t, fmt.Sprint(err), "E_NO_SESSION")
	_, err = rpc.BeginUpload(t.Context(), d.Addresses()[0], 1, "x", 1)
	contains(t, fmt.Sprint(err), "E_NO_SESSION")
}

func (v *visitor) wantEveryRouteRefused(device, secret string, file uploaded) {
	requests := maps.Clone(routeHandlers)
	for _, method := range webapi.MethodNames {
		requests[method] = "GET /api/" + method
	}
	refusal := regexp.MustCompile(
		`E_NO_SESSION|E_BAD_PASSWORD|invalid_auth|no_service|E_NO_SUCH_HOOK|this URL is invalid`,
	)
	for name, request := range requests {
		if request == "" {
			continue
		}
		method, path, _ := strings.Cut(strings.NewReplacer("FILE", file.Key, "SECRET", secret).Replace(request), " ")
		body := map[string]string{"signIn": `{"login":{"name":"ada"},"password":"` + secret + `"}`,
			"bots.ServeHook": `{"text":"hi"}`, "serveUpload": "x"}[name]
		if answer, said := v.request(
			method, path+"?key=1&size=1&name=x&ticket="+secret+"&device="+device, body,
		); !refusal.MatchString(said) {
			v.t.Errorf("%s: status %d: %.200s", request, answer.StatusCode, said)
		}
	}
}
