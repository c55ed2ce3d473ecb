// Zitadel-oidc serves the example provider from zitadel/oidc on loopback, for SSO tests:
//
//	zitadel-oidc CLIENT-ID CLIENT-SECRET REDIRECT-URI
//
// It prints its issuer URL. The user test-user2 signs in with the password verysecure. The example provider cannot
// remove users, so POST /remove?name=NAME revokes all of a user's tokens instead.
package main

import (
	"fmt"
	"log"
	"net"
	"net/http"
	"os"

	"github.com/zitadel/oidc/v3/example/server/exampleop"
	"github.com/zitadel/oidc/v3/example/server/storage"
)

func main() {
	if len(os.Args) != 4 {
		log.Fatal("usage: zitadel-oidc CLIENT-ID CLIENT-SECRET REDIRECT-URI")
	}
	clientID := os.Args[1]
	secret := os.Args[2]
	redirect := os.Args[3]
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	issuer := "http://" + listener.Addr().String() + "/"
	storage.RegisterClients(storage.WebClient(clientID, secret, redirect))
	users := storage.NewUserStore(issuer)
	store := storage.NewStorage(users)

	routes := http.NewServeMux()
	routes.Handle("/", exampleop.SetupServer(issuer, store, nil, false))
	routes.HandleFunc("POST /remove", func(w http.ResponseWriter, r *http.Request) {
		user := users.GetUserByUsername(r.FormValue("name"))
		if user == nil || store.TerminateSession(r.Context(), user.ID, clientID) != nil {
			http.NotFound(w, r)
		}
	})
	fmt.Println("issuer", issuer)
	log.Fatal(http.Serve(listener, routes))
}
