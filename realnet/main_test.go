package realnet_test

import (
	"os"
	"testing"

	"parley/realnet"
	"parley/realnet/realnettest"
)

func TestMain(m *testing.M) {
	if !realnet.ServeEcho() {
		os.Exit(realnettest.Main(m))
	}
}
