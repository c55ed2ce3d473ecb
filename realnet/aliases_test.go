package realnet_test

import (
	"context"
	"testing"

	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/realnettest"
)

// A released program may assign DefaultServers. Its clients then go to those servers.
func TestNewClientTakesAssignedDefaultServers(t *testing.T) {
	c := realnettest.Start(t, realnettest.Options{Size: 1})
	defer func(servers []string) { realnet.DefaultServers = servers }(realnet.DefaultServers)
	realnet.DefaultServers = c.Addresses()
	device, err := realnet.NewClient(realnet.ClientConfig{})
	if err != nil {
		t.Fatal(err)
	}
	defer device.Close()
	ctx, cancel := context.WithTimeout(t.Context(), realnettest.Patience)
	defer cancel()
	if s, err := device.AnyStatus(ctx); err != nil || s.Address != c.Addresses()[0] {
		t.Errorf("%s answers, want %s: %v", s.Address, c.Addresses()[0], err)
	}
}

// The released errors are the very values that package client returns.
func TestReleasedErrorsAreTheClients(t *testing.T) {
	for released, returned := range map[error]error{
		realnet.ErrClosed: client.ErrClosed, realnet.ErrKeyUsed: client.ErrKeyUsed,
		realnet.ErrOlderEpoch: client.ErrOlderEpoch, realnet.ErrOutboxMoved: client.ErrOutboxMoved,
	} {
		if released != returned {
			t.Errorf("%q is another value than %q", released, returned)
		}
	}
}
