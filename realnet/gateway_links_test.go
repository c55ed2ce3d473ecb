package realnet

import (
	"fmt"
	"testing"
)

// Checks of dead links are limited per network and per server, until the window ends. Checks of open links are free.
func TestLinkCheckLimits(t *testing.T) {
	var checks linkChecks
	for range 2 * deadLinksPerServer {
		refund, ok := checks.charge("office", 0)
		if !ok {
			t.Fatal("checks of open links reached a limit")
		}
		refund()
	}
	granted := func(networks int) (n int) {
		for i := range 2 * deadLinksPerServer {
			if _, ok := checks.charge(fmt.Sprint(i%networks), linkCheckWindow-1); ok {
				n++
			}
		}
		return n
	}
	if n := granted(1); n != deadLinksPerNetwork {
		t.Errorf("one network made %d checks", n)
	}
	if n := granted(1000); n != deadLinksPerServer-deadLinksPerNetwork {
		t.Errorf("the other networks made %d checks", n)
	}
	if _, ok := checks.charge("0", linkCheckWindow); !ok {
		t.Error("the limits outlast their window")
	}
}
