//go:build slow || nightly

package weboutbox

import (
	"testing"

	"github.com/dop251/goja"
)

// A query waits during a failover. It reports a missing majority only when searches have shown that for longer than an
// election takes.
func TestQuestionWaitsOnlyDuringAFailover(t *testing.T) {
	script := compile(connectionSource())
	const prelude = `const { failoverBegins, searchEnded, newPatience, outage, state } = modules;
		clock = 100000;
		failoverBegins();
		const goOn = newPatience(), after = (ms) => { clock += ms; };
		const fate = (code) => goOn(code) ? 'asks again' : outage() || code;`
	for _, c := range []struct{ name, script, want string }{
		{"the search is slow", `after(20000); fate('E_OFFLINE')`, "asks again"},
		{"the others elect a leader", `after(2000); searchEnded({ ready: false }); fate('E_OFFLINE')`, "asks again"},
		{"a proxy has not noticed yet", `after(2000); searchEnded(null); fate('E_OFFLINE')`, "asks again"},
		{"its server is cut off", `state.online = true; after(9000); fate('E_UNAVAILABLE')`, "asks again"},
		{"there is no majority", `after(5000); searchEnded({ ready: false }); fate('E_OFFLINE')`, "E_UNAVAILABLE"},
		{"no server answers", `after(5000); searchEnded(null); fate('E_OFFLINE')`, "E_OFFLINE"},
		{"the phone has no network", `navigator.onLine = false; searchEnded(null); fate('E_OFFLINE')`, "E_OFFLINE"},
		{"the majority is back",
			`after(5000); searchEnded({ ready: false }); searchEnded({ ready: true }); fate('E_OFFLINE')`,
			"asks again"},
		{"the next loss begins anew",
			`after(5000); searchEnded(null); failoverBegins(); fate('E_OFFLINE')`, "asks again"},
		{"no socket ever opens", `after(30000); searchEnded({ ready: true }); fate('E_OFFLINE')`, "E_OFFLINE"},
		{"every connection breaks", `after(30000); failoverBegins(); fate('E_OFFLINE')`, "E_OFFLINE"},
		{"the next server is busy", `after(9000); state.online = true; fate('E_BUSY')`, "asks again"},
		{"it stays busy", `state.online = true; fate('E_BUSY'); after(3000); fate('E_BUSY')`, "E_BUSY"},
		{"it refuses", `state.online = true; fate('E_NOT_ADMIN')`, "E_NOT_ADMIN"},
	} {
		vm := goja.New()
		must(vm.RunProgram(browserStubs))
		must(vm.RunProgram(script))
		if got := must(vm.RunString(prelude + c.script)).String(); got != c.want {
			t.Errorf("%s: the question %s, want %s", c.name, got, c.want)
		}
	}
}
