package cli

import (
	"cmp"
	"os"
	"strings"

	"parley/realnet/serverdir"
	"parley/realnet/trust"
)

// publicVariable lists the servers' public addresses. It is an environment variable rather than a flag, because the
// server and the commands that print invites must agree on it.
const publicVariable = "PARLEYD_PUBLIC_ADDRESSES"

// PublicAddresses returns a map from each server's advertised address to the address at which clients reach it.
func PublicAddresses() (map[string]string, error) {
	public := map[string]string{}
	for pair := range strings.FieldsSeq(strings.ReplaceAll(os.Getenv(publicVariable), ",", " ")) {
		advertised, address, _ := strings.Cut(pair, "=")
		if err := cmp.Or(serverdir.CheckAdvertised(advertised), serverdir.CheckAdvertised(address)); err != nil {
			return nil, Usage("%s contains %q, but must list ADVERTISED=PUBLIC pairs: %v", publicVariable, pair, err)
		}
		public[advertised] = address
	}
	return public, nil
}

// Invitation is like keys.Invitation, but uses the servers' public addresses.
func Invitation(keys trust.ClusterKeys, code []byte) trust.Invitation {
	public, _ := PublicAddresses() // a server refuses to start if they are invalid
	in := keys.Invitation(code)
	for i, address := range in.Servers {
		in.Servers[i] = cmp.Or(public[address], address)
	}
	return in
}
